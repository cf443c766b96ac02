// msgpack_lite.hpp: just enough MessagePack for commands and replies of small plugins.
//
// Reads nil, booleans, integers, str, bin and array headers, bounds-checked: the first
// thing that is wrong sets failed() and everything after it reads as nothing. Writes the
// shortest form of each, so that equal values give equal bytes. A text and a byte string
// read alike (some languages have but one of them); byte strings are written as bin,
// names of events as str. https://github.com/msgpack/msgpack/blob/master/spec.md
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "msgpack_codec.hpp"

namespace msgpack_lite {

class Reader : plugin_msgpack::Cursor<Reader> {
 public:
  // With `floats` a whole number may also be written as one, as JavaScript writes large ones.
  explicit Reader(std::string_view bytes, bool floats = false)
      : Cursor(bytes), floats_(floats) {}

  // The number of elements that follow.
  uint32_t array() { return read_item<Kind::array>().count; }
  std::string_view bytes() { return read_item<Kind::text, Kind::blob>().bytes; }
  int64_t integer() {
    const auto item = read_item<Kind::integer, Kind::real>();
    return item.kind == Kind::real ? whole(item.real) : item.integer;
  }
  bool boolean() {
    const uint8_t t = at_ != end_ ? static_cast<uint8_t>(*at_++) : 0;
    if (t != 0xc2 && t != 0xc3) fail();
    return t == 0xc3;
  }
  // True, and past it, if nil comes next.
  bool nil() {
    if (at_ == end_ || static_cast<uint8_t>(*at_) != 0xc0) return false;
    ++at_;
    return true;
  }

  bool failed() const { return failed_; }
  bool done() const { return !failed_ && at_ == end_; }
  void refuse() { fail(); }  // what was read has no meaning here

 private:
  friend Cursor;
  using Kind = plugin_msgpack::Kind;

  void on_fault(plugin_msgpack::Fault) { fail(); }
  int64_t whole(double v) {
    if (!floats_ || !(v >= -0x1p63 && v < 0x1p63)) return fail();
    const auto n = static_cast<int64_t>(v);
    return static_cast<double>(n) == v ? n : fail();
  }
  uint32_t fail() {
    failed_ = true;
    at_ = end_;
    return 0;
  }

  bool floats_;
  bool failed_ = false;
};

class Writer {
 public:
  Writer& array(uint32_t n) { return out_.array(n), *this; }
  Writer& bytes(std::string_view s) { return out_.blob(s), *this; }
  Writer& text(std::string_view s) { return out_.text(s), *this; }
  Writer& integer(int64_t v) { return out_.integer(v), *this; }
  Writer& nil() { return out_.nil(), *this; }
  Writer& boolean(bool v) { return out_.boolean(v), *this; }

  const std::string& str() const { return out_.str(); }

 private:
  plugin_msgpack::Packer out_;
};

}  // namespace msgpack_lite
