// A replica's phases and checkpoints, and that one service's failure affects no other.
#include "server/decoupled/checkpoint_set.hpp"
#include "server/monitor/probes.hpp"
#include "server/monitor/prometheus.hpp"
#include "tests/unit/server/faulty_fixture.hpp"
#include "tests/unit/server/state_files_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class Replica : public FaultyCluster {
 protected:
  // Fails on all nodes for "everywhere", and on the buggy ones for "here".
  struct Selective : Counter {
    void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
      if (command.data == "everywhere" || (command.data == "here" && has_bug()))
        throw std::runtime_error("it fails");
      Counter::apply(command, answer);
    }
  };
  json service(uint64_t node) { return status(node)["services"][0]; }
  uint64_t snapshot_bytes() {
    const auto taken = c().admin(first_, "snapshot", R"({"checkpoint":false})");
    return json::parse(taken.json)["size"].get<uint64_t>();
  }
};

TEST_F(Replica, AHaltIsReportedAsACodeAndLeavesTheNodeReady) {
  start();
  EXPECT_EQ(service(first_)["phase"], "running");
  buggy_ = {1, 2, 3};
  const Index failed = submit("apply");
  submit();
  for (const uint64_t node : {first_, second_}) {
    EXPECT_EQ(service(node)["phase"], "halted");
    EXPECT_EQ(service(node)["lag"], 2);
    EXPECT_EQ(service(node)["fault"]["code"], "call_failed");
    EXPECT_EQ(service(node)["fault"]["entry"], failed.value);
    const server::Facts facts = c().node(node).facts(c().now());
    const auto running = server::Phase::running;
    EXPECT_TRUE(is_ready(running, facts, c().now()).good);
    EXPECT_TRUE(is_service_ready(running, facts, "ledger", c().now()).good);
    EXPECT_FALSE(is_service_ready(running, facts, "apart", c().now()).good);
    EXPECT_FALSE(is_service_ready(running, facts, "absent", c().now()).good);
    EXPECT_TRUE(contains(prometheus_text(facts, {}),
                         R"(raftcs_service_fault{service="apart",code="call_failed"} 1)"));
  }
}

TEST_F(Replica, LeadershipMovesForOneServiceWhileAnotherIsHaltedEverywhere) {
  start(3, raftcs_sm::type_of<Selective>());
  const json other{{"name", "other"}, {"type", Counter::kType.id}};
  ASSERT_TRUE(c().admin(first_, "service_create", other.dump()).status.is_ok());
  client_->send(
      wire::Request{1, RequestId(++id_), RequestId(1), "other", Bytes::copy("everywhere")});
  c().run(5 * kNsPerSecond);
  ASSERT_EQ(leader(), first_);
  buggy_ = {first_};
  submit("here");
  const json troubles = status(first_)["troubles"];
  ASSERT_EQ(troubles.size(), 2u) << troubles;
  EXPECT_EQ(troubles[0]["service"], "apart");
  EXPECT_EQ(troubles[1]["service"], "other");
  c().run(6 * kNsPerSecond);
  ASSERT_NE(leader(), first_);
  EXPECT_EQ(total(leader(), wire::Consistency::linearizable), "1");
  const Term term = c().node(first_).raft().term();
  c().run(40 * kNsPerSecond);
  EXPECT_EQ(c().node(first_).raft().term(), term);
}

TEST_F(Replica, AReplayMustRepeatTheLoggedReplies) {
  start(1);
  buggy_ = {1};
  const Index changed = submit("odd");
  submit("apply");
  buggy_.clear();
  c().run(3 * kNsPerSecond);
  EXPECT_EQ(service(1)["phase"], "diverged");
  EXPECT_EQ(service(1)["fault"]["entry"], changed.value);
}

TEST_F(Replica, OnlyTheFirstUnansweredCommandCanBeSkipped) {
  start(1);
  buggy_ = {1};
  const Index failed = submit("apply"), later = submit();
  const Status refused =
      c().admin(1, "service_refuse", json{{"name", "apart"}, {"index", later.value}}.dump()).status;
  EXPECT_EQ(refused.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_TRUE(refused.text().ends_with("at entry " + to_string(failed))) << refused.text();
}

TEST_F(Replica, AnIdleServiceIsCheckpointed) {
  start(1);
  c().options(1).bounds.apart_work_bytes = server::Bounds().apart_work_bytes;
  reboot(1);
  connect();
  submit(std::string(500'000, 'x'));
  submit("short");  // the counter stores its last command
  EXPECT_GT(snapshot_bytes(), 500'000u);
  c().run(11 * kNsPerSecond);
  connect();
  EXPECT_LT(snapshot_bytes(), 5'000u);
  reboot(1);
  expect_healthy({1}, "2");
}

TEST(CheckpointSet, EntriesDuringACheckpointCountForTheNext) {
  server::Options options;
  options.snapshot_entries = 1;
  server::CheckpointSet checkpoints(options, {});
  for (const bool has_entry : {true, false}) {
    (void)checkpoints.begin({}, {});
    if (has_entry) checkpoints.add_entry(10);
    checkpoints.written({Index(1), {}}, 0);
    (void)checkpoints.commit();
    EXPECT_EQ(checkpoints.due_at({}, false) != Mono::never(), has_entry);
  }
}

class Merges : public StateFilesTest {
 protected:
  std::ptrdiff_t layers(uint64_t node) {
    return std::ranges::count_if(file_names(node), [](const std::string& name) {
      return name.find("layer") != std::string::npos;
    });
  }
};

TEST_F(Merges, HappenWhenTheServiceIsIdle) {
  note(40, 20 * kMs, 100);
  snapshots();
  EXPECT_GT(layers(1), 10);
  c().run(11 * kNsPerSecond);
  EXPECT_LE(layers(1), 1);
  expect_all_the_same();
}

// No node snapshot references the checkpoints yet, and no command comes.
TEST_F(Merges, HappenWhenSpaceIsShort) {
  note(40, 20 * kMs, 100);
  const uint64_t node = leader() % 3 + 1;
  c().run(11 * kNsPerSecond);
  EXPECT_GT(layers(node), 10);
  server::LogDone little;
  little.space = {RAFTCS_ERR_NO_SPACE, "little is left"};
  c().hold_log(node);  // the log would report that there is space
  c().node(node).log_done(little, c().now());
  c().run(100 * kMs);
  EXPECT_LE(layers(node), 1);
  c().hold_log(node, false);
  expect_all_the_same();
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
