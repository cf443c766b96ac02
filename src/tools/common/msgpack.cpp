// msgpack.cpp: see msgpack.hpp and packing.hpp. To keep the build fast, no other file of the tools
// includes msgpack-cxx.
#include "tools/common/msgpack.hpp"

#include <bit>
#include <cmath>
#include <iterator>
#include <msgpack.hpp>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/packing.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

using Json = nlohmann::ordered_json;

// A visitor rather than msgpack::unpack, which allocates whatever size a header claims.
class JsonBuilder : public msgpack::null_visitor {
 public:
  JsonBuilder(BytesAs form, size_t input_bytes)
      : form_(form), key_bytes_left_(16 * input_bytes), open_(1) {}
  Json take() { return std::move(open_.front().front()); }

  bool visit_nil() { return add(nullptr); }
  bool visit_boolean(bool value) { return add(value); }
  bool visit_positive_integer(uint64_t value) { return add(value); }
  bool visit_negative_integer(int64_t value) { return add(value); }
  bool visit_float32(float value) { return visit_float64(value); }
  // JSON has no infinity: printed as a number it would be null.
  bool visit_float64(double value) {
    if (form_ == BytesAs::digits || !std::isinf(value)) return add(value);
    return add(value > 0 ? "Infinity" : "-Infinity");
  }
  bool visit_str(const char* data, uint32_t size) { return add_bytes({data, size}, true); }
  bool visit_bin(const char* data, uint32_t size) {
    return add_bytes({data, size}, form_ == BytesAs::digits);
  }
  bool visit_ext(const char* /*data*/, uint32_t /*size*/) { return add("extension"); }

  bool start_array(uint32_t count) {
    constexpr size_t kDepthMax = 32;
    if (count > 0 && open_.size() > kDepthMax) return false;
    open_.emplace_back();
    return true;
  }
  bool end_array() { return add(close()); }
  bool start_map(uint32_t count) { return start_array(count); }
  bool end_map() {
    Json::array_t items = close();
    std::vector<std::pair<std::string, Json>> entries;  // operator[] would search all earlier keys
    for (size_t i = 0; i < items.size(); i += 2) {
      const Json& key = items[i];
      entries.emplace_back(key.is_string() ? key.get<std::string>() : key.dump(),
                           std::move(items[i + 1]));
      if (entries.back().first.size() > key_bytes_left_) return false;
      key_bytes_left_ -= entries.back().first.size();
    }
    return add(Json::object_t(std::make_move_iterator(entries.begin()),
                              std::make_move_iterator(entries.end())));
  }

 private:
  bool add(Json value) {
    open_.back().push_back(std::move(value));
    return true;
  }
  bool add_bytes(std::string_view bytes, bool may_be_text) {
    if (may_be_text && is_utf8(bytes)) return add(bytes);
    if (form_ == BytesAs::digits) return add("0x" + to_hex(bytes));
    return add({{"base64", to_base64(bytes)}});
  }
  Json::array_t close() {
    Json::array_t items = std::move(open_.back());
    open_.pop_back();
    return items;
  }

  const BytesAs form_;
  size_t key_bytes_left_;  // Each map that is used as a key doubles the escapes of its own keys.
  std::vector<Json::array_t> open_;  // the result, then the items of each unfinished container
};

struct StringReader : msgpack::null_visitor {
  bool visit_bin(const char* data, uint32_t size) {
    bytes = {data, size};
    return true;
  }
  bool visit_str(const char* data, uint32_t size) {
    is_text = true;
    return visit_bin(data, size);
  }
  std::string_view bytes;
  bool is_text = false;
};

struct StringSink {
  explicit StringSink(std::string& target) : out(target) {}
  void write(const char* data, size_t size) { out.append(data, size); }
  std::string& out;
};

struct StringPacker : private StringSink, msgpack::packer<StringSink> {
  explicit StringPacker(std::string& target) : StringSink(target), packer(this) {}
};

// msgpack-cxx cannot be made to choose these forms: it packs 1.0 as an integer, and a length in as
// few bytes as possible. Each has the layout of a fixed-width integer with another type byte.
enum class WideForm : uint8_t {
  bin32 = 0xc6,
  float64 = 0xcb,
  str32 = 0xdb,
  array32 = 0xdd,
  map32 = 0xdf
};

void put_wide(std::string& out, WideForm form, uint64_t bits) {
  const size_t type_at = out.size();
  if (form == WideForm::float64)
    StringPacker(out).pack_fix_uint64(bits);
  else
    StringPacker(out).pack_fix_uint32(static_cast<uint32_t>(bits));
  out[type_at] = static_cast<char>(form);
}

}  // namespace

std::optional<Json> json_of_msgpack(std::string_view bytes, BytesAs form) {
  JsonBuilder builder(form, bytes.size());
  size_t end = 0;
  if (!msgpack::parse(bytes.data(), bytes.size(), end, builder) || end != bytes.size())
    return std::nullopt;
  return builder.take();
}

void append_count(std::string& out, bool is_map, size_t count) {
  StringPacker packer(out);
  const auto size = static_cast<uint32_t>(count);
  is_map ? packer.pack_map(size) : packer.pack_array(size);
}

void put_nil(std::string& out) { StringPacker(out).pack_nil(); }

void put_integer(std::string& out, int64_t number) {
  StringPacker packer(out);
  if (number >= 0 && number <= INT8_MAX)
    packer.pack_int64(number);
  else if (std::in_range<int8_t>(number))
    packer.pack_fix_int8(static_cast<int8_t>(number));
  else if (std::in_range<int16_t>(number))
    packer.pack_fix_int16(static_cast<int16_t>(number));
  else if (std::in_range<int32_t>(number))
    packer.pack_fix_int32(static_cast<int32_t>(number));
  else
    packer.pack_fix_int64(number);
}

void put_real(std::string& out, double number) {
  put_wide(out, WideForm::float64, std::bit_cast<uint64_t>(number));
}

void put_text(std::string& out, std::string_view text) {
  if (text.size() > UINT8_MAX)
    put_wide(out, WideForm::str32, text.size());
  else
    StringPacker(out).pack_str(static_cast<uint32_t>(text.size()));
  out += text;
}

void put_blob(std::string& out, std::string_view bytes) {
  if (bytes.size() > UINT8_MAX)
    put_wide(out, WideForm::bin32, bytes.size());
  else
    StringPacker(out).pack_bin(static_cast<uint32_t>(bytes.size()));
  out += bytes;
}

void put_array(std::string& out, size_t count) {
  constexpr size_t kFixArrayMax = 15;
  count > kFixArrayMax ? put_wide(out, WideForm::array32, count) : append_count(out, false, count);
}

void put_map(std::string& out, size_t count) { put_wide(out, WideForm::map32, count); }

// msgpack-cxx does not report where the head of an array ends.
Unpacked::Unpacked(std::string_view array)
    : left_(array.substr(array.starts_with(static_cast<char>(WideForm::array32)) ? 5 : 1)) {}

bool Unpacked::next() {
  StringReader reader;
  size_t end = 0;
  if (!msgpack::parse(left_.data(), left_.size(), end, reader)) return false;
  value_ = left_.substr(0, end);
  bytes_ = reader.bytes;
  is_text_ = reader.is_text;
  left_.remove_prefix(end);
  return true;
}

}  // namespace tools
