// No leader serves below the lowest feature level, to which it raises the cluster by itself.
#include <gtest/gtest.h>

#include <map>
#include <stdexcept>

#include "raftcs_plugin.hpp"
#include "server/backup/recovery.hpp"
#include "support/peer_bodies.hpp"
#include "tests/unit/server/membership_fixture.hpp"
#include "wire/offers_codec.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

constexpr uint32_t kOldLevel = 7;
constexpr Index kFarIndex(1'000'000'000'000);  // an index jump ends above it

struct Fragile : raftcs_sm::StateMachine {
  static constexpr raftcs_sm::Type kType{.id = "org.test.fragile"};
  static inline bool fails = false;
  void apply(const raftcs_sm::Command&, raftcs_sm::Answer&) override {
    if (fails) throw std::runtime_error("it has a bug");
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer&) override {}
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    struct Empty : raftcs_sm::Snapshot {
      void write(raftcs_sm::Writer&) override {}
    };
    return std::make_unique<Empty>();
  }
  void restore(uint32_t, raftcs_sm::Reader&) override {}
};

struct Decoupled : Fragile {
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart"};
};

class LevelFloorTest : public MembershipTest {
 protected:
  void bootstrap(const NodeHarness::Adjust& adjust = nullptr) {
    Fragile::fails = false;
    cluster_.emplace(
        3, adjust,
        NodeHarness::Types{raftcs_sm::type_of<Fragile>(), raftcs_sm::type_of<Decoupled>()});
    c().loses = [this](uint64_t from, std::string_view frame) { return replaces(from, frame); };
  }

  // Three stopped members, whose logs end with a command at kOldLevel. The plugin of `ledger` has a
  // higher behaviour version than the service.
  void write_old_directories() {
    bootstrap();
    rsm::OpsWriter ops;
    ops.add(rsm::RaiseLevel{kOldLevel});
    ops.add(rsm::Op(rsm::CreateService{"ledger", sim::kLedgerType, 1}));
    ops.add(rsm::Op(rsm::CreateService{"fragile", Fragile::kType.id}));
    ops.add(rsm::CreateSession{TestClient::proof_of(1), TestClient::proof_of(2), 60'000, {}});
    ops.add_command(SessionNum(1), RequestId(1), RequestId(1), ServiceNum(2), "x", 1);
    const Bytes payload = ops.take();
    for (uint64_t id = 1; id <= 3; ++id) {
      c().kill(id);
      c().install(id, 2);
      auto dir = storage::DataDir::open(c().disk(id), "/data", {}, nullptr);
      ASSERT_TRUE(dir.is_ok()) << dir.status().text();
      const raft::Entry last = (*dir)->take_boot_image().entries.back();
      storage::WriteBatch batch;
      batch.append.push_back(
          {last.index.next(), last.term, raft::EntryType::ops, last.time, payload});
      ASSERT_TRUE((*dir)->write(batch).is_ok());
    }
  }

  void restore_member_1() {
    write_old_directories();
    SeededRandom random(7);
    const auto forced = server::force_new_cluster(c().disk(1), "/data", random, true);
    ASSERT_TRUE(forced.is_ok()) << forced.status().text();
  }

  // Starts the first `count` members. Returns the leader before it has committed anything.
  uint64_t start_until_one_is_elected(uint64_t count) {
    uint64_t elected = 0;
    for (uint64_t id = 1; id <= count; ++id) c().start(id);
    const auto has_leader = [&] {
      for (uint64_t id = 1; id <= count; ++id)
        if (c().node(id).raft().role() == raft::Role::leader) elected = id;
      return elected != 0;
    };
    EXPECT_TRUE(c().run_until(has_leader, 10 * kNsPerSecond));
    return elected;
  }
  // All members but this one report the level below the floor.
  void make_others_old(uint64_t id) {
    for (uint64_t other = 1; other <= 3; ++other)
      if (other != id) highest_levels_[other] = rsm::kLevelFloor - 1;
  }

  uint32_t level(uint64_t id) { return status(id).at("level"); }
  std::string condition(uint64_t id) {
    const json all = status(id);
    for (const json& trouble : all.value("troubles", json::array()))
      if (trouble.at("kind") == "old_members") return trouble.at("text");
    return {};
  }
  bool has_service(uint64_t id, const std::string& type) {
    return c().admin(id, "services").json.find(type) != std::string::npos;
  }

  std::map<uint64_t, uint32_t> highest_levels_;  // that members report in place of their own

 private:
  // Delivers a reply about levels as an older release would send it. Returns whether it has.
  bool replaces(uint64_t from, std::string_view frame) {
    wire::PeerEnvelope envelope;
    wire::PeerOffers offers;
    wire::DecodeError error;
    if (!highest_levels_.contains(from) ||
        !wire::decode_peer_as(Bytes::copy(frame), {}, &envelope, &offers, &error) ||
        !offers.answers)
      return false;
    for (wire::TypeOffer& offer : offers.types)
      if (offer.type == rsm::kLevelType) offer.max = highest_levels_.at(from);
    if (c().up(envelope.to.value))
      c().node(envelope.to.value).peer_frame(wire::encode_peer_offers(envelope, offers), c().now());
    return true;
  }
};

TEST_F(LevelFloorTest, AnOldClusterRisesToExactlyTheFloorAndUpgradesNoService) {
  write_old_directories();
  for (uint64_t id = 1; id <= 3; ++id) c().start(id);
  const uint64_t lead = leader();
  ASSERT_NE(lead, 0u);
  EXPECT_EQ(level(lead), rsm::kLevelFloor) << "as soon as it serves";
  c().run(30 * kNsPerSecond);
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(level(id), rsm::kLevelFloor) << id;
  const json upgrade = json::parse(c().admin(lead, "service_upgrade", R"({"name":"ledger"})").json);
  EXPECT_EQ(upgrade.at("from"), 1);
  EXPECT_EQ(upgrade.at("version"), 2);
  ASSERT_TRUE(c().admin(lead, "level_raise").status.is_ok());
  EXPECT_EQ(level(lead), rsm::kLevelMax);
}

// The quota is enforced only if the level rises before the first service exists.
TEST_F(LevelFloorTest, TheRaiseFollowsTheInheritedEntries) {
  write_old_directories();
  for (uint64_t id = 1; id <= 3; ++id) c().start(id);
  const uint64_t lead = leader();
  ASSERT_NE(lead, 0u);
  EXPECT_EQ(json::parse(c().admin(lead, "table_quota").json).at("mode"), "warn");
}

TEST_F(LevelFloorTest, AMemberThatIsDownDelaysNothingAndCatchesUp) {
  write_old_directories();
  const uint64_t lead = start_until_one_is_elected(2);
  EXPECT_FALSE(c().node(lead).serving());
  c().run(20 * kMs);  // a poll and a commit
  EXPECT_TRUE(c().node(lead).serving());
  c().start(3);
  c().run(2 * kNsPerSecond);
  EXPECT_EQ(level(3), rsm::kLevelFloor);
}

TEST_F(LevelFloorTest, AFollowerWhoseApplyThreadIsBusyDelaysNothing) {
  write_old_directories();
  const uint64_t lead = start_until_one_is_elected(2);
  c().hold_apply(3 - lead);
  c().run(20 * kMs);
  EXPECT_TRUE(c().node(lead).serving());
}

TEST_F(LevelFloorTest, AWitnessCountsTowardsTheQuorum) {
  bootstrap([](server::Options& options) { options.cluster.at(2).witness = true; });
  c().run(300 * kMs);  // all have greeted each other, and none leads yet
  c().kill(2);
  ASSERT_EQ(leader(), 1u);
  c().run(5 * kNsPerSecond);  // kLevelPatienceNs
  EXPECT_EQ(level(1), rsm::kLevelFloor);
}

TEST_F(LevelFloorTest, AMinorityOfOldMembersDoesNotPreventTheRaise) {
  write_old_directories();
  const uint64_t lead = start_until_one_is_elected(3);
  highest_levels_[lead % 3 + 1] = rsm::kLevelFloor - 1;
  c().run(20 * kMs);
  EXPECT_TRUE(c().node(lead).serving());
  EXPECT_EQ(condition(lead), "");
}

TEST_F(LevelFloorTest, LV_01_WithoutASupportingQuorumALeaderNamesTheOldMembersAndHandsOver) {
  write_old_directories();
  const uint64_t lead = start_until_one_is_elected(3);
  make_others_old(lead);
  ASSERT_TRUE(c().run_until([&] { return c().node(lead).raft().role() != raft::Role::leader; },
                            kNsPerSecond));
  c().isolate(lead);  // the others run this release after all, and would raise the level
  EXPECT_EQ(level(lead), kOldLevel);
  EXPECT_EQ(status(lead).at("health_level"), 2);
  for (const auto& [id, highest] : highest_levels_)
    EXPECT_NE(condition(lead).find("member " + std::to_string(id) + " supports levels up to 11"),
              std::string::npos)
        << condition(lead);
  highest_levels_.clear();
  c().isolate(lead, false);
  c().run(5 * kNsPerSecond);
  EXPECT_EQ(level(lead), rsm::kLevelFloor);
  EXPECT_EQ(status(lead).at("health"), "ok");
}

// Two members report an old level to each other, so each hands leadership to the other in vain.
TEST_F(LevelFloorTest, LV_01_TheRaiseWaitsUntilEnoughMembersAreUpgraded) {
  write_old_directories();
  make_others_old(3);
  start_until_one_is_elected(2);
  const auto serves = [this] { return c().node(1).serving() || c().node(2).serving(); };
  EXPECT_FALSE(c().run_until(serves, 30 * kNsPerSecond));
  for (const uint64_t id : {1u, 2u}) {
    EXPECT_EQ(level(id), kOldLevel);
    EXPECT_NE(condition(id).find("member 3 has not reported its level"), std::string::npos)
        << condition(id);
  }
  highest_levels_.clear();
  EXPECT_TRUE(c().run_until(serves, 6 * kNsPerSecond));  // kFloorPatienceNs, kFloorPauseNs
}

TEST_F(LevelFloorTest, ARestoredClusterRisesAfterItsIndexJump) {
  restore_member_1();
  c().start(1);
  ASSERT_EQ(leader(), 1u);
  EXPECT_EQ(level(1), rsm::kLevelFloor);
  EXPECT_GT(c().node(1).info().applied, kFarIndex);
}

// An operation in the log would void the marker, and the cluster would reissue old indexes.
TEST_F(LevelFloorTest, AFailedIndexJumpIsNotVoidedByARaise) {
  restore_member_1();
  Fragile::fails = true;
  c().start(1);
  c().run(10 * kNsPerSecond);
  ASSERT_TRUE(c().node(1).raft().leader_ready());
  EXPECT_FALSE(c().node(1).serving());
  c().kill(1);
  Fragile::fails = false;
  c().start(1);
  ASSERT_EQ(leader(), 1u);
  EXPECT_EQ(level(1), rsm::kLevelFloor);
  EXPECT_GT(c().node(1).info().applied, kFarIndex);
}

TEST_F(LevelFloorTest, ANewClusterStartsAtTheHighestLevelOfItsMembers) {
  for (const uint32_t highest : {rsm::kLevelFloor, rsm::kLevelMax}) {
    highest_levels_ = {{1, highest}, {2, highest}, {3, highest}};
    bootstrap([](server::Options& options) { options.auto_services = true; });
    const uint64_t lead = leader();
    c().run(kNsPerSecond);
    EXPECT_EQ(level(lead), highest);
    EXPECT_TRUE(has_service(lead, Decoupled::kType.id));
  }
}

TEST_F(LevelFloorTest, ABootstrapCreatesNoServiceWhileAMemberOrAWitnessIsSilent) {
  for (const bool is_witness : {false, true}) {
    bootstrap([is_witness](server::Options& options) {
      options.auto_services = true;
      options.cluster.at(2).witness = is_witness;
    });
    c().run(300 * kMs);  // all have greeted each other
    c().kill(3);
    const uint64_t lead = leader();
    c().run(5 * kNsPerSecond);  // kFirstPatienceNs
    EXPECT_EQ(level(lead), rsm::kLevelFloor);
    EXPECT_EQ(status(lead).at("services"), json::array());
    c().start(3);
    c().run(2 * kNsPerSecond);
    EXPECT_EQ(level(lead), rsm::kLevelMax);
    EXPECT_TRUE(has_service(lead, Decoupled::kType.id));
  }
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
