// sql_output.hpp: rows as a table for people, as CSV and as JSON.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raftcs/context.hpp"

namespace tools {

class SqlOutput {
 public:
  // "table", "csv" or "json"
  SqlOutput(const std::string& format, std::vector<std::string> columns);

  // The text of these rows, which follow those before them. The first has the header with it.
  std::string add(const Json& rows);

 private:
  std::string table_rows(const Json& rows);
  std::string csv_rows(const Json& rows) const;
  std::string json_rows(const Json& rows) const;

  char format_;  // its first letter
  bool is_begun_ = false;
  std::vector<std::string> columns_;
  std::vector<size_t> widths_;
  std::vector<bool> are_numbers_;
};

// A spreadsheet runs what begins like this as a formula, unless it is a number.
bool looks_like_formula(std::string_view cell);
// Digits with a sign, a point and an exponent, as SQLite reads them.
bool is_decimal(std::string_view text);

// The bytes of X'00ff'; nullopt for any other text.
std::optional<std::string> blob_of_literal(std::string_view text);

}  // namespace tools
