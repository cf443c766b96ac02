// packing.hpp: MessagePack as the sql service reads it (plugins/sql/README.md).
//
// The put_ functions cannot use msgpack-cxx. It packs 1.0 as an integer, and picks other forms for
// some values, whereas an interrupted import has stored a digest of these exact bytes.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace tools {

inline void put_number(std::string& out, uint64_t number, int bytes) {
  while (bytes-- > 0) out += static_cast<char>(number >> (8 * bytes));
}

inline void put_nil(std::string& out) { out += '\xc0'; }

// The longest forms, and the shorter ones that rows are full of.
inline void put_array(std::string& out, size_t count) {
  if (count < 16) {
    out += static_cast<char>(0x90 | count);
  } else {
    out += '\xdd';
    put_number(out, count, 4);
  }
}

inline void put_text(std::string& out, std::string_view text) {
  if (text.size() < 32) {
    out += static_cast<char>(0xa0 | text.size());
  } else if (text.size() < 256) {
    out += '\xd9';
    put_number(out, text.size(), 1);
  } else {
    out += '\xdb';
    put_number(out, text.size(), 4);
  }
  out += text;
}

inline void put_blob(std::string& out, std::string_view bytes) {
  out += bytes.size() < 256 ? '\xc4' : '\xc6';
  put_number(out, bytes.size(), bytes.size() < 256 ? 1 : 4);
  out += bytes;
}

inline void put_integer(std::string& out, int64_t number) {
  if (number >= 0 && number < 128) {
    out += static_cast<char>(number);
    return;
  }
  int power = 0;  // of two: the bytes that it needs with its sign
  while (power < 3 && number >> (8 * (1 << power) - 1) != 0 &&
         number >> (8 * (1 << power) - 1) != -1)
    ++power;
  out += static_cast<char>(0xd0 + power);
  put_number(out, static_cast<uint64_t>(number), 1 << power);
}

inline void put_real(std::string& out, double number) {
  out += '\xcb';
  put_number(out, std::bit_cast<uint64_t>(number), 8);
}

// The head of an array or map, in its shortest form.
void append_count(std::string& out, bool is_map, size_t count);

// What these functions have put there, one after another.
class Unpacked {
 public:
  explicit Unpacked(std::string_view array) : left_(array) {
    left_.remove_prefix((left_[0] & 0xf0) == 0x90 ? 1 : 5);
  }
  bool next();
  std::string_view value() const { return value_; }  // packed
  std::string_view bytes() const { return bytes_; }  // of a text or blob
  bool is_text() const { return is_text_; }

 private:
  std::string_view left_, value_, bytes_;
  bool is_text_ = false;
};

}  // namespace tools
