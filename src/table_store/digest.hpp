// digest.hpp: the digest of a store, which is a sum over its rows, so that each change updates it.
//
// Members compare digests, also across releases, so these functions must not change.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/crc32c.hpp"

namespace raftcs::store {

inline uint64_t scramble(uint64_t number) {
  number = (number ^ number >> 31) * 0x9E3779B97F4A7C15ull;
  return number ^ number >> 29;
}

inline uint64_t row_hash(std::string_view key, std::string_view value) {
  const uint32_t of_key = crc32c(0, key.data(), key.size());
  return scramble(uint64_t{of_key} << 32 | crc32c(of_key, value.data(), value.size()));
}

inline uint64_t digest_of(uint64_t row_hashes, uint64_t head) {
  return scramble(row_hashes + scramble(head));
}

}  // namespace raftcs::store
