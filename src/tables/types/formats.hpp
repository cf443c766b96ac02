// formats.hpp: the canonical forms of times, UUIDs, decimals and JSON (docs/extend/value-types.md).
//
// Each function returns nothing if its input is not a value of the format.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace raftcs::tables {

std::optional<std::string> canonical_timestamp(std::string_view text);
std::optional<std::string> canonical_date(std::string_view text);
std::optional<std::string> canonical_uuid(std::string_view text);
std::optional<std::string> canonical_decimal(std::string_view text);
std::optional<std::string> canonical_json(std::string_view text);  // requires UTF-8
std::optional<double> canonical_float32(double value);

// Bytes without zeros that sort as the numbers do. Requires: a canonical decimal.
std::string ordered_decimal(std::string_view text);
std::string decimal_from_ordered(std::string_view bytes);  // without trailing zeros

}  // namespace raftcs::tables
