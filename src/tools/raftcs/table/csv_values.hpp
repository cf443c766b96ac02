// csv_values.hpp: reads a cell of a CSV file as a value of a field's type.
#pragma once

#include <optional>
#include <string>

#include "common/value_input.hpp"
#include "raftcs/csv/csv.hpp"

namespace tools {

struct CsvCell {
  std::string_view text;
  bool is_quoted = false;
  bool was_trimmed = false;
  bool is_row_quoted = false;  // a program that quotes every cell also writes null as ""
};

// Returns the value as read_json would, or nothing if the field gets its default. Warnings go to
// `input`. Throws WrongArguments.
std::optional<nlohmann::ordered_json> value_of_cell(const ValueType& field, const CsvCell& cell,
                                                    const std::string& path,
                                                    const CsvOptions& options, ValueInput& input);

bool equals_ignoring_case(std::string_view a, std::string_view b);

}  // namespace tools
