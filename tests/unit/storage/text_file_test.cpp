// The checksum of small text files, and the files of releases that wrote none.
#include "storage/text_file.hpp"

#include <gtest/gtest.h>

#include "storage/identity_file.hpp"
#include "storage/skips.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class TextFiles : public testing::Test {
 protected:
  using State = storage::TextFile::State;
  void SetUp() override { ASSERT_TRUE(disk_.make_directories("/data").is_ok()); }
  void store(const std::string& path, const std::string& bytes) {
    ASSERT_TRUE(storage::replace_file(disk_, path, Bytes::copy(bytes)).is_ok());
  }
  storage::TextFile read() { return storage::read_text_file(disk_, "/data/file").value(); }

  sim::SimDisk disk_;
};

TEST_F(TextFiles, EveryFlippedBitIsFound) {
  const std::string sample = "123456789 crc32c 3808858755\n";
  ASSERT_TRUE(storage::write_text_file(disk_, "/data/file", "123456789").is_ok());
  EXPECT_EQ(storage::read_small_file(disk_, "/data/file", 100).value().str(), sample);
  EXPECT_EQ(read().state, State::intact);
  EXPECT_EQ(read().text, "123456789");
  for (size_t bit = 0; bit < 8 * sample.size(); ++bit) {
    std::string flipped = sample;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    store("/data/file", flipped);
    EXPECT_EQ(read().state, State::corrupt) << bit;
    EXPECT_EQ(read().text, "");
  }
}

TEST_F(TextFiles, AFileWithoutAChecksumIsReadAsItIs) {
  EXPECT_EQ(read().state, State::missing);
  store("/data/file", "6 1.4.0 (SQLite 3.40.1) fingerprint 01234567");
  EXPECT_EQ(read().state, State::unchecked);
  EXPECT_EQ(read().text, "6 1.4.0 (SQLite 3.40.1) fingerprint 01234567");
}

TEST_F(TextFiles, SkipsSurviveARollback) {
  storage::Skips skips{{Index(31), "shop"}};
  for (const char* sample : {"31 shop\n", "31 shop\n0 crc32c 1308221722\n"}) {
    store("/data/skips", sample);
    EXPECT_EQ(storage::read_skips(disk_, "/data").value(), skips);
  }
  store("/data/skips", "0 crc32c 1308221722\n31 shop\n40 kv\n");  // an earlier release added one
  skips.emplace(Index(40), "kv");
  EXPECT_EQ(storage::read_skips(disk_, "/data").value(), skips);
}

TEST_F(TextFiles, FencesHaveTheFormatOfSkips) {
  store("/data/fences", "31 2\n0 crc32c 2539842570\n");
  EXPECT_EQ(storage::read_skips(disk_, "/data", storage::kFencesName).value(),
            (storage::Skips{{Index(31), "2"}}));
  EXPECT_TRUE(storage::read_skips(disk_, "/data").value().empty());
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
