// msgpack_codec.hpp: the MessagePack codec of the built-in plugins.
//
// Replies are replicated data, so the bytes that it writes must never change. msgpack_lite.hpp and
// sql/packing.hpp each add their own handling of malformed commands.
#pragma once

#include <bit>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace plugin_msgpack {

enum class Kind { nil, integer, real, text, blob, array, map };

struct Item {
  Kind kind = Kind::nil;
  int64_t integer = 0;
  double real = 0;
  std::string_view bytes{};  // of a text or blob
  uint32_t count = 0;        // elements of an array, pairs of a map: they follow
};

enum class Fault { truncated, integer_too_large, unknown_type };

// Reads one item at a time. On malformed input it calls Owner::on_fault(Fault). If that returns,
// the item is zero, empty or nil.
template <class Owner>
class Cursor {
 protected:
  explicit Cursor(std::string_view bytes) : at_(bytes.data()), end_(at_ + bytes.size()) {}

  // Without kOnly it reads any item, and a boolean is the integer 0 or 1. With kOnly, all other
  // types are unknown, so the compiler drops their code.
  template <Kind... kOnly>
  [[gnu::always_inline]] Item read_item() {
    constexpr auto wants = [](Kind kind) {
      return sizeof...(kOnly) == 0 || ((kind == kOnly) || ...);
    };
    constexpr bool kInteger = wants(Kind::integer), kReal = wants(Kind::real),
                   kText = wants(Kind::text), kBlob = wants(Kind::blob),
                   kArray = wants(Kind::array), kMap = wants(Kind::map);
    if (at_ == end_) [[unlikely]]
      return fault(Fault::truncated);
    const auto type = static_cast<uint8_t>(*at_++);
    if (kInteger && (type <= 0x7f || type >= 0xe0)) return whole(static_cast<int8_t>(type));
    if (kArray && (type & 0xf0) == 0x90) return many(Kind::array, type & 0x0f);
    if (kBlob && type == 0xc4) return string(Kind::blob, number<uint8_t>());
    if (kBlob && type == 0xc5) return string(Kind::blob, number<uint16_t>());
    if (kText && (type & 0xe0) == 0xa0) return string(Kind::text, type & 0x1f);
    if (kBlob && type == 0xc6) return string(Kind::blob, number<uint32_t>());
    if (kInteger && type == 0xcc) return whole(number<uint8_t>());
    if (kInteger && type == 0xcd) return whole(number<uint16_t>());
    if (kInteger && type == 0xce) return whole(number<uint32_t>());
    if (kInteger && type == 0xcf) return natural(number<uint64_t>());
    if (kInteger && type == 0xd0) return whole(number<int8_t>());
    if (kInteger && type == 0xd1) return whole(number<int16_t>());
    if (kInteger && type == 0xd2) return whole(number<int32_t>());
    if (kInteger && type == 0xd3) return whole(number<int64_t>());
    if (kReal && type == 0xca) return real(std::bit_cast<float>(number<uint32_t>()));
    if (kReal && type == 0xcb) return real(std::bit_cast<double>(number<uint64_t>()));
    if (kText && type == 0xd9) return string(Kind::text, number<uint8_t>());
    if (kText && type == 0xda) return string(Kind::text, number<uint16_t>());
    if (kText && type == 0xdb) return string(Kind::text, number<uint32_t>());
    if (kArray && type == 0xdc) return many(Kind::array, number<uint16_t>());
    if (kArray && type == 0xdd) return many(Kind::array, number<uint32_t>());
    if (kMap && type == 0xde) return many(Kind::map, number<uint16_t>());
    if (kMap && type == 0xdf) return many(Kind::map, number<uint32_t>());
    if (sizeof...(kOnly) == 0 && type == 0xc0) return {};
    if (sizeof...(kOnly) == 0 && (type == 0xc2 || type == 0xc3)) return whole(type == 0xc3);
    if (kMap && (type & 0xf0) == 0x80) return many(Kind::map, type & 0x0f);
    return fault(Fault::unknown_type);
  }
  size_t left() const { return static_cast<size_t>(end_ - at_); }

  const char* at_;
  const char* end_;

 private:
  Item fault(Fault found) {
    static_cast<Owner*>(this)->on_fault(found);
    return {};
  }
  static Item whole(int64_t n) { return {.kind = Kind::integer, .integer = n}; }
  Item natural(uint64_t n) {
    return n > INT64_MAX ? fault(Fault::integer_too_large) : whole(static_cast<int64_t>(n));
  }
  static Item real(double n) { return {.kind = Kind::real, .real = n}; }
  static Item many(Kind kind, uint32_t n) { return {.kind = kind, .count = n}; }
  Item string(Kind kind, size_t size) {
    if (size > left()) [[unlikely]]
      return fault(Fault::truncated);
    return {.kind = kind, .bytes = {std::exchange(at_, at_ + size), size}};
  }
  template <class Number>
  Number number() {
    if (sizeof(Number) > left()) return static_cast<Number>(fault(Fault::truncated).integer);
    uint64_t n = 0;
    for (size_t i = 0; i < sizeof(Number); ++i) n = n << 8 | static_cast<uint8_t>(at_[i]);
    at_ += sizeof(Number);
    return static_cast<Number>(n);
  }
};

// Writes the shortest form of each value, so that equal values give equal bytes.
class Packer {
 public:
  void nil() { out_ += '\xc0'; }
  void boolean(bool v) { out_ += v ? '\xc3' : '\xc2'; }
  void integer(int64_t v) {
    const auto u = static_cast<uint64_t>(v);
    if (v >= 0) {
      if (v < 0x80) return put(u, 0, 0);
      if (v <= 0xff) return put(0xcc, u, 1);
      if (v <= 0xffff) return put(0xcd, u, 2);
      return v <= 0xffffffffll ? put(0xce, u, 4) : put(0xcf, u, 8);
    }
    if (v >= -32) return put(u & 0xff, 0, 0);
    if (v >= INT8_MIN) return put(0xd0, u, 1);
    if (v >= INT16_MIN) return put(0xd1, u, 2);
    return v >= INT32_MIN ? put(0xd2, u, 4) : put(0xd3, u, 8);
  }
  void real(double v) { put(0xcb, std::bit_cast<uint64_t>(v), 8); }
  void text(std::string_view s) {
    const size_t n = s.size();
    n < 32        ? put(0xa0 | n, 0, 0)
    : n <= 0xff   ? put(0xd9, n, 1)
    : n <= 0xffff ? put(0xda, n, 2)
                  : put(0xdb, n, 4);
    out_ += s;
  }
  void blob(std::string_view s) {
    const size_t n = s.size();
    n <= 0xff ? put(0xc4, n, 1) : n <= 0xffff ? put(0xc5, n, 2) : put(0xc6, n, 4);
    out_ += s;
  }
  void array(size_t n) {
    n < 16 ? put(0x90 | n, 0, 0) : n <= 0xffff ? put(0xdc, n, 2) : put(0xdd, n, 4);
  }
  // Starts an array of unknown size. Pass the returned offset to `resize` later.
  size_t open_array() {
    put(0xdd, 0, 4);
    return out_.size() - 4;
  }
  void resize(size_t place, size_t n) {
    for (size_t i = 0; i < 4; ++i) out_[place + i] = static_cast<char>(n >> (8 * (3 - i)));
  }

  void append(std::string_view packed) { out_ += packed; }
  void set(size_t place, char byte) { out_[place] = byte; }

  void clear() { out_.clear(); }

  const std::string& str() const { return out_; }
  std::string take() { return std::move(out_); }
  size_t size() const { return out_.size(); }

 private:
  void put(uint64_t type, uint64_t v, unsigned n) {
    if (n == 0) return out_.push_back(static_cast<char>(type));
    char bytes[9] = {static_cast<char>(type)};
    for (unsigned i = 0; i < n; ++i) bytes[1 + i] = static_cast<char>(v >> (8 * (n - 1 - i)));
    out_.append(bytes, n + 1);
  }
  std::string out_;
};

}  // namespace plugin_msgpack
