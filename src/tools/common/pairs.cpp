// pairs.cpp: see pairs.hpp.
#include "tools/common/pairs.hpp"

#include <algorithm>

#include "raftcs_detail/byte_order_mark.hpp"
#include "tools/common/api.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

[[noreturn]] void refuse(size_t line, const std::string& why) {
  throw Failure(kUsage, "line " + std::to_string(line) + " of the input " + why);
}

// In UTF-16 and UTF-32, each tab and line end has a zero byte next to it.
bool is_wide(std::string_view text) {
  if (raftcs::detail::has_utf16_mark(text)) return true;
  const size_t mark = text.find_first_of("\t\n");
  if (mark == std::string_view::npos) return false;
  return (mark > 0 && text[mark - 1] == '\0') || (mark + 1 < text.size() && text[mark + 1] == '\0');
}

// Spreadsheets quote a field that contains a comma, a quote or a tab.
bool is_quoted(std::string_view field) {
  if (field.size() < 2 || field.front() != '"' || field.back() != '"') return false;
  field = field.substr(1, field.size() - 2);
  bool needed = false;
  for (size_t i = 0; i < field.size(); ++i) {
    needed = needed || field[i] == ',' || field[i] == '"';
    if (field[i] == '"' && (++i == field.size() || field[i] != '"')) return false;
  }
  return needed;
}

// The first line that a warning applies to, and how many more there are.
struct Remark {
  size_t first = 0;
  size_t more = 0;
  void add(size_t line) { first == 0 ? first = line : ++more; }
  void tell(const std::string& what, std::vector<std::string>* notes) const {
    if (first == 0) return;
    const std::string others = more == 0 ? "" : " (and " + std::to_string(more) + " more)";
    notes->push_back("line " + std::to_string(first) + others + " " + what);
  }
};

std::string field_of(std::string_view field) {
  const std::string out = tsv_escape(field);
  // A first key that begins with the mark would lose it when it is read.
  const std::string_view rest = raftcs::detail::without_utf8_mark(out);
  return rest.size() == out.size() ? out : std::string("\\xef\\xbb\\xbf").append(rest);
}

}  // namespace

PairLines read_pair_lines(std::string_view text) {
  if (is_wide(text))
    refuse(1,
           "is UTF-16, not UTF-8: save the file as UTF-8 and load it again (a zero byte that is "
           "meant is written \\x00)");
  text = raftcs::detail::without_utf8_mark(text);
  const char end = text.find('\n') == std::string_view::npos ? '\r' : '\n';
  PairLines out;
  Remark quoted, spaced, foreign;
  for (size_t number = 1; !text.empty(); ++number) {
    const size_t length = std::min(text.find(end), text.size());
    std::string_view line = text.substr(0, length);
    text.remove_prefix(std::min(length + 1, text.size()));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.find_first_not_of(' ') == std::string_view::npos) continue;
    const size_t tab = line.find('\t');
    if (tab == std::string_view::npos) refuse(number, "has no tab; expected KEY<TAB>VALUE");
    if (line.size() == 1) refuse(number, "has a tab only; expected KEY<TAB>VALUE");
    if (line.find('\t', tab + 1) != std::string_view::npos)
      refuse(number, "has a second tab; expected KEY<TAB>VALUE, and a tab in one of them is \\t");
    const std::string_view key = line.substr(0, tab), value = line.substr(tab + 1);
    if ((key.starts_with('"') && key.ends_with('"')) || is_quoted(value)) quoted.add(number);
    if (key.starts_with(' ') || key.ends_with(' ')) spaced.add(number);
    if (!is_utf8(line)) foreign.add(number);
    out.pairs.emplace_back(tsv_unescape(key), tsv_unescape(value));
  }
  quoted.tell(
      "has double quotes around a field, as spreadsheets write them: they are kept as part "
      "of it",
      &out.notes);
  spaced.tell("has whitespace around its key: it is kept as part of it", &out.notes);
  foreign.tell(
      "is not UTF-8: its bytes are kept as they are. If it is text, save the file as UTF-8 "
      "and load it again",
      &out.notes);
  return out;
}

std::string pair_line(std::string_view key, std::string_view value) {
  return field_of(key) + "\t" + tsv_escape(value) + "\n";
}

}  // namespace tools
