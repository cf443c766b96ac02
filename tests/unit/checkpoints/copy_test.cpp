// copy_test.cpp: copying the state files of one member to another.
#include "checkpoints/copy.hpp"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/prng.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::files::TEST_FILE {
namespace {

const Where kFrom{"/data", "files-1-"}, kTo{"/data", "files-2-"};
constexpr uint64_t kPages = 3 * kCopiedPagesMax;

std::unique_ptr<Store> opened(sim::SimDisk& disk, const Where& where, const Label& at) {
  auto store = Store::open(disk, where, at, {});
  EXPECT_TRUE(store) << store.status().text();
  return store ? std::move(*store) : nullptr;
}

void write_some(Store& store, Prng& prng, int pages) {
  for (int i = 0; i < pages; ++i) {
    const auto file = store.open_file(prng.chance(0.5) ? "a" : "b", true);
    ASSERT_TRUE(file);
    const std::string text(prng.between(1, 5'000), static_cast<char>(prng.below(4)));
    ASSERT_TRUE(
        store.write(*file, prng.below(kPages * kPageBytes), text.data(), text.size()).is_ok());
  }
}

void name(Store& store, const Label& label) {
  ASSERT_TRUE(store.freeze(label).is_ok());
  ASSERT_TRUE(store.save().is_ok());
}

// Transfers the parts in encoded form, as members do. Returns false if the copy is incomplete.
bool carry(Store& from, Copy& copy, int parts_max = INT32_MAX) {
  for (;;) {
    const auto ask = copy.next();
    EXPECT_TRUE(ask) << ask.status().text();
    if (!ask || ask->count == 0) return ask.is_ok();
    if (parts_max-- == 0) return false;
    const auto part = part_of(from, *decode_copy_request(encode(*ask)));
    EXPECT_TRUE(part) << part.status().text();
    const Status taken = copy.take(*decode_part(encode(*part)));
    EXPECT_TRUE(taken.is_ok()) << taken.text();
    if (!taken.is_ok()) return false;
  }
}

TEST(Copy, ReplacesAFullSetOfFilesWithOtherNames) {
  sim::SimDisk disk;
  const auto fill = [&](const Where& where, const std::string& prefix, const Label& label) {
    auto store = opened(disk, where, {});
    for (size_t n = 0; n < kFilesMax; ++n) {
      const auto file = store->open_file(prefix + std::to_string(n), true);
      if (n % 100 != 0) continue;
      EXPECT_TRUE(store->write(*file, 0, prefix.data(), prefix.size()).is_ok());
    }
    name(*store, label);
    return store;
  };
  fill(kTo, "old-", {1});
  const auto from = fill(kFrom, "new-", {2});
  const auto copy = Copy::begin_preserving(disk, kTo, {1}, {2}, {}, list_of(*from));
  ASSERT_TRUE(copy) << copy.status().text();
  ASSERT_TRUE(carry(*from, **copy));
  ASSERT_TRUE((*copy)->finish({2}).is_ok());
  EXPECT_EQ(opened(disk, kTo, {2})->digest(), from->digest());
}

TEST(Copy, TransfersOnlyThePagesThatDiffer) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    sim::SimDisk disk;
    Prng prng(seed);
    {
      auto store = opened(disk, kFrom, {});
      write_some(*store, prng, 500);
      name(*store, {5});
    }
    uint64_t first = 0;
    for (const uint64_t index : {5, 9}) {  // the second copy already has most pages
      auto from = Store::open_to_read(disk, kFrom, {index});
      ASSERT_TRUE(from);
      auto copy = Copy::begin(disk, kTo, {}, *decode_list(encode(list_of(**from))), false);
      ASSERT_TRUE(copy) << copy.status().text();
      ASSERT_TRUE(carry(**from, **copy));
      ASSERT_TRUE((*copy)->finish({index}).is_ok());
      EXPECT_EQ(opened(disk, kTo, {index})->digest(), (*from)->digest());
      if (index == 5) {
        first = (*copy)->bytes();
        auto more = opened(disk, kFrom, {5});
        write_some(*more, prng, 5);
        const Status gone = prng.chance(0.5) ? more->remove(*more->open_file("a", true)) : Status();
        EXPECT_TRUE(gone.is_ok());
        name(*more, {9});
      } else {
        EXPECT_LE((*copy)->bytes(), 15 * kPageBytes);
        EXPECT_GT(first, 200 * kPageBytes);
      }
    }
  }
}

TEST(Copy, ResumesAfterAnInterruption) {  // kSavedBytes
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    sim::SimDisk disk;
    Prng prng(seed);
    auto store = opened(disk, kFrom, {});
    write_some(*store, prng, 2'000);
    name(*store, {5});
    auto mine = opened(disk, kTo, {});  // a different history, with a later checkpoint
    write_some(*mine, prng, 10);
    name(*mine, {7});
    ASSERT_TRUE(mine->merge({prng.chance(0.5) ? 7u : 0u}).is_ok());
    mine.reset();
    uint64_t bytes = 0;
    for (int parts = 1;; parts += 2) {
      auto from = Store::open_to_read(disk, kFrom, {5});
      auto copy = Copy::begin(disk, kTo, {}, list_of(**from), false);
      ASSERT_TRUE(copy) << copy.status().text();
      (*copy)->save_every(kCopiedPagesMax * kPageBytes);
      const bool whole = carry(**from, **copy, parts);
      bytes += (*copy)->bytes();
      if (whole) {
        ASSERT_TRUE((*copy)->finish({5}).is_ok());
        EXPECT_LE(bytes, 3 * kPages * kPageBytes);
        EXPECT_EQ(opened(disk, kTo, {5})->digest(), (*from)->digest());
        break;
      }
      copy->reset();
      disk.crash(prng);
    }
  }
}

// The second process continues from data that the first one may not have synced.
TEST(Copy, IsDurableAlsoIfItsProcessWasKilledBefore) {
  sim::SimDisk there;
  Prng prng(1);
  {
    auto store = opened(there, kFrom, {});
    write_some(*store, prng, 500);
    name(*store, {5});
  }
  const auto from = Store::open_to_read(there, kFrom, {5});
  const auto copy_all = [&](sim::SimDisk& disk) -> Status {
    RCS_ASSIGN(copy, Copy::begin(disk, kTo, {}, list_of(**from), false));
    copy->save_every(kCopiedPagesMax * kPageBytes);
    for (;;) {
      RCS_ASSIGN(ask, copy->next());
      if (ask.count == 0) return copy->finish({5});
      RCS_ASSIGN(part, part_of(**from, ask));
      RCS_TRY(copy->take(part));
    }
  };
  bool is_whole = false;
  for (uint64_t killed_at = 1; !is_whole && !testing::Test::HasFailure(); ++killed_at) {
    for (int n = 0; n < 5; ++n) {
      SCOPED_TRACE(killed_at);
      sim::SimDisk disk;
      ASSERT_TRUE(disk.make_directories(kTo.directory).is_ok());
      disk.power_off_after(killed_at);
      is_whole = copy_all(disk).is_ok();
      disk.restart_process();
      const Status copied = copy_all(disk);
      ASSERT_TRUE(copied.is_ok()) << copied.text();
      disk.crash(prng);
      const auto store = Store::open(disk, kTo, {5}, {});
      ASSERT_TRUE(store) << store.status().text();
      EXPECT_EQ((*store)->digest(), (*from)->digest());
      const auto file = (*store)->open_file("a", false);
      std::string all((*store)->size(*file), 0);
      EXPECT_TRUE((*store)->read(*file, 0, all.data(), all.size()));
    }
  }
}

// The local checkpoint may be earlier or later than the copied one. Both can be opened afterwards.
TEST(Copy, PreservesTheExistingLocalCheckpoint) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    sim::SimDisk disk;
    Prng prng(seed);
    auto theirs = opened(disk, kFrom, {});
    write_some(*theirs, prng, 300);
    name(*theirs, {5});
    const uint64_t kept = prng.chance(0.5) ? 7 : 3;
    uint64_t mine = 0;
    {
      auto store = opened(disk, kTo, {});
      write_some(*store, prng, 100);
      name(*store, {2});
      write_some(*store, prng, 30);
      name(*store, {kept});
      mine = store->digest();
      const uint64_t merged = prng.chance(0.3) ? 0 : prng.chance(0.5) ? kept : 2;
      ASSERT_TRUE(store->merge({merged}).is_ok());
      write_some(*store, prng, 30);
      name(*store, {9});
    }
    auto from = Store::open_to_read(disk, kFrom, {5});
    auto copy = Copy::begin_preserving(disk, kTo, {kept}, {5}, {}, list_of(**from));
    ASSERT_TRUE(copy) << copy.status().text();
    ASSERT_TRUE(carry(**from, **copy));
    ASSERT_TRUE((*copy)->finish({5}).is_ok());
    copy->reset();
    EXPECT_EQ((*Store::open_to_read(disk, kTo, {kept}))->digest(), mine);
    auto made = opened(disk, kTo, {5});  // the service continues from the copy
    EXPECT_EQ(made->digest(), (*from)->digest());
    write_some(*made, prng, 30);
    name(*made, {12});
    const uint64_t later = made->digest();
    ASSERT_TRUE(made->merge({5}).is_ok());
    made.reset();
    EXPECT_EQ((*Store::open_to_read(disk, kTo, {5}))->digest(), (*from)->digest());
    made = opened(disk, kTo, {12});
    EXPECT_EQ(made->digest(), later);
    ASSERT_TRUE(made->merge({12}).is_ok());
    made.reset();
    EXPECT_EQ(opened(disk, kTo, {12})->digest(), later);
  }
}

// The service continues from the earlier checkpoint, and writes a new one at an index used before.
TEST(Copy, AllowsANewCheckpointAtAPreviouslyUsedIndex) {
  sim::SimDisk disk;
  Prng prng(1);
  auto theirs = opened(disk, kFrom, {}), mine = opened(disk, kTo, {});
  write_some(*theirs, prng, 30);
  name(*theirs, {5});
  write_some(*mine, prng, 30);
  name(*mine, {7});
  mine.reset();
  auto copy = Copy::begin_preserving(disk, kTo, {7}, {5}, {}, list_of(*theirs));
  ASSERT_TRUE(copy && carry(*theirs, **copy) && (*copy)->finish({5}).is_ok());
  copy->reset();
  mine = opened(disk, kTo, {5});
  write_some(*mine, prng, 30);
  name(*mine, {7});
  for (const auto& [at, digest] : {std::pair{5u, theirs->digest()}, {7u, mine->digest()}}) {
    const auto store = Store::open_to_read(disk, kTo, {at});
    ASSERT_TRUE(store) << store.status().text();
    EXPECT_EQ((*store)->digest(), digest);
  }
}

TEST(Copy, RepairsCorruptPages) {
  sim::SimDisk disk;
  Prng prng(1);
  for (const Where& where : {kFrom, kTo}) {
    auto store = opened(disk, where, {});
    const auto file = store->open_file("a", true);
    const std::string text(10 * kPageBytes - 5, 'x');
    ASSERT_TRUE(store->write(*file, 0, text.data(), text.size()).is_ok());
    name(*store, {5});
    ASSERT_TRUE(store->merge({5}).is_ok());
  }
  ASSERT_TRUE(disk.flip("/data/files-2-pages-0", 3 * kPageBytes + 7, 1));
  ASSERT_TRUE(disk.flip("/data/files-2-pages-0", 9 * kPageBytes + 7, 1));
  auto from = Store::open_to_read(disk, kFrom, {5});
  auto copy = Copy::begin(disk, kTo, {}, list_of(**from), true);
  ASSERT_TRUE(copy && carry(**from, **copy));
  EXPECT_EQ((*copy)->bytes(), 2 * kPageBytes);
  ASSERT_TRUE((*copy)->finish({5}).is_ok());
  auto mended = opened(disk, kTo, {5});
  std::string found(10 * kPageBytes, 0);
  EXPECT_TRUE(mended->read(0, 0, found.data(), found.size()));
}

TEST(Copy, ReadsWhileOthersWriteAndMerge) {  // an earlier state, up to which all may be merged
  sim::SimDisk disk;
  Prng prng(7);
  auto store = opened(disk, kFrom, {});
  for (uint64_t index = 1; index <= 4; ++index) {
    write_some(*store, prng, 100);
    name(*store, {index});
  }
  auto early = Store::open_to_read(disk, kFrom, {4});
  ASSERT_TRUE(early);
  const uint64_t digest = (*early)->digest();
  write_some(*store, prng, 300);
  name(*store, {5});
  ASSERT_TRUE(store->merge({4}).is_ok());
  auto copy = Copy::begin(disk, kTo, {}, list_of(**early), false);
  ASSERT_TRUE(copy && carry(**early, **copy));
  ASSERT_TRUE((*copy)->finish({4}).is_ok());
  EXPECT_EQ(opened(disk, kTo, {4})->digest(), digest);
}

TEST(Copy, RejectsMalformedMessages) {
  EXPECT_EQ(decode_list(Bytes::copy("x")).status().code(), RAFTCS_ERR_MALFORMED);
  CopyRequest ask;
  ask.hashes.resize(kAskedHashesMax + 1);
  EXPECT_EQ(decode_copy_request(encode(ask)).status().code(), RAFTCS_ERR_MALFORMED);
  ask = {0, 0, kAskedPagesMax + 1, {}};
  EXPECT_EQ(decode_copy_request(encode(ask)).status().code(), RAFTCS_ERR_MALFORMED);
  CopyPart part;
  part.pages.resize(kCopiedPagesMax + 1);
  EXPECT_EQ(decode_part(encode(part)).status().code(), RAFTCS_ERR_MALFORMED);
  part.pages = {{UINT64_MAX, Page{}}};
  EXPECT_EQ(decode_part(encode(part)).status().code(), RAFTCS_ERR_MALFORMED);
  CopyList list{0, {{"", 1}}};
  EXPECT_EQ(decode_list(encode(list)).status().code(), RAFTCS_ERR_MALFORMED);
}

}  // namespace
}  // namespace raftcs::files::TEST_FILE
