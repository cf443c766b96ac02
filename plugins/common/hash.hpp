// hash.hpp: the hash function for the digests of kv and queue.
//
// Members compare digests, so a plugin that changes its digest algorithm must change
// raftcs_sm::Type::digest_kind. The existing kinds depend on this function.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

namespace plugins {

// Eight bytes at a time: it goes over each value that is stored.
inline uint64_t add_to_hash(uint64_t h, std::string_view s) {
  h = (h ^ s.size()) * 0x9E3779B97F4A7C15ull;
  const char* at = s.data();
  const auto add_word = [&h, &at] {
    uint64_t word;
    std::memcpy(&word, at, 8);
    h = (h ^ word) * 0x9E3779B97F4A7C15ull;
    h ^= h >> 32;
    at += 8;
  };
  if (s.size() >= 8) {
    for (size_t n = s.size() / 128; n > 0; --n) {
#pragma GCC unroll 16
      for (int i = 0; i < 16; ++i) add_word();
    }
    for (size_t n = s.size() % 128 / 8; n > 0; --n) add_word();
  }
  if (s.size() % 8 == 0) return h;
#pragma GCC unroll 3
  for (size_t bytes = 4; bytes > 0; bytes /= 2) {
    if ((s.size() & bytes) == 0) continue;
#pragma GCC unroll 4
    for (size_t i = 0; i < bytes; ++i) h = (h ^ static_cast<uint8_t>(*at++)) * 0x100000001b3ull;
  }
  return h;
}

}  // namespace plugins
