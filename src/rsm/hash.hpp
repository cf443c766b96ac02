// hash.hpp: the 64-bit hash behind payload digests and the running state hash.
//
// Stored in snapshots and compared between replicas, so its function never changes. A
// folded 64x64 multiplication per 16 bytes: fast enough to hash every payload once. It
// detects faults and misuse; it is no protection against somebody who wants to collide.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>

namespace raftcs::rsm {

__extension__ typedef unsigned __int128 Wide;

inline uint64_t fold(uint64_t a, uint64_t b) {
  const Wide product = static_cast<Wide>(a) * b;
  return static_cast<uint64_t>(product) ^ static_cast<uint64_t>(product >> 64);
}

inline uint64_t mix(uint64_t h, uint64_t v) {
  return fold(h ^ 0x9E3779B97F4A7C15ull, v ^ 0xD1B54A32D192ED03ull) + 0x8CB92BA72F3D8DD7ull;
}

template <class T>
uint64_t number_at(const uint8_t* from) {
  T number;
  std::memcpy(&number, from, sizeof number);
  return number;
}

// Up to eight bytes, with zeros behind them. Two reads that overlap cost less than a memcpy.
inline uint64_t few_bytes_at(const uint8_t* p, size_t n) {
  if (n >= 4) return number_at<uint32_t>(p) | number_at<uint32_t>(p + n - 4) << 8 * (n - 4);
  if (n >= 2) return number_at<uint16_t>(p) | number_at<uint16_t>(p + n - 2) << 8 * (n - 2);
  return n == 1 ? *p : 0;
}

inline uint64_t hash64(uint64_t seed, const void* data, size_t size) {
  const auto* p = static_cast<const uint8_t*>(data);
  uint64_t h = mix(seed, size);
  const auto add = [&h](uint64_t a, uint64_t b) {
    h = fold(a ^ 0xA0761D6478BD642Full, b ^ h) + 0xE7037ED1A0B428DBull;
  };
  const uint8_t* const last = p + size / 16 * 16;
#pragma GCC unroll 4
  for (; p != last; p += 16) add(number_at<uint64_t>(p), number_at<uint64_t>(p + 8));
  if (const size_t n = size % 16; n > 8)
    add(number_at<uint64_t>(p), few_bytes_at(p + 8, n - 8));
  else if (n > 0)
    add(few_bytes_at(p, n), 0);
  return mix(h, 0x589965CC75374CC3ull);
}

}  // namespace raftcs::rsm
