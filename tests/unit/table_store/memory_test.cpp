// The memory file of a store: its descriptors, its lifetime and the file size limit.
#include "table_store/memory.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "table_store/store.hpp"

namespace raftcs::store::TEST_FILE {
namespace {

class FileSizeLimit {
 public:
  explicit FileSizeLimit(rlim_t bytes) {
    EXPECT_EQ(::getrlimit(RLIMIT_FSIZE, &before_), 0);
    const rlimit limit{bytes, before_.rlim_max};
    EXPECT_EQ(::setrlimit(RLIMIT_FSIZE, &limit), 0);
  }
  ~FileSizeLimit() { ::setrlimit(RLIMIT_FSIZE, &before_); }

 private:
  rlimit before_{};
};

bool are_same_file(int a, int b) {
  struct stat first{};
  struct stat second{};
  return ::fstat(a, &first) == 0 && ::fstat(b, &second) == 0 && first.st_dev == second.st_dev &&
         first.st_ino == second.st_ino;
}

TEST(Memory, SmallRowsBetweenFreeRunsDoNotExhaustTheFile) {
  const FileSizeLimit limit(100 << 20);
  const auto store = Store::create().value();
  ASSERT_TRUE(store->put("a", "kept").is_ok());
  const auto pinned = store->pin();
  const std::string text(8 << 20, 'x');
  const auto put = [&](const std::string& key, size_t bytes) {
    return store->put(key, std::string_view(text).substr(0, bytes)).is_ok();
  };
  for (size_t round = 0, bytes = 4 << 20; round < 30; ++round, bytes += 8192) {
    ASSERT_TRUE(put("b", bytes + 20'480) && put("c", bytes + 20'480) && store->erase("b")) << round;
    ASSERT_TRUE(put("b", bytes) && put(std::to_string(round), 20'000)) << round;
    ASSERT_TRUE(store->erase("b") && store->erase("c"));
  }
  EXPECT_NE(store->pin()->memory, pinned->memory);
  EXPECT_EQ(store->pin()->segments, 1u);
  EXPECT_EQ(store->pin()->rows, 31u);
  EXPECT_EQ(pinned->tree().get("a"), "kept");
}

TEST(Memory, NoDescriptorAcceptsAStrayWrite) {
  const FileSizeLimit limit(100 << 20);
  const auto memory = Memory::create().value();
  EXPECT_EQ(::fcntl(memory->fd(), F_GETFL) & O_ACCMODE, O_RDONLY);
  EXPECT_EQ(::mmap(nullptr, kFrameBytes, PROT_WRITE, MAP_SHARED, memory->fd(), 0), MAP_FAILED);
  int descriptors = 0;
  for (int fd = 0; fd <= memory->fd(); ++fd) {
    if (!are_same_file(fd, memory->fd())) continue;
    ++descriptors;
    EXPECT_EQ(::write(fd, "log", 3), -1);
    EXPECT_EQ(::pwrite(fd, "log", 3, kFrameBytes), -1);
    EXPECT_EQ(::ftruncate(fd, 0), -1);
  }
  EXPECT_EQ(descriptors, 2);
}

TEST(Memory, AnIdleReaderDoesNotKeepAReplacedStore) {
  auto store = Store::create().value();
  const std::string row(1 << 20, 'r');
  ASSERT_TRUE(store->put("k", row).is_ok());
  auto version = store->pin();
  const auto reader = Memory::open_read_only(::fcntl(version->memory->fd(), F_DUPFD_CLOEXEC, 0));
  ASSERT_TRUE(reader->map_segments(version->segments).is_ok());
  store.reset();
  EXPECT_TRUE(Tree(*reader, version->root).get("k") == row);
  version.reset();
  EXPECT_EQ(reader->resident_bytes(), 0u);
}

TEST(Memory, RowsOfEachSizeInTurnFillTheFileSizeLimit) {
  const FileSizeLimit limit(10 << 20);
  const auto store = Store::create().value();
  for (const size_t bytes : {size_t{3000}, size_t{500'000}, size_t{5000}}) {
    const std::string row(bytes, 'r');
    const auto key = [](uint64_t n) { return key_in(Space::first_table, std::to_string(n)); };
    uint64_t rows = 0;
    while (store->put(key(rows), row).is_ok()) ++rows;
    EXPECT_GT(rows * bytes, 8u << 20);
    const uint64_t digest = store->digest();
    EXPECT_EQ(store->put(key(rows), row).code(), RAFTCS_ERR_NO_MEMORY);
    EXPECT_EQ(store->digest(), digest);
    while (rows > 0) ASSERT_TRUE(store->erase(key(--rows)).is_ok());
    while (store->trim()) continue;
  }
}

}  // namespace
}  // namespace raftcs::store::TEST_FILE
