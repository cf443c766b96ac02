// directory_test.cpp: sealing, reading, receiving and pruning the checkpoints of a directory.
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "checkpoints/directory_copy.hpp"
#include "checkpoints/directory_sealer.hpp"
#include "checkpoints/page.hpp"
#include "tests/support/sim_disk.hpp"

namespace raftcs::files::TEST_FILE {
namespace {

// By name. A name that ends in ".sst" is linked, and "sub" is the only subdirectory.
using EngineFiles = std::map<std::string, std::string>;
const DirectoryRoot kRoot{"/data/files-2-directory"};

Status no_progress() { return Status::ok(); }

std::string noise(uint64_t seed, size_t size) {
  Prng r(seed);
  std::string bytes(size, 0);
  for (char& each : bytes) each = static_cast<char>(r.next());
  return bytes;
}

EngineFiles first_files() {
  return {
      {"1.sst", noise(1, 3'000)}, {"current", "one"},           {"empty", ""},
      {"empty.sst", ""},          {"sub/2.sst", noise(2, 700)}, {"sub/same.sst", noise(2, 700)}};
}
EngineFiles second_files() {
  EngineFiles files = first_files();
  files.erase("1.sst");
  files["3.sst"] = noise(3, 5'000);
  files["sub/4.sst"] = noise(4, 2'000);
  files["current"] = "two";
  return files;
}

Status put_file(sys::FileSystem& fs, const std::string& path, const std::string& bytes,
                sys::OpenMode mode = sys::OpenMode::create) {
  RCS_ASSIGN(file, fs.open(path, mode));
  return file->write_at(0, bytes.data(), bytes.size());
}

// An instance that writes checkpoints as an engine does.
class EngineOnDisk {
 public:
  EngineOnDisk() : instance_(kRoot.create_instance(disk).value()) {
    EXPECT_TRUE(disk.make_directories(data("sub")).is_ok());
  }
  std::string data(const std::string& name) const { return instance_.path + "/data/" + name; }

  Result<std::string> draft(const EngineFiles& files) {
    const std::string path = instance_.path + "/next-" + std::to_string(++drafts_);
    for (const std::string& each : {path, files_in(path), files_in(path) + "/sub"})
      RCS_TRY(disk.create_directory(each));
    for (const auto& [name, bytes] : files) {
      const std::string target = files_in(path) + "/" + name;
      if (name.ends_with(".sst") && !disk.contents(data(name)))
        RCS_TRY(put_file(disk, data(name), bytes));
      RCS_TRY(name.ends_with(".sst") ? disk.link(data(name), target)
                                     : put_file(disk, target, bytes));
    }
    return path;
  }
  Result<CheckpointId> seal(uint64_t index, const EngineFiles& files) {
    RCS_ASSIGN(path, draft(files));
    RCS_ASSIGN(list, sealer.scan(path, 1));
    RCS_ASSIGN(manifest, sealer.seal(path, std::move(list), index, no_progress));
    return id_of(index, manifest.list);
  }
  std::unique_ptr<DirectoryReader> reader(const CheckpointId& id) {
    return DirectoryReader::open(disk, kRoot, id).value();
  }

  sim::SimDisk disk;
  DirectorySealer sealer{disk, kRoot};

 private:
  DirectoryRoot::Instance instance_;
  uint64_t drafts_ = 0;
};

// What a new instance would get.
Result<EngineFiles> files_of(sim::SimDisk& disk, const CheckpointId& id) {
  RCS_ASSIGN(reader, DirectoryReader::open(disk, kRoot, id));
  RCS_ASSIGN(instance, kRoot.create_instance(disk));
  RCS_TRY(reader->fill(instance.path, true, no_progress));
  EngineFiles files;
  for (const CopyList::File& file : reader->list().files)
    if (const auto bytes = disk.contents(instance.path + "/" + file.name))
      files[file.name].assign(bytes->begin(), bytes->end());
  return files;
}

void expect_files(sim::SimDisk& disk, const CheckpointId& id, const EngineFiles& expected) {
  const Result<EngineFiles> found = files_of(disk, id);
  ASSERT_TRUE(found) << found.status().text();
  EXPECT_TRUE(*found == expected);
}

// The worst power failure, and some random ones.
void after_each_crash(const sim::SimDisk& disk, const std::function<void(sim::SimDisk&)>& check) {
  for (uint64_t seed = 0; seed < 6; ++seed) {
    const auto copy = disk.clone();
    Prng fates(seed + 100 * disk.changes());
    seed == 0 ? copy->crash({}) : copy->crash(fates);
    check(*copy);
  }
}

Piece reply_to(DirectoryReader& sender, const Piece& request) {
  return decode_pieces(sender.answer(encode(request), 0)->data)->at(0);
}

// Returns the number of bytes that were sent.
Result<uint64_t> receive(sim::SimDisk& disk, DirectoryReader& sender, uint64_t index,
                         uint64_t window_bytes = 1'500) {
  RCS_ASSIGN(copy, DirectoryCopy::begin(disk, kRoot, index, sender.list()));
  while (!copy->is_complete()) {
    RCS_ASSIGN(requests, copy->next(window_bytes));
    for (const Piece& request : requests) RCS_TRY(copy->take(reply_to(sender, request)));
  }
  RCS_TRY(copy->finish());
  return copy->progress().bytes;
}

// --- sealing ------------------------------------------------------------------------------------

TEST(DirectorySealing, ACrashAtAnyStepKeepsTheEarlierCheckpoint) {
  const CheckpointId second = *EngineOnDisk().seal(20, second_files());
  for (uint64_t steps = 0;; ++steps) {
    SCOPED_TRACE(steps);
    EngineOnDisk engine;
    const CheckpointId first = *engine.seal(10, first_files());
    engine.disk.power_off_after(steps);
    const bool is_sealed = engine.seal(20, second_files()).is_ok();
    after_each_crash(engine.disk, [&](sim::SimDisk& disk) {
      expect_files(disk, first, first_files());
      if (is_sealed || *disk.exists(kRoot.checkpoint(second)))
        expect_files(disk, second, second_files());
    });
    if (is_sealed || HasFailure()) break;
  }
}

TEST(DirectorySealing, AnEqualCheckpointIsNeverMissing) {
  for (uint64_t steps = 0;; ++steps) {
    EngineOnDisk engine;
    const CheckpointId id = *engine.seal(10, first_files());
    engine.disk.power_off_after(steps);
    const bool is_sealed = engine.seal(10, first_files()).is_ok();
    after_each_crash(engine.disk, [&](auto& disk) { expect_files(disk, id, first_files()); });
    if (is_sealed || HasFailure()) break;
  }
}

TEST(DirectorySealing, ReadsALinkedFileOnlyOnce) {
  EngineOnDisk engine;
  ASSERT_TRUE(engine.seal(10, first_files()));
  const uint64_t before = engine.disk.calls(sim::Call::read);
  ASSERT_TRUE(engine.seal(20, first_files()));
  EXPECT_EQ(engine.disk.calls(sim::Call::read) - before, 1u);  // "current"
}

TEST(DirectorySealing, LinksBackOnlyWhatTheEngineLinked) {
  EngineOnDisk engine;
  const auto reader = engine.reader(*engine.seal(10, first_files()));
  ASSERT_TRUE(engine.disk.make_directories("/to").is_ok());
  ASSERT_TRUE(reader->fill("/to", true, no_progress).is_ok());
  EXPECT_EQ(engine.disk.info("/to/1.sst")->inode, engine.disk.info(engine.data("1.sst"))->inode);
  EXPECT_EQ(engine.disk.info("/to/current")->links, 1u);
  EXPECT_EQ(engine.disk.info("/to/empty")->links, 1u);
}

TEST(DirectorySealing, NamesALinkedFileThatHasChanged) {
  EngineOnDisk engine;
  const CheckpointId id = *engine.seal(10, first_files());
  ASSERT_TRUE(put_file(engine.disk, engine.data("1.sst"), "x", sys::OpenMode::read_write).is_ok());
  for (const Status& status :
       {engine.seal(20, first_files()).status(), files_of(engine.disk, id).status()}) {
    EXPECT_EQ(status.code(), RAFTCS_ERR_CORRUPT);
    EXPECT_NE(status.text().find("1.sst"), std::string::npos) << status.text();
  }
}

TEST(DirectorySealing, AcceptsANewModificationTimeWithTheSameBytes) {
  EngineOnDisk engine;
  const CheckpointId id = *engine.seal(10, first_files());
  ASSERT_TRUE(
      put_file(engine.disk, engine.data("1.sst"), noise(1, 3'000), sys::OpenMode::read_write)
          .is_ok());
  expect_files(engine.disk, id, first_files());
  EXPECT_TRUE(engine.seal(20, first_files()));
}

TEST(DirectorySealing, RefusesASymbolicLink) {
  EngineOnDisk engine;
  const std::string draft = *engine.draft(first_files());
  ASSERT_TRUE(engine.disk.create_special(files_in(draft) + "/sub/latest").is_ok());
  const Status status = engine.sealer.scan(draft, 1).status();
  EXPECT_EQ(status.code(), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_NE(status.text().find("sub/latest"), std::string::npos) << status.text();
}

// --- reading ------------------------------------------------------------------------------------

TEST(DirectoryReading, FindsAnyDamage) {
  EngineOnDisk engine;
  const CheckpointId id = *engine.seal(10, first_files());
  const std::string path = kRoot.checkpoint(id);
  const auto code_after = [&](const std::function<bool(sim::SimDisk&)>& damage) {
    const auto disk = engine.disk.clone();
    EXPECT_TRUE(damage(*disk));
    const auto reader = DirectoryReader::open(*disk, kRoot, id);
    Status status = reader.status();
    std::string bytes(4'000, 0);
    for (uint32_t i = 0; status.is_ok() && i < (*reader)->list().files.size(); ++i)
      status = (*reader)->read(i, 0, bytes.data(), bytes.size()).status();
    return status.code();
  };
  for (const char* name : {"/manifest", "/files/current", "/files/sub/2.sst"}) {
    const uint64_t size = engine.disk.contents(path + name)->size();
    for (uint64_t at = 0; at < size; at += 7) {
      EXPECT_EQ(code_after([&](auto& d) { return d.flip(path + name, at, 1); }),
                RAFTCS_ERR_CORRUPT);
      EXPECT_EQ(code_after([&](auto& d) { return d.cut(path + name, at); }), RAFTCS_ERR_CORRUPT);
    }
  }
  EXPECT_EQ(code_after([&](auto& d) { return d.lose(path + "/files/empty"); }), RAFTCS_ERR_CORRUPT);
  EXPECT_EQ(code_after([&](auto& d) { return d.lose(path + "/manifest"); }), RAFTCS_ERR_NOT_FOUND);
}

TEST(DirectoryReading, RefusesAPieceOutsideTheCheckpoint) {
  EngineOnDisk engine;
  const auto reader = engine.reader(*engine.seal(10, first_files()));
  for (const Piece& piece : {Piece{99, 0, 1}, Piece{0, 3'001, 0}, Piece{0, 2'999, 2},
                             Piece{0, UINT64_MAX, 2}, Piece{0, 0, kHashedBlockBytes + 1}})
    EXPECT_EQ(reader->answer(encode(piece), 0).status().code(), RAFTCS_ERR_MALFORMED);
}

TEST(DirectoryReading, RefusesAMalformedList) {
  using Entries = std::vector<CopyList::File>;
  const auto decoded = [](Entries entries) {
    CopyList list{0, std::move(entries), 1};
    list.digest = digest_of_directory(list);
    return decode_list(encode(list)).status().code();
  };
  const CopyList::File sub{"a", 0, FileKind::directory};
  EXPECT_EQ(decoded({sub, {"a-b"}, {"a/b"}, {"a/c.."}}), RAFTCS_OK);
  for (const std::string& name :
       {std::string(), std::string("."), std::string(".."), std::string("../b"), std::string("/b"),
        std::string("/a/b"), std::string("a/"), std::string("a//b"), std::string("a/.."),
        std::string("a/../b"), std::string("a/./b"), std::string("b/c"), std::string("b\0c", 3),
        std::string(kDirectoryPathBytesMax + 1, 'b')}) {
    Entries entries{sub, {name}};
    std::ranges::sort(entries, {}, &CopyList::File::name);
    EXPECT_EQ(decoded(entries), RAFTCS_ERR_MALFORMED) << name;
  }
  for (const Entries& entries :
       {Entries{{"a"}, {"a/b"}}, Entries{{"a"}, {"a"}}, Entries{{"b"}, {"a"}},
        Entries{{"a", 1, FileKind::directory}}, Entries{{"a", 1, static_cast<FileKind>(3)}},
        Entries{{"a", INT64_MAX}, {"b", 1}}})
    EXPECT_EQ(decoded(entries), RAFTCS_ERR_MALFORMED);
  EXPECT_EQ(decode_list(encode(CopyList{7, {{"a"}}, 1})).status().code(), RAFTCS_ERR_MALFORMED);
}

TEST(DirectoryReading, RefusesAttributesThatDoNotFitTheList) {
  const auto fits = [](std::vector<uint64_t> numbers) {
    CopyList list{0, {{"a", 3 * kHashedBlockBytes + 1}, {"b"}}, 1};
    ByteWriter out;
    for (const uint64_t number : numbers) out.varint(number);
    return decode_attributes(out.take_bytes(), &list);
  };
  EXPECT_TRUE(fits({0, 0777, 2, 0, 1, 1, 1, 0, 0600, 0}));
  EXPECT_FALSE(fits({2, 0600, 0}));              // past the list
  EXPECT_FALSE(fits({0, 04755, 0}));             // set-user-ID
  EXPECT_FALSE(fits({0, 0600, 1, 0, 4}));        // past the last whole block
  EXPECT_FALSE(fits({0, 0600, 1, 1, 0}));        // empty
  EXPECT_FALSE(fits({0, 0600, 2, 0, 1, 0, 1}));  // adjacent
  EXPECT_FALSE(fits({0, 0600, 1, UINT64_MAX, 2}));
  EXPECT_FALSE(fits({0, 0600, UINT64_MAX}));
}

// --- receiving ----------------------------------------------------------------------------------

class DirectoryReceiving : public ::testing::Test {
 protected:
  static constexpr uint64_t kNewBytes = 5'000 + 2'000 + 3, kAllBytes = kNewBytes + 700;
  EngineOnDisk other_;
  const CheckpointId id_ = *other_.seal(20, second_files());
  const std::unique_ptr<DirectoryReader> sender_ = other_.reader(id_);
};

TEST_F(DirectoryReceiving, ACrashAtAnyStepKeepsTheEarlierCheckpointAndTheTransferResumes) {
  for (uint64_t steps = 0;; ++steps) {
    SCOPED_TRACE(steps);
    EngineOnDisk own;
    const CheckpointId first = *own.seal(10, first_files());
    own.disk.power_off_after(steps);
    const bool is_received = receive(own.disk, *sender_, 20).is_ok();
    after_each_crash(own.disk, [&](sim::SimDisk& disk) {
      expect_files(disk, first, first_files());
      if (is_received || DirectoryReader::open(disk, kRoot, id_))
        expect_files(disk, id_, second_files());
      ASSERT_TRUE(receive(disk, *sender_, 20));
      disk.crash({});
      expect_files(disk, id_, second_files());
    });
    if (is_received || HasFailure()) break;
  }
}

TEST_F(DirectoryReceiving, AKilledProcessLeavesNothingThatTheNextOneWronglyTakesForDurable) {
  for (uint64_t steps = 0;; ++steps) {
    SCOPED_TRACE(steps);
    sim::SimDisk disk;
    disk.power_off_after(steps);
    if (receive(disk, *sender_, 20) || HasFailure()) break;
    disk.restart_process();
    ASSERT_TRUE(receive(disk, *sender_, 20));
    after_each_crash(disk, [&](auto& left) { expect_files(left, id_, second_files()); });
  }
}

TEST_F(DirectoryReceiving, TakesPiecesOutOfOrderDuplicatedAndLost) {
  EngineFiles files = second_files();
  files["large.sst"] = noise(5, kHashedBlockBytes + 70'000);
  const CheckpointId id = *other_.seal(30, files);
  const auto sender = other_.reader(id);
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    Prng r(seed);
    sim::SimDisk disk;
    const auto copy = DirectoryCopy::begin(disk, kRoot, 30, sender->list()).value();
    std::vector<Piece> on_the_way;
    for (int step = 0; !copy->is_complete(); ++step) {
      ASSERT_LT(step, 10'000);
      if (on_the_way.empty() || r.chance(0.02)) {
        ASSERT_TRUE(copy->resume(id));
      }
      const auto requests = copy->next(r.between(1, 8) * 50'000);
      for (const Piece& request : *requests) on_the_way.push_back(reply_to(*sender, request));
      if (on_the_way.empty()) continue;
      std::swap(on_the_way[r.below(on_the_way.size())], on_the_way.back());
      const Status taken = r.chance(0.1) ? Status::ok() : copy->take(on_the_way.back());
      ASSERT_TRUE(taken.is_ok()) << taken.text();
      if (r.chance(0.8)) on_the_way.pop_back();
    }
    ASSERT_TRUE(copy->finish().is_ok());
    expect_files(disk, id, files);
  }
}

TEST_F(DirectoryReceiving, RequestsSeveralSmallFilesWithinTheSmallestWindow) {
  sim::SimDisk disk;
  const auto copy = DirectoryCopy::begin(disk, kRoot, 20, sender_->list()).value();
  EXPECT_EQ(copy->next(64 << 10)->size(), 5u);  // all that are not empty
}

// Answers all requests of a round trip together. Returns the number of round trips.
size_t receive_messages(sim::SimDisk& disk, DirectoryReader& sender, ListFormat format) {
  const CopyList list = *decode_list(encode(sender.list().in_format(format)));
  const auto copy = DirectoryCopy::begin(disk, kRoot, 30, list).value();
  size_t trips = 0;
  for (auto requests = *copy->requests(8 << 20); !requests.empty(); ++trips) {
    EXPECT_LE(requests.size(), 16u);
    for (const Bytes& request : requests) {
      EXPECT_TRUE(format == ListFormat::extended || decode_pieces(request)->size() == 1);
      EXPECT_TRUE(copy->take(sender.answer(request, 0)->data).is_ok());
    }
    requests = *copy->requests(8 << 20);
  }
  EXPECT_TRUE(copy->finish().is_ok());
  return trips;
}

TEST_F(DirectoryReceiving, SmallFilesShareARoundTripIfTheSenderCanBatchThem) {
  EngineFiles files;
  for (uint64_t i = 0; i < 1'000; ++i) files[std::to_string(i)] = noise(i, i % 2 * 100);
  const CheckpointId id = *other_.seal(30, files);
  for (const auto& [format, trips] :
       {std::pair(ListFormat::plain, 32u), {ListFormat::extended, 1u}}) {
    sim::SimDisk disk;
    EXPECT_EQ(receive_messages(disk, *other_.reader(id), format), trips);
    expect_files(disk, id, files);
  }
}

TEST_F(DirectoryReceiving, FetchesNoHoleAndFindsTheHolesInAPlainTransfer) {
  const std::string zeros(kHashedBlockBytes, '\0');
  const EngineFiles files{{"map.sst", zeros + noise(1, 10) + zeros + zeros.substr(10)}};
  const CheckpointId id = *other_.seal(30, files);
  const std::vector<Hole> holes{{0, zeros.size()}, {2 * zeros.size(), 3 * zeros.size()}};
  for (const ListFormat format : {ListFormat::plain, ListFormat::extended}) {
    sim::SimDisk disk;
    const size_t trips = receive_messages(disk, *other_.reader(id), format);
    EXPECT_EQ(trips, 1u);
    EXPECT_LT(disk.bytes_written(), 2 * kPageBytes);
    disk.crash({});
    EXPECT_EQ(DirectoryReader::open(disk, kRoot, id).value()->list().files[0].holes, holes);
    expect_files(disk, id, files);
  }
  sim::SimDisk disk;
  EXPECT_EQ(*receive(disk, *other_.reader(id), 30, 8 << 20), zeros.size());
}

TEST_F(DirectoryReceiving, GivesEqualFilesAnInodeEach) {
  sim::SimDisk disk;
  ASSERT_TRUE(receive(disk, *sender_, 20));
  for (const char* name : {"/empty", "/empty.sst", "/sub/2.sst", "/sub/same.sst"})
    EXPECT_EQ(disk.info(files_in(kRoot.checkpoint(id_)) + name)->links, 1u) << name;
}

TEST_F(DirectoryReceiving, FetchesEqualFilesOnce) {
  sim::SimDisk disk;
  EXPECT_EQ(*receive(disk, *sender_, 20, 1), kAllBytes);
  expect_files(disk, id_, second_files());
  EXPECT_FALSE(*disk.exists(kRoot.incoming()));
}

TEST_F(DirectoryReceiving, ResumesAfterItsCompleteFiles) {
  sim::SimDisk disk;
  auto copy = DirectoryCopy::begin(disk, kRoot, 20, sender_->list()).value();
  ASSERT_TRUE(copy->take(reply_to(*sender_, copy->next(5'000)->at(0))).is_ok());
  copy.reset();
  disk.restart_process();
  EXPECT_EQ(*receive(disk, *sender_, 20), kAllBytes - 5'000);
  expect_files(disk, id_, second_files());
}

TEST_F(DirectoryReceiving, ReusesLocalFilesUnlessTheyAreCorrupt) {
  EngineOnDisk own;
  const std::string first = files_in(kRoot.checkpoint(*own.seal(10, first_files())));
  const auto expect_to_fetch = [&](uint64_t bytes) {
    const auto disk = own.disk.clone();
    EXPECT_EQ(*receive(*disk, *sender_, 20), bytes);
    expect_files(*disk, id_, second_files());
  };
  expect_to_fetch(kNewBytes);
  ASSERT_TRUE(own.disk.flip(first + "/sub/same.sst", 5, 1));
  expect_to_fetch(kNewBytes);
  ASSERT_TRUE(own.disk.cut(first + "/sub/2.sst", 5));
  expect_to_fetch(kAllBytes);
}

// The simulated disk has no modes.
TEST_F(DirectoryReceiving, LeavesTheModesOfAnEarlierCheckpointAlone) {
  const auto fs = sys::posix_file_system();
  const DirectoryRoot root{testing::TempDir() + "directory_modes_" + std::to_string(getpid())};
  const auto file_at = [&](uint64_t index) {
    return files_in(root.checkpoint({index, id_.manifest})) + "/3.sst";
  };
  const auto bytes_fetched = [&](uint64_t index, uint16_t mode) {
    CopyList list = sender_->list();
    for (CopyList::File& file : list.files) file.mode = mode;
    const auto copy = DirectoryCopy::begin(*fs, root, index, std::move(list)).value();
    while (!copy->is_complete()) {
      const std::vector<Piece> requests = copy->next(5'000).value();
      for (const Piece& each : requests) EXPECT_TRUE(copy->take(reply_to(*sender_, each)).is_ok());
    }
    EXPECT_TRUE(copy->finish().is_ok());
    return copy->progress().bytes;
  };
  EXPECT_GE(bytes_fetched(20, 0600), kAllBytes);
  EXPECT_EQ(bytes_fetched(30, 0600), 0u);
  EXPECT_EQ(bytes_fetched(40, 0755), 0u);
  EXPECT_EQ(fs->info(file_at(20))->links, 2u);
  EXPECT_EQ(fs->info(file_at(20))->mode, 0600);
  EXPECT_EQ(fs->info(file_at(40))->mode, 0755);

  for (const uint64_t index : {20u, 40u})
    EXPECT_TRUE(put_file(*fs, file_at(index), "other", sys::OpenMode::read_write).is_ok());
  EXPECT_EQ(bytes_fetched(50, 0640), 5'000u);
  EXPECT_TRUE(remove_tree(*fs, root.path).is_ok());
}

TEST_F(DirectoryReceiving, RepairsTheSameCheckpointInPlace) {
  sim::SimDisk disk;
  ASSERT_TRUE(receive(disk, *sender_, 20));
  ASSERT_TRUE(disk.flip(files_in(kRoot.checkpoint(id_)) + "/sub/4.sst", 5, 1));
  EXPECT_EQ(*receive(disk, *sender_, 20), 2'000u);
  after_each_crash(disk, [&](auto& left) { expect_files(left, id_, second_files()); });
}

TEST_F(DirectoryReceiving, RefusesAFileWithOtherBytes) {
  sim::SimDisk disk;
  const auto copy = DirectoryCopy::begin(disk, kRoot, 20, sender_->list()).value();
  Piece piece = copy->next(5'000)->at(0);
  piece.data = Bytes::copy(noise(9, piece.size));
  EXPECT_EQ(copy->take(piece).code(), RAFTCS_ERR_CORRUPT);
}

// --- the root -----------------------------------------------------------------------------------

TEST(DirectoryPruning, AFailedDeletionUsesNoBudget) {
  sim::SimDisk disk;
  ASSERT_TRUE(disk.make_directories(kRoot.path + "/trash-1").is_ok());
  ASSERT_TRUE(disk.open(kRoot.path + "/trash-1/1.sst", sys::OpenMode::create));
  uint64_t budget_bytes = 1;
  disk.fail_nth(sim::Call::remove, 1);
  EXPECT_EQ(kRoot.empty_trash(disk, &budget_bytes).code(), RAFTCS_ERR_IO);
  EXPECT_EQ(budget_bytes, 1u);
}

TEST(DirectoryPruning, KeepsHeldCheckpointsAndLiveInstances) {
  EngineOnDisk engine;
  const CheckpointId held = *engine.seal(10, first_files());
  ASSERT_TRUE(engine.seal(20, first_files()));
  const CheckpointId latest = *engine.seal(30, second_files());
  const std::string dead = kRoot.create_instance(engine.disk)->path;
  EXPECT_TRUE(kRoot.discard_checkpoints(engine.disk, 30, {10}));
  EXPECT_TRUE(kRoot.discard_dead_instances(engine.disk));
  EXPECT_TRUE(kRoot.empty_trash(engine.disk, nullptr).is_ok());
  EXPECT_FALSE(kRoot.discard_dead_instances(engine.disk));
  EXPECT_EQ(*kRoot.checkpoints(engine.disk), (std::vector{held, latest}));
  EXPECT_TRUE(engine.disk.contents(engine.data("1.sst")));
  EXPECT_FALSE(*engine.disk.exists(dead));
  EXPECT_NE(kRoot.create_instance(engine.disk)->path, dead);
  expect_files(engine.disk, held, first_files());
}

}  // namespace
}  // namespace raftcs::files::TEST_FILE
