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
#ifdef __x86_64__  // g++ moves numbers of 128 bits through memory
  asm("mulq %1\n\txorq %0, %1" : "+a"(a), "+d"(b) : : "cc");
  return b;
#else
  const Wide product = static_cast<Wide>(a) * b;
  return static_cast<uint64_t>(product) ^ static_cast<uint64_t>(product >> 64);
#endif
}

inline uint64_t mix(uint64_t h, uint64_t v) {
  return fold(v ^ 0xD1B54A32D192ED03ull, h ^ 0x9E3779B97F4A7C15ull) + 0x8CB92BA72F3D8DD7ull;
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
  const auto add_at = [&](auto... at) {
    (add(number_at<uint64_t>(p + at), number_at<uint64_t>(p + at + 8)), ...);
  };
  if (size >= 16) {
    for (size_t n = size / 128; n > 0; --n, p += 128) add_at(0, 16, 32, 48, 64, 80, 96, 112);
    for (size_t n = size % 128 / 16; n > 0; --n, p += 16) add_at(0);
    size %= 16;
  }
  if (size > 8)
    add(number_at<uint64_t>(p), few_bytes_at(p + 8, size - 8));
  else if (size > 0)
    add(few_bytes_at(p, size), 0);
  return mix(h, 0x589965CC75374CC3ull);
}

}  // namespace raftcs::rsm
