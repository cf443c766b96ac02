// The window of a directory's transfer follows the time that a whole window takes.
#include "server/transfers/transfer_window.hpp"

#include <gtest/gtest.h>

namespace raftcs::server::TEST_FILE {
namespace {

class TransferWindowTest : public testing::Test {
 protected:
  static constexpr DurationNs kElectionNs = kNsPerSecond;
  static constexpr uint64_t kBytesMax = 1 << 20;

  void round_trip(size_t pieces, uint64_t piece_bytes, DurationNs takes_ns) {
    window_.asked(pieces, now_);
    now_ = now_ + takes_ns;
    for (size_t i = 0; i < pieces; ++i) window_.answered(piece_bytes, 0, kElectionNs, now_);
  }
  void fill(int rounds, uint64_t bytes_per_second) {
    for (int i = 0; i < rounds; ++i)
      round_trip(4, window_.bytes() / 4,
                 static_cast<DurationNs>(window_.bytes() * kNsPerSecond / bytes_per_second));
  }

  TransferWindow window_{kBytesMax};
  Mono now_{kNsPerSecond};
};

TEST_F(TransferWindowTest, DoublesOnAFastLinkUpToItsBound) {
  EXPECT_EQ(window_.bytes(), TransferWindow::kFirstBytes);
  fill(1, 1 << 30);
  EXPECT_EQ(window_.bytes(), 2 * TransferWindow::kFirstBytes);
  fill(10, 1 << 30);
  EXPECT_EQ(window_.bytes(), kBytesMax);
}

TEST_F(TransferWindowTest, ShrinksToHalfAnElectionTimeoutOfASlowLink) {
  fill(10, 1 << 30);
  fill(1, 512 << 10);
  EXPECT_EQ(window_.bytes(), 256u << 10);
  fill(1, 100'000);
  EXPECT_EQ(window_.bytes(), kSmallestPartBytes);
}

TEST_F(TransferWindowTest, TakesASecondOnAVerySlowLink) {
  fill(5, 10'000);
  EXPECT_NEAR(static_cast<double>(window_.bytes()), 10'000, 10);
  fill(1, 1'000);
  EXPECT_EQ(window_.bytes(), TransferWindow::kBytesMin);
}

TEST_F(TransferWindowTest, DoesNotGrowWithSmallFilesOrDuplicates) {
  round_trip(16, 100, kNsPerMs);
  window_.answered(kSmallestPartBytes, 0, kElectionNs, now_);
  EXPECT_EQ(window_.bytes(), TransferWindow::kFirstBytes);
  fill(1, 1 << 30);
  EXPECT_EQ(window_.bytes(), 2 * TransferWindow::kFirstBytes);
}

TEST_F(TransferWindowTest, KeepsABoundBelowTheSmallestPart) {
  window_ = TransferWindow(4'000);
  fill(3, 1 << 30);
  EXPECT_EQ(window_.bytes(), 4'000u);
  fill(3, 100);
  EXPECT_EQ(window_.bytes(), 4'000u);
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
