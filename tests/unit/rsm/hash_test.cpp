// Replicas of all releases compare hashes, so the optimised function must equal this reference.
#include "rsm/hash.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <vector>

namespace raftcs::rsm::TEST_FILE {
namespace {

uint64_t plain_hash(uint64_t seed, const std::vector<uint8_t>& bytes) {
  uint64_t h = mix(seed, bytes.size());
  for (size_t at = 0; at < bytes.size(); at += 16) {
    uint64_t words[2] = {};
    std::memcpy(words, &bytes[at], std::min<size_t>(16, bytes.size() - at));
    h = fold(words[0] ^ 0xA0761D6478BD642FULL, words[1] ^ h) + 0xE7037ED1A0B428DBULL;
  }
  return mix(h, 0x589965CC75374CC3ULL);
}

TEST(Hash, MatchesTheReferenceHashAtEachSize) {
  std::mt19937_64 random(1);
  for (size_t n = 0; n < 3000; ++n) {
    std::vector<uint8_t> bytes(n % 300);
    for (uint8_t& each : bytes) each = static_cast<uint8_t>(random());
    const uint64_t seed = random();
    ASSERT_EQ(hash64(seed, bytes.data(), bytes.size()), plain_hash(seed, bytes)) << bytes.size();
  }
}

}  // namespace
}  // namespace raftcs::rsm::TEST_FILE
