// msgpack.cpp: see msgpack.hpp; the format is that of the MessagePack specification.
#include "common/msgpack.hpp"

#include <bit>
#include <cmath>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "common/payload.hpp"
#include "common/text.hpp"

namespace tools {

namespace {

using Json = nlohmann::ordered_json;

class Parser {
 public:
  Parser(std::string_view in, BytesAs form) : in_(in), form_(form) {}
  bool at_end() const { return in_.empty(); }

  // False: it is none, or cut off.
  bool value(Json& out, int depth) {
    constexpr int kDepthMax = 32;
    uint64_t head = 0, n = 0;
    if (depth > kDepthMax || !number(1, head)) return false;
    if (head < 0x80) return set(out, head);
    if (head < 0x90) return map(out, head & 0x0f, depth);
    if (head < 0xa0) return array(out, head & 0x0f, depth);
    if (head < 0xc0) return bytes(out, head & 0x1f);
    if (head >= 0xe0) return set(out, static_cast<int8_t>(head));
    const int tag = static_cast<uint8_t>(head);
    switch (tag) {
      case 0xc0:
        return set(out, nullptr);
      case 0xc2:
      case 0xc3:
        return set(out, tag == 0xc3);
      case 0xc4:
      case 0xc5:
      case 0xc6:
        return number(1 << (tag - 0xc4), n) && bytes(out, n, form_ == BytesAs::digits);
      case 0xc7:
      case 0xc8:
      case 0xc9:
        return number(1 << (tag - 0xc7), n) && extension(out, n);
      case 0xca:
        return number(4, n) && real(out, std::bit_cast<float>(static_cast<uint32_t>(n)));
      case 0xcb:
        return number(8, n) && real(out, std::bit_cast<double>(n));
      case 0xcc:
      case 0xcd:
      case 0xce:
      case 0xcf:
        return number(1 << (tag - 0xcc), n) && set(out, n);
      case 0xd0:
        return number(1, n) && set(out, static_cast<int8_t>(n));
      case 0xd1:
        return number(2, n) && set(out, static_cast<int16_t>(n));
      case 0xd2:
        return number(4, n) && set(out, static_cast<int32_t>(n));
      case 0xd3:
        return number(8, n) && set(out, static_cast<int64_t>(n));
      case 0xd9:
      case 0xda:
      case 0xdb:
        return number(1 << (tag - 0xd9), n) && bytes(out, n);
      case 0xdc:
      case 0xdd:
        return number(2 << (tag - 0xdc), n) && array(out, n, depth);
      case 0xde:
      case 0xdf:
        return number(2 << (tag - 0xde), n) && map(out, n, depth);
      default:
        return tag >= 0xd4 && tag <= 0xd8 && extension(out, uint64_t{1} << (tag - 0xd4));
    }
  }

 private:
  template <class Value>
  static bool set(Json& out, Value value) {
    out = value;
    return true;
  }

  // JSON has no infinity: printed as a number it would be null.
  bool real(Json& out, double value) {
    if (form_ == BytesAs::digits || !std::isinf(value)) return set(out, value);
    return set(out, value > 0 ? "Infinity" : "-Infinity");
  }

  bool number(size_t size, uint64_t& out) {
    if (in_.size() < size) return false;
    out = 0;
    for (const char c : in_.substr(0, size)) out = out << 8 | static_cast<uint8_t>(c);
    in_.remove_prefix(size);
    return true;
  }

  bool bytes(Json& out, uint64_t size, bool may_be_text = true) {
    if (in_.size() < size) return false;
    const std::string_view text = in_.substr(0, size);
    if (may_be_text && is_utf8(text))
      out = text;
    else if (form_ == BytesAs::digits)
      out = "0x" + to_hex(text);
    else
      out = {{"base64", to_base64(text)}};
    in_.remove_prefix(size);
    return true;
  }

  bool extension(Json& out, uint64_t size) {
    return bytes(out, size + 1) && set(out, "extension");  // its type comes first
  }

  bool array(Json& out, uint64_t count, int depth) {
    if (count > in_.size()) return false;  // each item takes a byte at least
    out = Json::array();
    for (; count > 0; --count)
      if (!value(out.emplace_back(), depth + 1)) return false;
    return true;
  }

  bool map(Json& out, uint64_t count, int depth) {
    if (count > in_.size()) return false;
    std::vector<std::pair<std::string, Json>> entries;  // out[key] would search all earlier keys
    for (Json key; count > 0; --count) {
      if (!value(key, depth + 1)) return false;
      auto& entry = entries.emplace_back(key.is_string() ? key.get<std::string>() : key.dump(), 0);
      if (!value(entry.second, depth + 1)) return false;
    }
    out = Json::object_t(std::make_move_iterator(entries.begin()),
                         std::make_move_iterator(entries.end()));
    return true;
  }

  std::string_view in_;
  const BytesAs form_;
};

}  // namespace

std::optional<Json> json_of_msgpack(std::string_view bytes, BytesAs form) {
  Parser parser(bytes, form);
  Json value;
  if (!parser.value(value, 0) || !parser.at_end()) return std::nullopt;
  return value;
}

}  // namespace tools
