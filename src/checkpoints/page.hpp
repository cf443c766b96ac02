// page.hpp: the unit in which state files are changed, stored and compared.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace raftcs::files {

constexpr size_t kPageBytes = 4096;
constexpr size_t kRunBytes = 1 << 20;  // maximum size of one write

struct Page {
  uint8_t bytes[kPageBytes];
};

// A byte range of a page, and the buffer to read it into.
struct PagePart {
  PagePart(size_t from, size_t count, void* to) : at(from), size(count), out(to) {}
  PagePart(Page* whole) : PagePart(0, kPageBytes, whole->bytes) {}
  void copy_from(const Page& page) const { std::memcpy(out, page.bytes + at, size); }
  void clear() const { std::memset(out, 0, size); }

  size_t at, size;
  void* out;
};

constexpr uint64_t pages_of(uint64_t bytes) { return (bytes + kPageBytes - 1) / kPageBytes; }

namespace detail {
__extension__ using Wide = unsigned __int128;
inline uint64_t fold(uint64_t a, uint64_t b) {
  const auto product = static_cast<Wide>(a) * b;
  return static_cast<uint64_t>(product) ^ static_cast<uint64_t>(product >> 64);
}
inline uint64_t load(const uint8_t* at) {
  uint64_t value;
  std::memcpy(&value, at, sizeof value);
  return value;
}
}  // namespace detail

// The result is stored and compared between members, so the algorithm must never change. It uses
// four independent accumulators for speed, because a page is hashed after every change.
inline uint64_t hash_bytes(const void* data, size_t size, uint64_t seed) {
  constexpr uint64_t k0 = 0xa0761d6478bd642f, k1 = 0xe7037ed1a0b428db, k2 = 0x8ebc6af09c88c6e3,
                     k3 = 0x589965cc75374cc3;
  using detail::fold, detail::load;
  const auto* at = static_cast<const uint8_t*>(data);
  uint64_t a = seed ^ k0, b = seed ^ k1, c = seed ^ k2, d = seed ^ k3;
  size_t left = size;
  for (; left >= 64; left -= 64, at += 64) {
    a = fold(load(at) ^ k1, load(at + 8) ^ a);
    b = fold(load(at + 16) ^ k2, load(at + 24) ^ b);
    c = fold(load(at + 32) ^ k3, load(at + 40) ^ c);
    d = fold(load(at + 48) ^ k0, load(at + 56) ^ d);
  }
  uint8_t rest[64] = {};
  if (left > 0) std::memcpy(rest, at, left);
  for (size_t i = 0; i < left; i += 16) a = fold(load(rest + i) ^ k1, load(rest + i + 8) ^ a);
  return fold(fold(a ^ size, b ^ k2) ^ k0, fold(c, d ^ k1) ^ k3);
}
inline uint64_t hash_name(std::string_view name) { return hash_bytes(name.data(), name.size(), 0); }

// 0 for a page of zeros, and for no other.
inline uint64_t hash_page(uint64_t name_hash, uint64_t number, const Page& page) {
  if (detail::load(page.bytes) == 0 && std::memcmp(page.bytes, page.bytes + 8, kPageBytes - 8) == 0)
    return 0;
  const uint64_t seed = name_hash ^ detail::fold(number + 1, 0x9e3779b97f4a7c15);
  const uint64_t hash = hash_bytes(page.bytes, kPageBytes, seed);
  return hash == 0 ? 1 : hash;
}

}  // namespace raftcs::files
