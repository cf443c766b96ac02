// json_records.hpp: finds the objects in a file of JSON Lines, as people and programs save it.
//
// It also accepts objects that span lines, commas between them, an array around them, and lines
// that are empty or comments.
#pragma once

#include <string_view>
#include <vector>

namespace tools {

struct JsonRecord {
  size_t line;            // where it begins
  std::string_view text;  // not checked beyond its braces
};

// Throws Failure(kUsage), which names the line.
std::vector<JsonRecord> split_json_records(std::string_view text);

}  // namespace tools
