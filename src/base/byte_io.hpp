// byte_io.hpp: bounds-checked reading and writing of small binary records.
//
// Used for what raftcs itself stores or hashes: log records, entry payloads,
// snapshot envelopes. Integers are little-endian; varints are LEB128. A Reader never
// reads outside its slice: the first short or malformed read sets `failed` and all
// later reads give zero, so a decoder checks once at its end.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"

namespace raftcs {

class ByteWriter {
 public:
  explicit ByteWriter(size_t reserve = 0) { out_.reserve(reserve); }

  void u8(uint8_t v) { out_.push_back(v); }
  void u16(uint16_t v) { raw(&v, sizeof v); }
  void u32(uint32_t v) { raw(&v, sizeof v); }
  void u64(uint64_t v) { raw(&v, sizeof v); }
  void varint(uint64_t v) {
    for (; v >= 0x80; v >>= 7) u8(static_cast<uint8_t>(v) | 0x80);
    u8(static_cast<uint8_t>(v));
  }
  void raw(const void* p, size_t n) {
    if (n == 0) return;
    const auto* b = static_cast<const uint8_t*>(p);
    out_.insert(out_.end(), b, b + n);
  }
  // Length-prefixed bytes.
  void blob(const void* p, size_t n) {
    varint(n);
    raw(p, n);
  }
  void blob(const Bytes& b) { blob(b.data(), b.size()); }
  void text(std::string_view s) { blob(s.data(), s.size()); }

  size_t size() const { return out_.size(); }
  const uint8_t* data() const { return out_.data(); }
  void overwrite_u32(size_t at, uint32_t v) { std::memcpy(out_.data() + at, &v, sizeof v); }
  void clear() { out_.clear(); }
  std::vector<uint8_t> take() { return std::move(out_); }
  Bytes take_bytes() { return Bytes::adopt(std::move(out_)); }

 private:
  static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "raftcs stores little-endian");
  std::vector<uint8_t> out_;
};

constexpr size_t kShortVarintBytesMax = 9;

// Moves *at behind it. False: it is longer. Requires: kShortVarintBytesMax bytes may be read.
inline bool read_short_varint(const uint8_t** at, uint64_t* number) {
  const uint8_t* p = *at;
  uint64_t v = *p++;
  // Each byte takes away the mark of the one before. The second needs no loop.
  if (v >= 0x80) {
    v += (uint64_t{*p++} - 1) << 7;
    for (unsigned shift = 14; p[-1] >= 0x80; shift += 7) {
      if (shift == 7 * kShortVarintBytesMax) return false;
      v += (uint64_t{*p++} - 1) << shift;
    }
  }
  *at = p;
  *number = v;
  return true;
}

class ByteReader {
 public:
  explicit ByteReader(Bytes b) : bytes_(std::move(b)) {}

  uint8_t u8() { return fixed<uint8_t>(); }
  uint16_t u16() { return fixed<uint16_t>(); }
  uint32_t u32() { return fixed<uint32_t>(); }
  uint64_t u64() { return fixed<uint64_t>(); }
  uint64_t varint() {
    if (failed_) return 0;
    if (at_ < bytes_.size() && bytes_[at_] < 0x80) return bytes_[at_++];
    uint64_t v = 0;
    for (size_t at = at_, shift = 0; at < bytes_.size() && shift < 64; shift += 7) {
      const uint64_t b = bytes_[at++];
      v |= (b & 0x7f) << shift;
      if (b >= 0x80) continue;
      if (shift == 63 && b > 1) break;  // over 64 bits
      at_ = at;
      return v;
    }
    failed_ = true;
    return 0;
  }
  // A slice that shares the reader's owner; nothing is copied.
  Bytes raw(size_t n) {
    failed_ = failed_ || n > remaining();
    if (failed_) return {};
    at_ += n;
    return bytes_.slice(at_ - n, n);
  }
  // For who checks the bounds itself: what remains, and how much of it was read.
  const uint8_t* peek() const { return bytes_.data() + at_; }
  void skip(size_t n) { at_ += n; }
  Bytes blob() {
    uint64_t n = varint();
    return raw(n > remaining() ? (failed_ = true, 0) : static_cast<size_t>(n));
  }
  std::string text() { return blob().str(); }

  size_t remaining() const { return bytes_.size() - at_; }
  size_t position() const { return at_; }
  bool failed() const { return failed_; }
  bool at_end() const { return !failed_ && remaining() == 0; }

 private:
  template <class T>
  T fixed() {
    if (failed_ || remaining() < sizeof(T)) {
      failed_ = true;
      return 0;
    }
    T v;
    std::memcpy(&v, bytes_.data() + at_, sizeof v);
    at_ += sizeof v;
    return v;
  }

  Bytes bytes_;
  size_t at_ = 0;
  bool failed_ = false;
};

}  // namespace raftcs
