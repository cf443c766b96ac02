// json_records.hpp: finds the objects in a file of JSON Lines, as people and programs save it.
//
// It also accepts objects that span lines, commas between them, an array around them, and lines
// that are empty or comments.
#pragma once

#include <optional>
#include <string_view>
#include <utility>

#include "cli/csv/text_window.hpp"

namespace tools {

struct JsonRecord {
  size_t line;            // where it begins
  std::string_view text;  // not checked beyond its braces
};

class JsonRecords {
 public:
  explicit JsonRecords(TextPieces pieces) : text_(std::move(pieces)) {}

  // Skips what may stand between objects, and returns the character after that.
  std::optional<char> peek();
  // The record is valid until the next call. Throws Failure(kUsage), which names the line.
  std::optional<JsonRecord> next();

 private:
  [[noreturn]] void fail(const char* why) const;

  TextWindow text_;
  bool is_in_array_ = false;
};

}  // namespace tools
