// file_system_quirks_test.cpp: the real file system, with system calls that imitate the quirks of
// others. Outside of these tests, the calls only pass on to the kernel.
#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <utility>

#include "sys/file_system.hpp"

namespace {

struct FileSystemQuirks {
  bool hides_unsynced_data = false;  // until a sync succeeds
  bool fails_next_sync = false;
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

}  // namespace
}  // namespace raftcs::sys::TEST_FILE
