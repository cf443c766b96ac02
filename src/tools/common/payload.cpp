// payload.cpp: see payload.hpp.
#include "tools/common/payload.hpp"

#include <boost/nowide/utf/utf.hpp>
#include <nlohmann/json.hpp>

#include "tools/common/msgpack.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

using Json = nlohmann::ordered_json;

constexpr size_t kShownMax = 200;

// Decodes the code point at `at` and advances past it. Returns -1 for invalid UTF-8.
inline int32_t next_code_point(std::string_view bytes, size_t* at) {
  namespace utf = boost::nowide::utf;
  auto next = bytes.begin() + *at;
  const utf::code_point code = utf::utf_traits<char>::decode(next, bytes.end());
  *at = static_cast<size_t>(next - bytes.begin());
  return utf::is_valid_codepoint(code) ? static_cast<int32_t>(code) : -1;
}

std::string json_text(const Json& value) {
  const std::string text = value.dump(-1, ' ', false, Json::error_handler_t::replace);
  return is_harmless(text) ? text : value.dump(-1, ' ', true, Json::error_handler_t::replace);
}

std::string shown(std::string_view bytes) {
  if (is_harmless(bytes)) return bytes.empty() ? "\"\"" : std::string(bytes);
  if (is_utf8(bytes)) return json_text(std::string(bytes));
  if (const auto value = json_of_msgpack(bytes)) return json_text(*value);
  return "0x" + to_hex(bytes.substr(0, kShownMax));
}

// Includes line separators, and the marks that reverse the direction of text.
inline bool is_control(int32_t code) {
  return code < 0x20 || (code >= 0x7f && code < 0xa0) || code == 0x200e || code == 0x200f ||
         code == 0x061c || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

}  // namespace

bool is_utf8(std::string_view bytes) {
  for (size_t at = 0; at < bytes.size();)
    if (next_code_point(bytes, &at) < 0) return false;
  return true;
}

bool is_harmless(std::string_view bytes) {
  for (size_t at = 0; at < bytes.size();)
    if (is_control(next_code_point(bytes, &at))) return false;
  return true;
}

std::string escape_controls(std::string_view text) {
  if (is_harmless(text)) return std::string(text);
  std::string out;
  out.reserve(text.size());
  for (size_t at = 0; at < text.size();) {
    const size_t begin = at;
    const int32_t code = next_code_point(text, &at);
    if (code < 0) at = begin + 1;
    const std::string_view bytes = text.substr(begin, at - begin);
    if (code < 0)
      out += "\\x" + to_hex(bytes);
    else if (!is_control(code))
      out += bytes;
    else if (code == '\n')
      out += "\\n";
    else
      out += "\\u" + to_hex(std::string{static_cast<char>(code >> 8), static_cast<char>(code)});
  }
  return out;
}

std::string payload_text(std::string_view bytes) {
  std::string text = shown(bytes);
  if (text.size() <= kShownMax) return text;
  size_t cut = kShownMax;
  while ((static_cast<unsigned char>(text[cut]) & 0xc0) == 0x80) --cut;  // between code points
  return text.substr(0, cut) + "... (" + std::to_string(bytes.size()) + " bytes)";
}

std::string terminal_text(std::string_view text) {
  return is_harmless(text) ? std::string(text) : json_text(std::string(text));
}

}  // namespace tools
