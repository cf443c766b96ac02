// csv_numbers.hpp: numbers with a decimal comma or with groups of thousands.
#pragma once

#include <string>
#include <string_view>

#include "cli/csv/csv_options.hpp"

namespace tools {

// Returns whether SQLite reads the text as a number, with optional sign, point and exponent.
bool is_decimal(std::string_view text);
// Converts 1.234,5 to 1234.5, and returns other text unchanged.
std::string with_point(std::string_view text);
// Converts 1,234.5 to 1234.5, and returns other text unchanged.
std::string without_thousands_commas(std::string_view text);
// Applies the conversion that the notation needs, if any.
std::string plain_number(std::string_view text, NumberNotation notation);

// Names each option that would make `text` a number, with that number: "give --decimal-comma if
// 1,5 means 1.5". It is empty if there is no such option.
std::string comma_advice(std::string_view text);

}  // namespace tools
