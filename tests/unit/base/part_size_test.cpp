// The size of the parts of state files.
#include "base/part_size.hpp"

#include <gtest/gtest.h>

namespace raftcs::TEST_FILE {
namespace {

TEST(PartSize, GrowsOnALongLinkAndNotOnAThinOne) {
  const auto after_latency = [](int64_t latency_ms) {
    return next_part_bytes(kSmallestPartBytes, 305 * kNsPerMs, latency_ms * kNsPerMs,
                           500 * kNsPerMs);
  };
  EXPECT_GT(after_latency(300), kSmallestPartBytes * 4 / 3);
  EXPECT_EQ(after_latency(40), kSmallestPartBytes);
}

}  // namespace
}  // namespace raftcs::TEST_FILE
