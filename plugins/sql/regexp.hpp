// regexp.hpp: regular expressions for the function regexp(), so for `text REGEXP pattern`.
//
// A pattern compiles to an NFA whose states advance over the text together, so matching takes
// O(pattern size * text size). The syntax is that of most languages, without the features that need
// backtracking: backreferences, lookahead and lookbehind.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string_view>
#include <vector>

namespace sql {

// The pattern has a mistake, or is too much work.
struct BadPattern : std::runtime_error {
  using std::runtime_error::runtime_error;
};

class Regexp {
 public:
  // `(?i)` at the beginning: the case does not matter. Throws BadPattern.
  explicit Regexp(std::string_view pattern);

  // Is it anywhere in the text? Throws BadPattern if that is too much work.
  bool is_in(std::string_view text) const;

  enum class Op : uint8_t { one, set, any, begin, end, very_end, word, no_word, fork, jump, found };
  struct Step {
    Op op;
    // A character; or a set's index and whether it is negated; or the next steps.
    uint32_t a, b;
  };
  struct Range {
    uint32_t first, last;
  };
  using Set = std::vector<Range>;

 private:
  struct States;
  struct Place {
    uint32_t before, after;  // the characters
    bool is_last_line_end;
  };

  void follow(uint32_t first, const Place& place, States* states) const;
  bool takes(const Step& step, uint32_t c) const;

  std::vector<Step> steps_;
  std::vector<Set> sets_;
  bool ignores_case_ = false, dot_takes_all_ = false;
};

}  // namespace sql
