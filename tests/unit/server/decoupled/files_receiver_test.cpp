// files_receiver_test.cpp: writing state files that come from another member.
#include "server/transfers/files_receiver.hpp"

#include <gtest/gtest.h>

#include "checkpoints/copy.hpp"
#include "server/decoupled/service_home.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

void checkpoint(files::Store& store, const std::string& text, uint64_t index) {
  ASSERT_TRUE(store.write(*store.open_file("a", true), 0, text.data(), text.size()).is_ok());
  ASSERT_TRUE(store.freeze({index, 0}).is_ok());
  ASSERT_TRUE(store.save().is_ok());
}

std::string text_at(const files::Home& home, uint64_t index) {
  const auto store = files::Store::open_to_read(*home.fs, home.where, {index, 0});
  if (!store) return store.status().text();
  std::string text(3, ' ');
  const auto read = (*store)->read(*(*store)->open_file("a", false), 0, text.data(), text.size());
  return read ? text : read.status().text();
}

TEST(FilesReceiver, FetchesThePagesThatAnInterruptedMergeHasOverwritten) {
  sim::SimDisk disk;
  files::Home home;
  home.fs = &disk;
  home.where = files_of("/data", ServiceNum(1));
  const auto theirs = files::Store::open(disk, files_of("/other", ServiceNum(1)), {}, {});
  auto own = files::Store::open(disk, home.where, {}, {});
  ASSERT_TRUE(theirs && own);
  checkpoint(**theirs, "old", 1);
  checkpoint(**own, "old", 1);
  ASSERT_TRUE((*own)->merge({1, 0}).is_ok());
  checkpoint(**own, "new", 2);
  disk.fail_nth(sim::Call::write, 2);  // after the page, before its hash
  ASSERT_FALSE((*own)->merge({2, 0}).is_ok());
  own->reset();
  ASSERT_NE(text_at(home, 1), "old");

  FilesReceiver receiver(home);
  ApplyFiles job;
  job.begins = files::ReceivePlan{.index = 1, .keep = 2};
  job.data = files::encode(files::list_of(**theirs));
  for (FilesTaken taken = receiver.take(job); !taken.is_complete; taken = receiver.take(job)) {
    ASSERT_TRUE(taken.status.is_ok()) << taken.status.text();
    job.begins.reset();
    job.data =
        files::encode(*files::part_of(**theirs, *files::decode_copy_request(taken.asks.at(0))));
  }
  EXPECT_EQ(text_at(home, 1), "old");
  EXPECT_EQ(text_at(home, 2), "new");
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
