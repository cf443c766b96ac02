// Queued payloads share a block of memory, which is freed with the last of them.
#include "client/payload_copies.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace raftcs::client::TEST_FILE {
namespace {

Bytes copy_of(PayloadCopies& copies, const std::string& text) {
  return copies.copy(text.data(), text.size());
}

TEST(PayloadCopies, ShareABlockIfManyShortOnesWait) {  // kBlockPayloads, kSharingBytesMax
  EXPECT_TRUE(PayloadCopies::are_worth_it(1'024, 32));
  EXPECT_FALSE(PayloadCopies::are_worth_it(1'025, 32));
  EXPECT_FALSE(PayloadCopies::are_worth_it(1'024, 31));
  EXPECT_FALSE(PayloadCopies::are_worth_it(0, 32));
  PayloadCopies copies;
  std::vector<Bytes> all(100);
  for (Bytes& one : all) one = copy_of(copies, std::string(1'024, 'x'));
  EXPECT_EQ(all[0].owner().use_count(), 32);
}

TEST(PayloadCopies, DoNotKeepABlockAliveAfterItsLastCopy) {
  PayloadCopies copies;
  const std::weak_ptr<const void> block = copy_of(copies, "one").owner();
  EXPECT_TRUE(block.expired());
  EXPECT_EQ(copy_of(copies, "two").str(), "two");
}

TEST(PayloadCopies, KeepTheirContentsAtAllSizes) {
  const auto text = [](size_t i) {
    return std::string(1 + i * 37 % 1'024, static_cast<char>('a' + i % 26));
  };
  PayloadCopies copies;
  std::vector<Bytes> all(5'000);
  for (size_t i = 0; i < all.size(); ++i) all[i] = copy_of(copies, text(i));
  for (size_t i = 0; i < all.size(); ++i) ASSERT_EQ(all[i].str(), text(i));
}

}  // namespace
}  // namespace raftcs::client::TEST_FILE
