// ranking_test.cpp: every way of choosing a leader follows the priorities, which survive changes.
#include <gtest/gtest.h>

#include "server/backup/recovery.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

constexpr DurationNs kTimeoutNs = 500 * kMs;  // of elections, by default
constexpr DurationNs kCorrectionNs = 5'400 * kMs;

class Ranking : public MembershipTest {
 protected:
  void SetUp() override {
    found(3);
    bind();
    first_ = leader();
    near_ = first_ % 3 + 1;
    far_ = near_ % 3 + 1;
  }
  void set_priority(uint64_t id, int priority) {
    json change = one("priority", id);
    change["priority"] = priority;
    must({change});
  }
  int priority_of(uint64_t id) {
    return raft::find_member(c().node(leader()).raft().membership(), NodeId(id))->priority;
  }
  bool leads_within(uint64_t id, DurationNs time_ns) {
    return c().run_until([&] { return c().up(id) && c().node(id).serving(); }, time_ns);
  }
  // The first leader gets commands from now on, for as long as it serves.
  void begin_writing() {
    writer_.emplace(c(), first_);
    ASSERT_TRUE(writer_->create(1, 1));
    write_for(4 * kNsPerSecond, 210 * kMs);  // the leader measures how long each voter takes
    write_for(400 * kMs);
  }
  void write_for(DurationNs time_ns, DurationNs gap_ns = 10 * kMs) {
    for (const Mono end = c().now() + time_ns; c().now() < end; c().run(gap_ns))
      if (!c().stopped(first_) && c().node(first_).serving()) writer_->command(1, ++commands_);
  }
  void write_beside_a_distant_second_best(DurationNs one_way_ns) {
    set_priority(near_, 0);
    set_priority(far_, 50);
    c().set_distance(far_, one_way_ns);
    begin_writing();
  }
  // Does not wait for the answer, so that commands continue.
  void ask(const std::string& verb, const json& args) {
    c().node(first_).admin(1'000'000, verb, args.dump(), c().now());
  }
  // Returns the voter that leads the next term.
  uint64_t successor() {
    const Term next = c().node(near_).raft().term().next();
    write_for(kTimeoutNs);
    for (const uint64_t id : {near_, far_})
      if (c().node(id).serving() && c().node(id).raft().term() == next) return id;
    return 0;
  }

  uint64_t first_ = 0, near_ = 0, far_ = 0, commands_ = 0;
  std::optional<TestClient> writer_;
};

TEST_F(Ranking, ATransferUnderWritesGoesToTheHigherPriorityAtADistance) {
  write_beside_a_distant_second_best(20 * kMs);
  ask("transfer", json::object());
  EXPECT_EQ(successor(), far_);
}

TEST_F(Ranking, ADrainUnderWritesGoesToTheHigherPriorityAtADistance) {
  write_beside_a_distant_second_best(20 * kMs);
  ask("drain", json::object());
  EXPECT_EQ(successor(), far_);
}

TEST_F(Ranking, AStopUnderWritesGoesToTheHigherPriorityAtADistance) {
  write_beside_a_distant_second_best(20 * kMs);
  c().node(first_).begin_stop(c().now());
  EXPECT_EQ(successor(), far_);
}

// Of four voters, the two near ones commit the change without the distant one.
TEST_F(Ranking, ARemovedLeaderUnderWritesHandsOverToTheHigherPriorityAtADistance) {
  const uint64_t fourth = c().start_joiner();
  must({addresses(one("add", fourth), fourth)});
  must({one("promote", fourth)});
  set_priority(fourth, 0);
  write_beside_a_distant_second_best(20 * kMs);
  ask("member_change", {{"changes", {one("remove", first_)}}});
  EXPECT_EQ(successor(), far_);
}

TEST_F(Ranking, AVoterThatNeedsOverHalfAnElectionTimeoutRanksBelowALowerPriority) {
  write_beside_a_distant_second_best(150 * kMs);
  ask("transfer", json::object());
  EXPECT_EQ(successor(), near_);
}

TEST_F(Ranking, AStopSkipsADrainedVoterWhosePriorityIsBelowTheLeaders) {
  write_beside_a_distant_second_best(0);
  ASSERT_TRUE(c().admin(far_, "drain").status.is_ok());
  c().run(10 * kMs);
  c().node(first_).begin_stop(c().now());
  EXPECT_EQ(successor(), near_);
}

TEST_F(Ranking, ADrainIgnoresThatATransferForASlowDiskHasFailed) {
  write_beside_a_distant_second_best(0);
  for (const uint64_t id : {near_, far_}) ASSERT_TRUE(c().admin(id, "drain").status.is_ok());
  c().slow_log(first_, 50 * kMs);
  const auto target = [&] { return c().node(first_).raft().status().transfer_target; };
  for (int i = 0; i < 200 && !target(); ++i) write_for(100 * kMs);
  ASSERT_EQ(target(), NodeId(far_));
  write_for(2 * kTimeoutNs);
  c().slow_log(first_, 0);
  for (const uint64_t id : {near_, far_})
    ASSERT_TRUE(c().admin(id, "drain", R"({"on":false})").status.is_ok());
  write_for(4 * kNsPerSecond);
  ask("drain", json::object());
  EXPECT_EQ(successor(), far_);
}

TEST_F(Ranking, AVoterThatStoresEntriesWithoutApplyingThemRanksLast) {
  c().hold_apply(far_);
  write_beside_a_distant_second_best(0);
  set_priority(far_, 200);
  c().run(3 * kNsPerSecond);  // past the next check, and before the stall is reported
  ASSERT_TRUE(c().node(first_).serving());
  ask("transfer", json::object());
  EXPECT_EQ(successor(), near_);
  c().hold_apply(far_, false);
  EXPECT_TRUE(leads_within(far_, kCorrectionNs));
}

TEST_F(Ranking, EachHandoverIsCorrectedAtTheNextCheck) {
  set_priority(first_, 200);
  for (int round = 0; round < 6; ++round) {
    ASSERT_TRUE(c().admin(first_, "transfer", json{{"to", near_}}.dump()).status.is_ok());
    ASSERT_TRUE(leads_within(first_, kCorrectionNs)) << "round " << round;
  }
}

TEST_F(Ranking, EachRestartOrDrainOfASettledLeaderIsCorrectedAtTheNextCheck) {
  set_priority(first_, 200);
  set_priority(near_, 150);
  for (int round = 0; round < 4; ++round) {
    c().node(first_).begin_stop(c().now());
    ASSERT_TRUE(c().run_until([&] { return c().stopped(first_); }, kNsPerSecond));
    c().kill(first_);
    c().start(first_);
    ASSERT_TRUE(leads_within(first_, kCorrectionNs)) << "restart " << round;
  }
  for (int round = 0; round < 4; ++round) {
    c().run(kCorrectionNs);
    ASSERT_TRUE(c().admin(first_, "drain").status.is_ok());
    ASSERT_TRUE(c().admin(first_, "drain", R"({"on":false})").status.is_ok());
    ASSERT_TRUE(leads_within(first_, kCorrectionNs)) << "drain " << round;
  }
}

TEST_F(Ranking, TransfersToAVoterThatKeepsCrashingAsLeaderBackOff) {
  set_priority(near_, 150);
  set_priority(far_, 200);
  int crashes = 0;
  for (const Mono end = c().now() + 70 * kNsPerSecond; leads_within(far_, end - c().now());) {
    ++crashes;
    c().kill(far_);
    ASSERT_EQ(leader(), near_);
    c().start(far_);
  }
  EXPECT_GE(crashes, 3);
  EXPECT_LE(crashes, 5);
}

TEST_F(Ranking, AReplacementTakesOverThePriorityAndLeads) {
  set_priority(first_, 200);
  const uint64_t fresh = c().start_joiner();
  must({addresses(replace(first_, fresh), fresh)});
  EXPECT_TRUE(leads_within(fresh, 50 * kMs));
  EXPECT_EQ(priority_of(fresh), 200);
}

TEST_F(Ranking, AReplacementKeepsAPriorityThatItWasGiven) {
  set_priority(near_, 20);
  set_priority(far_, 30);
  const uint64_t learner = c().start_joiner(), fresh = c().start_joiner();
  must({addresses(one("add", learner), learner)});
  set_priority(learner, 60);
  must({replace(near_, learner)});
  EXPECT_EQ(priority_of(learner), 60);
  json change = addresses(replace(far_, fresh), fresh);
  change["priority"] = 100;
  must({change});
  EXPECT_EQ(priority_of(fresh), 100);
}

TEST_F(Ranking, APrioritySurvivesADemotionALostDiskAReseedAndAMove) {
  set_priority(far_, 30);
  must({one("demote", far_)});
  must({one("promote", far_)});
  EXPECT_EQ(priority_of(far_), 30);

  lose_disks({far_});
  c().run(3 * kNsPerSecond);
  must({replace(far_, far_)});
  EXPECT_EQ(priority_of(far_), 30);

  const auto member = [&] {
    return *raft::find_member(c().node(first_).raft().membership(), NodeId(far_));
  };
  const Uuid before = member().incarnation;
  c().run(kNsPerSecond);
  const json plan = json::parse(c().admin(first_, "reseed_plan", json{{"id", far_}}.dump()).json);
  const json order{{"id", far_}, {"permit", plan["permit"]}};
  ASSERT_TRUE(c().admin(far_, "reseed", order.dump()).status.is_ok());
  c().kill(far_);
  c().start(far_);
  ASSERT_TRUE(c().run_until(
      [&] { return member().incarnation != before && member().role == raft::MemberRole::voter; },
      20 * kNsPerSecond));
  EXPECT_EQ(priority_of(far_), 30);

  for (uint64_t id = 1; id <= 3; ++id) c().kill(id);
  c().move_all(1);
  for (uint64_t id = 1; id <= 3; ++id) c().start(id);
  ASSERT_TRUE(
      c().run_until([&] { return member().peer_address == c().options(far_).peer_advertise; },
                    20 * kNsPerSecond));
  EXPECT_EQ(priority_of(far_), 30);
}

TEST_F(Ranking, TheSurvivorOfAForcedNewClusterKeepsItsPriority) {
  set_priority(far_, 30);
  c().run(100 * kMs);
  for (uint64_t id = 1; id <= 3; ++id) c().kill(id);
  SeededRandom random(9);
  ASSERT_TRUE(server::force_new_cluster(c().disk(far_), "/data", random, true).is_ok());
  c().options(far_).cluster.clear();
  c().start(far_);
  EXPECT_EQ(priority_of(far_), 30);
}

// --- failovers between distant members ----------------------------------------------------------

class DistantFailover : public Ranking {
 protected:
  // Returns the voter that leads the next term in time, or 0.
  uint64_t winner_after_a_crash(DurationNs time_ns) {
    for (uint64_t id = 1; id <= 3; ++id) c().set_distance(id, 25 * kMs);  // 100 ms there and back
    c().run(kNsPerSecond);
    const Term next = c().node(first_).raft().term().next();
    c().kill(first_);
    c().run(51 * kMs);
    for (const uint64_t id : {near_, far_})
      c().node(id).peer_connection_ended(NodeId(first_), c().now());
    c().run(time_ns);
    for (const uint64_t id : {near_, far_})
      if (c().node(id).serving() && c().node(id).raft().term() == next) return id;
    return 0;
  }
};

TEST_F(DistantFailover, TheLowerIdWinsTheFirstElection) {
  EXPECT_EQ(winner_after_a_crash(350 * kMs), std::min(near_, far_));
}

TEST_F(DistantFailover, NobodyWaitsForThePriorityOfTheLeaderThatIsGone) {
  set_priority(first_, 200);
  EXPECT_EQ(winner_after_a_crash(350 * kMs), std::min(near_, far_));
}

TEST_F(DistantFailover, AHigherPriorityComesBeforeALowerId) {
  set_priority(std::min(near_, far_), 50);
  EXPECT_EQ(winner_after_a_crash(400 * kMs), std::max(near_, far_));
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
