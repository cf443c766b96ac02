// json_records.cpp: see json_records.hpp.
#include "cli/table/json_records.hpp"

#include <string>

#include "raftcs_detail/byte_order_mark.hpp"

namespace tools {

namespace {

// The size of the object at the start of `text`, or 0 if it does not end.
size_t json_object_size(TextWindow& text) {
  size_t depth = 0;
  bool is_in_string = false;
  for (size_t at = 0; text.has(at); ++at) {
    if (text[at] == '"') is_in_string = !is_in_string;
    if (is_in_string && text[at] == '\n') return 0;
    if (is_in_string && text[at] == '\\') ++at;
    if (is_in_string) continue;
    if (text[at] == '{') ++depth;
    if (text[at] == '}' && --depth == 0) return at + 1;
  }
  return 0;
}

}  // namespace

std::optional<char> JsonRecords::peek() {
  constexpr std::string_view kSeparators = " \t\r\n,\x1a\x1e";  // also Ctrl-Z, and RFC 7464's
  while (text_.has(0)) {
    size_t size = 1;
    if (text_[0] == (is_in_array_ ? ']' : '[')) {
      is_in_array_ = !is_in_array_;
    } else if (text_[0] == '#' || text_.substr(0, 2) == "//") {
      while (text_.has(size) && text_[size] != '\n' && text_[size] != '\r') ++size;
    } else if (raftcs::detail::without_utf8_mark(text_.substr(0, 3)).empty()) {
      size = 3;  // joined files have several byte order marks
    } else if (kSeparators.find(text_[0]) == std::string_view::npos) {
      return text_[0];
    }
    text_.drop(size);
  }
  return std::nullopt;
}

std::optional<JsonRecord> JsonRecords::next() {
  const std::optional<char> first = peek();
  if (!first && is_in_array_) fail("the array does not end, so the file is not complete");
  if (!first) return std::nullopt;
  if (first != '{') fail("expected a JSON object, as in the lines before");
  const size_t size = json_object_size(text_);
  if (size == 0) fail("the object is not complete; a quote or a brace is missing");
  const JsonRecord record{.line = text_.line(), .text = text_.substr(0, size)};
  text_.drop(size);
  return record;
}

void JsonRecords::fail(const char* why) const {
  refuse_line(text_.line(), std::string(": ") + why);
}

}  // namespace tools
