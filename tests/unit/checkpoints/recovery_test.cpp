// State files on a full disk, over restarts, and with corrupt pages.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>

#include "checkpoints/repair.hpp"
#include "checkpoints/view.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::files::TEST_FILE {
namespace {

class StoreRecovery : public testing::Test {
 protected:
  void SetUp() override { reopen({}); }
  void reopen(const Label& at, const Bounds& bounds = {}) {
    store_.reset();
    auto opened = Store::open(disk_, where_, at, bounds);
    ASSERT_TRUE(opened) << opened.status().text();
    store_ = std::move(*opened);
  }
  void write(uint64_t page, uint64_t pages, char filling) {
    const std::string text(pages * kPageBytes, filling);
    ASSERT_TRUE(
        store_->write(*store_->open_file("a", true), page * kPageBytes, text.data(), text.size())
            .is_ok());
  }
  raftcs_status_t checkpoint(uint64_t at, uint64_t durable) {
    const Status frozen = store_->freeze({at});
    return frozen.is_ok() ? store_->checkpoint({durable}).code() : frozen.code();
  }
  int64_t layers() {
    const std::vector<std::string> names = *where_.list(disk_);
    return std::count_if(names.begin(), names.end(),
                         [](auto& n) { return n.starts_with("layer"); });
  }
  bool is_readable() {
    std::string all(store_->size(0), 0);
    return store_->read(0, 0, all.data(), all.size()).is_ok();
  }
  void corrupt(const char* name, uint64_t page) {
    ASSERT_TRUE(disk_.flip(where_.path(name), page * kPageBytes, 1));
  }
  Status repair(uint64_t at, Store& from) {
    store_.reset();
    RCS_ASSIGN(own, Store::open_to_read(disk_, where_, {at}));
    Repair pages(std::move(own), list_of(from));
    for (;;) {
      RCS_ASSIGN(ask, pages.next());
      if (ask.count == 0) return Status::ok();
      RCS_ASSIGN(part, part_of(from, ask, 1));
      RCS_TRY(pages.take(part));
    }
  }

  sim::SimDisk disk_;
  const Where where_{"/data", "files-1-"};
  std::shared_ptr<Store> store_;
};

TEST_F(StoreRecovery, RestartsLeaveNoLayerBehind) {
  for (int restarts = 0; restarts < 4; ++restarts) {
    reopen({}, {.pages_in_memory = 2});
    write(0, 8, 'a');  // as replay does
    EXPECT_EQ(layers(), 1);
  }
  ASSERT_TRUE(Store::open(disk_, where_, {}, {}));
  EXPECT_EQ(layers(), 1) << "the first store still writes it";
}

TEST_F(StoreRecovery, ACheckpointAtTheSameIndexMerges) {
  write(0, 8, 'a');
  ASSERT_EQ(checkpoint(1, 0), RAFTCS_OK);
  reopen({1});
  write(0, 1, 'a');  // a plugin may rewrite its header when it is created
  EXPECT_EQ(checkpoint(1, 1), RAFTCS_OK);
  EXPECT_EQ(layers(), 0);
  write(0, 1, 'b');
  EXPECT_EQ(checkpoint(1, 1), RAFTCS_ERR_BAD_STATE);
}

TEST_F(StoreRecovery, ACheckpointMergesToMakeRoomForItsLayer) {
  for (uint64_t at = 1; at <= 3; ++at) {
    write(0, 8, static_cast<char>(at));
    ASSERT_EQ(checkpoint(at, 1), RAFTCS_OK);
  }
  const uint64_t used = disk_.used_bytes();
  disk_.set_capacity(used + 8 * kPageBytes);  // for the pages, but not for their table
  write(0, 8, 'a');
  EXPECT_EQ(checkpoint(4, 1), RAFTCS_ERR_NO_SPACE);
  EXPECT_EQ(disk_.used_bytes(), used);
  EXPECT_EQ(checkpoint(4, 3), RAFTCS_OK);
  reopen({4});
  EXPECT_TRUE(is_readable());
}

TEST_F(StoreRecovery, AMergeReportsACorruptPage) {
  write(0, 8, 'a');
  ASSERT_EQ(checkpoint(1, 0), RAFTCS_OK);
  corrupt("layer-1", 3);
  EXPECT_EQ(checkpoint(2, 1), RAFTCS_ERR_CORRUPT);
  EXPECT_FALSE(store_->corruption().is_ok());
}

TEST_F(StoreRecovery, AMergeSkipsACorruptPageThatWasOverwritten) {
  write(0, 8, 'a');
  ASSERT_EQ(checkpoint(1, 0), RAFTCS_OK);
  corrupt("layer-1", 3);
  write(3, 1, 'b');
  EXPECT_EQ(checkpoint(2, 1), RAFTCS_OK);
  EXPECT_EQ(layers(), 2);
  EXPECT_EQ(checkpoint(2, 2), RAFTCS_OK);
  EXPECT_EQ(layers(), 0);
  reopen({2});
  EXPECT_TRUE(is_readable());
}

// Once meta may have been replaced, the layer no longer covers pages that a power cut tears.
TEST_F(StoreRecovery, ARepeatedMergeSurvivesAPowerCut) {
  write(0, 8, 'a');
  ASSERT_EQ(checkpoint(1, 0), RAFTCS_OK);
  disk_.fail_nth(sim::Call::sync_directory, 2);  // the one after meta is renamed
  ASSERT_EQ(store_->merge({1}).code(), RAFTCS_ERR_IO);
  ASSERT_TRUE(disk_.sync_directory(where_.directory).is_ok());  // as the log does at any time
  disk_.before_sync([this](const std::string& path) {
    const auto copy = disk_.clone();
    copy->crash(std::vector<sim::Fate>(copy->pending_count(), sim::Fate::garbage));
    const auto store = Store::open_to_read(*copy, where_, {1});
    ASSERT_TRUE(store) << path << ": " << store.status().text();
    std::string all(8 * kPageBytes, 0);
    EXPECT_TRUE((*store)->read(0, 0, all.data(), all.size())) << path;
  });
  EXPECT_TRUE(store_->merge({1}).is_ok());
  EXPECT_EQ(layers(), 0);
  EXPECT_TRUE(is_readable());
}

TEST_F(StoreRecovery, AViewReportsACorruptPageButNoTransientError) {
  write(0, 8, 'a');
  ASSERT_EQ(checkpoint(1, 0), RAFTCS_OK);
  Page page;
  disk_.fail_nth(sim::Call::read, 1);
  EXPECT_TRUE(View(store_).read(0, 3, &page).is_ok());
  EXPECT_TRUE(store_->corruption().is_ok());
  corrupt("layer-1", 3);
  EXPECT_FALSE(View(store_).read(0, 3, &page).is_ok());
  EXPECT_FALSE(store_->corruption().is_ok());
}

TEST_F(StoreRecovery, PagesAreRepairedFromALaterCheckpointUnlessTheyHaveChanged) {
  write(0, 8, 'a');
  ASSERT_EQ(checkpoint(1, 0), RAFTCS_OK);
  write(kAskedHashesMax + 5, 1, 'b');
  ASSERT_EQ(checkpoint(2, 1), RAFTCS_OK);
  write(7, 1, 'c');
  ASSERT_EQ(checkpoint(3, 1), RAFTCS_OK);
  const auto other_disk = disk_.clone();
  const auto other = Store::open_to_read(*other_disk, where_, {3});
  for (const uint64_t page : {2, 3}) corrupt("pages-0", page);
  corrupt("layer-2", 0);
  ASSERT_TRUE(repair(2, **other).is_ok());
  disk_.crash(std::vector<sim::Fate>{});
  reopen({2});
  EXPECT_TRUE(is_readable());
  corrupt("pages-0", 7);
  EXPECT_EQ(repair(2, **other).code(), RAFTCS_ERR_NOT_FOUND);
}

TEST_F(StoreRecovery, ACopyShortensAFileInTheMiddleOfACorruptPage) {
  write(0, 8, 'a');
  ASSERT_EQ(checkpoint(1, 0), RAFTCS_OK);
  ASSERT_TRUE(store_->merge({1}).is_ok());
  corrupt("pages-0", 3);
  EXPECT_TRUE(Copy::begin(disk_, where_, {}, {0, {{"a", 3 * kPageBytes + 1}}}, true));
}

}  // namespace
}  // namespace raftcs::files::TEST_FILE
