// json_values.cpp: see json_values.hpp.
#include "gateway/json_values.hpp"

#include "tools/common/json_input.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace gateway {

std::string text_of(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

void put_bytes(Json& json, const std::string& name, std::string_view bytes) {
  if (tools::is_utf8(bytes)) {
    json[name] = bytes;
    return;
  }
  json[name] = tools::to_base64(bytes);
  json[name + "_encoding"] = "base64";
}

std::variant<Json, std::string> parse_json(std::string_view text) {
  try {
    return tools::read_untyped_json(text, tools::IntegerRange::int64);
  } catch (const tools::BadJson& bad) {
    return std::string("the body ") + bad.what();
  }
}

}  // namespace gateway
