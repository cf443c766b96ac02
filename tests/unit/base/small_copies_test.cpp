// Copies that share a block of memory behave like copies that own their memory.
#include "base/small_copies.hpp"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <utility>
#include <vector>

namespace raftcs::TEST_FILE {
namespace {

// The copies have every size up to twice kSmallBytesMax, and total far more than kBlockBytes.
TEST(SmallCopies, KeepTheirContentsAndOutliveTheAllocator) {
  std::mt19937_64 random(1);
  std::vector<std::pair<Bytes, std::string>> all;
  {
    SmallCopies copies;
    for (int n = 0; n < 5000; ++n) {
      std::string text(random() % 65, '\0');
      for (char& each : text) each = static_cast<char>(random());
      all.emplace_back(copies.copy(text.data(), text.size()), text);
    }
    EXPECT_TRUE(copies.copy(nullptr, 0).empty());
  }
  for (const auto& [copy, text] : all) ASSERT_EQ(copy.view(), text);
}

TEST(SmallCopies, ShareABlockThatIsFreedWithTheLastCopy) {
  SmallCopies copies;
  Bytes first = copies.copy("abc", 3), second = copies.copy("de", 2);
  EXPECT_EQ(first.owner(), second.owner());
  const std::weak_ptr<const void> block = first.owner();
  for (int n = 0; n < 100; ++n) (void)copies.copy("fgh", 3);
  first = {};
  EXPECT_FALSE(block.expired());
  second = {};
  EXPECT_TRUE(block.expired());
}

}  // namespace
}  // namespace raftcs::TEST_FILE
