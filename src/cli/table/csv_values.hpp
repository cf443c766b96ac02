// csv_values.hpp: reads a cell of a CSV file as a value of a field's type.
#pragma once

#include <optional>

#include "cli/csv/csv_cells.hpp"

namespace tools {

// Returns the value as read_json would, or nothing if the field gets its default. Warnings go to
// `input`. Throws WrongArguments.
std::optional<nlohmann::ordered_json> value_of_cell(const ValueType& field, const CsvCell& cell,
                                                    const CsvColumn& column,
                                                    const CsvOptions& options, ValueInput& input);

}  // namespace tools
