// toml_depth.hpp: finds TOML that is nested too deeply to parse.
//
// toml++ recurses once for each part of a dotted name, without a limit, and overflows the stack.
#ifndef RAFTCS_DETAIL_TOML_DEPTH_HPP
#define RAFTCS_DETAIL_TOML_DEPTH_HPP

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

namespace raftcs::detail {

inline constexpr size_t kTomlDepthMax = 200;
inline constexpr char kTomlTooDeep[] =
    "a name or value is nested more than 200 levels deep; no setting has such a form";

// The position of the last quote of the string that begins at `at`.
inline size_t toml_string_end(std::string_view text, size_t at) {
  const char quote = text[at];
  const bool is_multiline = text.substr(at, 3) == (quote == '"' ? R"(""")" : "'''");
  const std::string_view delimiter = text.substr(at, is_multiline ? 3 : 1);
  for (at += delimiter.size(); at < text.size(); ++at) {
    // A multi-line string may end with quotes of its own.
    if (text.substr(at).starts_with(delimiter))
      return is_multiline ? std::min(text.find_first_not_of(quote, at), text.size()) - 1 : at;
    if (quote == '"' && text[at] == '\\') ++at;
  }
  return text.size();
}

// The line, from 1, on which dots and brackets first exceed kTomlDepthMax.
inline std::optional<size_t> toml_line_too_deep(std::string_view text) {
  std::vector<size_t> enclosing{0};
  size_t depth = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"' || c == '\'') at = toml_string_end(text, at);
    if (c == '#') at = std::min(text.find('\n', at), text.size()) - 1;
    if (c == '.') ++depth;
    if (c == '[' || c == '{') enclosing.push_back(++depth);
    if ((c == ']' || c == '}') && enclosing.size() > 1) enclosing.pop_back();
    if (c == ',' || c == '\n') depth = enclosing.back();
    if (depth > kTomlDepthMax)
      return 1 + static_cast<size_t>(std::ranges::count(text.substr(0, at), '\n'));
  }
  return std::nullopt;
}

}  // namespace raftcs::detail

#endif
