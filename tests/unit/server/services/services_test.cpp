// Making services: what this replica could not apply is not proposed.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "raftcs_plugin.hpp"
#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using nlohmann::json;

class Nothing : public raftcs_sm::StateMachine {
 public:
  void apply(const raftcs_sm::Command&, raftcs_sm::Answer&) override {}
  void query(const raftcs_sm::Query& q, raftcs_sm::Answer& answer) override {
    answer.reply(0, std::to_string(q.apply_version));
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    struct Empty : raftcs_sm::Snapshot {
      void write(raftcs_sm::Writer&) override {}
    };
    return std::make_unique<Empty>();
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override { in.end(); }
};
// A plugin that has left version 1 behind.
class Later : public Nothing {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.later", .apply_version_min = 2, .apply_version_max = 3};
};
class Newest : public Nothing {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.newest", .apply_version_min = 3, .apply_version_max = 3};
};
class Broken : public Nothing {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.broken"};
  Broken() { throw raftcs_sm::Error(RAFTCS_ERR_NO_MEMORY, "none left"); }
};

class ServicesTest : public testing::Test {
 protected:
  ServicesTest()
      : c_(3, nullptr,
           {raftcs_sm::type_of<Later>(), raftcs_sm::type_of<Newest>(),
            raftcs_sm::type_of<Broken>()}) {}
  void SetUp() override { ASSERT_NE(leader_ = c_.wait_for_leader(), 0u); }
  server::AdminResult create(const std::string& name, const std::string& type) {
    return c_.admin(leader_, "service_create", json{{"name", name}, {"type", type}}.dump());
  }
  json services() {
    json names;
    for (const json& s : json::parse(c_.admin(leader_, "services").json))
      names.push_back(s.at("name"));
    return names;
  }
  // The behaviour version that a service runs.
  std::string version(const std::string& service) {
    TestClient client(c_, leader_);
    client.send(wire::Query{0, 1, service, {}, wire::Consistency::stale});
    c_.run(10 * kMs);
    const auto answer = client.last<wire::QueryResponse>();
    return answer ? answer->result.str() : "no answer";
  }
  NodeHarness c_;
  uint64_t leader_ = 0;
};

TEST_F(ServicesTest, ANewClusterGetsThoseThatCanBeMade) {
  EXPECT_EQ(services(), json({"later", "ledger", "newest"}));
  EXPECT_EQ(version("later"), "3");
  size_t told = 0;
  for (const std::string& line : c_.lines(leader_))
    told += line.find("'broken' (org.test.broken) failed in create") != std::string::npos ? 1 : 0;
  EXPECT_EQ(told, 1u);
  EXPECT_TRUE(c_.node(leader_).serving());
}

// As soon as it does: the first services are still being made.
uint64_t first_to_serve(NodeHarness& c) {
  uint64_t leader = 0;
  c.run_until(
      [&] {
        for (uint64_t id = 1; id <= c.size(); ++id)
          if (c.node(id).serving()) leader = id;
        return leader != 0;
      },
      10 * kNsPerSecond);
  return leader;
}

// A client may be there sooner: then it is told to wait, and not that there is no such service.
TEST(FirstServicesTest, WhoAsksForOneBeforeItIsMadeIsToldToWait) {
  NodeHarness c(3, nullptr, {raftcs_sm::type_of<Later>()});
  const uint64_t leader = first_to_serve(c);
  ASSERT_NE(leader, 0u);
  TestClient client(c, leader);
  const auto ask = [&](const std::string& service) {
    client.send(wire::Query{0, 1, service, {}, wire::Consistency::stale});
    c.settle();
    const auto answer = client.last<wire::QueryResponse>();
    return answer ? answer->status : RAFTCS_ERR_INTERNAL;
  };
  EXPECT_EQ(ask("later"), RAFTCS_ERR_BUSY);
  EXPECT_EQ(ask("nobody"), RAFTCS_ERR_NOT_FOUND);
  EXPECT_EQ(c.admin(leader, "service_upgrade", R"({"name":"later"})").status.code(),
            RAFTCS_ERR_BUSY);
  c.run(kNsPerSecond);
  EXPECT_EQ(ask("later"), RAFTCS_OK);
}

class Apart : public Nothing {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart"};
};

// All of them come together, or the next leader makes them.
TEST(FirstServicesTest, AreAllThereWheneverTheFirstLeaderDies) {
  const auto has = [](NodeHarness& c, uint64_t leader, const std::string& name) {
    const json listed = json::parse(c.admin(leader, "services").json);
    return std::any_of(listed.begin(), listed.end(),
                       [&](const json& service) { return service.at("name") == name; });
  };
  for (int64_t life_us = 0; life_us <= 10'000; life_us += 250) {
    NodeHarness c(3, nullptr, {raftcs_sm::type_of<Later>(), raftcs_sm::type_of<Apart>()});
    const uint64_t first = c.wait_for_leader();
    c.run(life_us * 1000);
    c.kill(first);
    const uint64_t leader = c.wait_for_leader();
    c.start(first);
    c.run(6 * kNsPerSecond);
    EXPECT_TRUE(has(c, leader, "later") && has(c, leader, "apart")) << life_us;
  }
}

class BrokenApart : public Broken {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart"};
};

// The first leader's dry run of "apart" outlasts the time that other services wait for it.
class SlowFirstServiceTest : public testing::Test {
 protected:
  template <class Machine = Apart>
  void start(const NodeHarness::Adjust& adjust = nullptr) {
    c_.emplace(3, adjust, NodeHarness::Types{raftcs_sm::type_of<Machine>()});
    for (uint64_t id = 1; id <= 3; ++id) c_->hold_dry_runs(id);
    ASSERT_NE(leader_ = first_to_serve(*c_), 0u);
    for (uint64_t id = 1; id <= 3; ++id) c_->hold_dry_runs(id, id == leader_);
  }
  void replace_leader() {
    const uint64_t first = leader_;
    c_->kill(first);
    ASSERT_NE(leader_ = c_->wait_for_leader(), 0u);
    c_->start(first);
    c_->run(6 * kNsPerSecond);
  }
  json services() {
    json names = json::array();
    for (const json& s : json::parse(c_->admin(leader_, "services").json))
      names.push_back(s.at("name"));
    std::sort(names.begin(), names.end());
    return names;
  }
  // The log records a pending bootstrap as a session, and these tests open no other.
  bool is_pending() { return !json::parse(c_->admin(leader_, "sessions").json).empty(); }
  std::optional<NodeHarness> c_;
  uint64_t leader_ = 0;
};

TEST_F(SlowFirstServiceTest, IsCreatedByTheNextLeader) {
  start();
  c_->run(6 * kNsPerSecond);
  ASSERT_EQ(services(), json({"ledger"}));
  replace_leader();
  EXPECT_EQ(services(), json({"apart", "ledger"}));
  EXPECT_FALSE(is_pending());
}

TEST_F(SlowFirstServiceTest, IsCreatedByTheNextLeaderAfterAServiceOfTheUser) {
  start([](server::Options& o) { o.first_services = {"apart"}; });
  const json own{{"name", "own"}, {"type", sim::kLedgerType}};
  ASSERT_TRUE(c_->admin(leader_, "service_create", own.dump()).status.is_ok());
  replace_leader();
  EXPECT_EQ(services(), json({"apart", "own"}));
  EXPECT_FALSE(is_pending());
}

TEST_F(SlowFirstServiceTest, EndsTheBootstrapWhenItHasStartedThoughAMemberIsDown) {
  start();
  c_->run(6 * kNsPerSecond);
  EXPECT_TRUE(is_pending());
  c_->kill(leader_ % 3 + 1);
  c_->hold_dry_runs(leader_, false);
  c_->run(kNsPerSecond);
  EXPECT_EQ(services(), json({"apart", "ledger"}));
  EXPECT_FALSE(is_pending());
}

TEST_F(SlowFirstServiceTest, EndsTheBootstrapWhenItHasFailedOnce) {
  start<BrokenApart>();
  c_->run(6 * kNsPerSecond);
  EXPECT_TRUE(is_pending());
  c_->hold_dry_runs(leader_, false);
  c_->run(kNsPerSecond);
  EXPECT_EQ(services(), json({"ledger"}));
  EXPECT_FALSE(is_pending());
  const auto is_failure = [](const std::string& line) {
    return line.find("no service is created") != std::string::npos;
  };
  EXPECT_EQ(std::ranges::count_if(c_->lines(leader_), is_failure), 1);
}

TEST(FirstServicesTest, AreThoseThatTheSettingNames) {
  const auto named = [](server::Options& o) { o.first_services = {"newest", "absent"}; };
  NodeHarness c(3, named, {raftcs_sm::type_of<Later>(), raftcs_sm::type_of<Newest>()});
  const uint64_t leader = c.wait_for_leader();
  ASSERT_NE(leader, 0u);
  c.run(kNsPerSecond);
  const json listed = json::parse(c.admin(leader, "services").json);
  std::set<std::string> names;
  for (const json& service : listed) names.insert(service.at("name"));
  EXPECT_EQ(names.count("newest"), 1u) << listed.dump();
  EXPECT_EQ(names.count("later"), 0u) << listed.dump();
  const auto lines = c.lines(leader);
  EXPECT_TRUE(std::any_of(lines.begin(), lines.end(), [](const std::string& line) {
    return line.find("names 'absent', and no plugin here has a type of that name") !=
           std::string::npos;
  }));
}

TEST(FirstServicesTest, AListWaitsForThem) {
  for (const uint64_t nodes : {1, 3}) {
    NodeHarness c(nodes, nullptr, {raftcs_sm::type_of<Later>()});
    const uint64_t leader = first_to_serve(c);
    ASSERT_NE(leader, 0u);
    const json listed = json::parse(c.admin(leader, "services").json);
    ASSERT_EQ(listed.size(), 2u) << listed.dump();
    EXPECT_EQ(listed.at(0).at("name"), "later");
  }
}

// They cannot be made without a majority: then there are none, and the list says so.
TEST(FirstServicesTest, AListDoesNotWaitForALeaderThatIsNone) {
  NodeHarness c(3, nullptr, {raftcs_sm::type_of<Later>()});
  const uint64_t leader = first_to_serve(c);
  ASSERT_NE(leader, 0u);
  for (uint64_t id = 1; id <= 3; ++id)
    if (id != leader) c.kill(id);
  const server::AdminResult result = c.admin(leader, "services");
  EXPECT_TRUE(result.status.is_ok()) << result.status.text();
  EXPECT_EQ(json::parse(result.json), json::array());
}

// Until a leader says what is committed, a restarted member has applied nothing: not even that the
// services are there.
TEST_F(ServicesTest, AMemberAloneAfterItsRestartDoesNotDenyThem) {
  const auto ask = [&](const std::string& service) {
    TestClient client(c_, 1);
    client.send(wire::Query{0, 1, service, {}, wire::Consistency::stale});
    c_.run(10 * kMs);
    const auto answer = client.last<wire::QueryResponse>();
    return answer ? answer->status : RAFTCS_ERR_INTERNAL;
  };
  c_.run(kNsPerSecond);
  EXPECT_EQ(ask("later"), RAFTCS_OK);
  for (uint64_t id = 1; id <= 3; ++id) c_.kill(id);
  c_.start(1);
  c_.run(2 * kNsPerSecond);
  EXPECT_EQ(ask("later"), RAFTCS_ERR_NO_LEADER);
  c_.start(2);
  ASSERT_NE(c_.wait_for_leader(), 0u);
  c_.run(kNsPerSecond);
  EXPECT_EQ(ask("later"), RAFTCS_OK);
  EXPECT_EQ(ask("nobody"), RAFTCS_ERR_NOT_FOUND);
}

TEST_F(ServicesTest, RC_12_OneGetsTheHighestVersionOrIsRefused) {
  const auto made = create("more", "org.test.later");
  ASSERT_TRUE(made.status.is_ok()) << made.status.text();
  EXPECT_EQ(version("more"), "3");
  const uint64_t away = leader_ % 3 + 1;
  c_.isolate(away);
  c_.run(kNsPerSecond);
  const Status refused = create("other", "org.test.later").status;
  EXPECT_EQ(refused.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_TRUE(refused.text().contains("member " + std::to_string(away) + " is unreachable"));
  EXPECT_TRUE(refused.text().contains("member remove")) << refused.text();
  ASSERT_TRUE(create("single", "org.test.newest").status.is_ok()) << "it has only one version";
  c_.isolate(away, false);
  c_.run(kNsPerSecond);
  ASSERT_TRUE(create("other", "org.test.later").status.is_ok());
  EXPECT_EQ(version("other"), "3");
}

// Its apply thread reports the versions, after it has loaded the file.
TEST_F(ServicesTest, ALeaderThatLoadsThePluginSlowlyStillChoosesTheHighestVersion) {
  ASSERT_EQ(services().size(), 3u);
  c_.hold_apply(leader_);
  c_.node(leader_).admin(500, "service_create", R"({"name":"slow","type":"org.test.later"})",
                         c_.now());
  c_.run(4'500 * kMs);
  c_.hold_apply(leader_, false);
  c_.run(kNsPerSecond);
  EXPECT_EQ(version("slow"), "3");
}

class SilentInitialMember : public testing::Test {
 protected:
  void start(const NodeHarness::Adjust& adjust = nullptr) {
    c_.emplace(3, adjust, NodeHarness::Types{raftcs_sm::type_of<Later>()});
    ASSERT_TRUE(c_->run_until([&] { return (leader_ = elected()) != 0; }, 10 * kNsPerSecond));
    silent_ = leader_ % 3 + 1;
    c_->kill(silent_);
    c_->run(10 * kNsPerSecond);
  }
  uint64_t elected() {
    for (uint64_t id = 1; id <= 3; ++id)
      if (c_->node(id).raft().role() == raft::Role::leader) return id;
    return 0;
  }
  json status() { return json::parse(c_->admin(leader_, "status").json); }
  std::string silence() const { return "member " + std::to_string(silent_) + " is unreachable"; }
  void expect_all_features() {
    c_->run(4 * kNsPerSecond);
    EXPECT_EQ(status()["health"], "ok");
    EXPECT_EQ(status()["level"], rsm::kLevelMax);
    EXPECT_EQ(status()["services"][0]["version"], 3) << status()["services"];
  }
  std::optional<NodeHarness> c_;
  uint64_t leader_ = 0, silent_ = 0;
};

TEST_F(SilentInitialMember, RC_12_DelaysAllServicesUntilItStarts) {
  start();
  EXPECT_EQ(status()["services"], json::array());
  EXPECT_TRUE(status()["health"].get<std::string>().contains(silence())) << status()["health"];
  c_->start(silent_);
  expect_all_features();
}

TEST_F(SilentInitialMember, DelaysAllServicesUntilItIsRemoved) {
  start();
  const json changes{{"changes", {{{"do", "remove"}, {"id", silent_}}}}, {"wait", true}};
  const Status removed = c_->admin(leader_, "member_change", changes.dump()).status;
  ASSERT_TRUE(removed.is_ok()) << removed.text();
  expect_all_features();
}

TEST_F(SilentInitialMember, IsNamedToWhoeverCreatesAService) {
  start([](server::Options& o) { o.auto_services = false; });
  const json create{{"name", "own"}, {"type", sim::kLedgerType}};
  const Status refused = c_->admin(leader_, "service_create", create.dump()).status;
  EXPECT_TRUE(refused.text().contains(silence())) << refused.text();
}

TEST_F(ServicesTest, AMemberMayTakeSecondsToLoadTheNewPlugin) {
  c_.loses = [this, until = c_.now() + 2 * kNsPerSecond](uint64_t from, std::string_view frame) {
    return from != leader_ && c_.now() < until && frame.find("org.test.later") != frame.npos;
  };
  const server::AdminResult created = create("slow", "org.test.later");
  ASSERT_TRUE(created.status.is_ok());
  EXPECT_EQ(created.json.find("not_asked"), std::string::npos) << created.json;
}

// kServicesToldMax
TEST_F(ServicesTest, WhoMistypesANameLearnsWhichThereAre) {
  TestClient client(c_, leader_);
  const auto ask = [&](const std::string& service) {
    client.send(wire::Query{0, 1, service, {}, wire::Consistency::linearizable});
    c_.run(100 * kMs);
    const auto answer = client.last<wire::QueryResponse>();
    return answer ? answer->result.str() : "no answer";
  };
  EXPECT_EQ(ask("leger"), "no service is named 'leger'; available services: later, ledger, newest");
  EXPECT_EQ(ask("\n"), "no service has this name; available services: later, ledger, newest");
  for (int i = 0; i < 9; ++i)
    ASSERT_TRUE(create("a" + std::to_string(i), "org.test.later").status.is_ok());
  EXPECT_EQ(ask("x"),
            "no service is named 'x'; available services: a0, a1, a2, a3, a4, a5, a6, a7, a8, "
            "later ...; see: "
            "raftcs service list");
}

TEST_F(ServicesTest, OneThatCannotBeMadeIsRefusedAndNothingStops) {
  // Not PLUGIN_FAILED, which would say that it may be there nevertheless.
  EXPECT_EQ(create("more", "org.test.broken").status.code(), RAFTCS_ERR_PLUGIN_LOAD);
  EXPECT_EQ(create("more", "org.test.none").status.code(), RAFTCS_ERR_NOT_FOUND);
  EXPECT_TRUE(create("more", sim::kLedgerType).status.is_ok());
}

TEST_F(ServicesTest, TwoCallersWhoMeanOneNameHaveAnOutcomeEach) {
  const auto args = [](const char* type) { return json{{"name", "more"}, {"type", type}}.dump(); };
  c_.hold_apply(leader_);
  c_.node(leader_).admin(500, "service_create", args("org.test.later"), c_.now());
  const auto second = [&] {
    c_.hold_apply(leader_, false);
    return create("more", sim::kLedgerType);
  }();
  EXPECT_FALSE(second.status.is_ok()) << "it is of the other type";
  c_.run(kNsPerSecond);
  EXPECT_EQ(create("more", "org.test.later").status.code(), RAFTCS_ERR_ALREADY_EXISTS);
}

TEST_F(ServicesTest, WhoWaitsIsToldWhenTheNodeLeadsNoMore) {
  c_.hold_apply(leader_);
  c_.isolate(leader_);
  const auto late = create("more", "org.test.later");
  EXPECT_EQ(late.status.code(), RAFTCS_ERR_DROPPED) << late.status.text();
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
