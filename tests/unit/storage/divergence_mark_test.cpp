// divergence_mark_test.cpp: the stored form of the marker of a diverged member.
#include "storage/divergence_mark.hpp"

#include "sim_disk_fixture.hpp"
#include "storage/identity_file.hpp"
#include "storage/record.hpp"

namespace raftcs::storage::TEST_FILE {
namespace {

using DivergenceMarkTest = OnSimDisk;

TEST_F(DivergenceMarkTest, ItsFirstFormatIsReadAndACorruptMarkerCoversTheWholeState) {
  const std::string path = join_path(kPath, kDivergedName);
  EXPECT_FALSE(read_divergence(disk_, kPath)->has_value());
  ASSERT_OK(write_new_file(disk_, path, Bytes::copy("1042 3\n crc32c 1008966712\n")));
  ASSERT_OK(disk_.sync_directory(kPath));
  const Divergence stored = read_divergence(disk_, kPath)->value();
  EXPECT_EQ(stored.index, Index(1042));
  EXPECT_EQ(stored.service, 3u);
  ASSERT_TRUE(disk_.flip(path, 5, 1));
  EXPECT_FALSE(read_divergence(disk_, kPath)->value().service);
  ASSERT_OK(write_divergence(disk_, kPath, std::nullopt));
  EXPECT_FALSE(read_divergence(disk_, kPath)->has_value());
}

}  // namespace
}  // namespace raftcs::storage::TEST_FILE
