// A service with its own directory keeps a long backlog on disk, is checkpointed by cost, and shows
// its faults in health.
#include <cstring>

#include "base/crc32c.hpp"
#include "plugin/directory_type.hpp"
#include "server/decoupled/snapshot_timing.hpp"
#include "tests/unit/server/faulty_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

constexpr uint64_t kMemoryBytes = 4'000, kDueBytes = 3'000, kCommandBytes = 1'000;
constexpr uint64_t kCostlyBytes = 40'000;

// Counts and hashes its commands. A checkpoint copies that state, padded to `copied_bytes`.
struct Engine {
  static inline uint64_t copied_bytes = 0;
  static inline std::function<bool()> has_bug, checkpoints_fail, is_corrupt;
  static inline std::function<void()> on_checkpoint;

  sys::FileSystem* fs = nullptr;
  uint32_t state[2] = {0, 0};

  std::string text() const { return std::to_string(state[0]) + " " + std::to_string(state[1]); }
  static raftcs_status_t create(const raftcs_host_t* host, const raftcs_sm_args_t*, void** out) {
    auto self = std::make_unique<Engine>();
    self->fs = files::home_of(host)->fs;
    const auto* own =
        static_cast<const raftcs_directory_t*>(host->extension(host, RAFTCS_DIRECTORY_EXTENSION));
    if (auto file = self->fs->open(std::string(own->path) + "/state", sys::OpenMode::read))
      if (!(*file)->read_at(0, self->state, sizeof self->state)) return RAFTCS_ERR_IO;
    *out = self.release();
    return RAFTCS_OK;
  }
  static raftcs_status_t apply(void* sm, const raftcs_apply_batch_t* batch,
                               const raftcs_sink_t* sink) {
    auto& self = *static_cast<Engine*>(sm);
    for (uint32_t i = 0; i < batch->count; ++i) {
      const raftcs_command_t& command = batch->commands[i];
      if (has_bug() && *static_cast<const char*>(command.data) == '!') return RAFTCS_ERR_INTERNAL;
      if (is_corrupt()) return RAFTCS_ERR_CORRUPT;
      ++self.state[0];
      self.state[1] = crc32c(self.state[1], command.data, command.len);
      sink->reply(sink, i, 0, self.text().data(), self.text().size());
    }
    return RAFTCS_OK;
  }
  static raftcs_status_t write(void* sm, void*, const char* directory) {
    const auto& self = *static_cast<Engine*>(sm);
    if (checkpoints_fail()) return RAFTCS_ERR_INTERNAL;
    if (is_corrupt()) return RAFTCS_ERR_CORRUPT;
    on_checkpoint();
    std::vector<uint8_t> bytes(std::max<uint64_t>(copied_bytes, sizeof self.state));
    std::memcpy(bytes.data(), self.state, sizeof self.state);
    const auto file = self.fs->open(std::string(directory) + "/state", sys::OpenMode::create);
    return file ? (*file)->write_at(0, bytes.data(), bytes.size()).code() : file.status().code();
  }
  static const raftcs_sm_type_t* type() {
    static const raftcs_checkpoint_functions_t checkpoints{sizeof checkpoints, 0, write};
    static const raftcs_sm_type_t made = [] {
      raftcs_sm_type_t t{};
      t.struct_size = sizeof t;
      t.flags = RAFTCS_SM_OWN_DIRECTORY;
      t.id = "org.test.apart";
      t.snapshot_version_write = t.snapshot_version_read_min = 1;
      t.apply_version_min = t.apply_version_max = 1;
      t.create = create;
      t.destroy = [](void* sm) { delete static_cast<Engine*>(sm); };
      t.apply = apply;
      t.query = [](void* sm, const raftcs_query_t*, const raftcs_sink_t* sink) -> raftcs_status_t {
        if (is_corrupt()) return RAFTCS_ERR_CORRUPT;
        const std::string reply = static_cast<Engine*>(sm)->text();
        return sink->reply(sink, 0, 0, reply.data(), reply.size());
      };
      t.extension = [](void*, const char* id) -> const void* {
        return std::strcmp(id, RAFTCS_SM_CHECKPOINT_EXTENSION) == 0 ? &checkpoints : nullptr;
      };
      return t;
    }();
    return *plugin::with_directory(&made);
  }
};

class DirectoryBacklog : public FaultyCluster {
 protected:
  // Ends with a checkpoint, from which the nodes know the cost of the next.
  void begin(uint64_t nodes, uint64_t copied_bytes, const NodeHarness::Adjust& adjust = nullptr) {
    buggy_.clear();
    Engine::copied_bytes = copied_bytes;
    Engine::has_bug = has_bug;
    Engine::checkpoints_fail = [this] { return checkpoints_fail_; };
    Engine::is_corrupt = [this] { return corrupt_.contains(running_->at_work); };
    Engine::on_checkpoint = [this] { ++checkpoints_[running_->at_work]; };
    const auto small = [&](server::Options& o) {
      o.bounds.apart_work_bytes = kDueBytes / 3;
      o.bounds.backlog_memory_bytes = kMemoryBytes;
      if (adjust) adjust(o);
    };
    running_ = &cluster_.emplace(nodes, small, NodeHarness::Types{Engine::type()});
    ASSERT_NE(leader(), 0u);
    c().run(kNsPerSecond);
    connect();
    first_ = leader();
    second_ = first_ % nodes + 1;
    write(3);
    ASSERT_EQ(checkpoints_[first_], 1);
    checkpoints_.clear();
  }
  void write(int count, char first = 'x', uint64_t bytes = kCommandBytes) {
    for (int i = 0; i < count; ++i) {
      std::string command = first + std::to_string(++count_);
      command.resize(bytes, '.');
      hash_ = crc32c(hash_, command.data(), command.size());
      submit(command);
    }
  }
  std::string state() const { return std::to_string(count_) + " " + std::to_string(hash_); }
  std::vector<std::string> backlog_files(uint64_t node) {
    std::vector<std::string> paths = c().disk(node).files();
    std::erase_if(paths, [](const std::string& path) { return !contains(path, "-backlog-"); });
    return paths;
  }
  uint64_t backlog_file_bytes(uint64_t node) {
    uint64_t bytes = 0;
    for (const std::string& path : backlog_files(node)) bytes += c().disk(node).info(path)->size;
    return bytes;
  }
  size_t checkpoints_on_disk(uint64_t node) {
    return std::ranges::count_if(c().disk(node).files(), [](const std::string& path) {
      return contains(path, "/checkpoint-") && path.ends_with("/state");
    });
  }
  json service(uint64_t node) { return status(node)["services"][0]; }
  server::AdminResult plain_snapshot(uint64_t node) {
    return c().admin(node, "snapshot", R"({"checkpoint":false})");
  }
  json snapshot(uint64_t node) {
    return json::parse(c().admin(node, "snapshot", R"({"checkpoint":true})").json);
  }
  std::string path_of(uint64_t node, std::string_view end) {
    for (const std::string& path : c().disk(node).files())
      if (path.ends_with(end) && !contains(path, "/files-0-")) return path;
    return {};
  }
  void leave_free(uint64_t node, uint64_t bytes_above_reserve) {
    c().disk(node).set_capacity(c().disk(node).used_bytes() + c().options(node).disk_reserve_bytes +
                                bytes_above_reserve);
  }

  std::set<uint64_t> corrupt_;           // the nodes whose engine says so
  std::map<uint64_t, int> checkpoints_;  // by node
  bool checkpoints_fail_ = false;
  uint32_t count_ = 0, hash_ = 0;
};

TEST_F(DirectoryBacklog, CheapCheckpointsKeepItOffTheDisk) {
  begin(1, 0);
  c().after_lanes = [this](uint64_t node) { ASSERT_TRUE(backlog_files(node).empty()); };
  write(30);
  EXPECT_EQ(checkpoints_[1], 10);
  EXPECT_EQ(checkpoints_on_disk(1), 1u);
  expect_healthy({1}, state());
}

TEST_F(DirectoryBacklog, CostlyCheckpointsWaitForAsManyBytesOfCommands) {
  begin(1, kCostlyBytes);
  write(35);
  EXPECT_EQ(checkpoints_[1], 0);
  EXPECT_GT(backlog_file_bytes(1), 35 * kCommandBytes - kMemoryBytes);
  write(7);
  EXPECT_EQ(checkpoints_[1], 1);
  EXPECT_EQ(backlog_files(1), std::vector<std::string>());
  EXPECT_EQ(checkpoints_on_disk(1), 1u);
  expect_healthy({1}, state());
}

TEST_F(DirectoryBacklog, EntriesAndReplayTimeAloneDoNotRepeatALargeCopy) {
  begin(1, 5 << 20, [](server::Options& o) {
    o.snapshot_entries = 5;
    o.snapshot_work_ns = kMs;
  });
  reboot(1);  // it has not timed a checkpoint then
  connect();
  c().report_times(1, 5 * kMs, 0);
  write(20);
  EXPECT_EQ(checkpoints_[1], 0);
  c().report_times(1, 200 * kMs, kNsPerSecond);
  write(5);
  EXPECT_EQ(checkpoints_[1], 1);
}

TEST_F(DirectoryBacklog, ARestartRebuildsItFromTheSnapshotAndTheLog) {
  begin(1, kCostlyBytes);
  write(20);
  ASSERT_GT(json::parse(plain_snapshot(1).json)["size"], 20 * kCommandBytes);
  write(10);
  c().kill(1);
  ASSERT_TRUE(c().disk(1).open("/data/files-9-backlog-77", sys::OpenMode::create));
  c().start(1);
  c().run(3 * kNsPerSecond);
  EXPECT_FALSE(*c().disk(1).exists("/data/files-9-backlog-77"));
  EXPECT_GT(backlog_file_bytes(1), 30 * kCommandBytes - kMemoryBytes);
  expect_healthy({1}, state());
}

TEST_F(DirectoryBacklog, AHaltedReplicaReplaysItAfterASkip) {
  begin(3, 0);
  buggy_ = {1, 2, 3};
  const Index first = submit(std::string(2 * kMemoryBytes, '!'));
  write(10);
  for (const uint64_t node : {1, 2, 3})
    ASSERT_GT(backlog_file_bytes(node), 2 * kMemoryBytes + 5 * kCommandBytes);
  const json skip{{"name", "apart"}, {"index", first.value}};
  const Status skipped = c().admin(leader(), "service_refuse", skip.dump()).status;
  ASSERT_TRUE(skipped.is_ok()) << skipped.text();
  c().run(3 * kNsPerSecond);
  expect_healthy({1, 2, 3}, state());
  for (const uint64_t node : {1, 2, 3}) EXPECT_EQ(backlog_file_bytes(node), 0u);
}

TEST_F(DirectoryBacklog, AHaltedFollowerBoundsItsFilesByFetchingACheckpoint) {
  begin(3, 0, [](server::Options& o) { o.bounds.backlog_bytes_min = 10 * kCommandBytes; });
  buggy_ = {second_};
  uint64_t peak_bytes = 0;
  for (int i = 0; i < 80; ++i) {
    write(1, '!');
    peak_bytes = std::max(peak_bytes, backlog_file_bytes(second_));
  }
  EXPECT_GT(peak_bytes, 10 * kCommandBytes);
  EXPECT_LT(peak_bytes, 40 * kCommandBytes);
  buggy_.clear();
  c().run(11 * kNsPerSecond);
  expect_healthy({1, 2, 3}, state());
}

TEST_F(DirectoryBacklog, ItGrowsOnDiskDuringALongFetch) {
  begin(3, 0);
  c().kill(second_);
  for (const std::string& path : c().disk(second_).files())
    if (path.ends_with("/files/state")) {
      ASSERT_TRUE(c().disk(second_).remove(path).is_ok());
    }
  for (const uint64_t node : {1, 2, 3}) c().slow_snapshots(node, node == second_ ? 0 : 600 * kMs);
  c().start(second_);
  write(20);
  EXPECT_NE(health(second_), "ok");
  EXPECT_GT(backlog_file_bytes(second_), 10 * kCommandBytes);
  for (const uint64_t node : {1, 2, 3}) c().slow_snapshots(node, 0);
  c().run(10 * kNsPerSecond);
  expect_healthy({1, 2, 3}, state());
  EXPECT_EQ(backlog_file_bytes(second_), 0u);
}

TEST_F(DirectoryBacklog, FailingCheckpointsEndInRefusals) {
  begin(1, 0, [](server::Options& o) { o.bounds.backlog_bytes_min = 5 * kCommandBytes; });
  checkpoints_fail_ = true;
  write(40);
  EXPECT_TRUE(client_->last<wire::RequestError>());
  EXPECT_GT(backlog_file_bytes(1), 0u);
  EXPECT_LT(backlog_file_bytes(1), 22 * kCommandBytes);
}

TEST_F(DirectoryBacklog, ADamagedFileIsNeverAppliedNorSnapshotted) {
  begin(1, kCostlyBytes);
  write(10);
  const auto file = c().disk(1).open(backlog_files(1).at(0), sys::OpenMode::read_write);
  ASSERT_TRUE((*file)->write_at(500, "?", 1).is_ok());
  EXPECT_TRUE(contains(plain_snapshot(1).status.text(), "wrong checksum"));
  buggy_ = {1};
  write(1, '!');  // the next instance replays the file
  buggy_.clear();
  c().run(3 * kNsPerSecond);
  EXPECT_EQ(service(1)["fault"]["code"], "disk_error");
  EXPECT_TRUE(contains(health(1), "restart this member"));
  reboot(1);
  expect_healthy({1}, state());
}

TEST_F(DirectoryBacklog, ADropDeletesItsFiles) {
  begin(1, kCostlyBytes);
  write(10);
  ASSERT_FALSE(backlog_files(1).empty());
  ASSERT_TRUE(c().admin(1, "service_drop", R"({"name":"apart"})").status.is_ok());
  c().run(kNsPerSecond);
  for (const std::string& path : c().disk(1).files())  // service 0 is for trials
    EXPECT_TRUE(!contains(path, "/files-") || contains(path, "/files-0-")) << path;
}

TEST_F(DirectoryBacklog, ABackupThatADropInterruptsSaysSo) {
  begin(1, kCostlyBytes);
  snapshot(1);
  const json begun = json::parse(c().admin(1, "backup", R"({"wall_time_ms":1})").json);
  ASSERT_TRUE(c().admin(1, "service_drop", R"({"name":"apart"})").status.is_ok());
  c().run(kNsPerSecond);
  const json part{{"index", begun["index"]}, {"offset", begun["size"].get<uint64_t>() - 30'000}};
  const std::string refusal = c().admin(1, "backup_read", part.dump()).status.text();
  EXPECT_TRUE(contains(refusal, "dropped"));
  EXPECT_FALSE(contains(refusal, "/data"));
}

TEST_F(DirectoryBacklog, ACheckpointDeletesAnInterruptedTransferWithoutASnapshot) {
  begin(1, 0, [](server::Options& o) { o.bounds.small_snapshot_bytes = 0; });
  for (int i = 0; i < 100; ++i) connect();  // sessions make the snapshot large
  ASSERT_TRUE(plain_snapshot(1).status.is_ok());
  const std::string incoming = "/data/files-2-directory/incoming";
  ASSERT_TRUE(c().disk(1).create_directory(incoming).is_ok());
  ASSERT_TRUE(c().disk(1).open(incoming + "/part", sys::OpenMode::create));
  write(3);
  ASSERT_EQ(checkpoints_[1], 1);
  EXPECT_EQ(path_of(1, "/part"), "");
}

TEST_F(DirectoryBacklog, ACheckpointDeletesADraftThatADiskErrorHasLeft) {
  begin(1, 0);
  Engine::on_checkpoint = [this] {
    c().disk(1).fail_nth(sim::Call::write, 1);
    c().disk(1).fail_nth(sim::Call::remove, 1);
  };
  const auto has_draft = [this] {
    return std::ranges::any_of(c().disk(1).files(),
                               [](const std::string& path) { return contains(path, "/next-"); });
  };
  write(3);
  ASSERT_TRUE(has_draft());
  Engine::on_checkpoint = [] {};
  write(3);
  c().run(20 * kNsPerSecond);
  EXPECT_FALSE(has_draft());
}

TEST_F(DirectoryBacklog, ShortSpaceReleasesCheckpointsThatACostlySnapshotKeeps) {
  begin(1, 0, [](server::Options& o) { o.bounds.small_snapshot_bytes = 0; });
  for (int i = 0; i < 100; ++i) connect();  // sessions make the snapshot large
  ASSERT_TRUE(plain_snapshot(1).status.is_ok());
  write(9);
  ASSERT_GT(checkpoints_on_disk(1), 2u);
  server::LogDone little;
  little.space = {RAFTCS_ERR_NO_SPACE, "little is left"};
  c().hold_log(1);  // the log would report that there is space
  c().node(1).log_done(little, c().now());
  c().run(100 * kMs);
  EXPECT_EQ(checkpoints_on_disk(1), 1u);
}

TEST_F(DirectoryBacklog, CorruptionThatOnlyTheEngineSeesOutlastsARestartAndMovesTheLeadership) {
  begin(3, 0);
  corrupt_ = {first_};
  ASSERT_EQ(total(first_), "refused");
  corrupt_.clear();  // other calls do not meet the file
  for (int start = 0; start < 2; ++start) {
    c().run(15 * kNsPerSecond);
    EXPECT_EQ(service(first_)["fault"]["code"], "engine_corrupt");
    EXPECT_TRUE(contains(health(first_), "service 'apart'"));
    EXPECT_TRUE(contains(health(first_), "raftcs member reseed " + std::to_string(first_)));
    EXPECT_EQ(snapshot(first_)["corrupt"], json::array({"apart"}));
    EXPECT_EQ(total(first_), state());
    EXPECT_NE(leader(), first_);
    reboot(first_);
  }
  EXPECT_FALSE(contains(snapshot(second_).dump(), "apart"));
  expect_healthy({second_}, state());
}

TEST_F(DirectoryBacklog, ACommandThatMeetsCorruptionIsNeverToBeSkipped) {
  begin(1, 0);
  corrupt_ = {1};
  write(1);
  c().run(30 * kNsPerSecond);
  EXPECT_EQ(service(1)["phase"], "halted");
  EXPECT_EQ(service(1)["fault"]["code"], "engine_corrupt");
  EXPECT_TRUE(contains(health(1), "restore a backup"));
  for (const std::string& line : c().lines(1)) EXPECT_FALSE(contains(line, "service skip"));
  // The engine was wrong.
  corrupt_.clear();
  const std::string marker = path_of(1, "/engine-corrupt");
  EXPECT_TRUE(contains(health(1), marker));
  ASSERT_TRUE(c().disk(1).remove(marker).is_ok());
  reboot(1);
  expect_healthy({1}, state());
}

TEST_F(DirectoryBacklog, ACheckpointThatMeetsCorruptionReportsIt) {
  begin(1, 0);
  write(1);
  corrupt_ = {1};
  EXPECT_EQ(snapshot(1)["corrupt"], json::array({"apart"}));
  EXPECT_EQ(service(1)["fault"]["code"], "engine_corrupt");
}

TEST_F(DirectoryBacklog, AnotherMembersCheckpointEndsTheReportOfCorruption) {
  begin(3, 0, [](server::Options& o) { o.bounds.backlog_bytes_min = 5 * kCommandBytes; });
  corrupt_ = {second_};
  write(1);
  ASSERT_EQ(service(second_)["fault"]["code"], "engine_corrupt");
  corrupt_.clear();
  write(14);  // the backlog of the halted replica overflows
  c().run(5 * kNsPerSecond);
  expect_healthy({1, 2, 3}, state());
}

TEST_F(DirectoryBacklog, MembersKeepServingIfAllCheckpointsAreCorrupt) {
  begin(3, 0);
  for (const uint64_t node : {1, 2, 3}) {
    ASSERT_TRUE(c().disk(node).flip(path_of(node, "/files/state"), 1, 1));
    corrupt_ = {node};  // a failed call has the checkpoint verified
    ASSERT_EQ(total(node), "refused");
    corrupt_.clear();
    for (const uint64_t other : {1, 2, 3})
      if (node == 1 && other != 1) c().slow_snapshots(other, 600 * kMs);
  }
  c().run(20 * kNsPerSecond);
  for (const uint64_t node : {1, 2, 3}) {
    EXPECT_NE(health(node), "ok");
    EXPECT_NE(service(node)["phase"], "fetching_files") << node;
  }
}

TEST_F(DirectoryBacklog, ACopyThatWouldUseTheReserveIsPostponed) {
  begin(1, 5 << 20);
  write(1);
  leave_free(1, 4 << 20);
  EXPECT_EQ(snapshot(1)["needs_replay"], true);
  c().run(30 * kNsPerSecond);
  EXPECT_EQ(checkpoints_[1], 0);
  EXPECT_EQ(service(1)["fault"]["code"], "checkpoint_failed");
  EXPECT_TRUE(contains(health(1), "Free disk space"));
  write(1);
  EXPECT_EQ(total(1), state());
  leave_free(1, 6 << 20);
  c().run(20 * kNsPerSecond);
  EXPECT_EQ(checkpoints_[1], 1);
  expect_healthy({1}, state());
}

TEST_F(DirectoryBacklog, ACopyNeedsRoomForWhatTheDirectoryHasGrown) {
  begin(1, 5 << 20);
  reboot(1);  // its directory has the file of the checkpoint then
  connect();
  write(4, 'x', 500'000);
  const std::string ballast = path_of(1, "/data/state") + ".more";
  ASSERT_TRUE((*c().disk(1).open(ballast, sys::OpenMode::create))->truncate(2 << 20).is_ok());
  leave_free(1, 6 << 20);
  EXPECT_EQ(snapshot(1)["needs_replay"], true);
  ASSERT_TRUE(c().disk(1).remove(ballast).is_ok());  // as if the commands had only overwritten
  leave_free(1, 6 << 20);
  c().run(100 * kMs);
  EXPECT_EQ(snapshot(1)["needs_replay"], false);
}

TEST_F(DirectoryBacklog, ACheckpointThatDoesNotEndIsReportedAndNotAborted) {
  begin(1, 0);
  write(2);
  c().slow_aparts(1, 90 * kNsPerSecond);
  write(1);
  c().slow_aparts(1, 0);
  c().run(50 * kNsPerSecond);
  EXPECT_EQ(health(1), "ok");
  c().run(15 * kNsPerSecond);
  EXPECT_EQ(status(1)["troubles"][0]["code"], "checkpoint_slow");
  EXPECT_TRUE(contains(health(1), "service 'apart'"));
  c().run(30 * kNsPerSecond);
  EXPECT_EQ(checkpoints_[1], 1);
  expect_healthy({1}, state());
}

TEST_F(DirectoryBacklog, FailedWritesShowInHealthUntilOneSucceedsOrNoneIsNeeded) {
  begin(1, kCostlyBytes);
  c().disk(1).fail_nth(sim::Call::open, 1);
  write(1, 'x', 2 * kMemoryBytes);
  EXPECT_EQ(status(1)["troubles"][0]["code"], "backlog_unwritten");
  write(1);
  expect_healthy({1}, state());
  snapshot(1);
  c().run(kNsPerSecond);
  c().disk(1).fail_nth(sim::Call::open, 1);
  write(1, 'x', 2 * kMemoryBytes);
  EXPECT_TRUE(contains(health(1), "service 'apart'"));
  snapshot(1);
  expect_healthy({1}, state());
}

TEST(BacklogFiles, AFailedWriteLosesNothing) {
  sim::SimDisk disk;
  ASSERT_TRUE(disk.make_directories("/data").is_ok());
  server::BacklogFiles files(disk, "/data");
  const ServiceNum service(1);
  files.set_limit(service, 10);
  disk.fail_nth(sim::Call::open, 1, RAFTCS_ERR_NO_SPACE);
  EXPECT_EQ(files.store(service, Bytes::copy("unopened")), nullptr);
  auto first = files.store(service, Bytes::copy("first"));
  disk.fail_nth(sim::Call::write, 1);
  EXPECT_EQ(files.store(service, Bytes::copy("unwritten")), nullptr);
  auto second = files.store(service, Bytes::copy("second"));
  const auto third = files.store(service, Bytes::copy("third"));
  EXPECT_EQ(first->read()->str() + second->read()->str(), "firstsecond");
  first = nullptr;
  files.delete_unused();
  EXPECT_EQ(disk.files().size(), 2u);
  second = nullptr;
  files.delete_unused();
  EXPECT_EQ(disk.files().size(), 1u);
  EXPECT_EQ(third->read()->str(), "third");
  EXPECT_EQ(disk.calls(sim::Call::sync), 0u);
}

constexpr uint64_t kMiB = 1 << 20;

// Checkpoints follow each 24 MiB of commands, and `late_bytes` arrive during each. Returns the
// share of the commands' bytes that snapshots write, and the longest log.
std::pair<double, uint64_t> snapshot_costs(uint64_t other_bytes, uint64_t late_bytes) {
  const server::Bounds bounds;
  server::DirectoryBacklogs backlogs{0, 0, 24 * kMiB};
  server::SnapshotTiming timing{bounds, backlogs, other_bytes};
  constexpr uint64_t kAllBytes = 20'000 * kMiB;
  uint64_t written_bytes = 0, log_bytes_max = 0;
  for (uint64_t bytes = 0; bytes < kAllBytes; bytes += kMiB) {
    log_bytes_max = std::max(log_bytes_max, timing.log_bytes += kMiB);
    if ((backlogs.bytes += kMiB) >= backlogs.due_bytes + late_bytes) {
      backlogs.bytes = late_bytes;
      backlogs.has_superseded = true;
    }
    const uint64_t usual_bytes = std::max(256 * kMiB, 4 * timing.snapshot_bytes);
    if (!timing.follows_checkpoint() && timing.log_bytes < timing.log_bytes_due(usual_bytes))
      continue;
    written_bytes += timing.snapshot_bytes = other_bytes + backlogs.bytes;
    timing.log_bytes = 0;
    backlogs.in_snapshot_bytes = backlogs.bytes;
    backlogs.has_superseded = false;
  }
  return {static_cast<double>(written_bytes) / kAllBytes, log_bytes_max};
}

TEST(SnapshotTiming, SnapshotsTakeUnderATwentiethOfTheCommandsBytes) {
  for (const uint64_t late_bytes : {0 * kMiB, 1 * kMiB, 4 * kMiB, 12 * kMiB, 20 * kMiB})
    EXPECT_LT(snapshot_costs(20'000, late_bytes).first, 0.05) << late_bytes;
  EXPECT_LE(snapshot_costs(20'000, 0).second, 24 * kMiB);
  EXPECT_LE(snapshot_costs(20'000, 4 * kMiB).second, 120 * kMiB);
}

TEST(SnapshotTiming, LargeTablesKeepTheirUsualInterval) {
  EXPECT_GE(snapshot_costs(2'000 * kMiB, kMiB).second, 8'000 * kMiB);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
