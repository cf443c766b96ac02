// Adding a witness to a running cluster, and replacing it. A witness rejects verbs that need data.
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

json witness(uint64_t id) {
  json change = addresses(one("add", id), id);
  change["witness"] = true;
  return change;
}

class WitnessJoinsTest : public MembershipTest {
 protected:
  void SetUp() override {
    found(2);
    ASSERT_NE(leader(), 0u);
  }
  void add_witness(uint64_t id) {
    ASSERT_EQ(c().start_joiner(true), id);
    must({witness(id)});
  }
  bool tolerates_a_loss() {
    return c().run_until([this] { return status(leader()).value("minority_may_fail", false); },
                         20 * kNsPerSecond);
  }
  void lose(uint64_t id) { c().kill(id), c().wipe(id); }
};

TEST_F(WitnessJoinsTest, AWitnessCanJoinARunningCluster) {
  add_witness(3);
  ASSERT_TRUE(tolerates_a_loss());
  EXPECT_EQ(standing(3), "voter");
  EXPECT_TRUE(status(3)["witness"]);
  EXPECT_EQ(status(3)["health"], "ok");
  const uint64_t lost = leader(), left = 3 - lost;
  lose(lost);
  ASSERT_EQ(leader(), left);
  c().start(lost);
  must({replace(lost, lost)});
  EXPECT_EQ(voters(), (std::vector<uint64_t>{1, 2, 3}));
  ASSERT_TRUE(tolerates_a_loss());
}

TEST_F(WitnessJoinsTest, ItsLostDiskIsReplaced) {
  add_witness(3);
  ASSERT_TRUE(tolerates_a_loss());
  lose(3);
  c().start(3);
  c().run(2 * kNsPerSecond);
  EXPECT_EQ(standing(3), "refused");
  must({replace(3, 3)});
  ASSERT_TRUE(tolerates_a_loss());
  lose(leader());
  EXPECT_NE(leader(), 0u) << "the new disk votes";
}

TEST_F(WitnessJoinsTest, AWitnessCanBeReplacedByAnother) {
  add_witness(3);
  lose(3);
  ASSERT_EQ(c().start_joiner(true), 4u);
  json change = addresses(replace(3, 4), 4);
  change["witness"] = true;
  must({change});
  EXPECT_EQ(voters(), (std::vector<uint64_t>{1, 2, 4}));
  ASSERT_TRUE(tolerates_a_loss());
}

TEST_F(WitnessJoinsTest, AFullMemberTakesItsPlace) {
  add_witness(3);
  ASSERT_EQ(c().start_joiner(), 4u);
  must({addresses(replace(3, 4), 4)});
  EXPECT_EQ(voters(), (std::vector<uint64_t>{1, 2, 4}));
  EXPECT_FALSE(status(leader()).contains("minority_may_fail")) << "there is no witness";
}

// A change that cannot be completed is not started.
TEST_F(WitnessJoinsTest, AWitnessIsNotReplacedByOneWithoutAnAddress) {
  add_witness(3);
  json change = replace(3, 4);
  change["witness"] = true;
  EXPECT_FALSE(this->change(leader(), {change}).status.is_ok());
  EXPECT_EQ(voters(), (std::vector<uint64_t>{1, 2, 3}));
}

TEST_F(WitnessJoinsTest, ANodeAddedAsTheWrongKindReportsIt) {
  ASSERT_EQ(c().start_joiner(), 3u);
  must({witness(3)});
  c().run(2 * kNsPerSecond);
  EXPECT_NE(std::string(status(3)["health"]).find("as a witness"), std::string::npos)
      << status(3)["health"];
  must({one("remove", 3)});
  ASSERT_EQ(c().start_joiner(true), 4u);
  must({addresses(one("add", 4), 4)});
  c().run(2 * kNsPerSecond);
  EXPECT_NE(std::string(status(4)["health"]).find("as a member with the data"), std::string::npos)
      << status(4)["health"];
}

TEST_F(WitnessJoinsTest, AWitnessRejectsVerbsThatNeedData) {
  add_witness(3);
  for (const char* verb : {"snapshot", "backup", "log_read", "services", "sessions", "plugins"}) {
    const server::AdminResult told = c().admin(3, verb);
    EXPECT_EQ(told.status.code(), RAFTCS_ERR_NOT_LEADER) << verb;
    EXPECT_NE(told.status.text().find("witness"), std::string::npos) << verb;
  }
  const auto at_leader = [this](const char* verb, const json& args) {
    return c().admin(leader(), verb, args.dump()).status.text();
  };
  EXPECT_NE(at_leader("transfer", {{"to", 3}}).find("never leads"), std::string::npos);
  EXPECT_NE(at_leader("reseed_plan", {{"id", 3}}).find("no data"), std::string::npos);
  EXPECT_TRUE(c().admin(3, "drain").status.is_ok()) << "a restart may be prepared so";
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
