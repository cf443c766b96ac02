// unread_bytes_test.cpp: clients that stop reading share one bound.
#include "net/unread_bytes.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace raftcs::net::TEST_FILE {
namespace {

TEST(UnreadBytes, StoppedClientsShareABoundThatSparesTheOthers) {
  const Bytes frame = Bytes::copy(std::string(1 << 20, 'f'));
  UnreadBytes unread;
  for (int round = 0; round < 2; ++round) {
    std::vector<Bytes> queued;
    for (uint32_t conn = 1; conn <= 10; ++conn)
      while (const std::optional<Bytes> counted = unread.count(conn, frame))
        queued.push_back(*counted);
    EXPECT_EQ(queued.size(), 2 * 256u + 8 * 4u);
    for (int i = 0; i < 10; ++i) EXPECT_TRUE(unread.count(11, frame));
  }
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
