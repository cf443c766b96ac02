// store_test.cpp: a store opens at the requested checkpoint, whatever happened since.
#include "checkpoints/store.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <string>

#include "base/prng.hpp"
#include "checkpoints/view.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::files::TEST_FILE {
namespace {

using Model = std::map<std::string, std::string>;  // what each file has

const Where kWhere{"/files", "x-"};
constexpr const char* kNames[] = {"a", "b", "log/2026"};
constexpr uint64_t kPagesMax = 3 * kGroupPages + 5;

// A state machine that uses the files, and its host, which commits a checkpoint now and then.
class Machine {
 public:
  explicit Machine(uint64_t seed, FreeSlots free_slots = FreeSlots::kept)
      : prng_(seed), free_slots_(free_slots) {
    open({});
  }

  void open(const Label& at) {
    store_.reset();
    Bounds bounds;
    bounds.pages_in_memory = 8;
    bounds.stale_max = 4;
    auto opened = Store::open(disk_, kWhere, at, bounds);
    ASSERT_TRUE(opened) << opened.status().text();
    store_ = std::move(*opened);
    store_->set_free_slots(free_slots_);
    now_ = states_[at];
    named_ = at;
    std::erase_if(states_, [&](const auto& state) { return state.first > at; });
    check();
  }

  // One command; every write must succeed unless the machine is off.
  void command() {
    store_->mark();
    const Model before = now_;
    for (uint64_t n = prng_.between(1, 12); n > 0 && !disk_.powered_off(); --n) change();
    if (disk_.powered_off() || !prng_.chance(0.2)) return;
    EXPECT_TRUE(store_->undo().is_ok());
    now_ = before;
  }

  void snapshot() {
    const Label label{++index_, prng_.below(2)};
    ASSERT_TRUE(store_->freeze(label).is_ok());
    states_[label] = now_;
    save();
  }
  void save() {
    if (!store_->save().is_ok()) return;
    if (prng_.chance(0.7)) named_ = states_.rbegin()->first;
    if (prng_.chance(0.7)) (void)store_->merge(named_);
  }

  void check() {
    ASSERT_NE(store_, nullptr);
    for (const char* name : kNames) {
      const auto file = store_->open_file(name, false);
      ASSERT_EQ(file.is_ok(), now_.contains(name)) << name;
      if (!file) continue;
      const std::string& expected = now_.at(name);
      std::string found(expected.size() + 1, 'x');
      const auto size = store_->read(*file, 0, found.data(), found.size());
      ASSERT_TRUE(size) << size.status().text();
      found.resize(*size);
      ASSERT_EQ(store_->size(*file), expected.size());
      ASSERT_TRUE(found == expected) << name;
    }
    EXPECT_EQ(store_->digest(), digest_of(now_));
  }

  static uint64_t digest_of(const Model& model) {
    uint64_t digest = 0;
    for (const auto& [name, text] : model) {
      const uint64_t size = text.size(), hash = hash_name(name);
      digest += hash_bytes(&size, sizeof size, hash);
      for (uint64_t n = 0; n < pages_of(size); ++n) {
        Page page{};
        std::memcpy(page.bytes, text.data() + n * kPageBytes,
                    std::min<size_t>(kPageBytes, size - n * kPageBytes));
        digest += hash_page(hash, n, page);
      }
    }
    return digest;
  }

  sim::SimDisk disk_;
  Prng prng_;
  const FreeSlots free_slots_;
  std::unique_ptr<Store> store_;
  Model now_;
  std::map<Label, Model> states_{{{}, {}}};
  Label named_;  // the checkpoint that the host has durably committed
  uint64_t index_ = 0;

 private:
  void change() {
    const std::string name = kNames[prng_.below(std::size(kNames))];
    const auto file = store_->open_file(name, true);
    ASSERT_TRUE(file) << file.status().text();
    std::string& text = now_[name];
    const uint64_t offset = prng_.below(kPagesMax * kPageBytes);
    const uint64_t what = prng_.below(20);
    Status status;
    if (what == 0 || (free_slots_ == FreeSlots::reused && prng_.chance(0.3))) {
      status = store_->remove(*file);
      now_.erase(name);
    } else if (what < 4) {
      status = store_->truncate(*file, offset);
      text.resize(offset);
    } else {
      const char fill = what == 4 ? '\0' : static_cast<char>('a' + prng_.below(26));
      const std::string data(prng_.between(1, what < 8 ? 3 * kPageBytes : 100), fill);
      status = store_->write(*file, offset, data.data(), data.size());
      text.resize(std::max<size_t>(text.size(), offset + data.size()));
      text.replace(offset, data.size(), data);
    }
    EXPECT_TRUE(status.is_ok() || disk_.powered_off()) << status.text();
  }
};

TEST(Store, ReopensAtEachCommittedCheckpoint) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    Machine machine(seed);
    for (int n = 0; n < 60 && !testing::Test::HasFailure(); ++n) {
      machine.command();
      if (machine.prng_.chance(0.3)) machine.snapshot();
      if (machine.prng_.chance(0.1)) machine.open(machine.named_);
    }
    machine.check();
  }
}

TEST(Store, SurvivesAPowerCutAtAnyMoment) {  // also with few pages_in_memory and stale_max
  int recovered_with_data = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(seed);
    Machine machine(seed);
    Prng& prng = machine.prng_;
    for (int round = 0; round < 6 && !testing::Test::HasFailure(); ++round) {
      machine.disk_.power_off_after(prng.between(1, 120));
      while (!machine.disk_.powered_off()) {
        machine.command();
        if (prng.chance(0.4)) machine.snapshot();
      }
      machine.disk_.crash(prng);
      machine.disk_.clear_faults();
      // Power fails again while the store is being opened.
      if (prng.chance(0.3)) {
        machine.disk_.power_off_after(prng.between(1, 5));
        (void)Store::open(machine.disk_, kWhere, machine.named_, {});
        machine.disk_.crash(prng);
        machine.disk_.clear_faults();
      }
      machine.open(machine.named_);
      if (!machine.now_.empty()) ++recovered_with_data;
    }
  }
  EXPECT_GT(recovered_with_data, 150) << "an empty store survives any power cut";
}

// A failed checkpoint or merge is retried, by this process or by the next one.
TEST(Store, SurvivesAPowerCutAfterCallsHaveFailed) {
  constexpr sim::Call kCalls[] = {sim::Call::sync,   sim::Call::sync,
                                  sim::Call::write,  sim::Call::truncate,
                                  sim::Call::rename, sim::Call::sync_directory};
  for (uint64_t seed = 1; seed <= 100 && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Machine machine(seed);
    Prng& prng = machine.prng_;
    for (int round = 0; round < 6; ++round) {
      for (int n = 0; n < 8; ++n) machine.command();
      machine.disk_.fail_nth(kCalls[prng.below(std::size(kCalls))], prng.between(1, 4));
      machine.snapshot();
      machine.disk_.clear_faults();
      if (prng.chance(0.2)) {
        machine.disk_.restart_process();
        machine.open(machine.named_);
      }
      machine.save();
    }
    machine.disk_.crash(prng);
    machine.open(machine.named_);
  }
}

// The next process can read data that a killed process had not synced. It must not rely on that
// data being durable, nor delete anything because of it.
TEST(Store, SurvivesAPowerCutAfterItsProcessWasKilled) {
  bool is_whole = false;
  for (uint64_t killed_at = 1; !is_whole && !testing::Test::HasFailure(); ++killed_at) {
    for (uint64_t seed = 1; seed <= 20 && !testing::Test::HasFailure(); ++seed) {
      SCOPED_TRACE(std::to_string(killed_at) + ", " + std::to_string(seed));
      Machine machine(seed);
      for (int n = 0; n < 3; ++n) {
        machine.command();
        ASSERT_TRUE(machine.store_->freeze({++machine.index_}).is_ok());
        machine.states_[{machine.index_}] = machine.now_;
        ASSERT_TRUE(machine.store_->save().is_ok());
      }
      machine.named_ = {machine.index_};
      machine.disk_.power_off_after(killed_at);
      is_whole = machine.store_->merge(machine.named_).is_ok();
      machine.disk_.restart_process();
      machine.open(machine.named_);
      machine.disk_.power_off_after(machine.prng_.between(1, 20));
      machine.save();
      machine.snapshot();
      machine.disk_.crash(machine.prng_);
      machine.disk_.clear_faults();
      machine.open(machine.named_);
    }
  }
}

// After a process restart without a power cut, uncommitted checkpoints can be opened too.
TEST(Store, OpensEachCheckpointThatWasSaved) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    Machine machine(seed);
    for (int n = 0; n < 5; ++n) {
      machine.command();
      ASSERT_TRUE(machine.store_->freeze({++machine.index_}).is_ok());
      machine.states_[{machine.index_}] = machine.now_;
      ASSERT_TRUE(machine.store_->save().is_ok());
    }
    ASSERT_TRUE(machine.store_->merge({2}).is_ok());
    machine.command();
    machine.disk_.restart_process();
    machine.open({machine.prng_.between(2, 5)});
    machine.store_.reset();
    EXPECT_EQ(Store::open(machine.disk_, kWhere, {1}, {}).status().code(), RAFTCS_ERR_NOT_FOUND);
  }
}

TEST(Store, AFullDiskStopsNoCommand) {
  Machine machine(3);
  machine.snapshot();
  machine.disk_.set_capacity(machine.disk_.used_bytes());
  for (int n = 0; n < 30; ++n) machine.command();
  EXPECT_GT(machine.store_->pages_in_memory(), 8u);
  machine.snapshot();
  machine.check();
  machine.disk_.set_capacity(std::nullopt);
  ASSERT_TRUE(machine.store_->save().is_ok());
  machine.open(machine.states_.rbegin()->first);
}

TEST(Store, ReadingACorruptPageFails) {
  Machine machine(1);
  const auto file = machine.store_->open_file("a", true);
  const std::string text(3 * kPageBytes, 't');
  ASSERT_TRUE(file && machine.store_->write(*file, 0, text.data(), text.size()).is_ok());
  ASSERT_TRUE(machine.store_->freeze({1}).is_ok());
  ASSERT_TRUE(machine.store_->save().is_ok());
  ASSERT_TRUE(machine.store_->merge({1}).is_ok());
  ASSERT_TRUE(machine.disk_.flip("/files/x-pages-0", kPageBytes + 7, 1));
  std::string found(kPageBytes, 'x');
  EXPECT_TRUE(machine.store_->read(*file, 0, found.data(), found.size()));
  const auto damaged = machine.store_->read(*file, kPageBytes, found.data(), found.size());
  EXPECT_EQ(damaged.status().code(), RAFTCS_ERR_CORRUPT);
  EXPECT_NE(damaged.status().text().find("page 1 of the file 'a'"), std::string::npos);
}

// The file belongs to the merged state. Treating it as empty would turn all pages into zeros.
TEST(Store, ReportsAMissingFileAsCorruption) {
  for (const char* name : {"pages-0", "hashes-0"}) {
    Machine machine(1);
    const auto file = machine.store_->open_file("a", true);
    ASSERT_TRUE(file && machine.store_->write(*file, 0, "text", 4).is_ok());
    ASSERT_TRUE(machine.store_->freeze({1}).is_ok());
    ASSERT_TRUE(machine.store_->save().is_ok());
    ASSERT_TRUE(machine.store_->merge({1}).is_ok());
    ASSERT_TRUE(machine.disk_.lose(kWhere.path(name)));
    const auto opened = Store::open(machine.disk_, kWhere, {1}, {});
    EXPECT_EQ(opened.status().code(), RAFTCS_ERR_CORRUPT);
    EXPECT_EQ(opened.status().text(), kWhere.path(name) + " is missing");
    EXPECT_TRUE(Store::open_for_transfer(machine.disk_, kWhere, {}));
  }
}

// Pages without hashes would be read as zeros.
TEST(Store, ReportsTruncatedHashesAsCorruption) {
  const std::string path = kWhere.path("hashes-0");
  for (const uint64_t pages : {uint64_t{1}, kPagesMax}) {
    Machine machine(1);
    const auto file = machine.store_->open_file("a", true);
    ASSERT_TRUE(file && machine.store_->write(*file, 0, "text", 4).is_ok());
    ASSERT_TRUE(machine.store_->truncate(*file, pages * kPageBytes).is_ok());  // a tail of zeros
    ASSERT_TRUE(machine.store_->freeze({1}).is_ok());
    ASSERT_TRUE(machine.store_->save().is_ok());
    ASSERT_TRUE(machine.store_->merge({1}).is_ok());
    machine.store_.reset();
    EXPECT_TRUE(Store::open(machine.disk_, kWhere, {1}, {})) << "zeros at the end need no hashes";
    const auto hashes = machine.disk_.open(path, sys::OpenMode::read_write);
    ASSERT_TRUE(hashes && (*hashes)->truncate(0).is_ok());
    const auto opened = Store::open(machine.disk_, kWhere, {1}, {});
    EXPECT_EQ(opened.status().code(), RAFTCS_ERR_CORRUPT);
    EXPECT_EQ(opened.status().text(),
              "the page hashes in /files/x-hashes-* are corrupt: they do not match their checksum");
    EXPECT_TRUE(Store::open_for_transfer(machine.disk_, kWhere, {}));
  }
}

// The file "a" at state 2: mostly merged, with its first page in a layer.
std::string write_two_states(Store& store) {
  std::string text((kGroupPages + 2) * kPageBytes, 't');
  const auto file = store.open_file("a", true);
  EXPECT_TRUE(store.write(*file, 0, text.data(), text.size()).is_ok());
  EXPECT_TRUE(store.freeze({1}).is_ok() && store.save().is_ok() && store.merge({1}).is_ok());
  text[0] = 'u';
  EXPECT_TRUE(store.write(*file, 0, "u", 1).is_ok());
  EXPECT_TRUE(store.freeze({2}).is_ok() && store.save().is_ok());
  return text;
}

Result<std::string> read_second_state(sim::SimDisk& disk) {
  RCS_ASSIGN(store, Store::open(disk, kWhere, {2}, {}));
  RCS_ASSIGN(file, store->open_file("a", false));
  std::string text(store->size(file), 'x');
  RCS_TRY(store->read(file, 0, text.data(), text.size()).status());
  return text;
}

TEST(Store, NoZeroedOrFlippedSectorGivesWrongData) {
  constexpr size_t kSectorBytes = 512;
  Machine machine(1);
  const std::string text = write_two_states(*machine.store_);
  machine.store_.reset();
  ASSERT_EQ(machine.disk_.files().size(), 4u);  // meta, pages, hashes and a layer
  for (const std::string& path : machine.disk_.files()) {
    const std::vector<uint8_t> bytes = machine.disk_.contents(path).value();
    size_t refused = 0;
    for (size_t at = 0; at < std::min(bytes.size(), 2 * kPageBytes); at += kSectorBytes) {
      for (const int mask : {0, 0xff}) {
        std::vector<uint8_t> sector(std::min(kSectorBytes, bytes.size() - at));
        for (size_t i = 0; i < sector.size(); ++i)
          sector[i] = static_cast<uint8_t>(~bytes[at + i] & mask);
        const auto disk = machine.disk_.clone();
        const auto file = disk->open(path, sys::OpenMode::read_write);
        ASSERT_TRUE(file && (*file)->write_at(at, sector.data(), sector.size()).is_ok());
        const Result<std::string> found = read_second_state(*disk);
        EXPECT_TRUE(!found || *found == text) << path << " at " << at;
        if (!found) ++refused;
      }
    }
    EXPECT_GT(refused, 0u) << path;
  }
}

// A sync of the log waits for everything that one call sends to the disk. Most pages are evicted
// from memory before the checkpoint is written.
TEST(Store, LimitsWriteBurstsOnASharedDisk) {  // kRunPages
  sim::SimDisk disk;
  Bounds bounds;
  bounds.pages_in_memory = 2 * kRunBytes / kPageBytes;
  bounds.shares_disk = true;
  const auto store = Store::open(disk, kWhere, {}, bounds);
  ASSERT_TRUE(store);
  const auto file = (*store)->open_file("a", true);
  const std::string bytes(8 * kRunBytes, 'x');
  ASSERT_TRUE(file);
  for (size_t at = 0; at < bytes.size(); at += kPageBytes)
    ASSERT_TRUE((*store)->write(*file, at, bytes.data(), kPageBytes).is_ok());
  ASSERT_TRUE((*store)->freeze({1}).is_ok());
  ASSERT_TRUE((*store)->save().is_ok());
  const uint64_t truncations = disk.calls(sim::Call::truncate);
  ASSERT_TRUE((*store)->merge({1}).is_ok());
  EXPECT_GE(disk.burst_bytes_max(), kRunBytes);
  EXPECT_LT(disk.burst_bytes_max(), 2 * kRunBytes);
  EXPECT_GE(disk.calls(sim::Call::truncate) - truncations, 8u) << "the layer goes in as many parts";
  std::string found(bytes.size(), ' ');
  ASSERT_TRUE((*store)->read(*file, 0, found.data(), found.size()));
  EXPECT_TRUE(found == bytes);
}

TEST(Store, MergesWithFewerSyncsWhenALayerIsTooLarge) {  // pages_behind, kHurriedRuns
  sim::SimDisk disk;
  Bounds bounds;
  bounds.pages_in_memory = 8;
  bounds.pages_behind = 4 * kRunBytes / kPageBytes;
  bounds.shares_disk = true;
  const auto store = Store::open(disk, kWhere, {}, bounds);
  ASSERT_TRUE(store);
  const auto file = (*store)->open_file("a", true);
  const std::string page(kPageBytes, 'x');
  uint64_t index = 0;
  const auto syncs_of_a_merge = [&](size_t runs) {
    for (size_t at = 0; at < runs * kRunBytes; at += kPageBytes)
      EXPECT_TRUE((*store)->write(*file, at, page.data(), page.size()).is_ok());
    EXPECT_TRUE((*store)->freeze({++index}).is_ok() && (*store)->save().is_ok());
    const uint64_t before = disk.calls(sim::Call::sync);
    EXPECT_TRUE((*store)->merge({index}).is_ok());
    return disk.calls(sim::Call::sync) - before;
  };
  const uint64_t at_its_end = syncs_of_a_merge(3) - 3;
  EXPECT_EQ(syncs_of_a_merge(17), at_its_end + 1);
  EXPECT_EQ(syncs_of_a_merge(3), at_its_end + 3) << "it has caught up";
}

// This test needs the locks of a real disk. A backup or a file transfer can read for a long time.
TEST(Store, KeepsAMergedLayerReadableForOpenReaders) {
  std::string directory = testing::TempDir() + "store_XXXXXX";
  ASSERT_NE(::mkdtemp(directory.data()), nullptr);
  const Where where{directory, "x-"};
  const auto fs = sys::posix_file_system();
  Bounds bounds;
  bounds.shares_disk = true;
  const auto store = Store::open(*fs, where, {}, bounds);
  ASSERT_TRUE(store);
  const auto file = (*store)->open_file("a", true);
  const std::string bytes(3 * kRunBytes, 'x');
  ASSERT_TRUE(file && (*store)->write(*file, 0, bytes.data(), bytes.size()).is_ok());
  ASSERT_TRUE((*store)->freeze({1}).is_ok());
  ASSERT_TRUE((*store)->save().is_ok());
  const auto reader = Store::open_to_read(*fs, where, {1});
  ASSERT_TRUE(reader);
  ASSERT_TRUE((*store)->merge({1}).is_ok());
  std::string found(bytes.size(), ' ');
  const auto read = (*reader)->read(*file, 0, found.data(), found.size());
  EXPECT_TRUE(read) << read.status().text();
  EXPECT_TRUE(found == bytes);
  std::filesystem::remove_all(directory);
}

// After a failed sync, the kernel considers the dirty pages written (PS-02).
TEST(Store, RewritesAllPagesAfterAFailedSync) {
  Machine machine(1);
  const auto file = machine.store_->open_file("a", true);
  const std::string bytes(kPagesMax * kPageBytes, 'x');  // most pages are evicted at once
  ASSERT_TRUE(file && machine.store_->write(*file, 0, bytes.data(), bytes.size()).is_ok());
  ASSERT_TRUE(machine.store_->freeze({1}).is_ok());
  machine.disk_.fail_nth(sim::Call::sync, 1);
  EXPECT_EQ(machine.store_->save().code(), RAFTCS_ERR_IO);
  ASSERT_TRUE(machine.store_->save().is_ok());
  machine.disk_.crash({});
  machine.states_[{1}] = {{"a", bytes}};
  machine.open({1});
}

TEST(Store, ReusedSlotsSurviveUndoMergesAndCrashes) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    Machine machine(seed, FreeSlots::reused);
    for (int n = 0; n < 40 && !testing::Test::HasFailure(); ++n) {
      machine.command();
      if (machine.prng_.chance(0.4)) machine.snapshot();
      machine.check();
      if (!machine.prng_.chance(0.2)) continue;
      machine.store_.reset();
      machine.disk_.crash({});
      machine.open(machine.named_);
    }
  }
}

TEST(Store, AViewKeepsAFileWhoseSlotIsReused) {
  Machine machine(1, FreeSlots::reused);
  const std::shared_ptr<Store> store = std::move(machine.store_);
  ASSERT_TRUE(store->write(*store->open_file("old", true), 0, "old", 3).is_ok());
  const auto reader = Store::above_views({});
  reader->begin_on(std::make_shared<const View>(store));
  ASSERT_TRUE(store->remove(*store->find("old")).is_ok());
  ASSERT_EQ(*store->open_file("new", true), 0u);
  ASSERT_TRUE(store->write(0, 0, "new", 3).is_ok());
  ASSERT_TRUE(store->freeze({1}).is_ok() && store->save().is_ok() && store->merge({1}).is_ok());
  std::string text(3, '?');
  ASSERT_TRUE(reader->read(*reader->find("old"), 0, text.data(), 3));
  EXPECT_EQ(text, "old");
  EXPECT_TRUE(store->corruption().is_ok());
  EXPECT_EQ(reader->free_slots(), FreeSlots::reused);
}

TEST(Store, OpensAndMergesTheSampleWithReusedSlots) {
  sim::SimDisk disk;
  ASSERT_TRUE(disk.make_directories("/data").is_ok());
  for (const auto& each : std::filesystem::directory_iterator(
           RAFTCS_SOURCE_DIR "/tests/interface/released/state_files/level-11")) {
    std::string bytes(each.file_size(), '\0');
    std::ifstream(each.path(), std::ios::binary).read(bytes.data(), std::ssize(bytes));
    const auto file = disk.open("/data/" + each.path().filename().string(), sys::OpenMode::create);
    ASSERT_TRUE(file && (*file)->write_at(0, bytes.data(), bytes.size()).is_ok());
  }
  for (const char* when : {"before the merge", "after the merge"}) {
    SCOPED_TRACE(when);
    const auto store = Store::open(disk, of_service("/data", 2), {21}, {});
    ASSERT_TRUE(store) << store.status().text();
    EXPECT_FALSE((*store)->find("log-1102"));
    for (const std::string name : {"log-1105", "log-1106"}) {
      std::string text(name.size(), '?');
      ASSERT_TRUE((*store)->read((*store)->find(name).value(), 0, text.data(), text.size()));
      EXPECT_EQ(text, name);
    }
    ASSERT_TRUE((*store)->merge({21}).is_ok());
  }
}

// Release 0.8 cannot merge a layer once a later one has reused a slot.
TEST(Store, ReusesNoSlotBeforeItHasTo) {
  Machine machine(1, FreeSlots::reused_when_full);
  for (size_t n = 0; n <= kFilesMax; ++n) {
    const auto file = machine.store_->open_file(std::to_string(n), true);
    ASSERT_TRUE(file && machine.store_->remove(*file).is_ok());
    ASSERT_EQ(*file, n % kFilesMax);
  }
}

TEST(Store, LimitsFileCountNameLengthAndOffset) {  // kFilesMax, kNameBytesMax
  Machine machine(1);
  for (size_t n = 0; n < kFilesMax; ++n)
    ASSERT_TRUE(machine.store_->open_file(std::to_string(n), true));
  EXPECT_EQ(machine.store_->open_file("more", true).status().code(), RAFTCS_ERR_RESOURCE_LIMIT);
  EXPECT_TRUE(machine.store_->remove(0).is_ok());
  EXPECT_TRUE(machine.store_->open_file("0", true));
  const std::string name(kNameBytesMax + 1, 'n');
  EXPECT_EQ(machine.store_->open_file(name, true).status().code(), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(machine.store_->write(1, UINT64_MAX, "x", 1).code(), RAFTCS_ERR_TOO_LARGE);
}

}  // namespace
}  // namespace raftcs::files::TEST_FILE
