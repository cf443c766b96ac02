// import_source_test.cpp: an import copies exactly the database that it has examined.
#include "server/backup/import_source.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>

namespace raftcs::server::TEST_FILE {
namespace {

namespace stdfs = std::filesystem;

class ImportSourceTest : public testing::Test {
 protected:
  void SetUp() override {
    stdfs::remove_all(root_);
    stdfs::create_directories(from_ / "sub" / "empty");
    stdfs::create_directories(to_);
    std::ofstream(from_ / "sub" / "large") << large_;
    std::ofstream(from_ / "LOCK").flush();
  }
  void TearDown() override { stdfs::remove_all(root_); }

  const stdfs::path root_ = testing::TempDir() + "import_source_" + std::to_string(getpid());
  const stdfs::path from_ = root_ / "from", to_ = root_ / "to";
  const std::string large_ = std::string(1 << 20, 'a') + "end";
  const std::unique_ptr<sys::FileSystem> fs_ = sys::posix_file_system();
};

TEST_F(ImportSourceTest, CopiesTheTreeWithoutLinks) {
  const auto source = ImportSource::open(*fs_, from_);
  ASSERT_TRUE(source) << source.status().text();
  EXPECT_EQ(source->bytes(), large_.size());
  ASSERT_TRUE(source->copy_to(to_).is_ok());
  std::string copy;
  std::ifstream(to_ / "sub" / "large") >> copy;
  EXPECT_TRUE(copy == large_);
  EXPECT_EQ(stdfs::hard_link_count(from_ / "sub" / "large"), 1u);
  EXPECT_TRUE(stdfs::is_directory(to_ / "sub" / "empty") && stdfs::exists(to_ / "LOCK"));
}

TEST_F(ImportSourceTest, KeepsHolesAndModes) {
  constexpr uint64_t kMapBytes = 256 << 20;
  stdfs::resize_file(from_ / "sub" / "large", kMapBytes);
  stdfs::permissions(from_ / "LOCK", stdfs::perms(0755));
  ASSERT_TRUE(ImportSource::open(*fs_, from_)->copy_to(to_).is_ok());
  const sys::FileInfo map = *fs_->info(to_ / "sub" / "large");
  EXPECT_EQ(map.size, kMapBytes);
  EXPECT_LT(map.allocated_bytes, 2 * large_.size());
  EXPECT_EQ(fs_->info(to_ / "LOCK")->mode, 0755);
}

TEST_F(ImportSourceTest, RefusesEveryChange) {
  const stdfs::path file = from_ / "sub" / "large";
  const std::function<void()> changes[] = {
      [&] { stdfs::resize_file(file, 10); },
      [&] { std::ofstream(file, std::ios::app) << "more"; },
      [&] { stdfs::last_write_time(file, stdfs::last_write_time(file) + std::chrono::seconds(1)); },
      [&] { stdfs::remove(file); },
      [&] { std::ofstream(from_ / "new").flush(); },
  };
  for (const auto& change : changes) {
    SetUp();
    const auto source = ImportSource::open(*fs_, from_);
    ASSERT_TRUE(source);
    change();
    EXPECT_EQ(source->copy_to(to_).code(), RAFTCS_ERR_BAD_STATE) << &change - changes;
  }
}

TEST_F(ImportSourceTest, RefusesSymbolicLinksInsideAndASourceWithoutFiles) {
  stdfs::create_directory_symlink(from_, root_ / "alias");
  EXPECT_TRUE(ImportSource::open(*fs_, root_ / "alias"));
  EXPECT_EQ(ImportSource::open(*fs_, to_).status().code(), RAFTCS_ERR_INVALID_ARGUMENT);
  stdfs::create_symlink(from_ / "LOCK", from_ / "sub" / "link");
  EXPECT_EQ(ImportSource::open(*fs_, from_).status().code(), RAFTCS_ERR_INVALID_ARGUMENT);
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
