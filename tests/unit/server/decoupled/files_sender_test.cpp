// files_sender_test.cpp: reading state files for other members.
#include "server/transfers/files_sender.hpp"

#include <gtest/gtest.h>

#include "checkpoints/copy.hpp"
#include "server/decoupled/service_home.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

TEST(FilesSender, ServesMoreServicesThanItKeepsOpen) {  // kOpenMax
  constexpr uint64_t kServices = 6;
  sim::SimDisk disk;
  for (uint64_t n = 1; n <= kServices; ++n) {
    auto store = files::Store::open(disk, files_of("/data", ServiceNum(n)), {}, {});
    ASSERT_TRUE(store);
    const std::string text = "of " + std::to_string(n);
    ASSERT_TRUE(
        (*store)->write(*(*store)->open_file("a", true), 0, text.data(), text.size()).is_ok());
    ASSERT_TRUE((*store)->freeze({n, 0}).is_ok());
    ASSERT_TRUE((*store)->save().is_ok());
  }
  FilesSender giver(disk, "/data");
  for (uint64_t i = 0; i < 5 * kServices; ++i) {
    const uint64_t n = 1 + i * 5 % kServices;
    FilesRead job;
    job.token = i;
    job.service = ServiceNum(n);
    job.id = {n};
    job.ask = files::encode(files::CopyRequest{0, 0, 1, {}});
    const FilesWereRead read = giver.read(job);
    EXPECT_EQ(read.token, i);
    const auto part = files::decode_part(read.data);
    ASSERT_TRUE(read.status.is_ok() && part) << read.status.text();
    EXPECT_EQ(std::string(reinterpret_cast<const char*>(part->pages.at(0).second.bytes)),
              "of " + std::to_string(n));
    job.id = {100};
    EXPECT_FALSE(giver.read(job).status.is_ok());
  }
}

TEST(FilesSender, SweepsTheFilesOfTheNewestDroppedService) {
  sim::SimDisk disk;
  ASSERT_TRUE(disk.make_directories("/data").is_ok());
  for (uint64_t n = 1; n <= 3; ++n)
    ASSERT_TRUE(disk.open(files_of("/data", ServiceNum(n)).path("meta"), sys::OpenMode::create));
  EXPECT_EQ(FilesSender(disk, "/data").sweep({ServiceNum(1)}, ServiceNum(2)), FilesSwept::done);
  EXPECT_EQ(*disk.list("/data"), (std::vector<std::string>{"files-1-meta", "files-3-meta"}));
}

TEST(FilesSender, ReportsAFailedDeletionSoThatItIsRepeated) {
  sim::SimDisk disk;
  ASSERT_TRUE(disk.make_directories("/data/files-1-directory/trash-1").is_ok());
  ASSERT_TRUE(disk.make_directories("/data/files-2-directory").is_ok());
  FilesSender sender(disk, "/data");
  disk.fail_nth(sim::Call::remove, 1);
  EXPECT_EQ(sender.sweep({ServiceNum(1)}, ServiceNum(2)), FilesSwept::failed);
  disk.fail_nth(sim::Call::remove, 1);
  EXPECT_EQ(sender.empty_trash(), FilesSwept::failed);

  EXPECT_EQ(sender.sweep({ServiceNum(1)}, ServiceNum(2)), FilesSwept::done);
  EXPECT_EQ(sender.empty_trash(), FilesSwept::done);
  EXPECT_EQ(*disk.list("/data"), std::vector<std::string>{"files-1-directory"});
  EXPECT_TRUE(disk.list("/data/files-1-directory")->empty());
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
