// address_changes_test.cpp: when a member counts as moved, and what a leaderless member reports.
#include "server/members/address_changes.hpp"

#include <gtest/gtest.h>

#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kTimeoutNs = 500 * kNsPerMs;
constexpr DurationNs kPatienceNs = 3 * kTimeoutNs;  // kElectionTimeoutsToMove
const Place kOwn{"tcp://own:1", "tcp://own:2"}, kNew{"tcp://new:1", "tcp://new:2"};

raft::Membership two() {
  raft::Membership m;
  for (uint64_t id : {1, 2}) {
    raft::Member member;
    member.id = NodeId(id);
    member.peer_address = "tcp://old:" + std::to_string(10 * id);
    member.client_address = "tcp://old:" + std::to_string(10 * id + 1);
    m.members.push_back(member);
  }
  return m;
}

TEST(AddressChanges,
     AMemberThatReceivesNothingAtItsAddressCountsAsMoved) {  // kElectionTimeoutsToMove
  AddressChanges moves(NodeId(1), kOwn, kTimeoutNs);
  raft::Membership m = two();
  const raft::Member& other = m.members[1];
  const Mono start{kNsPerSecond};
  EXPECT_FALSE(moves.said(other, kNew, kPatienceNs, start));
  EXPECT_FALSE(moves.said(other, kNew, kTimeoutNs, start + kPatienceNs));  // it hears this node
  EXPECT_EQ(moves.address_of(NodeId(2)), nullptr);
  EXPECT_FALSE(moves.said(other, kNew, kPatienceNs, start + (kPatienceNs - 1)));
  EXPECT_TRUE(moves.said(other, kNew, kPatienceNs, start + kPatienceNs));
  EXPECT_FALSE(moves.said(other, kNew, kPatienceNs, start + kPatienceNs));  // no news any more
  ASSERT_NE(moves.address_of(NodeId(2)), nullptr);
  EXPECT_EQ(*moves.address_of(NodeId(2)), kNew.peer_address);
  ASSERT_TRUE(moves.correct(&m));
  EXPECT_EQ(m.members[1].peer_address, kNew.peer_address);
  EXPECT_EQ(m.members[1].client_address, kNew.client_address);
  EXPECT_EQ(m.members[0], two().members[0]);
  moves.forget_settled(m);
  EXPECT_EQ(moves.address_of(NodeId(2)), nullptr);
  EXPECT_FALSE(moves.correct(&m));
}

TEST(AddressChanges, AMemberThatReturnsToItsAddressIsNotMoved) {
  AddressChanges moves(NodeId(1), kOwn, kTimeoutNs);
  raft::Membership m = two();
  const Mono start{kNsPerSecond};
  moves.said(m.members[1], kNew, kPatienceNs, start);
  ASSERT_TRUE(moves.said(m.members[1], kNew, kPatienceNs, start + kPatienceNs));
  const Place old{m.members[1].peer_address, m.members[1].client_address};
  EXPECT_TRUE(moves.said(m.members[1], old, 0, start + kPatienceNs));
  EXPECT_EQ(moves.address_of(NodeId(2)), nullptr);
  EXPECT_FALSE(moves.correct(&m));
}

TEST(AddressChanges,
     ASilentMemberIsTriedAlternatelyAtItsStartupAddress) {  // kElectionTimeoutsToSearch
  constexpr DurationNs kTurnNs = 6 * kTimeoutNs;
  AddressChanges moves(NodeId(1), kOwn, kTimeoutNs, {{NodeId(2), kNew.peer_address}});
  raft::Membership m = two();
  const raft::Member& other = m.members[1];
  const Mono start{kNsPerSecond};
  EXPECT_FALSE(moves.unheard(other, kPatienceNs - 1, start + kPatienceNs));
  EXPECT_EQ(moves.address_of(NodeId(2)), nullptr);
  for (int turn = 1; turn <= 4; ++turn) {
    const Mono now = start + turn * kTurnNs;
    EXPECT_TRUE(moves.unheard(other, kPatienceNs, now));
    EXPECT_FALSE(moves.unheard(other, kPatienceNs, now + (kTurnNs - 1)));
    EXPECT_EQ(moves.address_of(NodeId(2)) != nullptr, turn % 2 == 1);
  }
  const Mono later = start + 5 * kTurnNs;
  EXPECT_TRUE(moves.unheard(other, kPatienceNs, later));
  EXPECT_TRUE(moves.said(other, kNew, 0, later)) << "it is there";
  EXPECT_FALSE(moves.unheard(other, kPatienceNs, later + 9 * kTurnNs));
  ASSERT_TRUE(moves.correct(&m));
  EXPECT_EQ(m.members[1].client_address, kNew.client_address);
}

TEST(AddressChanges, AnOutdatedStartupAddressIsHarmless) {
  AddressChanges moves(NodeId(1), kOwn, kTimeoutNs, {{NodeId(2), "tcp://long:ago"}});
  raft::Membership m = two();
  const Mono start{kNsPerSecond};
  ASSERT_TRUE(moves.unheard(m.members[1], kPatienceNs, start + kPatienceNs));
  const Place there{m.members[1].peer_address, m.members[1].client_address};
  EXPECT_TRUE(moves.said(m.members[1], there, kPatienceNs, start + kPatienceNs));
  EXPECT_EQ(moves.address_of(NodeId(2)), nullptr);
  EXPECT_FALSE(moves.correct(&m));
}

TEST(AddressChanges, ANodeUpdatesItsOwnAddressOnceAPeerConfirmsTheMove) {
  AddressChanges moves(NodeId(1), kOwn, kTimeoutNs);
  raft::Membership m = two();
  EXPECT_FALSE(moves.correct(&m));
  EXPECT_TRUE(moves.move_reported());
  EXPECT_FALSE(moves.move_reported());
  EXPECT_TRUE(moves.correct(&m));
  EXPECT_EQ(m.members[0].client_address, kOwn.client_address);
  m.members.pop_back();  // a single member needs no confirmation
  m.members[0].peer_address = "tcp://old:10";
  EXPECT_TRUE(AddressChanges(NodeId(1), kOwn, kTimeoutNs).correct(&m));
}

TEST(AddressChanges, TwoMembersNeverGetOneAddress) {
  AddressChanges moves(NodeId(1), kOwn, kTimeoutNs);
  raft::Membership m = two();
  const Place first{m.members[0].peer_address, "tcp://new:2"};
  moves.said(m.members[1], first, kPatienceNs, Mono{kNsPerSecond});
  ASSERT_TRUE(moves.said(m.members[1], first, kPatienceNs, Mono{kNsPerSecond} + kPatienceNs));
  EXPECT_FALSE(moves.correct(&m));
}

TEST(AddressChanges,
     ANodeWithTwoPossibleAddressesAnnouncesThemAlternately) {  // kElectionTimeoutsToSay
  constexpr DurationNs kTurnNs = 12 * kTimeoutNs;
  AddressChanges moves(NodeId(1), kOwn, kTimeoutNs, {}, kNew);
  const Mono start{kNsPerSecond};
  moves.all_peers_silent(kTurnNs - 1, start + kTurnNs);
  EXPECT_EQ(moves.says(), kOwn);
  for (int turn = 1; turn <= 4; ++turn) {
    moves.all_peers_silent(kTurnNs, start + turn * kTurnNs);
    moves.all_peers_silent(kTurnNs, start + ((turn + 1) * kTurnNs - 1));
    EXPECT_EQ(moves.says(), turn % 2 == 1 ? kNew : kOwn);
    EXPECT_EQ(moves.own(), kOwn) << "it is not known yet";
  }
  moves.all_peers_silent(kTurnNs, start + 5 * kTurnNs);
  EXPECT_TRUE(moves.move_reported());
  EXPECT_EQ(moves.own(), kNew);
  EXPECT_EQ(moves.says(), kNew);
  raft::Membership m = two();
  ASSERT_TRUE(moves.correct(&m));
  EXPECT_EQ(m.members[0].peer_address, kNew.peer_address);
}

TEST(AddressChanges, TheConfigurationSettlesTheNodesOwnAddress) {
  AddressChanges moves(NodeId(1), kOwn, kTimeoutNs, {}, kNew);
  moves.all_peers_silent(kNsPerSecond * 9, Mono{kNsPerSecond * 9});
  raft::Membership m = two();
  m.members[0].peer_address = kNew.peer_address;
  moves.forget_settled(m);
  EXPECT_EQ(moves.own(), kNew);
  EXPECT_FALSE(moves.correct(&m)) << "nobody said that clients are to go elsewhere";
}

TEST(AddressChanges, OnlyTheMemberItselfCanReportANewClientAddress) {
  raft::Membership m = two();
  const Place own{m.members[0].peer_address, "tcp://new:2"};
  AddressChanges self(NodeId(1), own, kTimeoutNs, {}, {}, {m.members[0].client_address});
  EXPECT_TRUE(self.has_left_clients(m.members[0]));
  EXPECT_FALSE(self.has_left_clients(m.members[1])) << "it never told that one";
  raft::Membership corrected = m;
  ASSERT_TRUE(self.correct(&corrected)) << "when it leads";
  EXPECT_EQ(corrected.members[0].client_address, "tcp://new:2");
  EXPECT_FALSE(self.has_left_clients(corrected.members[0]));

  AddressChanges leader(NodeId(2), kOwn, kTimeoutNs);
  EXPECT_FALSE(leader.said(m.members[0], own, 0, Mono{kNsPerSecond}));
  EXPECT_FALSE(leader.correct(&m)) << "an older release says it, wrong or not";
  EXPECT_TRUE(leader.record_client_address(m.members[0], own.client_address));
  EXPECT_FALSE(leader.record_client_address(m.members[0], own.client_address));
  ASSERT_TRUE(leader.correct(&m));
  EXPECT_EQ(m, corrected);
  leader.forget_settled(m);
  EXPECT_FALSE(leader.correct(&m));
}

TEST(AddressChanges, MembersMaySwapAddresses) {
  AddressChanges moves(NodeId(3), kOwn, kTimeoutNs);
  raft::Membership m = two();
  const std::string first = m.members[0].client_address, second = m.members[1].client_address;
  moves.record_client_address(m.members[0], second);
  raft::Membership corrected = m;
  EXPECT_FALSE(moves.correct(&corrected)) << "the other one is there";
  moves.record_client_address(m.members[1], first);
  ASSERT_TRUE(moves.correct(&corrected));
  EXPECT_EQ(corrected.members[0].client_address, second);
  EXPECT_EQ(corrected.members[1].client_address, first);
}

}  // namespace
}  // namespace raftcs::server

namespace raftcs::test::TEST_FILE {

// Members must meet whatever the order in which they try each other's addresses.
TEST(AddressChanges, AllFindOneAnotherWheneverTheyStart) {
  NodeHarness cluster(3);
  ASSERT_NE(cluster.wait_for_leader(), 0u);
  Prng random(1);
  for (uint64_t round = 1; round <= 50; ++round) {
    for (uint64_t id = 1; id <= 3; ++id) cluster.kill(id);
    cluster.move_all(round);
    for (uint64_t id = 1; id <= 3; ++id) {
      cluster.start(id);
      cluster.run(static_cast<DurationNs>(random.below(4'000)) * kMs);
    }
    const auto all_are_known = [&] {
      for (uint64_t id = 1; id <= 3; ++id)
        for (const raft::Member& m : cluster.node(id).raft().membership().members)
          if (m.peer_address != cluster.options(m.id.value).peer_advertise ||
              m.client_address != cluster.options(m.id.value).client_advertise)
            return false;
      return true;
    };
    ASSERT_TRUE(cluster.run_until(all_are_known, 30 * kNsPerSecond)) << "round " << round;
  }
}

TEST(Leaderless, HealthNamesTheUnreachableMembers) {  // kWarnAfterNs
  NodeHarness cluster(3);
  const uint64_t leader = cluster.wait_for_leader();
  const uint64_t last = leader % 3 + 1;
  for (uint64_t id = 1; id <= 3; ++id)
    if (id != last) cluster.kill(id);
  const auto health = [&] { return cluster.node(last).info().health; };
  cluster.run(9 * kNsPerSecond);
  EXPECT_TRUE(health().is_ok()) << health().text();
  cluster.run(4 * kNsPerSecond);
  EXPECT_EQ(health().code(), RAFTCS_ERR_NO_LEADER);
  for (uint64_t id = 1; id <= 3; ++id)
    EXPECT_EQ(
        health().text().find("member " + std::to_string(id) + " at tcp://") != std::string::npos,
        id != last)
        << health().text();
  cluster.start(leader);
  EXPECT_NE(cluster.wait_for_leader(), 0u);
  cluster.run(kNsPerSecond);
  EXPECT_TRUE(health().is_ok()) << health().text();
}

}  // namespace raftcs::test::TEST_FILE
