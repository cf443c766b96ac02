// sql_output.hpp: formats rows as a text table, CSV or JSON.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/context.hpp"
#include "cli/csv/csv_numbers.hpp"

namespace tools {

class SqlOutput {
 public:
  // `format` is "table", "csv" or "json".
  SqlOutput(const std::string& format, std::vector<std::string> columns);

  // Formats the next rows. The result of the first call includes the header.
  std::string add(const Json& rows);

 private:
  std::string table_rows(const Json& rows);
  std::string csv_rows(const Json& rows) const;
  std::string json_rows(const Json& rows) const;

  char format_;  // the first letter of the format's name
  bool is_begun_ = false;
  std::vector<std::string> columns_;
  std::vector<size_t> widths_;
  std::vector<bool> are_numbers_;
};

// Decodes a literal such as X'00ff'. Returns nullopt for any other text.
std::optional<std::string> blob_of_literal(std::string_view text);

}  // namespace tools
