// Members of all releases compare the digests of kv and queue, so the optimised hash function must
// equal this reference implementation.
#include <gtest/gtest.h>

#include <random>
#include <string>

#include "plugins/common/hash.hpp"

namespace plugins::TEST_FILE {
namespace {

uint64_t plain_hash(uint64_t h, const std::string& bytes) {
  h = (h ^ bytes.size()) * 0x9E3779B97F4A7C15ULL;
  size_t at = 0;
  for (; at + 8 <= bytes.size(); at += 8) {
    uint64_t word = 0;
    std::memcpy(&word, &bytes[at], 8);
    h = (h ^ word) * 0x9E3779B97F4A7C15ULL;
    h ^= h >> 32;
  }
  for (; at < bytes.size(); ++at) h = (h ^ static_cast<uint8_t>(bytes[at])) * 0x100000001b3ULL;
  return h;
}

TEST(DigestHash, MatchesTheReferenceImplementationAtEachSize) {
  std::mt19937_64 random(1);
  for (size_t n = 0; n < 3000; ++n) {
    std::string bytes(n % 300, '\0');
    for (char& each : bytes) each = static_cast<char>(random());
    const uint64_t seed = random();
    ASSERT_EQ(add_to_hash(seed, bytes), plain_hash(seed, bytes)) << bytes.size();
  }
}

}  // namespace
}  // namespace plugins::TEST_FILE
