// Archives: backups and the log restore any point in time. Gaps and corruption are reported.
#include "server/backup/archive.hpp"

#include <gtest/gtest.h>

#include <algorithm>

#include "raft/timestamp.hpp"
#include "server/start/bootstrap.hpp"
#include "storage/archive_format.hpp"
#include "tests/unit/server/backup_files.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

using config::Moment;
using nlohmann::json;
using sim::SimDisk;
using test::decoded;
using test::NodeHarness;
using test::SeededRandom;
using test::TestClient;

constexpr char kArchive[] = "/kept";

std::string named(const char* kind, uint64_t index) {
  char name[40];
  std::snprintf(name, sizeof name, "/kept/%s-%016llx", kind,
                static_cast<unsigned long long>(index));
  return name;
}

// One node, its log and two backups, as `raftcs backup --follow` writes them. Part n has the
// wall-clock time n seconds.
class ArchiveTest : public testing::Test {
 protected:
  void SetUp() override {
    lead_ = cluster_.wait_for_leader();
    ASSERT_NE(lead_, 0u);
    client_ = std::make_unique<TestClient>(cluster_, lead_);
    ASSERT_TRUE(client_->create(1, 1));
    read_log();  // the archive starts here
  }
  AdminResult ask_log(uint64_t after) {
    json args{{"wall_time_ms", ++seconds_ * 1'000}};
    if (after != 0) args["after"] = after;
    return cluster_.admin(lead_, "log_read", args.dump());
  }
  void read_log() {
    for (bool all = false; !all;) {
      const AdminResult asked = ask_log(last_);
      ASSERT_TRUE(asked.status.is_ok()) << asked.status.text();
      const json part = json::parse(asked.json);
      if (log_.empty()) {
        log_ = decoded(part["head"]);
        first_ = part["last_index"].get<uint64_t>() + 1;
      }
      log_ += decoded(part["data"]);
      last_ = part["last_index"];
      all = last_ >= part["commit"];
    }
  }
  void write(uint64_t commands) {
    for (uint64_t i = 0; i < commands; ++i) {
      client_->command(1, ++written_);
      cluster_.run(20 * kNsPerMs);
      read_log();
      ops_at_[last_] = cluster_.ledger(lead_).ops.size();
    }
  }
  uint64_t back_up(SimDisk& disk) {
    EXPECT_TRUE(cluster_.admin(lead_, "snapshot").status.is_ok());
    const json args{{"wall_time_ms", ++seconds_ * 1'000}};
    const json begun = json::parse(cluster_.admin(lead_, "backup", args.dump()).json);
    test::put(disk, named("backup", begun["index"]), test::read_backup(cluster_, lead_, begun));
    return begun["index"];
  }
  Options into(const Moment& until) const {
    Options options;
    options.id = NodeId(7);
    options.data_dir = "/data";
    options.restore = kArchive;
    options.restore_until = until;
    options.client_advertise = "tcp://new:1";
    options.peer_advertise = "tcp://new:2";
    options.segment_bytes = 1 << 20;
    return options;
  }
  Status restore(const SimDisk& from, const Moment& until, raft::BootImage* image = nullptr) {
    const auto disk = from.clone();
    SeededRandom random(3);
    notes_.clear();
    auto dir = open_data_dir(*disk, into(until), random, &notes_);
    if (dir && image != nullptr) *image = (*dir)->take_boot_image();
    return dir.status();
  }
  bool says(const std::string& part) const {
    return std::any_of(notes_.begin(), notes_.end(),
                       [&](const std::string& n) { return n.find(part) != std::string::npos; });
  }
  void expect_refused(const Status& status, const std::string& part) {
    EXPECT_EQ(status.code(), RAFTCS_ERR_NOT_FOUND) << status.text();
    EXPECT_NE(status.text().find(part), std::string::npos) << status.text();
  }

  NodeHarness cluster_{1, [](Options& o) {
                         o.bounds.snapshot_chunk_bytes = 100;
                         o.trailing_entries = 0;
                       }};
  std::unique_ptr<TestClient> client_;
  uint64_t lead_ = 0, written_ = 0, first_ = 0, last_ = 0;
  int64_t seconds_ = 0;
  std::string log_;
  std::map<uint64_t, size_t> ops_at_;  // by index
  std::vector<std::string> notes_;
};

TEST_F(ArchiveTest, EachIndexAndTimeCanBeRestored) {
  SimDisk disk;
  const uint64_t begin = back_up(disk);
  write(15);
  const uint64_t second = back_up(disk);
  write(15);
  test::put(disk, named("log", first_), log_);
  for (uint64_t index = begin; index <= last_; ++index) {
    raft::BootImage image;
    ASSERT_TRUE(restore(disk, {index, 0}, &image).is_ok()) << index;
    EXPECT_EQ(image.snapshot->index.value, index < second ? begin : second);
    ASSERT_EQ(image.entries.size(), index - image.snapshot->index.value + 2);  // 2 closing entries
    const auto is_config = [](const raft::Entry& e) { return e.type == raft::EntryType::config; };
    EXPECT_TRUE(is_config(image.entries.back()));
    EXPECT_EQ(std::count_if(image.entries.begin(), image.entries.end(), is_config), 1);
  }
  expect_refused(restore(disk, {begin - 1, 0}), "begins with entry " + std::to_string(begin));
  expect_refused(restore(disk, {last_ + 1, 0}), "ends with entry " + std::to_string(last_));
  expect_refused(restore(disk, {0, 1}), "1970-01-01 00:00:0");

  // A restore to a time excludes all later entries. Without a target, it includes everything.
  raft::BootImage image;
  ASSERT_TRUE(restore(disk, {0, (seconds_ - 1) * 1'000}, &image).is_ok());
  const size_t before = image.entries.size();
  ASSERT_TRUE(restore(disk, {}, &image).is_ok());
  EXPECT_GT(image.entries.size(), before);
}

TEST_F(ArchiveTest, ATimeAfterTheEndIsRefused) {
  SimDisk disk;
  back_up(disk);
  write(5);
  test::put(disk, named("log", first_), log_);
  const auto check_end = [&] {
    const int64_t end_ms = json::parse(*Archive::open(disk, kArchive)->verify())["wall_time_ms"];
    expect_refused(restore(disk, {0, end_ms + 1}), config::time_text(end_ms));
    raft::BootImage image;
    ASSERT_TRUE(restore(disk, {0, end_ms}, &image).is_ok());
    EXPECT_EQ(image.snapshot->index.value + image.entries.size(), last_ + 2);  // 2 closing entries
  };
  check_end();
  const int64_t log_end_ms = seconds_ * 1'000;
  ASSERT_EQ(back_up(disk), last_);  // proves that the cluster was idle since the end of the log
  EXPECT_TRUE(restore(disk, {0, log_end_ms + 500}).is_ok());
  check_end();
}

TEST_F(ArchiveTest, ANewClusterHasTheStateOfThatMoment) {
  SimDisk disk;
  back_up(disk);
  write(20);
  const auto [index, ops] = *std::next(ops_at_.begin(), 12);
  ASSERT_EQ(ops, 13u);
  NodeHarness fresh(1);
  fresh.kill(1);
  fresh.wipe(1);
  for (const std::string& path : disk.files()) {
    const std::vector<uint8_t> bytes = *disk.contents(path);
    test::put(fresh.disk(1), path, std::string(bytes.begin(), bytes.end()));
  }
  test::put(fresh.disk(1), named("log", first_), log_);
  fresh.options(1).cluster.clear();
  fresh.options(1).restore = kArchive;
  fresh.options(1).restore_until.index = index;
  fresh.start(1);
  ASSERT_EQ(fresh.wait_for_leader(), 1u);
  EXPECT_EQ(fresh.ledger(1).ops.size(), ops);
  EXPECT_EQ(fresh.admin(1, "sessions").json, "[]");
  fresh.kill(1);
  fresh.start(1);  // with the setting still there
  EXPECT_EQ(fresh.wait_for_leader(), 1u);
}

TEST_F(ArchiveTest, MissingEntriesAreReported) {
  SimDisk disk;
  const uint64_t begin = back_up(disk);
  write(5);
  const uint64_t known = last_;
  test::put(disk, named("log", first_), log_);
  log_.clear();
  client_->command(1, ++written_);
  cluster_.run(20 * kNsPerMs);
  last_ = 0;
  read_log();  // without that command
  const uint64_t after = last_;
  const int64_t in_gap_ms = seconds_ * 1'000;
  write(5);
  test::put(disk, named("log", first_), log_);
  EXPECT_TRUE(restore(disk, {known, 0}).is_ok());
  expect_refused(restore(disk, {after, 0}),
                 "lacks the entries between entry " + std::to_string(known));
  expect_refused(restore(disk, {}), "restore_until=" + std::to_string(known));
  expect_refused(restore(disk, {0, in_gap_ms}), "lacks the entries");
  expect_refused(Archive::open(disk, kArchive)->verify().status(), "cannot be restored");
  back_up(disk);
  const json told = json::parse(*Archive::open(disk, kArchive)->verify());
  ASSERT_EQ(told["gaps"].size(), 1u);
  EXPECT_EQ(told["gaps"][0]["first_index"], known + 1);
  EXPECT_EQ(told["first_index"], begin);
  EXPECT_TRUE(restore(disk, {}).is_ok());
  ASSERT_TRUE(disk.remove(named("log", first_)).is_ok());  // only the backup follows the gap
  expect_refused(restore(disk, {0, in_gap_ms}), "lacks the entries");
}

TEST_F(ArchiveTest, EntriesMissingAfterTheFirstBackupAreReported) {
  SimDisk disk;
  const uint64_t begin = back_up(disk);
  write(5);
  log_.clear();
  read_log();
  write(5);
  test::put(disk, named("log", first_), log_);
  back_up(disk);
  const json gap{{"first_index", begin + 1}, {"last_index", first_ - 1}};
  EXPECT_EQ(json::parse(*Archive::open(disk, kArchive)->verify())["gaps"], json::array({gap}));
}

TEST_F(ArchiveTest, TimestampsDateOnlyTheirOwnTerm) {
  SimDisk disk;
  const uint64_t begin = back_up(disk);
  storage::ArchivePart part{1'000'000, {}};  // archived much later
  const auto add = [&](uint64_t term, int64_t log_s, Bytes payload = {}) {
    part.entries.push_back({Index(begin + 1 + part.entries.size()), Term(term),
                            raft::EntryType::noop, LogTime{log_s * kNsPerSecond},
                            std::move(payload)});
  };
  add(10, 10, Bytes::copy("\x00\xe8\x76\x48\x17\0\0\0", 8));  // 100 s, as it is stored
  add(10, 20);
  add(11, 20);                             // a leader of an earlier release
  add(12, 30, raft::encode_timestamp(0));  // a leader whose clock is far behind
  add(12, 40);
  add(13, 40, raft::encode_timestamp(955 * kNsPerSecond));
  const Bytes bytes = storage::encode_archive_part(part);
  test::put(disk, named("log", begin + 1),
            log_ + std::string(bytes.data(), bytes.data() + bytes.size()));
  const auto entries_until = [&](int64_t wall_ms) {
    notes_.clear();
    return Archive::open(disk, kArchive)->plan({0, wall_ms}, &notes_)->last.value - begin;
  };
  EXPECT_EQ(entries_until(119'999), 1u);
  EXPECT_TRUE(notes_.empty());
  EXPECT_EQ(entries_until(120'000), 2u);
  EXPECT_EQ(entries_until(979'999), 2u);
  EXPECT_TRUE(says("no usable timestamp"));
  EXPECT_EQ(entries_until(980'000), 3u);
  EXPECT_EQ(entries_until(990'000), 4u);
  EXPECT_EQ(entries_until(995'000), 6u) << "a dated entry brings all earlier ones";
}

TEST_F(ArchiveTest, AnOlderBackupReplacesACorruptOne) {
  SimDisk disk;
  back_up(disk);
  write(5);
  const std::string second = named("backup", back_up(disk));
  write(5);
  test::put(disk, named("log", first_), log_);
  ASSERT_TRUE(disk.flip(second, disk.contents(second)->size() - 3, 1));
  raft::BootImage image;
  ASSERT_TRUE(restore(disk, {}, &image).is_ok());
  EXPECT_EQ(image.snapshot->index.value + image.entries.size(), last_ + 2);
  ASSERT_FALSE(notes_.empty());
  EXPECT_NE(notes_[0].find(second), std::string::npos) << notes_[0];
}

// A partly written last part is ignored. All other corruption is reported with its position.
TEST_F(ArchiveTest, EachCutAndEachChangedByteIsSeen) {
  write(6);
  const auto entries = [&](SimDisk& disk, Status* status) {
    uint64_t count = 0;
    auto file = storage::ArchiveFile::open(disk, "/kept/log");
    *status = file.status();
    while (status->is_ok()) {
      auto part = file->next();
      *status = part.status();
      if (!part || !*part) break;
      count += (*part)->entries.size();
    }
    return count;
  };
  SimDisk disk;
  test::put(disk, "/kept/log", log_);
  Status status;
  const uint64_t all = entries(disk, &status);
  ASSERT_EQ(all, last_ - first_ + 1);
  size_t told = 0;
  for (size_t at = 0; at < log_.size(); ++at) {
    ASSERT_TRUE(disk.flip("/kept/log", at, static_cast<uint8_t>(1 << at % 8)));
    const uint64_t there = entries(disk, &status);
    EXPECT_TRUE(!status.is_ok() || there == all - 1) << at;
    told += status.code() == RAFTCS_ERR_CORRUPT ? 1 : 0;
    ASSERT_TRUE(disk.flip("/kept/log", at, static_cast<uint8_t>(1 << at % 8)));
  }
  EXPECT_GT(told, log_.size() / 2);
  uint64_t before = all;
  for (size_t size = log_.size(); size-- > 36;) {
    ASSERT_TRUE(disk.cut("/kept/log", size));
    const uint64_t there = entries(disk, &status);
    EXPECT_TRUE(status.is_ok()) << size << ": " << status.text();
    EXPECT_LE(there, before);
    before = there;
  }
  EXPECT_EQ(before, 0u);
}

// kReaderSilentNs
TEST_F(ArchiveTest, SnapshotsKeepTheLogForAnActiveReader) {
  const auto go_on = [&] {
    for (int i = 0; i < 5; ++i) client_->command(1, ++written_);
    cluster_.run(100 * kNsPerMs);
    ASSERT_TRUE(cluster_.admin(lead_, "snapshot").status.is_ok());
  };
  go_on();
  EXPECT_TRUE(ask_log(last_).status.is_ok());
  read_log();
  cluster_.run(11 * kNsPerSecond);
  go_on();
  EXPECT_EQ(ask_log(last_).status.code(), RAFTCS_ERR_COMPACTED);
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
