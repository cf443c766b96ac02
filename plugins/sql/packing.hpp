// packing.hpp: MessagePack for the sql service, with distinct string and binary types, floats and
// maps (README.md). Invalid input throws Malformed.
#pragma once

#include <bit>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace sql {

// The command cannot be parsed. what() says why.
class Malformed : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

enum class Kind { nil, integer, real, text, blob, array, map };

struct Item {
  Kind kind = Kind::nil;
  int64_t integer = 0;
  double real = 0;
  std::string_view bytes{};  // of a text or blob
  uint32_t count = 0;        // elements of an array, pairs of a map: they follow
};

class Unpacker {
 public:
  explicit Unpacker(std::string_view bytes) : in_(bytes) {}

  Item next() {
    const auto type = static_cast<uint8_t>(take(1)[0]);
    if (type <= 0x7f) return whole(type);
    if (type >= 0xe0) return whole(static_cast<int8_t>(type));
    if (type <= 0x8f) return many(Kind::map, type & 0x0f);
    if (type <= 0x9f) return many(Kind::array, type & 0x0f);
    if (type <= 0xbf) return bytes(Kind::text, type & 0x1f);
    switch (type) {
      case 0xc0:
        return {};
      case 0xc2:
        return whole(0);
      case 0xc3:
        return whole(1);
      case 0xc4:
        return bytes(Kind::blob, number(1));
      case 0xc5:
        return bytes(Kind::blob, number(2));
      case 0xc6:
        return bytes(Kind::blob, number(4));
      case 0xca:
        return real(std::bit_cast<float>(static_cast<uint32_t>(number(4))));
      case 0xcb:
        return real(std::bit_cast<double>(number(8)));
      case 0xcc:
        return whole(static_cast<int64_t>(number(1)));
      case 0xcd:
        return whole(static_cast<int64_t>(number(2)));
      case 0xce:
        return whole(static_cast<int64_t>(number(4)));
      case 0xcf: {
        const uint64_t n = number(8);
        if (n > INT64_MAX) throw Malformed("an integer has more than 64 bits with its sign");
        return whole(static_cast<int64_t>(n));
      }
      case 0xd0:
        return whole(static_cast<int8_t>(number(1)));
      case 0xd1:
        return whole(static_cast<int16_t>(number(2)));
      case 0xd2:
        return whole(static_cast<int32_t>(number(4)));
      case 0xd3:
        return whole(static_cast<int64_t>(number(8)));
      case 0xd9:
        return bytes(Kind::text, number(1));
      case 0xda:
        return bytes(Kind::text, number(2));
      case 0xdb:
        return bytes(Kind::text, number(4));
      case 0xdc:
        return many(Kind::array, number(2));
      case 0xdd:
        return many(Kind::array, number(4));
      case 0xde:
        return many(Kind::map, number(2));
      case 0xdf:
        return many(Kind::map, number(4));
      default:
        throw Malformed("a value is of a type that SQLite does not have");
    }
  }
  // The next value must be of this kind. `what` names it in the error message.
  Item next(Kind kind, const char* what) {
    const Item item = next();
    if (item.kind != kind) throw Malformed(std::string(what) + " is expected here");
    return item;
  }
  // Skips the next value, including its elements.
  void skip() {
    for (uint64_t left = 1; left > 0; --left) {
      const Item item = next();
      if (item.kind == Kind::array) left += item.count;
      if (item.kind == Kind::map) left += 2 * uint64_t{item.count};
    }
  }
  bool at_end() const { return in_.empty(); }
  std::string_view rest() const { return in_; }

 private:
  // A separate function, so that its callers are small enough to be inlined.
  [[noreturn, gnu::noinline]] static void ends_early() { throw Malformed("it ends too early"); }
  static Item whole(int64_t n) { return {.kind = Kind::integer, .integer = n}; }
  static Item real(double n) { return {.kind = Kind::real, .real = n}; }
  // Each element has a byte at least, so a count above that is no reason to reserve memory.
  Item many(Kind kind, uint64_t n) const {
    if (n > in_.size()) ends_early();
    return {.kind = kind, .count = static_cast<uint32_t>(n)};
  }
  Item bytes(Kind kind, uint64_t size) { return {.kind = kind, .bytes = take(size)}; }
  uint64_t number(unsigned size) {
    uint64_t n = 0;
    for (const char c : take(size)) n = n << 8 | static_cast<uint8_t>(c);
    return n;
  }
  std::string_view take(uint64_t size) {
    if (size > in_.size()) ends_early();
    const std::string_view taken(in_.data(), size);
    in_.remove_prefix(size);
    return taken;
  }

  std::string_view in_;
};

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

}  // namespace sql
