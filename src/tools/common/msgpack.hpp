// msgpack.hpp: renders MessagePack as human-readable JSON.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>

namespace tools {

enum class BytesAs {
  digits,  // invalid UTF-8 becomes "0x...", for people
  object,  // invalid UTF-8 and binary values become {"base64": "..."}, for programs
};

// The one value that fills `bytes` exactly; nothing when they are something else. Any type is read,
// at most 32 deep.
std::optional<nlohmann::ordered_json> json_of_msgpack(std::string_view bytes,
                                                      BytesAs form = BytesAs::digits);

}  // namespace tools
