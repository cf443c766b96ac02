// Payloads that wait lie side by side, and their memory goes with the last of them.
#include "client/payload_copies.hpp"

#include <gtest/gtest.h>

#include <string>
#include <thread>
#include <vector>

namespace raftcs::client::TEST_FILE {
namespace {

Bytes copy_of(PayloadCopies& copies, const std::string& text, uint64_t outstanding = 1'000) {
  return copies.copy(text.data(), text.size(), outstanding);
}

TEST(PayloadCopies, ShareABlockIfManyShortOnesWait) {  // kBlockPayloads, kSharingBytesMax
  const auto sharing = [](size_t size, uint64_t outstanding) {
    PayloadCopies copies;
    std::vector<Bytes> all;
    for (int i = 0; i < 100; ++i)
      all.push_back(copy_of(copies, std::string(size, 'x'), outstanding));
    return all[0].owner().use_count();
  };
  EXPECT_EQ(sharing(1'024, 32), 32);
  EXPECT_EQ(sharing(1'025, 32), 1);
  EXPECT_EQ(sharing(1'024, 31), 1);
}

TEST(PayloadCopies, KeepNoBlockThemselves) {
  PayloadCopies copies;
  const std::weak_ptr<const void> block = copy_of(copies, "one").owner();
  EXPECT_TRUE(block.expired());
  EXPECT_EQ(copy_of(copies, "two").str(), "two");
}

TEST(PayloadCopies, OfAllSizesAndThreadsStayAsTheyWere) {
  PayloadCopies copies;
  const auto copy_many = [&](char letter) {
    const auto text = [&](size_t i) { return std::string(i * 37 % 1'100, letter); };
    std::vector<Bytes> all;
    for (size_t i = 0; i < 5'000; ++i) all.push_back(copy_of(copies, text(i)));
    for (size_t i = 0; i < all.size(); ++i) ASSERT_EQ(all[i].str(), text(i));
  };
  const std::jthread other(copy_many, 'a');
  copy_many('b');
}

}  // namespace
}  // namespace raftcs::client::TEST_FILE
