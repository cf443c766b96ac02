// Code that gains a capability, until `service upgrade` has recorded it.
#include <ranges>

#include "tests/unit/server/faulty_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using Declared = rsm::ServiceCapabilities;

class NewCapabilities : public FaultyCluster {
 protected:
  void SetUp() override {
    start();
    install({1, 2, 3}, 0);
  }
  void install(std::initializer_list<uint64_t> nodes, uint32_t flags) {
    c().adjust_environment = [flags](server::NodeEnvironment& environment) {
      environment.capabilities_of = [flags](const std::string& type) {
        return Declared{type == Counter::kType.id ? flags : 0};
      };
    };
    for (const uint64_t node : nodes) reboot(node);
  }
  server::AdminResult upgrade() {
    return c().admin(leader(), "service_upgrade", R"({"name":"apart"})");
  }
  void expect_upgrade_clears(const std::string& warning) {
    for (const uint64_t node : {1U, 2U, 3U}) EXPECT_TRUE(contains(health(node), warning));
    ASSERT_TRUE(upgrade().status.is_ok());
    c().run(2 * kNsPerSecond);
    expect_healthy({1, 2, 3}, "0");
  }
};

TEST_F(NewCapabilities, HealthNamesTheServiceAndTheRemedy) {
  install({1, 2, 3}, Declared::kTimeOfDay);
  EXPECT_TRUE(health(1).ends_with("raftcs service upgrade apart")) << health(1);
  expect_upgrade_clears("service 'apart' does not get the time of day");
  const size_t lines = c().lines(1).size();
  reboot(1);
  for (const std::string& line : c().lines(1) | std::views::drop(lines))
    EXPECT_FALSE(contains(line, "does not get"));
}

TEST_F(NewCapabilities, HealthReportsTimersThatTheServiceMisses) {
  install({1, 2, 3}, Declared::kOwnSessions);
  expect_healthy({1, 2, 3}, "0");
  ASSERT_TRUE(upgrade().status.is_ok());
  install({1, 2, 3}, Declared::kOwnSessions | Declared::kTimers);
  expect_upgrade_clears("does not get all of its timers");
}

TEST_F(NewCapabilities, ALeaderWithTheOldCodeNamesTheMemberWithTheNew) {
  const uint64_t newer = follower();
  install({newer}, Declared::kTimeOfDay);
  ASSERT_NE(leader(), newer);
  const Status refused = upgrade().status;
  EXPECT_EQ(refused.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_TRUE(contains(refused.text(), "other capabilities on member " + std::to_string(newer)));
}

TEST_F(NewCapabilities, ALeaderWithTheOldCodeDoesNotRemoveThem) {
  install({1, 2, 3}, Declared::kTimeOfDay);
  ASSERT_TRUE(upgrade().status.is_ok());
  const uint64_t older = follower();
  install({older}, 0);
  ASSERT_TRUE(c().admin(leader(), "transfer", json{{"to", older}}.dump()).status.is_ok());
  c().run(kNsPerSecond);
  ASSERT_EQ(leader(), older);
  EXPECT_EQ(upgrade().status.code(), RAFTCS_ERR_BAD_STATE);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
