// json_records.cpp: see json_records.hpp.
#include "raftcs/table/json_records.hpp"

#include <algorithm>
#include <string>

#include "common/api.hpp"

namespace tools {

namespace {

// The size of the object at the start of `text`, or 0 if it does not end.
size_t json_object_size(std::string_view text) {
  size_t depth = 0;
  bool is_in_string = false;
  for (size_t at = 0; at < text.size(); ++at) {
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

std::vector<JsonRecord> split_json_records(std::string_view text) {
  constexpr std::string_view kSeparators = " \t\r\n,\x1a\x1e";  // also Ctrl-Z, and RFC 7464's
  constexpr std::string_view kJoinedFileMark = "\xef\xbb\xbf";
  std::vector<JsonRecord> records;
  size_t line = 1;
  const auto fail = [&line](const char* why) {
    throw Failure(kUsage, "line " + std::to_string(line) + why);
  };
  bool is_in_array = false;
  for (size_t size = 0; !text.empty(); text.remove_prefix(size)) {
    size = 1;
    if (text[0] == '{') {
      size = json_object_size(text);
      if (size == 0) fail(": the object is not complete; a quote or a brace is missing");
      records.push_back({line, text.substr(0, size)});
    } else if (text[0] == (is_in_array ? ']' : '[')) {
      is_in_array = !is_in_array;
    } else if (text[0] == '#' || text.starts_with("//")) {
      size = std::min(text.find('\n'), text.size());
    } else if (text.starts_with(kJoinedFileMark)) {
      size = kJoinedFileMark.size();
    } else if (kSeparators.find(text[0]) == std::string_view::npos) {
      fail(R"(: expected a JSON object such as {"key": "ann", "row": {"cents": 5}})");
    }
    line += static_cast<size_t>(std::count(text.data(), text.data() + size, '\n'));
  }
  if (is_in_array) fail(": the array does not end, so the file is not complete");
  return records;
}

}  // namespace tools
