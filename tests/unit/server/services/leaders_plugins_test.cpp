// A member whose plugin has a different library than the cluster uses for a service does not run
// that service.
#include "server/core/engine_plan.hpp"
#include "tests/unit/server/state_files_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

const std::string kOld = "1.1.0 (SQLite 3.40.1)";
const std::string kNew = "1.2.0 (SQLite 3.53.2)";

class LeadersPlugins : public StateFilesTest {
 protected:
  void SetUp() override {
    StateFilesTest::SetUp();
    restart_with({1, 2, 3}, kOld);
  }
  void restart_with(const std::vector<uint64_t>& nodes, const std::string& version) {
    for (const uint64_t id : nodes) c().kill(id);
    for (const uint64_t id : nodes) {
      c().plugins[id] = version;
      c().start(id);
    }
    ASSERT_NE(leader(), 0u);
    connect(leader());
    ASSERT_TRUE(client_->create(1, ++secrets_, 600'000));
    id_in_session_ = 0;
    c().run(5 * kNsPerSecond);
  }
  // Like note(), but uses a new session after each restart.
  void ask(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string text = "n" + std::to_string(++id_);
      const RequestId id(++id_in_session_);
      client_->send(wire::Request{1, id, id, "apart", Bytes::copy(text)});
      all_ += text + ";";
      c().run(50 * kMs);
    }
    EXPECT_EQ(client_->last<wire::Response>()->result.str(),
              std::to_string(id_) + " " + std::to_string(id_));
  }
  uint64_t follower() { return leader() % 3 + 1; }
  std::string health(uint64_t id) { return status(id)["health"]; }

  uint64_t secrets_ = 100, id_in_session_ = 0;
};

TEST_F(LeadersPlugins, OnlyTheLibraryPartOfAVersionIsCompared) {
  const uint64_t one = follower();
  restart_with({one}, "9.0.0 (SQLite 3.40.1)");
  ask(20);
  expect_all_the_same();
  EXPECT_EQ(health(one), "ok");
}

TEST_F(LeadersPlugins, AReplicaWithAnotherLibraryHaltsUntilItHasTheRightOne) {
  ask(3);  // there is no checkpoint, so all commands are in the log
  const uint64_t one = follower();
  restart_with({one}, kNew);
  ask(20);
  EXPECT_NE(
      health(one).find("types.so has SQLite 3.53.2, and the leader runs it with SQLite 3.40.1"),
      std::string::npos)
      << health(one);
  EXPECT_NE(health(one).find("Correct the program that embeds"), std::string::npos);
  EXPECT_EQ(notes(one).find("n1;"), std::string::npos) << "it answers nothing";
  c().plugins[one] = kOld;  // the plugin file is replaced
  expect_all_the_same();
  EXPECT_EQ(health(one), "ok");
}

TEST_F(LeadersPlugins, ANewMemberIsComparedToo) {
  ask(40);
  snapshots();
  c().plugins[4] = kNew;
  ASSERT_EQ(c().start_joiner(), 4u);
  must({addresses(one("add", 4), 4)});
  const auto says_why = [&] {
    return health(4).find("the leader runs it with SQLite 3.40.1") != std::string::npos;
  };
  EXPECT_TRUE(c().run_until(says_why, 20 * kNsPerSecond)) << health(4);
}

TEST_F(LeadersPlugins, ALeaderWithAnotherLibraryHandsOver) {
  ask(3);
  const uint64_t one = leader();
  restart_with({one}, kNew);
  EXPECT_NE(leader(), one);
  ask(3);
  EXPECT_NE(health(one).find("SQLite 3.53.2"), std::string::npos);
}

// All followers compare after each election, so none of them would be ready for the next one.
TEST_F(LeadersPlugins, AFollowerCampaignsAtOnceWhileItCompares) {
  c().declares_libraries = true;
  restart_with({1, 2, 3}, kOld);
  const nlohmann::json service{{"name", "second"}, {"type", "org.test.apart"}};
  ASSERT_TRUE(c().admin(leader(), "service_create", service.dump()).status.is_ok());
  ask(3);
  const uint64_t former = leader(), next = follower(), third = next % 3 + 1;
  c().node(former).admin(99, "transfer", nlohmann::json{{"to", next}}.dump(), c().now());
  const raft::Node& raft = c().node(third).raft();
  ASSERT_TRUE(c().run_until([&] { return raft.leader() == NodeId(next); }, kNsPerSecond));
  c().isolate(third);
  c().run(100 * kMs);
  c().node(third).tick(c().now());  // it reviews its handicap at each timer
  c().node(third).peer_connection_ended(NodeId(next), c().now());
  EXPECT_LT(raft.next_deadline() - c().now(), 100 * kMs);
}

// No member has the old library, so only the stored state records which one was used.
TEST_F(LeadersPlugins, AllReplicasHaltIfAllChangeTheLibraryAtOnce) {
  ask(40);
  snapshots();
  c().run(kNsPerSecond);
  restart_with({1, 2, 3}, kNew);
  for (const uint64_t id : {1, 2, 3})
    EXPECT_NE(health(id).find("its state here was made with SQLite 3.40.1"), std::string::npos)
        << health(id);
  restart_with({1, 2, 3}, "1.2.0 (SQLite 3.53.2), before version 3 1.1.0 (SQLite 3.40.1)");
  ask(20);
  expect_all_the_same();
}

TEST(EnginePlan, TheEngineThatWroteOutvotesThoseThatAreOnlyInstalled) {
  const server::EngineVote wrote{{kOld, 6}, true}, has_old{{kOld, 6}, false};
  const server::EngineVote wrote_new{{kNew, 6}, true}, has_new{{kNew, 6}, false};
  const auto winner = [](const std::vector<server::EngineVote>& votes) {
    const server::EngineTally tally = server::count_engine_votes(votes, 6);
    return tally.votes == 0 ? "none" : tally.winner.plugin.version;
  };
  EXPECT_EQ(winner({has_new, has_new, wrote}), kOld);
  EXPECT_EQ(winner({wrote_new, wrote, wrote}), kOld);
  EXPECT_EQ(winner({wrote_new, wrote, has_old}), kOld);
  EXPECT_EQ(winner({has_old, has_new, has_new}), kNew);
  EXPECT_EQ(winner({wrote_new, wrote, {}}), "none");
  EXPECT_EQ(winner({{}, {}}), "none");
}

TEST(EnginePlan, ACommandRunsOnlyUnderTheEngineOfItsIndex) {
  using Kind = server::EngineVerdict::Kind;
  const plugin::Edition before{kOld + " fingerprint 00000001", 6};
  const plugin::Edition after{kNew + " fingerprint 00000002", 6};
  const auto verdict = [&](const plugin::Edition& own, uint64_t checkpoint, bool has_commands,
                           const std::optional<plugin::Edition>& record) {
    const server::EnginePlan plan{
        {{Index(10), 6, after.version}}, Index(checkpoint), Index(has_commands ? 10 : 0)};
    return judge_engine(plan, 6, own, after, record).kind;
  };
  EXPECT_EQ(verdict(before, 5, true, before), Kind::runs) << "whatever the leader has";
  EXPECT_EQ(verdict(before, 5, true, {}), Kind::mismatch);
  EXPECT_EQ(verdict(before, 5, false, before), Kind::mismatch);
  EXPECT_EQ(verdict(after, 5, true, before), Kind::needs_checkpoint);
  EXPECT_EQ(verdict(after, 5, false, before), Kind::runs);
  EXPECT_EQ(verdict(after, 5, false, after), Kind::needs_checkpoint) << "it ran commands too early";
  EXPECT_EQ(verdict(after, 10, false, after), Kind::runs);
  EXPECT_EQ(verdict({kNew, 6}, 5, false, before), Kind::mismatch) << "it may not rebuild indexes";
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
