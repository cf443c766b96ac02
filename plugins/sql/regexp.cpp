// regexp.cpp: see regexp.hpp. The parser compiles the instructions that is_in() executes.
#include "regexp.hpp"

#include <algorithm>
#include <string>

namespace sql {
namespace {

using Op = Regexp::Op;
using Set = Regexp::Set;
using Step = Regexp::Step;

constexpr size_t kStepsMax = 1000;
constexpr int kDepthMax = 50;
constexpr uint32_t kRepeatsMax = 1000;
constexpr uint64_t kWorkMax = 200'000'000;
constexpr uint32_t kNone = UINT32_MAX;  // no character: before the text, and behind it
constexpr uint32_t kLast = 0x10FFFF;

// Decodes one UTF-8 character. An invalid byte stands for itself.
uint32_t next(std::string_view text, size_t* at) {
  const auto byte = [&](size_t i) { return static_cast<uint8_t>(text[i]); };
  const uint32_t first = byte((*at)++);
  const uint32_t more = first < 0xC2   ? 0
                        : first < 0xE0 ? 1
                        : first < 0xF0 ? 2
                        : first < 0xF5 ? 3
                                       : 0;
  if (more == 0 || text.size() - *at < more) return first;
  uint32_t c = first & (0x3FU >> more);
  for (size_t i = 0; i < more; ++i) {
    if ((byte(*at + i) & 0xC0) != 0x80) return first;
    c = c << 6 | (byte(*at + i) & 0x3FU);
  }
  *at += more;
  return c;
}

// Returns the letter in the other case, for alphabets whose cases are two parallel ranges.
uint32_t other_case(uint32_t c) {
  struct Rows {
    uint32_t first, last, distance;
  };
  static constexpr Rows kRows[] = {{'A', 'Z', 32},     {0xC0, 0xD6, 32},   {0xD8, 0xDE, 32},
                                   {0x391, 0x3A1, 32}, {0x3A3, 0x3AB, 32}, {0x410, 0x42F, 32},
                                   {0x400, 0x40F, 80}, {0x531, 0x556, 48}};
  for (const Rows& row : kRows) {
    if (c >= row.first && c <= row.last) return c + row.distance;
    if (c >= row.first + row.distance && c <= row.last + row.distance) return c - row.distance;
  }
  if (c >= 0x100 && c < 0x137) return c ^ 1;  // the cases alternate
  return c;
}

bool has(const Set& set, uint32_t c) {
  return std::any_of(set.begin(), set.end(), [c](const Regexp::Range& range) {
    return c >= range.first && c <= range.last;
  });
}

const Set kDigits = {{'0', '9'}};
const Set kSpaces = {{'\t', '\r'},     {0x1C, ' '},      {0x85, 0x85},     {0xA0, 0xA0},
                     {0x1680, 0x1680}, {0x2000, 0x200A}, {0x2028, 0x2029}, {0x202F, 0x202F},
                     {0x205F, 0x205F}, {0x3000, 0x3000}};
// Beyond ASCII all but signs and spaces.
const Set kWords = {{'0', '9'},       {'A', 'Z'},       {'_', '_'},         {'a', 'z'},
                    {0xAA, 0xAA},     {0xB2, 0xB3},     {0xB5, 0xB5},       {0xB9, 0xBA},
                    {0xBC, 0xBE},     {0xC0, 0xD6},     {0xD8, 0xF6},       {0xF8, 0x1FFF},
                    {0x2070, 0x209F}, {0x2C00, 0x2DFF}, {0x3005, 0x3007},   {0x3021, 0xD7FF},
                    {0xF900, 0xFDFF}, {0xFE70, 0xFEFE}, {0xFF10, 0xFF19},   {0xFF21, 0xFF3A},
                    {0xFF41, 0xFF5A}, {0xFF66, 0xFFDC}, {0x10000, 0x1EFFF}, {0x20000, 0x3FFFF}};

Set all_but(Set set) {
  std::sort(set.begin(), set.end(), [](auto& a, auto& b) { return a.first < b.first; });
  Set others;
  uint32_t from = 0;
  for (const Regexp::Range& range : set) {
    if (range.first > from) others.push_back({from, range.first - 1});
    from = std::max(from, range.last + 1);
  }
  if (from <= kLast) others.push_back({from, kLast});
  return others;
}

class Parser {
 public:
  Parser(std::string_view pattern, std::vector<Step>* steps, std::vector<Set>* sets)
      : text_(pattern), steps_(*steps), sets_(*sets) {}

  // The flags at the beginning, as in "(?is)".
  std::string_view flags() {
    if (text_.substr(0, 2) != "(?") return {};
    const size_t end = text_.find_first_not_of("ims", 2);
    if (end == 2 || end == std::string_view::npos || text_[end] != ')') return {};
    at_ = end + 1;
    return text_.substr(2, end - 2);
  }

  void all() {
    choice(0);
    if (at_ < text_.size()) throw BadPattern("the pattern has a ) without its (");
    add({Op::found, 0, 0});
  }

 private:
  bool sees(char c) const { return at_ < text_.size() && text_[at_] == c; }
  bool take(char c) {
    if (!sees(c)) return false;
    ++at_;
    return true;
  }

  uint32_t here() const { return static_cast<uint32_t>(steps_.size()); }
  void add(Step step) {
    if (steps_.size() >= kStepsMax) throw BadPattern("the pattern is too long");
    steps_.push_back(step);
  }
  // Inserts a step at `at`, and shifts the later steps by one.
  void insert(uint32_t at, Step step) {
    add(step);
    std::rotate(steps_.begin() + at, steps_.end() - 1, steps_.end());
    for (uint32_t i = at + 1; i < here(); ++i) shift(&steps_[i], at, 1);
  }
  static void shift(Step* step, uint32_t from, uint32_t by) {
    if (step->op != Op::fork && step->op != Op::jump) return;
    if (step->a >= from) step->a += by;
    if (step->op == Op::fork && step->b >= from) step->b += by;
  }

  void choice(int depth) {
    if (depth > kDepthMax) throw BadPattern("the pattern has too many groups in groups");
    const uint32_t begin = here();
    sequence(depth);
    if (!take('|')) return;
    insert(begin, {Op::fork, begin + 1, 0});
    const uint32_t jump = here();
    add({Op::jump, 0, 0});
    steps_[begin].b = here();
    choice(depth);  // no deeper: a long list is one group
    steps_[jump].a = here();
  }

  void sequence(int depth) {
    while (at_ < text_.size() && !sees('|') && !sees(')')) {
      const uint32_t begin = here();
      item(depth);
      repeats(begin);
    }
  }

  void item(int depth) {
    if (take('(')) {
      group();
      choice(depth + 1);
      if (!take(')')) throw BadPattern("the pattern has a ( without its )");
    } else if (take('[')) {
      const bool is_not = take('^');
      add_set(in_brackets(), is_not);
    } else if (take('.')) {
      add({Op::any, 0, 0});
    } else if (take('^')) {
      add({Op::begin, 0, 0});
    } else if (take('$')) {
      add({Op::end, 0, 0});
    } else if (take('\\')) {
      escape();
    } else if (sees('*') || sees('+') || sees('?')) {
      throw BadPattern("the pattern has nothing to repeat");
    } else {
      add({Op::one, next(text_, &at_), 0});
    }
  }

  void group() {
    if (!take('?')) return;
    if (take(':')) return;
    if (take('P') && take('<')) {
      at_ = std::min(text_.find('>', at_), text_.size() - 1) + 1;
      return;
    }
    throw BadPattern("the pattern has a group of a kind that is not supported");
  }

  void escape() {
    if (take('b')) return add({Op::word, 0, 0});
    if (take('B')) return add({Op::no_word, 0, 0});
    if (take('A')) return add({Op::begin, 0, 0});
    if (take('Z')) return add({Op::very_end, 0, 0});
    Set set;
    if (is_class(&set)) return add_set(std::move(set));
    add({Op::one, character(), 0});
  }

  bool is_class(Set* set) {
    if (at_ >= text_.size()) throw BadPattern("the pattern ends with a \\");
    switch (text_[at_]) {
      case 'd':
        *set = kDigits;
        break;
      case 'D':
        *set = all_but(kDigits);
        break;
      case 's':
        *set = kSpaces;
        break;
      case 'S':
        *set = all_but(kSpaces);
        break;
      case 'w':
        *set = kWords;
        break;
      case 'W':
        *set = all_but(kWords);
        break;
      default:
        return false;
    }
    ++at_;
    return true;
  }

  uint32_t character() {
    const uint32_t c = next(text_, &at_);
    switch (c) {
      case 'n':
        return '\n';
      case 't':
        return '\t';
      case 'r':
        return '\r';
      case 'f':
        return '\f';
      case 'v':
        return '\v';
      case 'a':
        return '\a';
      case 'x':
        return hex(2);
      case 'u':
        return hex(4);
      default:
        break;
    }
    if (has({{'0', '9'}, {'A', 'Z'}, {'a', 'z'}}, c))
      throw BadPattern("the pattern has \\" + std::string(1, static_cast<char>(c)) +
                       ", which is not supported");
    return c;
  }

  uint32_t hex(size_t digits) {
    uint32_t c = 0;
    for (size_t i = 0; i < digits; ++i) {
      const char digit = at_ < text_.size() ? text_[at_++] : ' ';
      const size_t value = std::string_view("0123456789abcdef").find(static_cast<char>(digit | 32));
      if (value == std::string_view::npos) throw BadPattern("the pattern has too few digits");
      c = c * 16 + static_cast<uint32_t>(value);
    }
    return c;
  }

  Set in_brackets() {
    Set set;
    for (bool is_first = true; is_first || !sees(']'); is_first = false) {
      if (at_ >= text_.size()) throw BadPattern("the pattern has a [ without its ]");
      Set more;
      const bool is_escaped = take('\\');
      if (is_escaped && is_class(&more)) {
        set.insert(set.end(), more.begin(), more.end());
        continue;
      }
      const uint32_t first = is_escaped ? (take('b') ? '\b' : character()) : next(text_, &at_);
      uint32_t last = first;
      if (sees('-') && at_ + 1 < text_.size() && text_[at_ + 1] != ']') {
        ++at_;
        last = take('\\') ? character() : next(text_, &at_);
        if (last < first) throw BadPattern("the pattern has a range that ends before it begins");
      }
      set.push_back({first, last});
    }
    ++at_;
    return set;
  }

  void add_set(Set set, bool is_not = false) {
    add({Op::set, static_cast<uint32_t>(sets_.size()), is_not});
    sets_.push_back(std::move(set));
  }

  void repeats(uint32_t begin) {
    uint32_t least = 0, most = 0;
    if (take('*')) {
      most = kNone;
    } else if (take('+')) {
      least = 1;
      most = kNone;
    } else if (take('?')) {
      most = 1;
    } else if (!in_braces(&least, &most)) {
      return;
    }
    take('?');  // laziness does not affect whether it matches
    if (sees('*') || sees('+') || sees('?')) throw BadPattern("the pattern repeats a repetition");
    repeat(begin, least, most);
  }

  // {2}, {2,} or {2,5}; else a { is a character.
  bool in_braces(uint32_t* least, uint32_t* most) {
    if (!sees('{')) return false;
    size_t at = at_ + 1;
    const auto number = [&](uint32_t* value) {
      const size_t first = at;
      for (*value = 0; at < text_.size() && text_[at] >= '0' && text_[at] <= '9'; ++at)
        *value = std::min(*value * 10 + static_cast<uint32_t>(text_[at] - '0'), kRepeatsMax + 1);
      return at > first;
    };
    const bool has_least = number(least);
    *most = *least;
    if (at < text_.size() && text_[at] == ',') {
      ++at;
      if (!number(most)) *most = kNone;
    } else if (!has_least) {
      return false;
    }
    if (at >= text_.size() || text_[at] != '}') return false;
    at_ = at + 1;
    if (*least > kRepeatsMax || (*most != kNone && *most > kRepeatsMax))
      throw BadPattern("the pattern repeats something too often");
    if (*most < *least) throw BadPattern("the pattern has a {} with the larger number first");
    return true;
  }

  // Repeats the steps from `begin` on, which were emitted once so far.
  void repeat(uint32_t begin, uint32_t least, uint32_t most) {
    const std::vector<Step> once(steps_.begin() + begin, steps_.end());
    steps_.resize(begin);
    const auto copy = [&] {
      const uint32_t by = here() - begin;
      for (Step step : once) {
        shift(&step, 0, by);
        add(step);
      }
    };
    for (uint32_t i = 0; i < least; ++i) copy();
    if (most == kNone) {
      const uint32_t fork = here();
      add({Op::fork, fork + 1, 0});
      copy();
      add({Op::jump, fork, 0});
      steps_[fork].b = here();
      return;
    }
    std::vector<uint32_t> forks;
    for (uint32_t i = least; i < most; ++i) {
      forks.push_back(here());
      add({Op::fork, here() + 1, 0});
      copy();
    }
    for (const uint32_t fork : forks) steps_[fork].b = here();
  }

  std::string_view text_;
  size_t at_ = 0;
  std::vector<Step>& steps_;
  std::vector<Set>& sets_;
};

}  // namespace

// The steps that wait for the next character.
struct Regexp::States {
  explicit States(size_t size) : is_in(size) {}
  void clear() {
    for (const uint32_t step : steps) is_in[step] = false;
    steps.clear();
  }

  std::vector<uint32_t> steps, left;
  std::vector<bool> is_in;
  bool found = false;
};

Regexp::Regexp(std::string_view pattern) {
  Parser parser(pattern, &steps_, &sets_);
  const std::string_view flags = parser.flags();
  ignores_case_ = flags.find('i') != std::string_view::npos;
  dot_takes_all_ = flags.find('s') != std::string_view::npos;
  if (flags.find('m') != std::string_view::npos)
    throw BadPattern("the pattern has the flag m, which is not supported");
  parser.all();
}

bool Regexp::takes(const Step& step, uint32_t c) const {
  if (step.op == Op::any) return dot_takes_all_ || c != '\n';
  const auto is_it = [&](uint32_t one) {
    return step.op == Op::one ? step.a == one : has(sets_[step.a], one);
  };
  const bool is_not = step.op == Op::set && step.b != 0;
  return (is_it(c) || (ignores_case_ && is_it(other_case(c)))) != is_not;
}

// Adds a step, or its successors if it consumes no character.
void Regexp::follow(uint32_t first, const Place& place, States* states) const {
  std::vector<uint32_t>& left = states->left;
  left.assign(1, first);
  const auto is_word = [](uint32_t c) { return c != kNone && has(kWords, c); };
  while (!left.empty()) {
    const uint32_t at = left.back();
    left.pop_back();
    if (states->is_in[at]) continue;
    states->is_in[at] = true;
    states->steps.push_back(at);
    const Step& step = steps_[at];
    const bool is_edge = is_word(place.before) != is_word(place.after);
    bool goes_on = false;
    switch (step.op) {
      case Op::fork:
        left.push_back(step.b);
        left.push_back(step.a);
        break;
      case Op::jump:
        left.push_back(step.a);
        break;
      case Op::begin:
        goes_on = place.before == kNone;
        break;
      case Op::end:
        goes_on = place.after == kNone || place.is_last_line_end;
        break;
      case Op::very_end:
        goes_on = place.after == kNone;
        break;
      case Op::word:
        goes_on = is_edge;
        break;
      case Op::no_word:
        goes_on = !is_edge;
        break;
      case Op::found:
        states->found = true;
        break;
      case Op::one:
      case Op::set:
      case Op::any:
        break;
    }
    if (goes_on) left.push_back(at + 1);
  }
}

bool Regexp::is_in(std::string_view text) const {
  if (text.size() * steps_.size() > kWorkMax)
    throw BadPattern("the text is too long for such a pattern");
  States now(steps_.size()), then(steps_.size());
  size_t at = 0;
  Place place{kNone, kNone, false};
  const auto look = [&] {
    size_t behind = at;
    place.after = at < text.size() ? next(text, &behind) : kNone;
    place.is_last_line_end = place.after == '\n' && behind == text.size();
    return behind;
  };
  for (size_t behind = look();;) {
    follow(0, place, &now);
    if (now.found) return true;
    if (at == text.size()) return false;
    const uint32_t c = place.after;
    at = behind;
    place.before = c;
    behind = look();
    for (const uint32_t step : now.steps) {
      const Op op = steps_[step].op;
      if ((op == Op::one || op == Op::set || op == Op::any) && takes(steps_[step], c))
        follow(step + 1, place, &then);
    }
    std::swap(now, then);
    then.clear();
  }
}

}  // namespace sql
