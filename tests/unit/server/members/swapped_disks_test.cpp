// Data directories that are put back, copied or empty, and correct moves that look like them.
#include <algorithm>
#include <memory>
#include <string>

#include "server/members/sole_founder.hpp"
#include "server/start/bootstrap.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class SwappedDisks : public MembershipTest {
 protected:
  void start_three(const NodeHarness::Adjust& adjust = nullptr) {
    cluster_.emplace(3, adjust);
    bind();
    c().run(kNsPerSecond);
    lead_ = leader();
    second_ = lead_ % 3 + 1;
    third_ = second_ % 3 + 1;
  }
  void grow_to(uint64_t count) {
    found(1);
    ASSERT_EQ(leader(), 1u);
    for (uint64_t id = 2; id <= count; ++id) {
      ASSERT_EQ(c().start_joiner(), id);
      must({addresses(one("add", id), id)});
      must({one("promote", id)});
    }
    bind();
  }
  void write(uint64_t commands) {
    TestClient client(c(), leader());
    ASSERT_TRUE(client.create(1, ++sessions_));
    for (uint64_t id = 1; id <= commands; ++id) {
      client.command(1, id);
      ASSERT_TRUE(c().run_until([&] { return client.all<wire::Response>().size() == id; },
                                5 * kNsPerSecond));
    }
    c().run(200 * kMs);
  }
  void put_back(uint64_t id, const sim::SimDisk& earlier) {
    c().kill(id);
    c().disk(id).put_back(earlier);
    c().start(id);
  }
  bool reports(uint64_t id, server::Trouble trouble) {
    return c().node(id).facts(c().now()).troubles[static_cast<size_t>(trouble)];
  }
  bool says(uint64_t id, const char* part) {
    return std::ranges::any_of(c().lines(id),
                               [&](const std::string& line) { return line.contains(part); });
  }
  wire::Welcome welcome_of(uint64_t id) {
    TestClient client(c(), id);
    client.send(wire::Hello());
    c().settle();
    return client.last<wire::Welcome>().value();
  }
  size_t members_named_by(uint64_t id) { return welcome_of(id).members.size(); }
  std::string recorded_address(uint64_t at, uint64_t id) {
    return raft::find_member(c().node(at).raft().membership(), NodeId(id))->peer_address;
  }

  uint64_t lead_ = 0, second_ = 0, third_ = 0, sessions_ = 0;
};

// --- put back -----------------------------------------------------------------------------------

TEST_F(SwappedDisks, LR_14_BothFollowersGetTheirLostEntriesFromTheSameLeader) {
  start_three();
  const auto second = c().disk(second_).clone(), third = c().disk(third_).clone();
  write(10);
  const Term term = c().node(lead_).raft().term();
  put_back(second_, *second);
  put_back(third_, *third);
  c().run(kNsPerSecond);
  EXPECT_EQ(c().node(lead_).raft().term(), term);
  for (const uint64_t id : {second_, third_}) {
    EXPECT_TRUE(says(id, "has lost entries"));
    EXPECT_EQ(status(id)["health"], "ok");
    EXPECT_EQ(c().ledger(id).ops.size(), 10u);
  }
}

TEST_F(SwappedDisks, LR_14_AMemberVotesAsIfItStillHadTheEntries) {
  start_three();
  const auto earlier = c().disk(second_).clone();
  c().kill(third_);
  write(10);
  put_back(second_, *earlier);
  ASSERT_TRUE(
      c().run_until([&] { return reports(second_, server::Trouble::lost_entries); }, kNsPerSecond));
  c().kill(lead_);
  c().start(third_);
  EXPECT_EQ(leader(), 0u) << "it would lack acknowledged commands";
  EXPECT_TRUE(reports(second_, server::Trouble::lost_entries));
  c().start(lead_);
  ASSERT_EQ(leader(), lead_);
  c().run(kNsPerSecond);
  EXPECT_EQ(c().ledger(second_).ops.size(), 10u);
}

TEST_F(SwappedDisks, LR_14_ASecondRollbackDuringTheRepairIsNoticedToo) {
  start_three([](server::Options& o) {
    o.append_bytes_max = 1;
    o.bounds.inflight_appends_max = 1;
  });
  const auto earlier = c().disk(second_).clone();
  const Index halfway = c().node(second_).raft().last_index() + 10;
  write(20);
  put_back(second_, *earlier);
  ASSERT_TRUE(c().run_until([&] { return c().node(second_).raft().last_index() >= halfway; },
                            kNsPerSecond));
  put_back(second_, *earlier);
  c().run(kNsPerSecond);
  EXPECT_EQ(c().ledger(second_).ops.size(), 20u);
}

// The hint of its refusal is then not below the leader's match.
TEST_F(SwappedDisks, LR_14_ALongerLogOfAnEarlierTermIsRepairedToo) {
  start_three([](server::Options& options) { options.bounds.pipelined_batches = 100; });
  TestClient client(c(), lead_);
  ASSERT_TRUE(client.create(1, 100));
  c().isolate(lead_);
  for (uint64_t id = 1; id <= 30; ++id) {
    client.command(1, id);
    c().run(5 * kMs);
  }
  const auto earlier = c().disk(lead_).clone();
  const Index earlier_last = c().node(lead_).raft().last_index();
  c().run(3 * kNsPerSecond);
  c().isolate(lead_, false);
  c().run(kNsPerSecond);
  ASSERT_LT(c().node(lead_).raft().last_index(), earlier_last);
  put_back(lead_, *earlier);
  c().run(kNsPerSecond);
  EXPECT_EQ(c().node(lead_).raft_status().last_term, c().node(leader()).raft().term());
}

// --- copies and moves ---------------------------------------------------------------------------

TEST_F(SwappedDisks, MB_13_ACopyOfEachMemberIsRefusedAndStaysOut) {
  start_three();
  const std::string address = recorded_address(lead_, second_);
  for (uint64_t id = 1; id <= 3; ++id) c().start_copy(id);
  c().run(kNsPerSecond);
  for (uint64_t copy = 4; copy <= 6; ++copy) {
    EXPECT_TRUE(reports(copy, server::Trouble::copy));
    EXPECT_FALSE(c().node(copy).facts(c().now()).needs_restart);
    EXPECT_TRUE(says(copy, "force-new-cluster"));
    EXPECT_EQ(status(copy - 3)["health"], "ok");
  }
  EXPECT_TRUE(says(lead_, "the copy is refused"));
  c().kill(second_);
  c().run(10 * kNsPerSecond);
  EXPECT_EQ(recorded_address(lead_, second_), address);
}

TEST_F(SwappedDisks, MB_13_ACopyOfTheOnlyVoterNeverLeadsItsLearner) {
  found(1);
  ASSERT_EQ(leader(), 1u);
  must({addresses(one("add", c().start_joiner()), 2)});
  bind();
  c().run(kNsPerSecond);
  const Term term = c().node(1).raft().term();
  const uint64_t copy = c().start_copy(1);
  c().run(5 * kNsPerSecond);
  EXPECT_TRUE(reports(copy, server::Trouble::copy));
  EXPECT_EQ(c().node(2).raft().term(), term);
}

TEST_F(SwappedDisks, MB_13_ACopyThatNoRefusalReachesIsIgnoredAndReported) {
  start_three();
  const Term term = c().node(lead_).raft().term();
  const uint64_t copy = c().start_copy(second_);
  wire::PeerEnvelope from_copy;
  c().loses = [&](uint64_t from, std::string_view frame) {
    wire::DecodeError error;
    const wire::PeerFrame decoded = wire::decode_peer_frame(Bytes::copy(frame), {}, &error).value();
    if (from == copy && decoded.envelope.to == NodeId(lead_)) from_copy = decoded.envelope;
    const auto* contact = std::get_if<wire::PeerContact>(&decoded.body);
    return contact != nullptr && contact->reason == wire::ContactReason::is_copy;
  };
  c().run(15 * kNsPerSecond);
  EXPECT_TRUE(reports(lead_, server::Trouble::copied));
  // Other copies have elected it.
  const raft::Message heartbeat{from_copy.from, from_copy.to, Term(term.value + 5),
                                raft::AppendRequest()};
  c().node(lead_).peer_frame(wire::encode_peer_frame(from_copy, {heartbeat}), c().now());
  c().run(kNsPerSecond);
  EXPECT_EQ(c().node(lead_).raft().term(), term);
  c().kill(copy);
  c().run(30 * kNsPerSecond);
  EXPECT_EQ(status(lead_)["health"], "ok");
  c().loses = nullptr;
}

// A cloned machine has the original's settings, and all answers go to the original.
TEST_F(SwappedDisks, MB_14_AMemberNamesNoOthersUntilItGetsAMessage) {
  start_three();
  c().kill(second_);
  c().isolate(second_);
  c().start(second_);
  c().run(5 * kNsPerSecond);
  EXPECT_EQ(members_named_by(second_), 0u);
  c().isolate(second_, false);
  c().run(kNsPerSecond);
  c().isolate(second_);
  c().run(5 * kNsPerSecond);
  EXPECT_EQ(members_named_by(second_), 3u);
}

TEST_F(SwappedDisks, MB_14_ACopyNamesNoMembersToClients) {
  start_three();
  const uint64_t copy = c().start_copy(second_);
  c().isolate(copy);
  EXPECT_EQ(members_named_by(copy), 0u);
  c().isolate(copy, false);
  c().run(kNsPerSecond);
  EXPECT_EQ(members_named_by(copy), 0u);
  EXPECT_EQ(status(copy)["members"], json::array());
  EXPECT_EQ(members_named_by(second_), 3u);
}

// The cut-off member asks the old machine, which has started again.
TEST_F(SwappedDisks, AMemberThatMissedAMoveRefusesNeitherItsMemberNorStaysBehind) {
  start_three();
  c().isolate(third_);
  c().kill(second_);
  const uint64_t moved = c().start_copy(second_);
  c().run(5 * kNsPerSecond);
  ASSERT_EQ(recorded_address(lead_, second_), c().options(moved).peer_advertise);
  c().isolate(lead_);
  c().isolate(third_, false);
  // The two would otherwise be a majority of the configuration that they know.
  c().loses = [&](uint64_t from, std::string_view frame) {
    wire::DecodeError error;
    return from == second_ &&
           std::holds_alternative<wire::RaftMessages>(
               wire::decode_peer_frame(Bytes::copy(frame), {}, &error).value().body);
  };
  c().start(second_);
  c().run(3 * kNsPerSecond);
  c().isolate(lead_, false);
  c().run(10 * kNsPerSecond);
  EXPECT_EQ(status(moved)["health"], "ok");
  EXPECT_TRUE(reports(second_, server::Trouble::copy));
  EXPECT_EQ(recorded_address(third_, second_), c().options(moved).peer_advertise);
}

TEST_F(SwappedDisks, MB_15_TwoMembersMoveAtOnceAndOneOfThemLeads) {
  start_three();
  c().kill(second_);
  write(1);
  c().isolate(second_);
  c().start(second_);  // it lacks an entry, so a member that has moved must lead
  for (const uint64_t id : {lead_, third_}) {
    c().kill(id);
    c().options(id).peer_advertise = "tcp://10.0.1." + std::to_string(id) + ":7101";
    c().start(id);
  }
  c().isolate(second_, false);
  c().run(15 * kNsPerSecond);
  ASSERT_NE(leader(), second_);
  for (uint64_t at = 1; at <= 3; ++at)
    for (const uint64_t id : {lead_, third_})
      EXPECT_EQ(recorded_address(at, id), c().options(id).peer_advertise) << at;
}

// Behind NAT, a member works at its recorded address, and not at the one that it announces.
TEST_F(SwappedDisks, MB_15_AnAddressWithoutAnAnswerIsNotPassedOn) {
  start_three();
  const std::string address = recorded_address(lead_, third_);
  wire::PeerEnvelope envelope{{}, NodeId(third_), NodeId(second_), {}};
  ASSERT_TRUE(Uuid::parse(status(third_)["cluster"].get<std::string>(), &envelope.cluster));
  ASSERT_TRUE(Uuid::parse(status(third_)["incarnation"].get<std::string>(), &envelope.incarnation));
  const wire::PeerContact hello{"tcp://10.0.9.9:7101", wire::ContactReason::hello, Index(60'000),
                                ""};
  for (int i = 0; i < 2; ++i) {
    c().node(second_).peer_frame(wire::encode_peer_contact(envelope, hello), c().now());
    c().run(5 * kNsPerSecond);
  }
  ASSERT_TRUE(says(second_, "is at tcp://10.0.9.9:7101 now"));
  c().kill(third_);
  c().run(10 * kNsPerSecond);
  EXPECT_EQ(recorded_address(lead_, third_), address);
}

// --- the first member of a cluster that has grown -----------------------------------------------

class WipedFounder : public SwappedDisks {
 protected:
  // Whether a frame of the next seconds would make the empty node join.
  bool is_called(const server::Options& options) {
    const Uuid cluster = *server::founded_cluster(options, Uuid());
    bool called = false;
    c().loses = [&](uint64_t, std::string_view frame) {
      called = called || server::call_to_founder(Bytes::copy(frame), options.id, cluster);
      return false;
    };
    c().run(3 * kNsPerSecond);
    c().loses = nullptr;
    return called;
  }
  server::Options without_list() {
    server::Options options = c().options(1);
    options.cluster.clear();
    return options;
  }
};

TEST_F(WipedFounder, RC_11_IsCalledByALeader) {
  grow_to(3);
  c().kill(1);
  EXPECT_TRUE(is_called(without_list()));
  server::Options other = without_list();
  other.id = NodeId(9);
  EXPECT_FALSE(is_called(other));
}

TEST_F(WipedFounder, RC_11_IsCalledWithoutALeaderOnlyByMembersOfTheClusterIdThatItWouldGet) {
  grow_to(2);
  c().kill(1);
  c().run(2 * kNsPerSecond);
  EXPECT_FALSE(is_called(without_list()));
  EXPECT_TRUE(is_called(c().options(1)));
}

TEST_F(WipedFounder, RC_11_LeavesServiceAfterALaterCall) {
  for (const bool has_list : {false, true}) {
    grow_to(3);
    if (!has_list) c().options(1) = without_list();
    c().isolate(1);
    lose_disks({1});
    c().run(3 * kNsPerSecond);
    ASSERT_TRUE(c().node(1).serving());
    c().isolate(1, false);
    c().run(200 * kMs);
    EXPECT_FALSE(c().node(1).serving());
    EXPECT_TRUE(reports(1, server::Trouble::second_cluster));
    EXPECT_TRUE(says(1, "empty its data directory"));
    EXPECT_EQ(welcome_of(1).cluster, welcome_of(2).cluster);  // a client goes on to the others
    EXPECT_NE(leader(), 0u);
  }
}

TEST_F(WipedFounder, RC_11_LeavesServiceWhenALeaderlessMemberOfItsClusterIdRefusesItsDisk) {
  grow_to(2);
  lose_disks({1});
  c().run(3 * kNsPerSecond);
  EXPECT_TRUE(reports(1, server::Trouble::second_cluster));
}

TEST_F(WipedFounder, KeepsServingAnotherClusterIdBesideMembersWithoutALeader) {
  grow_to(2);
  c().options(1) = without_list();
  lose_disks({1});
  c().run(5 * kNsPerSecond);
  EXPECT_TRUE(c().node(1).serving());
}

TEST_F(WipedFounder, AMemberThatIsLeftAloneByItsLeaderKeepsServing) {
  grow_to(2);
  ASSERT_TRUE(c().admin(1, "transfer", R"({"to":2})").status.is_ok());
  must({one("remove", 2)});
  c().run(3 * kNsPerSecond);
  EXPECT_TRUE(c().node(1).serving());
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
