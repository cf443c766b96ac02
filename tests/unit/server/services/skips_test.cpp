// A command whose effects a client may have read is skipped only by force.
#include "tests/unit/server/faulty_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class Skips : public FaultyCluster {
 protected:
  void SetUp() override {
    start();
    submit();
  }
  void fail_on(const std::set<uint64_t>& nodes) {
    buggy_ = nodes;
    entry_ = submit("apply");
  }
  Status skip(bool force = false) {
    const json args{{"name", "apart"}, {"index", entry_.value}, {"force", force}};
    return c().admin(leader(), "service_refuse", args.dump()).status;
  }
  void expect_needs_force(const std::string& reason) {
    const Status refused = skip();
    EXPECT_EQ(refused.code(), RAFTCS_ERR_BAD_STATE);
    EXPECT_TRUE(contains(refused.text(), reason));
    EXPECT_TRUE(contains(refused.text(), "service skip --force apart " + to_string(entry_)));
  }
  static std::string member(uint64_t id) { return "member " + std::to_string(id); }

  Index entry_;
};

TEST_F(Skips, NeedForceAfterAFollowerHasServedARead) {
  fail_on({first_});
  ASSERT_EQ(total(second_, wire::Consistency::linearizable), "1002");
  expect_needs_force(member(second_) + " has answered a query");
  c().run(8 * kNsPerSecond);
  expect_healthy({second_, third_}, "1002");
}

TEST_F(Skips, SucceedByForceAfterARead) {
  fail_on({first_});
  ASSERT_EQ(total(second_), "1002");
  expect_needs_force(member(second_));
  ASSERT_TRUE(skip(true).is_ok());
  c().run(3 * kNsPerSecond);
  expect_healthy({1, 2, 3}, "1");
}

TEST_F(Skips, NoReadSeesTheCommandWhileTheSkipIsInFlight) {
  ASSERT_EQ(total(second_), "1");
  fail_on({first_});
  for (uint64_t node = 1; node <= 3; ++node) c().hold_log(node);
  ASSERT_TRUE(skip().is_ok());
  EXPECT_EQ(total(second_), "refused");
  for (uint64_t node = 1; node <= 3; ++node) c().hold_log(node, false);
  c().run(3 * kNsPerSecond);
  expect_healthy({1, 2, 3}, "1");
}

// The member's log lacks the entry at the restart, so only the stored fence can tell.
TEST_F(Skips, NoReadSeesTheCommandAfterARestart) {
  c().hold_log(second_);
  fail_on({first_});
  for (uint64_t node = 1; node <= 3; ++node) c().hold_log(node);
  ASSERT_TRUE(skip().is_ok());
  c().kill(second_);
  c().start(second_);
  ASSERT_LT(c().node(second_).raft().last_index(), entry_);
  c().hold_log(second_, false);
  ASSERT_TRUE(c().run_until([&] { return c().node(second_).raft().commit_index() >= entry_; },
                            kNsPerSecond));
  ASSERT_EQ(c().node(second_).raft().commit_index(), entry_);
  EXPECT_EQ(total(second_), "refused");
  for (uint64_t node = 1; node <= 3; ++node) c().hold_log(node, false);
  c().run(3 * kNsPerSecond);
  expect_healthy({1, 2, 3}, "1");
}

TEST_F(Skips, ARestartedMemberWithoutAFenceServesUnansweredCommandsWhileIsolated) {
  fail_on({first_});
  c().run(500 * kMs);
  submit();  // so the log records that the first command is committed
  c().isolate(second_);
  reboot(second_);
  ASSERT_GE(c().node(second_).raft().commit_index(), entry_);
  EXPECT_TRUE(total(second_).starts_with("100"));
}

TEST_F(Skips, AMemberStoresItsFenceOffTheEventLoopAndThenConsents) {
  fail_on({1, 2, 3});
  c().slow_snapshots(second_, kNsPerSecond);
  const Mono begun = c().now();
  ASSERT_TRUE(skip().is_ok());
  EXPECT_GE(c().now() - begun, kNsPerSecond);
  EXPECT_TRUE(c().disk(second_).contents(c().options(second_).data_dir + "/fences"));
}

TEST_F(Skips, NeedForceIfAMemberCannotStoreItsFence) {
  fail_on({1, 2, 3});
  ASSERT_TRUE(
      c().disk(second_).make_directories(c().options(second_).data_dir + "/fences").is_ok());
  expect_needs_force(member(second_) + " is unreachable, cannot write");
}

TEST_F(Skips, NeedForceWhileAMemberIsUnreachable) {
  fail_on({1, 2, 3});
  c().isolate(third_);
  expect_needs_force(member(third_) + " is unreachable");
  c().isolate(third_, false);
  EXPECT_TRUE(skip().is_ok());
}

TEST_F(Skips, NeedForceAfterAMemberHasRestarted) {
  fail_on({first_, third_});
  ASSERT_EQ(total(second_), "1002");
  buggy_.insert(second_);
  reboot(second_);
  expect_needs_force(member(second_) + " has restarted");
}

TEST_F(Skips, NeedForceAfterARestartHasLostAnEntryThatWasRead) {
  c().hold_log(second_);
  fail_on({first_, third_});
  ASSERT_EQ(total(second_), "1002");
  c().kill(second_);
  c().hold_log(second_, false);
  c().start(second_);
  ASSERT_LT(c().node(second_).raft().last_index(), entry_);
  c().run(kNsPerSecond);
  expect_needs_force(member(second_) + " has restarted");
}

TEST_F(Skips, NeedForceAfterAMemberWasRemoved) {
  fail_on({first_, third_});
  ASSERT_EQ(total(second_), "1002");
  must({one("remove", second_)});
  expect_needs_force("a change of members");
}

class SkipsAndNewMembers : public Skips {
  void adjust(server::Options& options) override {
    options.bounds.append_entries_max = options.bounds.inflight_appends_max = 1;
    options.bounds.pipelined_batches = 1;
  }
};

TEST_F(SkipsAndNewMembers, NoReadSeesTheCommandWhileAMemberCatchesUp) {
  fail_on({first_});
  ASSERT_TRUE(skip().is_ok());
  c().run(3 * kNsPerSecond);
  const uint64_t joiner = c().start_joiner();
  c().limit_bandwidth(joiner, 20'000);
  const json add{{"changes", {addresses(one("add", joiner), joiner)}}, {"wait", false}};
  ASSERT_TRUE(c().admin(leader(), "member_change", add.dump()).status.is_ok());
  ASSERT_TRUE(c().run_until([&] { return c().node(joiner).raft().commit_index() >= entry_; },
                            5 * kNsPerSecond));
  ASSERT_EQ(c().node(joiner).raft().commit_index(), entry_);
  EXPECT_EQ(total(joiner), "refused");
  c().run(3 * kNsPerSecond);
  expect_healthy({joiner}, "1");
}

// The skip waits in the leader's batch, behind an entry that is not committed.
TEST_F(SkipsAndNewMembers, AnAdditionFollowsTheSkipInTheLog) {
  fail_on({first_});
  const uint64_t joiner = c().start_joiner();
  for (uint64_t node = 1; node <= 3; ++node) c().hold_log(node);
  submit();
  const Index last = c().node(first_).raft().last_index();
  ASSERT_TRUE(skip().is_ok());
  const json add{{"changes", {addresses(one("add", joiner), joiner)}}, {"wait", false}};
  c().node(first_).admin(1'000'000, "member_change", add.dump(), c().now());
  c().run(100 * kMs);
  EXPECT_EQ(c().node(first_).raft().last_index(), last);
  for (uint64_t node = 1; node <= 3; ++node) c().hold_log(node, false);
  c().run(3 * kNsPerSecond);
  EXPECT_EQ(standing(joiner), "learner");
}

// The command "set" starts a timer that pushes to its sender, and "fail" throws.
class Reminder : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart", .timers = true};
  void apply(const raftcs_sm::Command& c, raftcs_sm::Answer&) override {
    if (c.data == "fail") throw std::runtime_error("it fails");
    if (c.data != "set") return;
    due_ = c.time_ns + 200 * kMs;
    session_ = c.session;
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer&) override {}
  int64_t next_timer_ns() override { return due_; }
  void timer(const raftcs_sm::Timer&, raftcs_sm::Answer& answer) override {
    due_ = INT64_MAX;
    answer.push(session_, "due");
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override { return nullptr; }
  void restore(uint32_t, raftcs_sm::Reader&) override {}

 private:
  int64_t due_ = INT64_MAX;
  uint64_t session_ = 0;
};

class SkipsWithATimer : public Skips {
  void SetUp() override { start(3, raftcs_sm::type_of<Reminder>()); }
};

TEST_F(SkipsWithATimer, ItsPushArrivesAlthoughItsEntryIsSkipped) {
  submit("set");
  // With the pipeline full, the tick and the failing command share the next entry.
  for (uint64_t node = 1; node <= 3; ++node) c().hold_log(node);
  for (size_t n = 0; n < c().options(1).bounds.pipelined_batches; ++n) submit();
  c().run(200 * kMs);
  entry_ = submit("fail");
  for (uint64_t node = 1; node <= 3; ++node) c().hold_log(node, false);
  c().run(kNsPerSecond);
  ASSERT_TRUE(client_->all<wire::Push>().empty());
  ASSERT_TRUE(skip().is_ok());
  c().run(3 * kNsPerSecond);
  EXPECT_EQ(client_->all<wire::Push>().size(), 1u);
  EXPECT_EQ(status(first_)["counters"]["ticks"], 1);
  reboot(first_);
  expect_healthy({1, 2, 3}, "");
}

TEST_F(Skips, TheWriterLearnsThatItsCommandWasSkipped) {
  fail_on({1, 2, 3});
  ASSERT_TRUE(skip().is_ok());
  for (int attempt = 0; attempt < 2; ++attempt) {
    c().run(kNsPerSecond);
    const wire::RequestError error = client_->last<wire::RequestError>().value();
    EXPECT_EQ(error.status, RAFTCS_ERR_NOT_FOUND);
    EXPECT_TRUE(contains(error.text, "an operator skipped"));
    client_->clear();
    --id_;
    client_->send(request("apply"));
  }
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
