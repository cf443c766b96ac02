// Direct writes, which bypass the page cache, on the file system of the build. If it does not
// support them, the same must hold for the buffered writes that replace them.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "base/prng.hpp"
#include "sys/descriptors.hpp"
#include "sys/file_system.hpp"

namespace raftcs::sys::TEST_FILE {
namespace {

class DirectWrites : public testing::Test {
 protected:
  void SetUp() override {
    folder_ = std::string(RAFTCS_BINARY_DIR) + "/direct-XXXXXX";
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    path_ = folder_ + "/log";
    file_ = fs_->open(path_, OpenMode::create).value();
    struct statfs info{};
    ASSERT_EQ(::statfs(folder_.c_str(), &info), 0);
    is_possible_ = info.f_type == EXT4_SUPER_MAGIC || info.f_type == XFS_SUPER_MAGIC;
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  // These return whether the write was direct, and keep `model_` equal to the expected contents.
  bool write(uint64_t offset, const std::string& bytes) {
    const size_t half = bytes.size() / 2;
    const std::vector<File::Piece> pieces{{bytes.data(), half},
                                          {bytes.data() + half, bytes.size() - half}};
    const bool is_direct = *file_->write_direct_at(offset, pieces);
    EXPECT_TRUE(is_direct || file_->write_pieces_at(offset, pieces).is_ok());
    put(offset, bytes);
    if (const uint64_t end = offset + bytes.size(); is_direct)
      put(end, std::string(-end % kBlockBytes, '\0'));
    return is_direct;
  }
  bool write_zeros(uint64_t offset, size_t size) {
    const std::string zeros(size, '\0');
    const bool is_direct = *file_->write_zeros_direct_at(offset, size);
    EXPECT_TRUE(is_direct || file_->write_at(offset, zeros.data(), size).is_ok());
    put(offset, zeros);
    return is_direct;
  }
  void put(uint64_t offset, const std::string& bytes) {
    model_.resize(std::max(model_.size(), offset + bytes.size()));
    model_.replace(offset, bytes.size(), bytes);
  }
  bool is_as_model(File& by) const {
    std::string bytes(model_.size() + 1, '?');
    bytes.resize(*by.read_at(0, bytes.data(), bytes.size()));
    return bytes == model_;
  }
  size_t cached_pages() const {
    const Descriptor fd(::open(path_.c_str(), O_RDONLY));
    void* mapped = ::mmap(nullptr, model_.size(), PROT_READ, MAP_SHARED, fd.get(), 0);
    std::vector<unsigned char> pages(model_.size() / kBlockBytes + 1);
    EXPECT_EQ(::mincore(mapped, model_.size(), pages.data()), 0);
    ::munmap(mapped, model_.size());
    return static_cast<size_t>(std::ranges::count(pages, 1));
  }

  std::unique_ptr<FileSystem> fs_ = posix_file_system();
  std::string folder_, path_, model_;
  std::unique_ptr<File> file_;
  bool is_possible_ = false;
};

TEST_F(DirectWrites, ALogLeavesNothingInTheCache) {  // kBufferBytesMax, kHugePageBytes
  EXPECT_EQ(write_zeros(0, 5 << 20), is_possible_);
  uint64_t at = 0;
  for (const size_t size : {512u, 512u, 3072u, 20'480u, 512u, (3u << 20) + 512, 1024u}) {
    EXPECT_EQ(write(at, std::string(size, static_cast<char>('a' + at % 23))), is_possible_);
    at += size;
  }
  ASSERT_TRUE(file_->sync_data().is_ok());
  EXPECT_EQ(cached_pages() == 0, is_possible_);
  EXPECT_TRUE(is_as_model(*file_));
}

TEST_F(DirectWrites, ZerosNeverMakeAFileLonger) {
  EXPECT_FALSE(write_zeros(0, 5120));
  EXPECT_EQ(write(0, std::string(512, 'a')), is_possible_);
  EXPECT_FALSE(write(512, std::string(4096, 'b')));
  EXPECT_EQ(write(4608, std::string(3584, 'c')), is_possible_);
  EXPECT_TRUE(is_as_model(*file_));
}

// This includes concurrent reads through the page cache, as scrubbing does.
TEST_F(DirectWrites, MixWithAllOtherCalls) {
  const std::unique_ptr<File> reader = fs_->open(path_, OpenMode::read).value();
  Prng random(3);
  uint64_t at = 0;
  for (int step = 0; step < 600; ++step) {
    const uint64_t what = random.between(0, 19);
    const std::string bytes(random.between(1, 9000), static_cast<char>('a' + step % 26));
    if (what == 0) {
      at = random.between(0, model_.size());
    } else if (what == 1) {
      write_zeros(random.between(0, 1 + at / kBlockBytes) * kBlockBytes, 8 * kBlockBytes);
    } else if (what == 2) {
      const uint64_t before = at - std::min<uint64_t>(at, 100);
      ASSERT_TRUE(file_->write_at(before, "changed", 7).is_ok());
      put(before, "changed");
    } else if (what == 3) {
      model_.resize(at - std::min<uint64_t>(at, 100));
      ASSERT_TRUE(file_->truncate(model_.size()).is_ok());
    } else {
      if (at + 3 * kBlockBytes > model_.size() && what > 6)
        write_zeros((model_.size() / kBlockBytes + 1) * kBlockBytes, 16 * kBlockBytes);
      write(at, bytes);
      at += bytes.size();
    }
    ASSERT_TRUE(is_as_model(what == 4 ? *file_ : *reader)) << step;
  }
}

}  // namespace
}  // namespace raftcs::sys::TEST_FILE
