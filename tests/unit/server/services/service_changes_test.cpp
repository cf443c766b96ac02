// Dropping and renaming services, and the feature level of a new cluster.
#include <gtest/gtest.h>

#include "raftcs_plugin.hpp"
#include "server/services/levels.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class ServiceChangesTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(leader_ = c_.wait_for_leader(), 0u);
    c_.run(kNsPerSecond);
  }
  server::AdminResult ask(const std::string& verb, const json& args) {
    return c_.admin(leader_, verb, args.dump());
  }
  json status(uint64_t id) { return json::parse(c_.admin(id, "status").json); }
  std::string services(uint64_t id) {
    std::string names;
    for (const json& s : json::parse(c_.admin(id, "services").json))
      names += s.at("name").get<std::string>() + to_string(ServiceNum(s.at("number"))) + " ";
    return names;
  }
  server::AdminResult create(const std::string& name) {
    return ask("service_create", {{"name", name}, {"type", sim::kLedgerType}});
  }
  void restart_all() {
    for (uint64_t id = 1; id <= c_.size(); ++id) c_.kill(id);
    for (uint64_t id = 1; id <= c_.size(); ++id) c_.start(id);
    ASSERT_NE(leader_ = c_.wait_for_leader(), 0u);
    c_.run(kNsPerSecond);
  }
  NodeHarness c_{3};
  uint64_t leader_ = 0;
};

TEST(NewCluster, CallsWaitForItsLevel) {
  for (const auto& [verb, args] :
       {std::pair{"table_quota_set", R"({"mode": "off"})"},
        std::pair{"member_change", R"({"dry_run": true, "changes": [{"do": "add", "id": 4,
            "witness": true, "peer_address": "tcp://10.0.0.4:7101",
            "client_address": "tcp://10.0.0.4:7001"}]})"}}) {
    NodeHarness c(2);
    uint64_t leader = 0;
    const auto has_leader = [&] {
      for (uint64_t id = 1; id <= c.size(); ++id)
        if (c.node(id).serving()) leader = id;
      return leader != 0;
    };
    ASSERT_TRUE(c.run_until(has_leader, 10 * kNsPerSecond));
    EXPECT_EQ(c.admin(leader, verb, args).status.text(), "") << verb;
  }
}

TEST(NewCluster, NoSessionOpensInTheIterationInWhichItsLeaderBeginsToServe) {
  NodeHarness c(3);
  std::optional<TestClient> client;
  c.after_lanes = [&](uint64_t id) {
    if (!client && c.node(id).serving()) client.emplace(c, id).ask_create(1, 1);
  };
  ASSERT_NE(c.wait_for_leader(), 0u);
  c.run(kNsPerSecond);
  EXPECT_TRUE(client && client->last<wire::SessionRejected>());
}

TEST_F(ServiceChangesTest, ARenameOrDropAppliesOnAllMembersAndSurvivesRestarts) {
  ASSERT_TRUE(create("old").status.is_ok());
  const auto renamed = ask("service_rename", {{"name", "old"}, {"to", "new"}});
  ASSERT_TRUE(renamed.status.is_ok()) << renamed.status.text();
  EXPECT_EQ(json::parse(renamed.json)["to"], "new");
  EXPECT_EQ(ask("service_rename", {{"name", "old"}, {"to", "x"}}).status.code(),
            RAFTCS_ERR_NOT_FOUND);
  EXPECT_EQ(ask("service_rename", {{"name", "new"}, {"to", "ledger"}}).status.code(),
            RAFTCS_ERR_ALREADY_EXISTS);
  EXPECT_EQ(ask("service_rename", {{"name", "new"}, {"to", "A b"}}).status.code(),
            RAFTCS_ERR_INVALID_ARGUMENT);
  restart_all();
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(services(id), "ledger1 new2 ");
  const auto plan = ask("service_drop", {{"name", "new"}, {"dry_run", true}});
  ASSERT_TRUE(plan.status.is_ok()) << plan.status.text();
  EXPECT_EQ(json::parse(plan.json)["type"], sim::kLedgerType);
  EXPECT_GT(json::parse(plan.json)["bytes"], 0);
  EXPECT_EQ(json::parse(plan.json)["bytes_are_all"], true);
  EXPECT_EQ(services(leader_), "ledger1 new2 ") << "that was only asked for";
  EXPECT_TRUE(ask("service_drop", {{"name", "new"}}).status.is_ok());
  EXPECT_EQ(ask("service_drop", {{"name", "new"}}).status.code(), RAFTCS_ERR_NOT_FOUND);
  ASSERT_TRUE(create("new").status.is_ok());
  c_.run(kNsPerSecond);
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(services(id), "ledger1 new3 ");
}

TEST_F(ServiceChangesTest, ArgumentsOfWrongTypesOrNamesAreRefused) {  // kShownBytesMax
  const auto expect_refused = [this](const char* verb, const char* args, const char* part) {
    const Status status = c_.admin(leader_, verb, args).status;
    EXPECT_EQ(status.code(), RAFTCS_ERR_INVALID_ARGUMENT) << verb << args;
    EXPECT_NE(status.text().find(part), std::string::npos) << status.text();
  };
  expect_refused("service_drop", R"({"name":"ledger","dry_run":1})", "true or false");
  expect_refused("service_drop", R"({"name":"ledger","dry_run":null})", "true or false");
  expect_refused("service_drop", R"({"name":"ledger","dryrun":true})", "takes name, dry_run");
  expect_refused("status", R"({"":1})", "takes none");
  expect_refused("drain", R"({"on":"false"})", "true or false");
  expect_refused("sessions", R"({"limit":-1})", "an integer");
  expect_refused("backup", R"({"wall_time_ms":"1"})", "an integer");
  expect_refused("member_change", R"({"changes":[1]})", "a list of objects");
  expect_refused("member_change", R"({"changes":[{"do":"remove","id":3,"dry_run":true}]})",
                 "has no argument");
  EXPECT_LT(ask("status", {{std::string(1'000, 'x'), 1}}).status.text().size(), 200u);
  EXPECT_EQ(services(leader_), "ledger1 ");
  EXPECT_EQ(status(leader_)["members"].size(), 3u);
  EXPECT_EQ(c_.admin(leader_, "backup_read", R"({"index":999,"other":1})").status.code(),
            RAFTCS_ERR_NOT_FOUND);
}

// A service that a new cluster creates automatically is not created again (0017).
TEST_F(ServiceChangesTest, ADroppedDefaultServiceIsNotRecreated) {
  ASSERT_TRUE(ask("service_drop", {{"name", "ledger"}}).status.is_ok());
  restart_all();
  EXPECT_EQ(services(leader_), "");
  for (uint64_t id = 1; id <= 3; ++id) c_.admin(id, "snapshot");
  c_.run(kNsPerSecond);
  restart_all();
  EXPECT_EQ(services(leader_), "");
}

// Of two concurrent changes, each gets one outcome, even if the service is gone by then.
TEST_F(ServiceChangesTest, TheSecondOfTwoConflictingChangesFails) {
  ASSERT_TRUE(create("x").status.is_ok());
  TestClient first(c_, leader_), second(c_, leader_);
  first.send(wire::Admin{1, "service_drop", R"({"name":"x"})"});
  second.send(wire::Admin{1, "service_rename", R"({"name":"x","to":"y"})"});
  c_.run(kNsPerSecond);
  ASSERT_TRUE(first.last<wire::AdminReply>() && second.last<wire::AdminReply>());
  EXPECT_EQ(first.last<wire::AdminReply>()->status, RAFTCS_OK);
  EXPECT_EQ(second.last<wire::AdminReply>()->status, RAFTCS_ERR_NOT_FOUND);
}

TEST_F(ServiceChangesTest, PendingDropsAndLevelRaisesAreLimited) {  // kChangesMax, kRaisesMax
  c_.hold_apply(leader_);
  const auto refused = [&](const char* verb, const char* args, uint64_t calls) {
    TestClient client(c_, leader_);
    for (uint64_t i = 1; i <= calls; ++i) {
      client.send(wire::Admin{i, verb, args});
      c_.settle();
    }
    uint64_t busy = 0;
    for (const auto& reply : client.all<wire::AdminReply>())
      busy += reply.status == RAFTCS_ERR_BUSY ? 1 : 0;
    return busy;
  };
  EXPECT_EQ(refused("service_drop", R"({"name":"ledger","dry_run":true})", 260), 4u);
  EXPECT_EQ(refused("level_raise", "{}", 70), 6u);
}

struct Decoupled : raftcs_sm::StateMachine {
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart"};
  void apply(const raftcs_sm::Command&, raftcs_sm::Answer&) override {}
  void query(const raftcs_sm::Query&, raftcs_sm::Answer&) override {}
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override { return nullptr; }
  void restore(uint32_t, raftcs_sm::Reader&) override {}
};

TEST(LevelsTest, ANewClusterRaisesItsLevelWhenItsLastMemberStarts) {
  NodeHarness c(3, [](server::Options& o) { o.auto_services = true; });
  c.run(300 * kMs);  // all have greeted each other, and none leads yet
  c.kill(3);
  const uint64_t leader = c.wait_for_leader();
  ASSERT_NE(leader, 0u);
  c.run(5 * kNsPerSecond);
  const auto level = [&](uint64_t id) {
    return json::parse(c.admin(id, "status").json).at("level").get<uint32_t>();
  };
  EXPECT_EQ(level(leader), rsm::kLevelFloor);
  const auto early = c.admin(leader, "level_raise");
  EXPECT_EQ(early.status.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_NE(early.status.text().find("member 3 is unreachable"), std::string::npos)
      << early.status.text();
  c.start(3);
  c.run(11 * kNsPerSecond);  // kAskSilentAgainNs
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(level(id), rsm::kLevelMax) << id;
}

TEST(LevelsTest, AnyLeaderFinishesTheBootstrapAndClientsLearnWhyItWaits) {
  NodeHarness c(3, [](server::Options& o) { o.auto_services = true; },
                {raftcs_sm::type_of<Decoupled>()});
  c.run(300 * kMs);  // all have greeted each other, and none leads yet
  c.kill(3);
  c.run(10 * kNsPerSecond);
  const uint64_t first = c.wait_for_leader();
  c.kill(first);
  c.start(first);
  c.run(5 * kNsPerSecond);
  const uint64_t leader = c.wait_for_leader();
  const auto query = [&] {
    TestClient client(c, leader);
    client.send(wire::Query{0, 1, "apart", {}, wire::Consistency::stale});
    c.run(100 * kMs);
    return client.last<wire::QueryResponse>().value().status;
  };
  EXPECT_EQ(query(), RAFTCS_ERR_BUSY);
  c.run(40 * kNsPerSecond);
  EXPECT_EQ(query(), RAFTCS_ERR_BUSY);
  EXPECT_TRUE(c.admin(leader, "status").json.contains("member 3 is unreachable"));
  c.start(3);
  c.run(3 * kNsPerSecond);
  EXPECT_EQ(query(), RAFTCS_OK);
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_EQ(json::parse(c.admin(id, "status").json).at("level"), rsm::kLevelMax);
    EXPECT_EQ(json::parse(c.admin(id, "services").json).back().at("apart"), true);
    EXPECT_EQ(json::parse(c.admin(id, "sessions").json).size(), 0u);
  }
}

// A new cluster creates its default services only while it has no service.
TEST(FirstServicesTest, AreCreatedBeforeAConcurrentlyRequestedService) {
  NodeHarness c(3, [](server::Options& o) { o.auto_services = true; });
  c.run(300 * kMs);  // all have greeted each other, and none leads yet
  c.kill(3);         // the leader waits for member 3, which leaves time for the request
  ASSERT_TRUE(
      c.run_until([&] { return c.node(1).serving() || c.node(2).serving(); }, 10 * kNsPerSecond));
  const uint64_t leader = c.node(1).serving() ? 1 : 2;
  c.start(3);
  const auto made =
      c.admin(leader, "service_create", json{{"name", "x"}, {"type", sim::kLedgerType}}.dump());
  EXPECT_TRUE(made.status.is_ok()) << made.status.text();
  std::string names;
  for (const json& s : json::parse(c.admin(leader, "services").json))
    names += s.at("name").get<std::string>() + " ";
  EXPECT_EQ(names, "ledger x ");
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
