// A replica that takes no checkpoints keeps a bounded backlog, and its replay is checked.
#include "tests/unit/server/faulty_fixture.hpp"
#include "tests/unit/server/state_files_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

constexpr uint64_t kUsualBytes = 5'000;  // Bounds::backlog_bytes_min
constexpr int kManyCommands = 40;        // of 1,000 bytes

class Backlogs : public FaultyCluster {
 protected:
  struct Unsavable : Counter {
    std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
      if (has_bug()) throw std::runtime_error("it fails");
      return Counter::snapshot();
    }
  };
  void start_small(const raftcs_sm_type_t* type = raftcs_sm::type_of<Counter>()) {
    start(3, type);
    for (const uint64_t node : {second_, third_, first_}) {
      c().options(node).bounds.backlog_bytes_min = kUsualBytes;
      reboot(node);
    }
    first_ = leader();
    second_ = first_ % 3 + 1;
    third_ = second_ % 3 + 1;
    connect();
  }
  void submit_many() {
    for (int i = 0; i < kManyCommands; ++i) submit(std::string(1'000, 'x'));
  }
  json service(uint64_t node) { return status(node)["services"][0]; }
  // Another command is committed while the follower applies nothing for `held_ns`.
  json backup_snapshot(DurationNs held_ns) {
    TestClient tool(c(), second_);
    c().hold_apply(second_);
    tool.send(wire::Admin{1, "snapshot", R"({"checkpoint":true})"});
    c().run(10 * kMs);
    EXPECT_TRUE(c().awaits_applied(second_));
    submit();
    c().run(held_ns);
    c().slow_aparts(second_, 0);
    c().hold_apply(second_, false);
    c().run(2 * kNsPerSecond);
    return json::parse(tool.last<wire::AdminReply>().value().json);
  }
};

TEST_F(Backlogs, DivergedFollowersTakeTheLeadersCheckpoint) {  // kOverflowBacklogs
  start_small();
  buggy_ = {second_};
  submit("odd");
  ASSERT_EQ(service(second_)["phase"], "diverged");
  submit_many();
  expect_healthy({1, 2, 3}, std::to_string(kManyCommands + 1));
  reboot(second_);
  expect_healthy({1, 2, 3}, std::to_string(kManyCommands + 1));
}

TEST_F(Backlogs, HaltedFollowersKeepTheQuorum) {
  start_small();
  buggy_ = {second_, third_};
  for (int i = 0; i < kManyCommands; ++i) {
    submit("apply");
    submit(std::string(1'000, 'x'));
    ASSERT_LT(service(second_)["size_bytes"], 4 * kUsualBytes);
  }
  EXPECT_EQ(client_->all<wire::Response>().size(), 2u * kManyCommands);
  submit(std::string(3 * kUsualBytes, 'x'));
  c().run(kNsPerSecond);  // the followers take the leader's checkpoint
  submit("apply");
  reboot(second_);
  ASSERT_EQ(service(third_)["phase"], "halted");
  const json drop{{"name", "apart"}};
  ASSERT_TRUE(c().admin(leader(), "service_drop", drop.dump()).status.is_ok());
  c().run(kNsPerSecond);
  for (const uint64_t node : {1, 2, 3}) EXPECT_EQ(health(node), "ok");
}

TEST_F(Backlogs, FailingCheckpointsAreAFaultAndEndInRefusals) {  // kFullBacklogs
  start_small(raftcs_sm::type_of<Unsavable>());
  buggy_ = {1, 2, 3};
  submit_many();
  for (const uint64_t node : {1, 2, 3}) {
    EXPECT_EQ(service(node)["fault"]["code"], "checkpoint_failed");
    EXPECT_TRUE(contains(health(node), "its checkpoints keep failing"));
    EXPECT_LT(service(node)["size_bytes"], 5 * kUsualBytes);
  }
  EXPECT_EQ(client_->last<wire::RequestError>().value().status, RAFTCS_ERR_PLUGIN_FAILED);
  const size_t applied = client_->all<wire::Response>().size();
  EXPECT_EQ(total(first_), std::to_string(applied));
  buggy_.clear();
  c().run(20 * kNsPerSecond);
  connect();
  submit();
  expect_healthy({1, 2, 3}, std::to_string(applied + 1));
}

TEST_F(Backlogs, AReplayFromASnapshotIsChecked) {
  start(1);
  const Index changed = submit("odd");
  ASSERT_TRUE(c().admin(1, "snapshot", R"({"checkpoint":false})").status.is_ok());
  buggy_ = {1};
  reboot(1);
  EXPECT_EQ(service(1)["phase"], "diverged");
  EXPECT_EQ(service(1)["fault"]["entry"], changed.value);
}

TEST_F(Backlogs, ASnapshotReportsTheHaltedServiceThatKeepsABacklog) {
  start(1);
  submit();
  EXPECT_EQ(json::parse(c().admin(1, "snapshot").json)["needs_replay"], false);
  buggy_ = {1};
  submit("apply");
  EXPECT_EQ(json::parse(c().admin(1, "snapshot").json)["replayed"], json::array({"apart"}));
}

TEST_F(Backlogs, ABackupWaitsForACommandThatIsSlowToApply) {
  start();
  c().slow_aparts(second_, kNsPerSecond);  // delays the first checkpoint
  const Index first = submit();
  c().run(500 * kMs);
  const json taken = backup_snapshot(kNsPerSecond);
  EXPECT_GT(taken["index"], first.value + 1);
  EXPECT_EQ(taken["needs_replay"], false);
}

TEST_F(Backlogs, ABackupDoesNotReportACommandAfterItsSnapshot) {
  start();
  submit();
  c().run(500 * kMs);
  const Index last = c().node(first_).raft().last_index();
  const json taken = backup_snapshot(500 * kMs);
  EXPECT_EQ(taken["index"], last.value);
  EXPECT_EQ(taken["needs_replay"], false);
}

// As the SQL service is. The node must know it to be decoupled before its first restart.
TEST_F(Backlogs, ALastCheckpointHoldsBackTheCommandsOfANewBuiltInService) {
  static raftcs_sm_type_t type = *raftcs_sm::type_of<Counter>();
  type.id = "org.raftcs.apart";
  start(1, &type);
  c().slow_aparts(1, 300 * kMs);
  submit();
  c().node(1).begin_stop(c().now());
  c().run(20 * kMs);
  submit();
  ASSERT_TRUE(client_->last<wire::RequestError>());
  EXPECT_EQ(client_->last<wire::RequestError>()->status, RAFTCS_ERR_BUSY);
}

class FileBacklogs : public StateFilesTest {
 protected:
  static inline const NodeHarness* running_ = nullptr;
  static inline uint64_t broken_ = 0;
  struct Fragile : Pages {
    void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
      if (running_->at_work == broken_) throw std::runtime_error("it fails");
      Pages::apply(command, answer);
    }
  };
};

TEST_F(FileBacklogs, AHaltedFollowerTakesTheStateFilesToo) {
  client_.reset();
  broken_ = 0;
  running_ = &cluster_.emplace(
      3, [](server::Options& o) { o.bounds.backlog_bytes_min = kUsualBytes; },
      NodeHarness::Types{*plugin::with_files(raftcs_sm::type_of<Fragile>())});
  ASSERT_NE(leader(), 0u);
  c().run(kNsPerSecond);
  connect(leader());
  ASSERT_TRUE(client_->create(1, 7, 600'000));
  broken_ = leader() % 3 + 1;
  note(kManyCommands, 50 * kMs, 1'000);
  EXPECT_LT(status(broken_)["services"][0]["lag"], kManyCommands / 2);
  broken_ = 0;
  c().run(11 * kNsPerSecond);
  expect_all_the_same();
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
