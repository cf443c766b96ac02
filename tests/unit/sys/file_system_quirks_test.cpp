// file_system_quirks_test.cpp: the real file system, with system calls that imitate the quirks of
// others. Outside of these tests, the calls only pass on to the kernel.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <utility>

#include "sys/file_system.hpp"

namespace {

struct FileSystemQuirks {
  bool hides_unsynced_data = false;  // until a sync succeeds
  bool fails_next_sync = false;
  bool is_btrfs = false;
  std::pair<off_t, off_t> evicted{-1, -1};  // the last offset and size; size 0: to the end
};
thread_local FileSystemQuirks file_system_quirks;

}  // namespace

extern "C" off_t lseek(int fd, off_t offset, int whence) {
  if (whence != SEEK_DATA || !file_system_quirks.hides_unsynced_data)
    return ::syscall(SYS_lseek, fd, offset, whence);
  errno = ENXIO;
  return -1;
}

extern "C" int fdatasync(int fd) {
  if (std::exchange(file_system_quirks.fails_next_sync, false)) {
    errno = EIO;
    return -1;
  }
  file_system_quirks.hides_unsynced_data = false;
  return static_cast<int>(::syscall(SYS_fdatasync, fd));
}

extern "C" int fstatfs(int fd, struct statfs* volume) {
  const auto result = static_cast<int>(::syscall(SYS_fstatfs, fd, volume));
  if (file_system_quirks.is_btrfs) volume->f_type = 0x9123683E;
  return result;
}

extern "C" int posix_fadvise(int fd, off_t offset, off_t size, int advice) {
  if (advice == POSIX_FADV_DONTNEED) file_system_quirks.evicted = {offset, size};
  return ::syscall(SYS_fadvise64, fd, offset, size, advice) == 0 ? 0 : errno;
}

namespace raftcs::sys::TEST_FILE {
namespace {

class QuirkyFileSystem : public ::testing::Test {
 protected:
  void SetUp() override {
    const auto written = fs_->open(path_, OpenMode::create).value();
    ASSERT_TRUE(written->write_at(0, bytes_.data(), bytes_.size()).is_ok());
    file_ = fs_->open(path_, OpenMode::read).value();
  }
  void TearDown() override {
    file_system_quirks = {};
    EXPECT_TRUE(fs_->remove(path_).is_ok());
  }

  const std::unique_ptr<FileSystem> fs_ = posix_file_system();
  const std::string path_ = testing::TempDir() + "quirks_" + std::to_string(::getpid());
  const std::string bytes_ = std::string(4 * kBlockBytes, 'x');
  std::unique_ptr<File> file_;
};

TEST_F(QuirkyFileSystem, UnsyncedDataIsNoHole) {
  file_system_quirks.hides_unsynced_data = true;
  EXPECT_EQ(file_->next_data(0), 0u);
  EXPECT_EQ(file_->next_data(bytes_.size()), UINT64_MAX);
}

TEST_F(QuirkyFileSystem, AFailedSyncShowsNoHoleAndIsReportedLater) {
  file_system_quirks.hides_unsynced_data = file_system_quirks.fails_next_sync = true;
  EXPECT_EQ(file_->next_data(0), 0u);
  EXPECT_EQ(file_->next_data(kBlockBytes), kBlockBytes);
  EXPECT_EQ(file_->sync_data().code(), RAFTCS_ERR_IO);
}

TEST_F(QuirkyFileSystem, AnUncachedReadOnBtrfsEvictsItsPages) {
  file_system_quirks.is_btrfs = true;
  file_->bypass_cache();
  char byte = 0;
  ASSERT_EQ(file_->read_at(kBlockBytes + 1, &byte, 1).value(), 1u);
  EXPECT_EQ(byte, 'x');
  // Where the temporary directory has no O_DIRECT, the whole file is evicted.
  const auto [offset, size] = file_system_quirks.evicted;
  EXPECT_TRUE(offset == size && (size == 0 || std::cmp_equal(size, kBlockBytes))) << offset;
}

}  // namespace
}  // namespace raftcs::sys::TEST_FILE
