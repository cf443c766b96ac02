// Raising a service's behaviour version: who is asked, who blocks, and that it is done once.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "server/services/member_offers.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class UpgradesTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(leader_ = c_.wait_for_leader(), 0u); }
  void restart_with(uint64_t id, uint32_t version) {
    c_.kill(id);
    c_.install(id, version);
    c_.start(id);
    c_.run(2 * kNsPerSecond);
    ASSERT_NE(leader_ = c_.wait_for_leader(), 0u);
  }
  server::AdminResult upgrade(const json& more = json::object()) {
    json args{{"name", "ledger"}};
    args.update(more);
    return c_.admin(leader_, "service_upgrade", args.dump());
  }
  // Returns the behaviour version in force, as this node reports it.
  uint32_t version(uint64_t id) {
    const json all = json::parse(c_.admin(id, "services").json);
    return all.at(0).at("version").get<uint32_t>();
  }
  static bool says(const server::AdminResult& result, const std::string& part) {
    return result.status.text().find(part) != std::string::npos;
  }
  NodeHarness c_{3};
  uint64_t leader_ = 0;
};

TEST_F(UpgradesTest, IsRefusedUntilEveryMemberHasTheVersionAndDoneOnceThen) {
  EXPECT_EQ(upgrade({{"version", 1}}).status.code(), RAFTCS_OK) << "nothing is to be done";
  EXPECT_EQ(upgrade().status.code(), RAFTCS_OK);
  c_.install(1, 2);
  const auto waits = upgrade();
  EXPECT_EQ(waits.status.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_TRUE(says(waits, "until newer files are loaded: member 1 has 1 to 1 loaded")) << "restart";
  restart_with(1, 2);
  restart_with(2, 3);
  c_.install(3, 2);  // and not restarted
  for (const json& wish : {json::object(), json{{"version", 2}}}) {
    const auto refused = upgrade(wish);
    EXPECT_EQ(refused.status.code(), RAFTCS_ERR_BAD_STATE);
    EXPECT_TRUE(
        says(refused, "member 3 has 1 to 1 loaded, but the file has been replaced: restart"))
        << refused.status.text();
    EXPECT_FALSE(says(refused, wish.empty() ? "member 2" : "member 1")) << refused.status.text();
  }
  restart_with(3, 2);
  const auto plan = upgrade({{"dry_run", true}});
  ASSERT_TRUE(plan.status.is_ok()) << plan.status.text();
  EXPECT_EQ(json::parse(plan.json)["version"], 2) << "the highest that all have";
  EXPECT_EQ(version(leader_), 1u);
  for (const uint64_t from : {1, 2}) {  // asked again: the same outcome
    const auto done = upgrade({{"version", 2}});
    ASSERT_TRUE(done.status.is_ok()) << done.status.text();
    EXPECT_EQ(json::parse(done.json)["from"], from);
    EXPECT_EQ(json::parse(done.json)["version"], 2);
  }
  c_.run(kNsPerSecond);
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(version(id), 2u);
  EXPECT_TRUE(says(upgrade({{"version", 1}}), "an upgrade is final"));
  EXPECT_TRUE(says(upgrade(), "member 1 has 1 to 2")) << "member 2 has version 3";
}

TEST_F(UpgradesTest, AnUnreachableMemberBlocksTheUpgradeUntilItIsRemoved) {
  for (uint64_t id = 1; id <= 3; ++id) restart_with(id, 2);
  const uint64_t away = leader_ % 3 + 1;
  c_.kill(away);
  c_.run(kNsPerSecond);
  const auto refused = upgrade();
  EXPECT_EQ(refused.status.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_TRUE(says(refused, "member " + std::to_string(away) + " is unreachable"))
      << refused.status.text();
  const json change{{"changes", json::array({one("remove", away)})}, {"force", true}};
  ASSERT_TRUE(c_.admin(leader_, "member_change", change.dump()).status.is_ok());
  EXPECT_TRUE(upgrade().status.is_ok());
  EXPECT_EQ(version(leader_), 2u);
}

// Members of a release that predates this request behave this way.
TEST_F(UpgradesTest, AMemberThatReportsNoVersionsBlocksTheUpgrade) {
  for (uint64_t id = 1; id <= 3; ++id) restart_with(id, 2);
  const uint64_t silent = leader_ % 3 + 1;
  c_.hold_apply(silent);
  const auto refused = upgrade();
  EXPECT_EQ(refused.status.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_TRUE(says(refused, "member " + std::to_string(silent) +
                                " does not report its plugin versions: it is down or still loading "
                                "a plugin"))
      << refused.status.text();
  c_.hold_apply(silent, false);
  EXPECT_TRUE(upgrade().status.is_ok());
}

// The leader crashes after it proposed, before it replied. A retry returns the outcome.
TEST_F(UpgradesTest, AChangeOfLeaderInTheMiddleLosesNothing) {
  for (uint64_t id = 1; id <= 3; ++id) restart_with(id, 2);
  const uint64_t first = leader_;
  c_.node(first).admin(1'000'000, "service_upgrade", R"({"name":"ledger","version":2})", c_.now());
  c_.run(2 * kMs);
  c_.kill(first);
  ASSERT_NE(leader_ = c_.wait_for_leader(), first);
  c_.start(first);
  c_.run(kNsPerSecond);
  const auto again = upgrade({{"version", 2}});
  ASSERT_TRUE(again.status.is_ok()) << again.status.text();
  c_.run(kNsPerSecond);
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(version(id), 2u);
}

// A joiner with an older plugin stalls at the upgrade, but keeps storing and acknowledging entries.
// It resumes without a restart when the plugin file is replaced.
TEST_F(UpgradesTest, AJoinerWithAnOlderPluginWaitsForTheNewerOne) {
  for (uint64_t id = 1; id <= 3; ++id) restart_with(id, 2);
  ASSERT_TRUE(upgrade().status.is_ok());
  TestClient client(c_, leader_);
  ASSERT_TRUE(client.create(1, 1));
  for (uint64_t i = 1; i <= 20; ++i) client.command(1, i);
  c_.run(kNsPerSecond);
  for (const bool by_snapshot : {false, true}) {
    ASSERT_TRUE(!by_snapshot || c_.admin(leader_, "snapshot").status.is_ok());
    c_.run(kNsPerSecond);
    const uint64_t late = c_.start_joiner();
    const json add{{"changes", json::array({addresses(one("add", late), late)})}};
    ASSERT_TRUE(c_.admin(leader_, "member_change", add.dump()).status.is_ok());
    const auto stands = [&] {
      return c_.node(late).info().health.code() == RAFTCS_ERR_PLUGIN_LOAD;
    };
    ASSERT_TRUE(c_.run_until(stands, 5 * kNsPerSecond));
    const std::string health = c_.node(late).info().health.text();
    EXPECT_NE(health.find("runs behaviour version 2 of 'sim.ledger', but the plugin on this node "
                          "offers 1 to 1; rename"),
              std::string::npos)
        << health;
    c_.install(late, 2);
    ASSERT_TRUE(
        c_.run_until([&] { return c_.node(late).info().health.is_ok(); }, 5 * kNsPerSecond));
    c_.run(kNsPerSecond);
    EXPECT_EQ(c_.ledger(late).ops.size(), 20u);
    const auto hash = [&](uint64_t id) {
      return json::parse(c_.admin(id, "status").json)["state_hash"];
    };
    EXPECT_EQ(hash(late), hash(leader_));
  }
}

TEST_F(UpgradesTest, InvalidUpgradeArgumentsAreRejected) {
  EXPECT_EQ(upgrade({{"name", "none"}}).status.code(), RAFTCS_ERR_NOT_FOUND);
  for (const json& version : {json(0), json(-1), json("2"), json(uint64_t{1} << 32)})
    EXPECT_EQ(upgrade({{"version", version}}).status.code(), RAFTCS_ERR_INVALID_ARGUMENT);
}

TEST_F(UpgradesTest, AtMost64UpgradesArePending) {  // kUpgradesMax
  c_.hold_apply(leader_);
  TestClient client(c_, leader_);
  for (uint64_t i = 1; i <= 70; ++i) {
    client.send(wire::Admin{i, "service_upgrade", R"({"name":"ledger"})"});
    c_.settle();
  }
  uint64_t busy = 0;
  for (const auto& reply : client.all<wire::AdminReply>()) busy += reply.status == RAFTCS_ERR_BUSY;
  EXPECT_EQ(busy, 6u);
}

TEST_F(UpgradesTest, TheServiceListShowsTheVersionsOfEachMember) {
  restart_with(2, 3);
  for (const uint64_t asked : {leader_, leader_ % 3 + 1}) {
    const auto all = c_.admin(asked, "services", R"({"members":true})");
    ASSERT_TRUE(all.status.is_ok()) << all.status.text();
    const json members = json::parse(all.json).at(0).at("members");
    ASSERT_EQ(members.size(), 3u);
    for (const json& m : members) EXPECT_EQ(m.at("max"), m.at("id") == 2 ? 3 : 1);
  }
}

// --- what follows from the offers
// -----------------------------------------------------------------

server::MemberOffer offer(uint64_t id, uint32_t min, uint32_t max) {
  return {NodeId(id), true, true, min, max, false};
}

TEST(MemberOffers, ANewServiceStartsAtTheHighestCommonVersion) {
  const auto first = [](const server::MemberOffers& all) {
    return server::first_version("t", all).value();
  };
  EXPECT_EQ(first({offer(1, 1, 3), offer(2, 2, 4)}), 3u);
  EXPECT_EQ(first({offer(1, 3, 3), {NodeId(2)}}), 3u);
  EXPECT_EQ(server::first_version("t", {offer(1, 1, 3), {NodeId(2)}}).status().code(),
            RAFTCS_ERR_BAD_STATE);
  EXPECT_EQ(first({offer(1, 0, 0)}), 0u) << "nobody has the type";
  const auto none = server::first_version("t", {offer(1, 1, 2), offer(2, 3, 4)});
  EXPECT_EQ(none.status().text(),
            "the members have no version of 't' in common: member 1 has 1 to 2; member 2 has 3 to "
            "4");
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
