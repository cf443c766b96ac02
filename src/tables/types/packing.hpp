// packing.hpp: MessagePack values as strings, on the codec of src/wire.
#pragma once

#include <bit>
#include <string>
#include <string_view>
#include <vector>

#include "wire/msgpack_in.hpp"
#include "wire/msgpack_out.hpp"

namespace raftcs::tables {

constexpr std::string_view kNil = "\xc0";

// Appends values in their shortest form.
class Out {
 public:
  explicit Out(std::string* to) : to_(*to) {}
  void write(const char* data, size_t size) {
    if (size == 1)
      to_.push_back(*data);
    else
      to_.append(data, size);
  }
  size_t written_bytes() const { return to_.size(); }
  std::string_view written_since(size_t bytes) const { return std::string_view(to_).substr(bytes); }

  Out& raw(std::string_view value) {
    to_.append(value);
    return *this;
  }
  Out& boolean(bool value) { return raw(value ? "\xc3" : "\xc2"); }
  Out& integer(int64_t value) {
    packer().pack_int64(value);
    return *this;
  }
  Out& natural(uint64_t value) {
    packer().pack_uint64(value);
    return *this;
  }
  Out& array(size_t size) {
    packer().pack_array(static_cast<uint32_t>(size));
    return *this;
  }
  Out& map(size_t size) {
    packer().pack_map(static_cast<uint32_t>(size));
    return *this;
  }
  Out& text(std::string_view value) {
    packer().pack_str(static_cast<uint32_t>(value.size()));
    return raw(value);
  }
  Out& bytes(std::string_view value) {
    packer().pack_bin(static_cast<uint32_t>(value.size()));
    return raw(value);
  }
  // The packer would write a whole number as an integer.
  Out& real(double value) {
    to_ += '\xcb';
    for (int shift = 56; shift >= 0; shift -= 8)
      to_ += static_cast<char>(std::bit_cast<uint64_t>(value) >> shift);
    return *this;
  }

 private:
  msgpack::packer<Out> packer() { return msgpack::packer<Out>(*this); }
  std::string& to_;
};

// Reads values. After the first error, failed() is true and all reads give zero.
class In {
 public:
  explicit In(std::string_view from) : bytes_(Bytes::borrow(from.data(), from.size())) {}
  In(const In&) = delete;

  wire::MsgpackIn* operator->() { return &in_; }
  bool failed() const { return in_.failed(); }
  bool next_is_array() const { return (next() & 0xf0) == 0x90 || next() == 0xdc || next() == 0xdd; }
  bool next_is_map() const { return (next() & 0xf0) == 0x80 || next() == 0xde || next() == 0xdf; }
  bool next_is_integer() const {
    return next() < 0x80 || next() >= 0xe0 || (next() >= 0xcc && next() <= 0xd3);
  }
  uint32_t array() { return in_.read_array(""); }
  uint32_t map() { return in_.read_map(""); }
  // A string or a byte string.
  std::string_view text() {
    return in_.next_is_str() ? in_.read_str("", UINT32_MAX) : in_.read_bin_view("", UINT32_MAX);
  }
  std::string_view rest() const { return {bytes_.view().data() + in_.position(), in_.remaining()}; }
  std::string_view take(size_t bytes) {  // Requires: so many remain.
    const std::string_view taken(rest().data(), bytes);
    in_.advance(bytes);
    return taken;
  }
  // The next value, still encoded.
  std::string_view value() {
    const size_t begin = in_.position();
    in_.skip("");
    return bytes_.view().substr(begin, in_.position() - begin);
  }
  std::vector<std::string_view> values(size_t count) {
    std::vector<std::string_view> all(count);
    for (std::string_view& each : all) each = value();
    return all;
  }

 private:
  uint8_t next() const { return in_.remaining() == 0 ? 0 : bytes_[in_.position()]; }
  const Bytes bytes_;
  wire::MsgpackIn in_{bytes_};
};

}  // namespace raftcs::tables
