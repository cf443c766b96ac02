// msgpack.cpp: see msgpack.hpp and packing.hpp. To keep the build fast, no other file of the tools
// includes msgpack-cxx.
#include "common/msgpack.hpp"

#include <cmath>
#include <iterator>
#include <msgpack.hpp>
#include <string>
#include <utility>
#include <vector>

#include "common/packing.hpp"
#include "common/payload.hpp"
#include "common/text.hpp"

namespace tools {

namespace {

using Json = nlohmann::ordered_json;

// A visitor rather than msgpack::unpack, which allocates whatever size a header claims.
class JsonBuilder : public msgpack::null_visitor {
 public:
  explicit JsonBuilder(BytesAs form) : form_(form), open_(1) {}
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
  void write(const char* data, size_t size) { out.append(data, size); }
  std::string& out;
};

}  // namespace

std::optional<Json> json_of_msgpack(std::string_view bytes, BytesAs form) {
  JsonBuilder builder(form);
  size_t end = 0;
  if (!msgpack::parse(bytes.data(), bytes.size(), end, builder) || end != bytes.size())
    return std::nullopt;
  return builder.take();
}

void append_count(std::string& out, bool is_map, size_t count) {
  StringSink sink{out};
  msgpack::packer<StringSink> packer(sink);
  const auto size = static_cast<uint32_t>(count);
  is_map ? packer.pack_map(size) : packer.pack_array(size);
}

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
