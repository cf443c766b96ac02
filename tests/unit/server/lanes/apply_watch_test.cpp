// apply_watch_test.cpp: what a process records for the next one: the call in which it crashed, and
// the result of each entry.
#include "server/lanes/apply_watch.hpp"

#include <gtest/gtest.h>

#include "raftcs_plugin.hpp"
#include "rsm/ops.hpp"
#include "server/lanes/apply_lane.hpp"
#include "sim/ledger_machine.hpp"
#include "support/accept_loss.hpp"
#include "support/node_harness.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

char answer = 'a';  // the reply of all instances; stands for the installed plugin file

std::function<void()> in_snapshot_write;

class AnswersSnapshot : public raftcs_sm::Snapshot {
  void write(raftcs_sm::Writer&) override { in_snapshot_write(); }
};

class Answers : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.answers"};
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& out) override {
    if (answer == '!' && command.index == 3) throw std::runtime_error("it was told to");
    out.reply(0, std::string(1, answer));
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& out) override {
    out.reply(0, std::string(1, answer));
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    return std::make_unique<AnswersSnapshot>();
  }
  void restore(uint32_t, raftcs_sm::Reader&) override {}
};

struct AnswersTypes : sim::LedgerTypes {
  uint64_t file = 1;
  const raftcs_sm_type_t* find(const std::string&) override {
    return raftcs_sm::type_of<Answers>();
  }
  rsm::TypeOrigin origin(const std::string&) override { return {"answers.so", "1.2", file}; }
};

// Runs the apply worker on one disk. Each start() simulates a new process.
class ApplyWatchTest : public testing::Test {
 protected:
  static constexpr uint64_t kHistory = 8;

  void SetUp() override {
    answer = 'a';
    storage::Identity identity;
    identity.node = NodeId(1);
    identity.cluster.bytes[0] = identity.incarnation.bytes[0] = 1;
    ASSERT_TRUE(storage::DataDir::create(disk_, "/data", identity).is_ok());
    start();
  }
  void start() {
    lane_.reset();
    dir_.reset();
    watch_.emplace(types_, disk_, "/data", kHistory);
    auto dir = storage::DataDir::open(disk_, "/data", {}, nullptr);
    ASSERT_TRUE(dir) << dir.status().text();
    dir_ = std::move(*dir);
    lane_.emplace(*dir_, *watch_, rsm::Limits{});
  }
  static raft::Entry entry(uint64_t index, uint64_t term = 1) {
    rsm::OpsWriter ops;
    if (index == 1) {
      Uuid one;
      one.bytes[0] = 1;
      ops.add(rsm::CreateService{"talker", Answers::kType.id});
      ops.add(rsm::CreateSession{one, one, 1000, {}});
    } else {
      ops.add_command(SessionNum(1), RequestId(index), RequestId(1), ServiceNum(1), "x", 1);
    }
    return {Index(index), Term(term), raft::EntryType::ops, {}, ops.take()};
  }
  ApplyDone apply(uint64_t first, uint64_t last, uint64_t term = 1) {
    ApplyEntries job;
    for (uint64_t i = first; i <= last; ++i) job.entries.push_back(entry(i, term));
    std::vector<ApplyJob> jobs;
    jobs.emplace_back(std::move(job));
    ApplyDone done;
    lane_->run(&jobs, &done);
    return done;
  }
  rsm::CallPlace place(std::string_view function, uint64_t index) {
    return {function, Index(index), "talker", "org.test.answers", 1};
  }
  rsm::CallRecord& calls() { return *watch_->calls(); }
  raftcs_status_t ends(raftcs_status_t status) {
    std::string what;
    return calls().ends(status, &what);
  }

  sim::SimDisk disk_;
  AnswersTypes types_;
  std::optional<ApplyWatch> watch_;
  std::unique_ptr<storage::DataDir> dir_;
  std::optional<ApplyLane> lane_;
};

TEST_F(ApplyWatchTest, AReplayWithDifferentResultsHaltsTheNode) {
  EXPECT_TRUE(apply(1, 5).halted.is_ok());
  start();
  EXPECT_TRUE(apply(1, 3).halted.is_ok()) << "the same past";
  answer = 'b';
  start();
  const ApplyDone done = apply(1, 7);
  EXPECT_EQ(done.halted.code(), RAFTCS_ERR_VERSION_MISMATCH);
  EXPECT_NE(done.halted.text().find("entry 2 gives a different result than before this restart, in "
                                    "service 'talker' (org.test.answers, answers.so 1.2)"),
            std::string::npos)
      << done.halted.text();
  EXPECT_TRUE(done.output.replies.empty());

  std::vector<ApplyJob> jobs;
  QueryItem query;
  query.service = ServiceNum(1);
  jobs.emplace_back(ApplyQueries{{query}});
  jobs.emplace_back(ApplyBeginSnapshot{});
  ApplyDone more;
  lane_->run(&jobs, &more);
  ASSERT_EQ(more.queries.size(), 1u);
  EXPECT_EQ(more.queries[0].result.status.code(), RAFTCS_ERR_VERSION_MISMATCH);
  EXPECT_EQ(more.snapshot_failed.code(), RAFTCS_ERR_VERSION_MISMATCH);

  answer = 'a';  // the file that ran before
  start();
  EXPECT_TRUE(apply(1, 7).halted.is_ok());
  answer = 'b';  // or the operator accepts the new result
  ASSERT_TRUE(disk_.remove("/data/history").is_ok());
  start();
  EXPECT_TRUE(apply(1, 7).halted.is_ok());
}

TEST_F(ApplyWatchTest, OnlyTheLatestEntriesAreComparedOnReplay) {
  EXPECT_TRUE(apply(1, 20).halted.is_ok());
  answer = 'b';
  start();
  const std::string said = apply(1, 20).halted.text();
  EXPECT_EQ(said.find("entry 13 gives a different result"), 0u) << said;
}

TEST_F(ApplyWatchTest, AnEntryOfAnotherTermIsNotComparedWithTheOldResult) {
  EXPECT_TRUE(apply(1, 5).halted.is_ok());
  answer = 'b';
  start();
  EXPECT_TRUE(apply(1, 1).halted.is_ok());
  EXPECT_TRUE(apply(2, 5, 2).halted.is_ok());
  start();
  EXPECT_TRUE(apply(1, 1).halted.is_ok());
  EXPECT_TRUE(apply(2, 5, 2).halted.is_ok()) << "the new one is known from then on";
}

TEST_F(ApplyWatchTest, TheCallThatCrashedTheProcessIsReported) {
  EXPECT_TRUE(apply(1, 3).halted.is_ok());
  start();
  EXPECT_EQ(watch_->last_end(), "") << "it ended elsewhere";
  ASSERT_TRUE(calls().begins(place("apply", 4)).is_ok());
  ASSERT_TRUE(watch_->running());
  EXPECT_EQ(watch_->running()->text,
            "service 'talker' (org.test.answers, answers.so 1.2) was running apply at entry 4");
  start();
  EXPECT_EQ(watch_->last_end(),
            "the process exited while service 'talker' (org.test.answers, answers.so 1.2) "
            "was running apply at entry 4: unless it was killed, the plugin crashed it");
  EXPECT_TRUE(apply(1, 3).halted.is_ok());
  ASSERT_TRUE(calls().begins(place("apply", 4)).is_ok()) << "it is tried once more";
  start();
  EXPECT_NE(watch_->last_end().find("2 times in a row"), std::string::npos);
}

// Otherwise a restored node would serve without its index jump, and run its timers.
TEST_F(ApplyWatchTest, ACallThatFailedTheIndexJumpRunsOnlyAfterARestart) {
  ASSERT_TRUE(calls().begins(place("apply", 3)).is_ok());
  ends(RAFTCS_ERR_PLUGIN_FAILED);
  watch_->halt_until_restart({RAFTCS_ERR_PLUGIN_FAILED, "it failed"});
  types_.file = 2;
  EXPECT_EQ(apply(1, 5).applied, Index(2));
  EXPECT_EQ(watch_->way_past(), "raftcs service skip talker 3");
  start();
  EXPECT_TRUE(apply(1, 5).halted.is_ok());
}

TEST_F(ApplyWatchTest, ACallIsNotRetriedAfterTwoCrashes) {
  for (int i = 0; i < 2; ++i) {  // kEndsMax
    ASSERT_TRUE(calls().begins(place("apply", 4)).is_ok());
    start();
  }
  for (int i = 0; i < 2; ++i) {  // later starts do not make the call either
    const ApplyDone done = apply(1, 5);
    EXPECT_EQ(done.applied, Index(3));
    EXPECT_EQ(done.halted.code(), RAFTCS_ERR_PLUGIN_FAILED);
    EXPECT_NE(done.halted.text().find("until answers.so is replaced or touched"), std::string::npos)
        << done.halted.text();
    start();
  }
  types_.file = 2;
  EXPECT_EQ(apply(1, 5).applied, Index(5));
  start();
  EXPECT_EQ(watch_->last_end(), "") << "it got past that place";
}

TEST_F(ApplyWatchTest, ASnapshotIsRefusedAfterFourCrashesUntilTheNextStart) {
  std::unique_ptr<sim::SimDisk> at_crash;
  in_snapshot_write = [&] { at_crash = disk_.clone(); };
  const auto snapshot = [&] {
    EXPECT_TRUE(apply(1, 2).halted.is_ok());
    std::vector<ApplyJob> jobs;
    jobs.emplace_back(ApplyBeginSnapshot{});
    ApplyDone done;
    lane_->run(&jobs, &done);
    return done.snapshot_failed;
  };
  for (int crashes = 0; crashes < 4; ++crashes) {
    ASSERT_TRUE(snapshot().is_ok());
    const auto note = at_crash->contents("/data/checkpointing").value();
    const auto file = disk_.open("/data/checkpointing", sys::OpenMode::read_write).value();
    ASSERT_TRUE(file->write_at(0, note.data(), note.size()).is_ok());
    start();
  }
  EXPECT_TRUE(watch_->last_end().contains("was running snapshot_write, 4 times in a row"));
  EXPECT_TRUE(snapshot().text().contains("until this member is restarted"));
  EXPECT_TRUE(apply(3, 5).halted.is_ok());
  start();
  EXPECT_TRUE(snapshot().is_ok());
}

TEST_F(ApplyWatchTest, ADigestIsOmittedAfterTwoCrashes) {
  for (int crashes = 0; crashes < 2; ++crashes) {
    ASSERT_TRUE(calls().begins(place("digest", 0)).is_ok());
    start();
  }
  EXPECT_EQ(calls().begins(place("digest", 0)).code(), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_FALSE(watch_->stands());
  EXPECT_TRUE(apply(1, 5).halted.is_ok());
}

TEST_F(ApplyWatchTest, APowerLossIsNotBlamedOnThePlugin) {
  ASSERT_TRUE(calls().begins(place("apply", 4)).is_ok());
  disk_.crash(std::vector<sim::Fate>(disk_.pending_count(), sim::Fate::kept));
  start();
  EXPECT_EQ(watch_->last_end(), "");
}

TEST_F(ApplyWatchTest, CorruptHistoryFilesAreIgnored) {
  EXPECT_TRUE(apply(1, 5).halted.is_ok());
  for (const char* file : {"/data/history", "/data/running"}) {
    auto opened = disk_.open(file, sys::OpenMode::read_write);
    ASSERT_TRUE(opened);
    const std::string nonsense(500, 'x');
    ASSERT_TRUE((*opened)->write_at(0, nonsense.data(), nonsense.size()).is_ok());
  }
  answer = 'b';
  start();
  EXPECT_EQ(watch_->last_end(), "");
  EXPECT_TRUE(apply(1, 5).halted.is_ok());
}

// A skip (storage/skips.hpp) holds on every node alike, for this process and later ones.
TEST_F(ApplyWatchTest, ACallThatCrashesTheProcessCanBeSkipped) {
  EXPECT_TRUE(apply(1, 2).halted.is_ok());
  for (int end = 0; end < 2; ++end) {
    EXPECT_TRUE(calls().begins(place("apply", 3)).is_ok());
    start();
  }
  EXPECT_EQ(watch_->skip("talker", Index(3), {.dry_run = true}).code(), RAFTCS_ERR_BAD_STATE)
      << "not yet";
  EXPECT_FALSE(watch_->stands());
  EXPECT_EQ(apply(1, 5).halted.code(), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_TRUE(watch_->stands());
  EXPECT_EQ(watch_->skip("talker", Index(4), {}).code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_TRUE(watch_->skip("talker", Index(3), {.dry_run = true}).is_ok());
  EXPECT_FALSE(disk_.contents("/data/skips"));
  ASSERT_TRUE(watch_->skip("talker", Index(3), {}).is_ok());
  for (int time = 0; time < 2; ++time) {
    start();
    EXPECT_EQ(watch_->last_skipped(), Index(3));
    const ApplyDone done = apply(1, 5);
    ASSERT_TRUE(done.halted.is_ok()) << done.halted.text();
    ASSERT_EQ(done.output.replies.size(), 4u);
    EXPECT_EQ(done.output.replies[1].kind, rsm::ReplyKind::unknown_service);
    EXPECT_EQ(done.output.replies[2].kind, rsm::ReplyKind::applied);
  }
  ASSERT_TRUE(disk_.flip("/data/skips", 0, 0x40));
  lane_.reset();
  dir_.reset();
  EXPECT_EQ(storage::read_skips(disk_, "/data").status().code(), RAFTCS_ERR_CORRUPT);
  EXPECT_EQ(storage::DataDir::open(disk_, "/data", {}, nullptr).status().code(),
            RAFTCS_ERR_CORRUPT);
}

TEST_F(ApplyWatchTest, ACommandThatFailsCanBeSkipped) {
  answer = '!';
  for (int time = 0; time < 2; ++time) {
    EXPECT_EQ(apply(1, 5).halted.code(), RAFTCS_ERR_PLUGIN_FAILED);
    EXPECT_EQ(watch_->way_past(), "raftcs service skip talker 3");
    if (time == 0) start();
  }
  ASSERT_TRUE(watch_->skip("talker", Index(3), {}).is_ok());
  start();
  EXPECT_EQ(apply(1, 5).applied, Index(5));
  EXPECT_EQ(watch_->way_past(), "");
}

// A hung call may return on one member and not on another.
TEST_F(ApplyWatchTest, AHungCallThatWasAbandonedFailsWhenItReturns) {
  EXPECT_TRUE(apply(1, 2).halted.is_ok());
  ASSERT_TRUE(calls().begins(place("apply", 3)).is_ok());
  EXPECT_EQ(watch_->skip("talker", Index(3), {}).code(), RAFTCS_ERR_BAD_STATE) << "it only works";
  EXPECT_TRUE(watch_->skip("talker", Index(3), {.dry_run = true, .hangs = true}).is_ok());
  EXPECT_EQ(ends(RAFTCS_OK), RAFTCS_OK) << "it was only asked about";
  EXPECT_EQ(watch_->way_past(), "");

  ASSERT_TRUE(calls().begins(place("apply", 3)).is_ok());
  EXPECT_EQ(watch_->skip("talker", Index(4), {.hangs = true}).code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_TRUE(
      watch_->skip("talker", Index(3), {.dry_run = true, .hold = true, .hangs = true}).is_ok());
  EXPECT_FALSE(disk_.contents("/data/skips"));
  EXPECT_EQ(ends(RAFTCS_OK), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_TRUE(watch_->skip("talker", Index(3), {}).is_ok()) << "it stands there now";
  start();
  const ApplyDone done = apply(1, 5);
  ASSERT_EQ(done.applied, Index(5));
  EXPECT_EQ(done.output.replies[1].kind, rsm::ReplyKind::unknown_service);
}

TEST_F(ApplyWatchTest, CreateSnapshotAndQueryCallsCannotBeSkipped) {
  ASSERT_TRUE(storage::write_skips(disk_, "/data", {{Index(3), "talker"}}).is_ok());
  start();
  EXPECT_TRUE(calls().begins(place("create", 3)).is_ok()) << "from a snapshot at that entry";
  EXPECT_EQ(calls().begins(place("apply", 3)).code(), rsm::kCallSkipped);
  for (const char* function : {"create", "snapshot_write", "query"}) {
    ASSERT_TRUE(calls().begins(place(function, 7)).is_ok());
    ASSERT_EQ(ends(RAFTCS_ERR_IO), RAFTCS_ERR_IO);
    EXPECT_EQ(watch_->skip("talker", Index(7), {.hangs = true}).code(), RAFTCS_ERR_BAD_STATE);
  }
}

TEST_F(ApplyWatchTest, TimesAreAddedUpByService) {
  Mono now;
  watch_->set_clock([&] { return now; });
  for (uint64_t entry = 3; entry < 6; ++entry) {
    ASSERT_TRUE(calls().begins(place("apply", entry)).is_ok());
    now = now + kNsPerSecond;
    EXPECT_EQ(watch_->running()->took, kNsPerSecond);
    ASSERT_EQ(ends(RAFTCS_OK), RAFTCS_OK);
  }
  EXPECT_FALSE(watch_->running());
  EXPECT_EQ(watch_->spent(), (std::map<std::string, DurationNs>{{"talker", 3 * kNsPerSecond}}));
  for (int i = 0; i < 1024; ++i) {  // kServicesTimed: newer names evict the old one
    const std::string name = "s" + std::to_string(i);
    ASSERT_TRUE(calls().begins({"query", Index(), name, "org.test.answers", 1}).is_ok());
    ASSERT_EQ(ends(RAFTCS_OK), RAFTCS_OK);
  }
  EXPECT_FALSE(watch_->spent().contains("talker"));
}

// Otherwise an unused service would lower its node's election priority indefinitely.
TEST_F(ApplyWatchTest, TheTrialOfAnIdleFileWaitsForItsFirstCommand) {
  ASSERT_TRUE(calls().begins(place("create", 0)).is_ok());
  ASSERT_EQ(ends(RAFTCS_OK), RAFTCS_OK);
  EXPECT_TRUE(watch_->any_on_trial());
  watch_->agreed_at(Index(5));
  EXPECT_FALSE(watch_->any_on_trial());
  ASSERT_TRUE(calls().begins(place("apply", 6)).is_ok());
  EXPECT_TRUE(watch_->any_on_trial());
  watch_->agreed_at(Index(6));
  EXPECT_FALSE(watch_->any_on_trial());
}

TEST_F(ApplyWatchTest, TheListOfPluginFilesThatPassedTheirTrialIsBounded) {
  for (uint64_t file = 1; file <= 1001; ++file) {  // kPassedMax
    watch_->has_state(file);
    watch_->agreed(file);
  }
  watch_->run_ends();
  EXPECT_FALSE(watch_->any_on_trial());
  start();
  watch_->has_state(1001);
  EXPECT_FALSE(watch_->any_on_trial());
  watch_->has_state(1);
  EXPECT_TRUE(watch_->any_on_trial());
}

TEST_F(ApplyWatchTest, AFileIsOnTrialUntilItWasCompared) {
  EXPECT_TRUE(apply(1, 5).halted.is_ok());
  EXPECT_TRUE(watch_->any_on_trial());
  watch_->agreed_at(Index(1));
  EXPECT_TRUE(watch_->any_on_trial()) << "it had run nothing there";
  watch_->agreed_at(Index(2));
  EXPECT_FALSE(watch_->any_on_trial());
  watch_->run_ends();
  start();
  EXPECT_TRUE(apply(1, 5).halted.is_ok());
  EXPECT_FALSE(watch_->any_on_trial()) << "it has passed";
  types_.file = 2;
  start();
  EXPECT_TRUE(apply(1, 5).halted.is_ok());
  EXPECT_TRUE(watch_->any_on_trial());
  ASSERT_TRUE(disk_.flip("/data/passed", 0, 0x40));
  types_.file = 1;
  start();
  EXPECT_TRUE(apply(1, 5).halted.is_ok());
  EXPECT_TRUE(watch_->any_on_trial()) << "nothing is known then";
}

// New entries at the indexes of lost ones must not be compared with the old results.
TEST(ApplyWatchOfOne, AShortenedLogHasNoHistory) {
  test::NodeHarness cluster(1);
  test::TestClient client(cluster, cluster.wait_for_leader());
  ASSERT_TRUE(client.create(1, 77));
  for (uint64_t i = 1; i <= 30; ++i) {
    client.command(1, i);
    cluster.run(5 * kNsPerMs);
  }
  ASSERT_TRUE(*cluster.disk(1).exists("/data/history"));
  cluster.kill(1);
  ASSERT_TRUE(cluster.disk(1).cut("/data/log-0000000000000001", 10 * 512));
  test::accept_loss(cluster);
  test::SeededRandom random(1);
  ASSERT_TRUE(open_data_dir(cluster.disk(1), cluster.options(1), random, nullptr).is_ok());
  EXPECT_FALSE(*cluster.disk(1).exists("/data/history"));
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
