// Digests detect a replica of a decoupled service whose replies are right but whose state is wrong.
#include <gtest/gtest.h>

#include "plugin/files_type.hpp"
#include "raftcs_plugin.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

const NodeHarness* cluster = nullptr;
std::set<uint64_t> stores_wrongly, fails;  // nodes: "odd" becomes something else, "bad" throws

// Appends each command to a file, and answers nothing.
class Appends : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart", .flags = RAFTCS_SM_ON_DISK};
  void apply(const raftcs_sm::Command& c, raftcs_sm::Answer& answer) override {
    if (c.data == "bad" && fails.contains(cluster->at_work)) throw std::runtime_error("it is bad");
    const bool is_wrong = c.data == "odd" && stores_wrongly.contains(cluster->at_work);
    raftcs_sm::File file = files().open("words");
    file.write(file.size(), is_wrong ? std::to_string(cluster->at_work) : c.data);
    answer.reply(0, "");
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override { answer.reply(0, ""); }
};

class ApartComparison : public MembershipTest {
 protected:
  void found(uint64_t mark_every) {
    stores_wrongly = fails = {};
    cluster = &cluster_.emplace(
        3, [=](server::Options& o) { o.lane_bounds.mark_every = mark_every; },
        NodeHarness::Types{*plugin::with_files(raftcs_sm::type_of<Appends>())});
    ASSERT_NE(leader_ = leader(), 0u);
    c().run(kNsPerSecond);
    client_ = std::make_unique<TestClient>(c(), leader_);
    ASSERT_TRUE(client_->create(1, 7, 600'000));
  }
  void say(const std::string& word, int times = 1) {
    for (int i = 0; i < times; ++i) {
      const RequestId id(++id_);
      client_->send(wire::Request{1, id, id, "apart", Bytes::copy(word)});
      c().run(50 * kMs);
    }
  }
  uint64_t follower() const { return leader_ % 3 + 1; }
  json wrong(uint64_t at) { return status(at)["divergence"]["wrong"]; }
  std::string health(uint64_t id) { return status(id)["health"]; }
  bool is_answered(uint64_t node) {
    TestClient client(c(), node);
    client.send(wire::Query{0, 1, "apart", {}, wire::Consistency::stale});
    c().run(50 * kMs);
    const auto found = client.last<wire::QueryResponse>();
    return found && found->status == RAFTCS_OK;
  }
  void expect_no_alarm_so_far() {
    c().run(3 * kNsPerSecond);
    for (uint64_t id = 1; id <= 3; ++id)
      for (const std::string& line : c().lines(id))
        for (const char* alarm : {"differ", "has diverged from"})
          EXPECT_EQ(line.find(alarm), std::string::npos) << line;
  }

  std::unique_ptr<TestClient> client_;
  uint64_t leader_ = 0, id_ = 0;
};

TEST_F(ApartComparison, ADivergedFollowerIsReportedAndRejectsQueries) {
  found(16);
  stores_wrongly = {follower()};
  say("a", 20);
  expect_no_alarm_so_far();
  say("odd");
  say("a", 20);
  c().run(3 * kNsPerSecond);
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_EQ(wrong(id), json::array({follower()})) << id;
    EXPECT_EQ(is_answered(id), id != follower()) << id;
  }
  EXPECT_NE(health(follower()).find("in service 'apart'"), std::string::npos) << health(follower());
}

TEST_F(ApartComparison, ADivergedLeaderStepsDown) {
  found(16);
  stores_wrongly = {leader_};
  say("odd");
  say("a", 20);
  c().run(5 * kNsPerSecond);
  ASSERT_NE(leader(), leader_);
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(wrong(id), json::array({leader_})) << id;
}

TEST_F(ApartComparison, WithoutAMajorityAllMembersReportItAndKeepServing) {
  found(16);
  stores_wrongly = {1, 2, 3};
  say("odd");
  say("a", 20);
  c().run(3 * kNsPerSecond);
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_NE(health(id).find("in service 'apart'"), std::string::npos) << health(id);
    EXPECT_NE(health(id).find("no majority agrees"), std::string::npos) << health(id);
    EXPECT_TRUE(is_answered(id));
  }
}

TEST_F(ApartComparison, AServiceWithFewCommandsIsComparedEachMinute) {  // kMarkNs
  found(server::LaneBounds().mark_every);
  stores_wrongly = {follower()};
  say("odd");
  c().run(50 * kNsPerSecond);
  say("a");
  expect_no_alarm_so_far();
  c().run(10 * kNsPerSecond);
  say("a");
  c().run(3 * kNsPerSecond);
  EXPECT_EQ(wrong(leader_), json::array({follower()}));
}

TEST_F(ApartComparison, ADivergedReplicaStaysReportedWhileItLags) {  // kDigestsKept
  found(1);
  stores_wrongly = fails = {follower()};
  say("odd");
  c().run(3 * kNsPerSecond);
  ASSERT_EQ(wrong(leader_), json::array({follower()}));
  say("bad");
  c().run(3 * kNsPerSecond);
  EXPECT_EQ(wrong(leader_), json::array({follower()}));
}

// A member with a lowered election priority is notified of checks that found all replicas equal. A
// check from before its divergence must not clear it.
TEST_F(ApartComparison, AnEarlierAgreementDoesNotClearADivergence) {
  found(1);
  c().run(3 * kNsPerSecond);
  stores_wrongly = fails = {follower()};
  say("odd");
  say("bad");
  c().run(5 * kNsPerSecond);
  EXPECT_EQ(wrong(follower()), json::array({follower()}));
  for (const std::string& line : c().lines(follower()))
    EXPECT_EQ(line.find("agree again"), std::string::npos) << line;
}

TEST_F(ApartComparison, ADivergenceOutlastsARestartUntilItsMarkerIsRemoved) {
  found(16);
  stores_wrongly = {follower()};
  say("odd");
  say("a", 20);
  c().run(3 * kNsPerSecond);
  ASSERT_EQ(wrong(leader_), json::array({follower()}));
  stores_wrongly = {};
  c().kill(follower());
  c().start(follower());  // without a checkpoint, it replays all commands
  for (int i = 0; i < 60; ++i) ASSERT_FALSE(is_answered(follower()));
  say("a", 20);
  c().run(3 * kNsPerSecond);
  EXPECT_FALSE(is_answered(follower()));
  EXPECT_NE(health(follower()).find("in service 'apart'"), std::string::npos) << health(follower());
  EXPECT_FALSE(status(follower())["divergence"]["quarantined"]);
  c().kill(follower());
  ASSERT_TRUE(c().disk(follower()).remove("/data/diverged").is_ok());
  c().start(follower());
  c().run(5 * kNsPerSecond);
  say("a", 20);
  c().run(3 * kNsPerSecond);
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_EQ(wrong(id), json::array()) << id;
    EXPECT_EQ(health(id), "ok");
  }
}

TEST_F(ApartComparison, ALaggingReplicaIsComparedWithoutFurtherCommands) {
  found(1);
  stores_wrongly = {follower()};
  c().run(kNsPerSecond);
  c().slow_aparts(follower(), 5 * kNsPerSecond);
  say("a");
  say("odd");
  expect_no_alarm_so_far();
  c().run(5 * kNsPerSecond);
  EXPECT_EQ(wrong(leader_), json::array({follower()}));
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
