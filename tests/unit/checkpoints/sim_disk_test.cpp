// sim_disk_test.cpp: the simulated disk's directories and links behave as the real ones do, and a
// power failure keeps only what was synced.
#include "tests/support/sim_disk.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <map>
#include <string>

namespace raftcs::sim::TEST_FILE {
namespace {

// The bytes, links and first name of each file, and "dir" for each directory.
using DiskTree = std::map<std::string, std::string>;

void describe_tree(sys::FileSystem& fs, const std::string& root, const std::string& below,
                   std::map<uint64_t, std::string>* first_names, DiskTree* tree) {
  const auto names = fs.list(root + below);
  ASSERT_TRUE(names) << names.status().text();
  for (const std::string& name : *names) {
    const std::string path = below + "/" + name;
    const auto info = fs.info(root + path);
    ASSERT_TRUE(info) << info.status().text();
    if (info->kind == sys::FileInfo::Kind::directory) {
      (*tree)[path] = "dir";
      describe_tree(fs, root, path, first_names, tree);
      continue;
    }
    std::string bytes(info->size, 0);
    ASSERT_TRUE((*fs.open(root + path, sys::OpenMode::read))->read_at(0, bytes.data(), info->size));
    (*tree)[path] = bytes + " " + std::to_string(info->links) + " " +
                    first_names->emplace(info->inode, path).first->second;
  }
}

DiskTree tree_of(sys::FileSystem& fs, const std::string& root) {
  std::map<uint64_t, std::string> first_names;
  DiskTree tree;
  describe_tree(fs, root, "", &first_names, &tree);
  return tree;
}

Status write_text(sys::FileSystem& fs, const std::string& path, sys::OpenMode mode,
                  const std::string& text) {
  RCS_ASSIGN(file, fs.open(path, mode));
  return file->write_at(0, text.data(), text.size());
}

Status random_disk_call(sys::FileSystem& fs, const std::string& root, uint64_t seed) {
  Prng r(seed);
  const auto any_path = [&] {
    std::string path = root;
    for (uint64_t depth = r.between(1, 3); depth > 0; --depth) path += r.chance(0.5) ? "/a" : "/b";
    return path;
  };
  const std::string from = any_path(), to = any_path(), text = std::to_string(r.below(1000));
  switch (r.below(9)) {
    case 0:
      return write_text(fs, from, sys::OpenMode::create, text);
    case 1:
      return write_text(fs, from, sys::OpenMode::read_write, text);
    case 2:
      return fs.create_directory(from);
    case 3:
      return fs.remove_directory(from);
    case 4:
      return fs.remove(from);
    case 5:
      return fs.link(from, to);
    case 6:
      return fs.info(from).status();
    default:
      return fs.rename(from, to);
  }
}

TEST(SimDiskTree, AgreesWithTheRealFileSystem) {
  std::string root = ::testing::TempDir() + "raftcs-sim-disk-XXXXXX";
  ASSERT_NE(::mkdtemp(root.data()), nullptr);
  const auto real = sys::posix_file_system();
  SimDisk disk;
  ASSERT_TRUE(disk.make_directories(root).is_ok());
  uint64_t successes = 0;
  for (uint64_t seed = 1; seed <= 5'000 && !HasFailure(); ++seed) {
    const Status expected = random_disk_call(*real, root, seed);
    const Status found = random_disk_call(disk, root, seed);
    EXPECT_EQ(found.code(), expected.code()) << found.text() << " / " << expected.text();
    successes += expected.is_ok() ? 1 : 0;
    if (expected.is_ok()) {
      EXPECT_EQ(tree_of(disk, root), tree_of(*real, root)) << seed;
    }
  }
  EXPECT_GT(successes, 500u);
  std::filesystem::remove_all(root);
}

TEST(SimDiskTree, AnyCrashLeavesATreeAndNoneChangesASyncedOne) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SimDisk disk;
    Prng r(seed);
    ASSERT_TRUE(disk.make_directories("/r").is_ok());
    for (int step = 0; step < 200; ++step) {
      (void)random_disk_call(disk, "/r", r.next());
      if (r.chance(0.1)) (void)disk.sync_directory(r.chance(0.5) ? "/r" : "/r/a");
      if (r.chance(0.02)) disk.crash(r);
    }
    const DiskTree before = tree_of(disk, "/r");
    const auto kept = disk.clone();
    disk.crash(r);
    const DiskTree after = tree_of(disk, "/r");
    EXPECT_EQ(disk.pending_count(), 0u);
    disk.crash(r);
    EXPECT_EQ(tree_of(disk, "/r"), after) << seed;
    EXPECT_EQ(tree_of(*kept, "/r"), before) << seed;
  }
}

class SimDiskCrash : public ::testing::Test {
 protected:
  void SetUp() override {
    must(disk_.make_directories("/r"));
    must(write_text(disk_, "/r/file", sys::OpenMode::create, "old"));
    must((*disk_.open("/r/file", sys::OpenMode::read))->sync_data());
    must(disk_.sync_directory("/r"));
  }
  static void must(const Status& status) { ASSERT_TRUE(status.is_ok()) << status.text(); }
  DiskTree survivors() const {
    const auto copy = disk_.clone();
    copy->crash({});
    return tree_of(*copy, "/r");
  }
  SimDisk disk_;
};

TEST_F(SimDiskCrash, ALinkNeedsTheSyncsOfItsDirectoryAndOfTheParent) {
  must(disk_.create_directory("/r/sub"));
  must(disk_.link("/r/file", "/r/sub/link"));
  const auto parent_first = disk_.clone();
  must(parent_first->sync_directory("/r"));
  parent_first->crash({});
  EXPECT_EQ(tree_of(*parent_first, "/r"), (DiskTree{{"/file", "old 1 /file"}, {"/sub", "dir"}}));
  must(disk_.sync_directory("/r/sub"));
  EXPECT_EQ(survivors(), (DiskTree{{"/file", "old 1 /file"}}));
  must(disk_.sync_directory("/r"));
  EXPECT_EQ(survivors(), tree_of(disk_, "/r"));
  EXPECT_EQ(disk_.used_bytes(), 3u);
}

TEST_F(SimDiskCrash, UnsyncedBytesAreLostUnderAllNames) {
  must(disk_.link("/r/file", "/r/link"));
  must(disk_.sync_directory("/r"));
  const int64_t before_ns = disk_.info("/r/file")->modified_ns;
  must(write_text(disk_, "/r/link", sys::OpenMode::read_write, "new"));
  EXPECT_GT(disk_.info("/r/file")->modified_ns, before_ns);
  EXPECT_EQ(survivors(), (DiskTree{{"/file", "old 2 /file"}, {"/link", "old 2 /file"}}));
  must((*disk_.open("/r/file", sys::OpenMode::read))->sync_data());
  EXPECT_EQ(survivors(), (DiskTree{{"/file", "new 2 /file"}, {"/link", "new 2 /file"}}));
}

TEST_F(SimDiskCrash, ARenamedDirectoryTakesItsDurableEntriesAlong) {
  must(disk_.create_directory("/r/outer"));
  must(disk_.create_directory("/r/outer/draft"));
  must(disk_.link("/r/file", "/r/outer/draft/synced"));
  must(disk_.sync_directory("/r/outer/draft"));
  must(disk_.link("/r/file", "/r/outer/draft/unsynced"));
  must(disk_.rename("/r/outer/draft", "/r/final"));
  EXPECT_EQ(survivors(), (DiskTree{{"/file", "old 1 /file"}}));
  must(disk_.sync_directory("/r"));
  EXPECT_EQ(survivors(), (DiskTree{{"/file", "old 2 /file"},
                                   {"/final", "dir"},
                                   {"/final/synced", "old 2 /file"},
                                   {"/outer", "dir"}}));
}

TEST_F(SimDiskCrash, NothingStaysPendingInARemovedDirectory) {
  must(disk_.create_directory("/r/sub"));
  must(write_text(disk_, "/r/sub/file", sys::OpenMode::create, "text"));
  must(disk_.remove("/r/sub/file"));
  must(disk_.remove_directory("/r/sub"));
  must(disk_.sync_directory("/r"));
  EXPECT_EQ(disk_.pending_count(), 0u);
}

}  // namespace
}  // namespace raftcs::sim::TEST_FILE
