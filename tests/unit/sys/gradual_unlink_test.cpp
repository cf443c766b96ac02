// gradual_unlink_test.cpp: a large file is freed in steps only if nothing else can read it.
#include "sys/gradual_unlink.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <filesystem>

#include "sys/descriptors.hpp"

namespace raftcs::sys {
namespace {

class GradualUnlink : public testing::Test {
 protected:
  void SetUp() override {
    const Descriptor file(::mkstemp(path_.data()));
    ASSERT_EQ(::pwrite(file.get(), "x", 1, kLastByte), 1);
    ASSERT_EQ(::posix_fallocate(file.get(), 0, kLastByte), 0);
  }
  void expect_removed_whole() {
    uint64_t freed_bytes = 1;
    ASSERT_EQ(gradual_unlink(path_, &freed_bytes), 0);
    EXPECT_EQ(freed_bytes, 0u);
    EXPECT_FALSE(std::filesystem::exists(path_));
  }

  static constexpr off_t kLastByte = kGradualUnlinkBytesMin;
  std::string path_ = testing::TempDir() + "raftcs-unlink-XXXXXX";
};

TEST_F(GradualUnlink, TakesNoStepsThroughAHole) {  // those would be 262,144 syncs
  std::filesystem::resize_file(path_, uint64_t{1} << 40);
  ASSERT_EQ(gradual_unlink(path_), 0);
  EXPECT_FALSE(std::filesystem::exists(path_));
}

TEST_F(GradualUnlink, RemovesAFileThatIsMostlyAHoleAtOnce) {
  std::filesystem::resize_file(path_, 1);
  std::filesystem::resize_file(path_, 2 * kGradualUnlinkBytesMin);
  expect_removed_whole();
}

TEST_F(GradualUnlink, FreesAnUnusedFileInStepsOnExt4AndXfs) {
  struct statfs volume;
  ASSERT_EQ(::statfs(path_.c_str(), &volume), 0);
  const bool has_steps = volume.f_type == 0xEF53 || volume.f_type == 0x58465342;
  uint64_t freed_bytes = 0;
  ASSERT_EQ(gradual_unlink(path_, &freed_bytes), 0);
  EXPECT_EQ(freed_bytes, has_steps ? kGradualUnlinkBytesMin + 1 : 0);
  EXPECT_EQ(gradual_unlink(path_), -1);
  EXPECT_EQ(errno, ENOENT);
}

TEST_F(GradualUnlink, AnOpenFileKeepsItsContents) {
  const Descriptor reader(open_retry(path_, O_RDONLY));
  expect_removed_whole();
  char last = 0;
  EXPECT_EQ(::pread(reader.get(), &last, 1, kLastByte), 1);
  EXPECT_EQ(last, 'x');
}

TEST_F(GradualUnlink, AMappedFileKeepsItsContents) {
  void* const page = ::mmap(nullptr, 1, PROT_READ, MAP_SHARED,
                            Descriptor(open_retry(path_, O_RDONLY)).get(), kLastByte);
  ASSERT_NE(page, MAP_FAILED);
  expect_removed_whole();
  EXPECT_EQ(*static_cast<const char*>(page), 'x');
  ::munmap(page, 1);
}

TEST_F(GradualUnlink, AHardLinkKeepsItsContents) {
  const std::string link = path_ + ".link";
  std::filesystem::create_hard_link(path_, link);
  expect_removed_whole();
  EXPECT_EQ(std::filesystem::file_size(link), kGradualUnlinkBytesMin + 1);
  std::filesystem::remove(link);
}

}  // namespace
}  // namespace raftcs::sys
