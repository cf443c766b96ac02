// json_values.hpp: lossless JSON encoding of bytes and numbers.
//
// Valid UTF-8 becomes a JSON string. Other bytes are base64, and a sibling member marks that:
// {"value": "/w==", "value_encoding": "base64"}.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <variant>

namespace gateway {

using Json = nlohmann::ordered_json;

std::string text_of(const Json& json);
void put_bytes(Json& json, const std::string& name, std::string_view bytes);

// For SQL. Returns a message if the text is not JSON, is nested too deeply, or has an integer that
// does not fit into SQLite's signed 64 bits.
std::variant<Json, std::string> parse_json(std::string_view text);

}  // namespace gateway
