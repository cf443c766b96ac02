// lease_test.cpp: the rules of the leader lease, on one node with scripted messages.
#include "raft/lease.hpp"

#include "catalogue_fixture.hpp"

namespace raftcs::raft::TEST_FILE {
namespace {

constexpr DurationNs kLeaseNs = 200 * kNsPerMs, kWaitNs = 220 * kNsPerMs;
constexpr DurationNs kReadableNs = 183'333'334;

Membership leased(DurationNs lease_ns = kLeaseNs) {
  Membership membership = three();
  membership.lease_ns = lease_ns;
  return membership;
}

Uuid disk_of(uint8_t number) {
  Uuid disk;
  disk.bytes[0] = number;
  return disk;
}

class LeaderLease : public Catalogue {
 protected:
  LeaderLease() { restart(); }

  void restart() {
    BootImage image;
    image.hard_state.term = Term(1);
    image.entries = {config_entry(1, 1, leased())};
    node_.emplace(options_, std::move(image), now_);
    node_->set_invariant_checks(true);
  }

  void pass(DurationNs time_ns) {
    now_ = now_ + time_ns;
    flush();
  }

  // Node 3 leads term 2. This node has its first entry, and knows whether that is committed.
  void follow(bool is_committed = true) {
    get(3, 2, append(1, 1, is_committed ? 2 : 1, {entry(2, 2)}));
    persist();
    flush();
  }

  // Wins at once with the vote of node 2, which then stores the new term's entry.
  void win(DurationNs age_ns) {
    const uint64_t term = node_->term().value + 1;
    get(node_->leader().value, term - 1, TimeoutNow{});
    persist();
    get(2, term, VoteResponse{false, true, Term(term), age_ns});
    ASSERT_EQ(node_->role(), Role::leader);
    persist();
    get(2, term, ack(node_->last_index().value));
  }

  void lead_with_lease() {
    follow();
    pass(kSecond);
    win(kSecond);
    ASSERT_TRUE(node_->leader_ready());
    confirm(begin_round());
  }

  uint64_t begin_round() {
    node_->time_round(++token_, now_);
    for (const Outgoing& o : flush().messages)
      if (const auto* request = std::get_if<AppendRequest>(&o.message.body)) return request->round;
    ADD_FAILURE() << "no round was sent";
    return 0;
  }
  Effects confirm(uint64_t round) {
    return get(2, node_->term().value, ack(node_->commit_index().value, round));
  }

  bool reads_at_once() {
    node_->read_index(++token_, now_);
    const Effects effects = flush();
    return !effects.reads_ready.empty() && effects.reads_ready.back().token == token_;
  }

  DurationNs age_of_vote() {
    const uint64_t term = node_->term().value + 1;
    return only<VoteResponse>(get(2, term, VoteRequest{false, true, Index(9), Term(2)}))->age_ns;
  }

  Refusal set_lease(DurationNs lease_ns) {
    return node_->propose_membership(leased(lease_ns), now_, nullptr, nullptr);
  }

  uint64_t token_ = 0;
};

TEST_F(LeaderLease, LS_01_LastsFromWhenItsRoundWasSent) {
  lead_with_lease();
  pass(kLeaseNs);
  const Mono sent_at = now_;
  const uint64_t round = begin_round();
  pass(kLeaseNs / 2);
  EXPECT_FALSE(node_->lease().is_held);
  confirm(round);
  EXPECT_EQ(node_->lease().ends_at, sent_at + kReadableNs);
  pass(kReadableNs - kLeaseNs / 2 - 1);
  EXPECT_TRUE(reads_at_once());
  EXPECT_EQ(effects_.reads_ready.back().index, node_->commit_index());
  pass(1);
  EXPECT_FALSE(reads_at_once());
}

TEST_F(LeaderLease, LS_01_EndsBeforeTheWaitOfAWinnerWhoseClockIsAFifthFaster) {
  lead_with_lease();
  pass(kWaitNs * 5 / 6 + 1);
  EXPECT_FALSE(reads_at_once());
}

TEST_F(LeaderLease, LS_01_EndsDuringSystemSuspend) {
  node_->read_clock(Mono{50 * kSecond});
  lead_with_lease();
  EXPECT_TRUE(reads_at_once());
  node_->read_clock(Mono{50 * kSecond + kLeaseNs});
  EXPECT_FALSE(reads_at_once());
}

TEST_F(LeaderLease, LS_01_EndsBeforeALaterTermIsSent) {
  lead_with_lease();
  node_->receive({NodeId(2), NodeId(1), Term(4), VoteRequest{false, true, Index(9), Term(3)}},
                 now_);
  EXPECT_EQ(node_->lease().ends_at, Mono());
}

TEST_F(LeaderLease, HeartbeatsRenewIt) {
  lead_with_lease();
  for (int beat = 0; beat < 20; ++beat) {
    const Effects effects = tick_election();
    for (const Outgoing& o : effects.messages)
      if (o.message.to == NodeId(2)) confirm(std::get<AppendRequest>(o.message.body).round);
    EXPECT_TRUE(node_->lease().is_held);
  }
  EXPECT_TRUE(reads_at_once());
  EXPECT_TRUE(effects_.messages.empty());
}

TEST_F(LeaderLease, AReadRenewsItAfterHalfItsDuration) {
  lead_with_lease();
  pass(kLeaseNs / 2);
  EXPECT_TRUE(reads_at_once());
  EXPECT_FALSE(effects_.messages.empty());
  EXPECT_TRUE(reads_at_once());
  EXPECT_TRUE(effects_.messages.empty());
}

TEST_F(LeaderLease, ConfirmsEarlierReadsFirstButNoTimedRound) {
  lead_with_lease();
  pass(kLeaseNs);
  const uint64_t round = begin_round();
  EXPECT_FALSE(reads_at_once());
  const uint64_t waiting = token_;
  begin_round();
  EXPECT_EQ(confirm(round).reads_ready.size(), 1u);
  EXPECT_TRUE(reads_at_once());
  ASSERT_EQ(effects_.reads_ready.size(), 2u);
  EXPECT_EQ(effects_.reads_ready.front().token, waiting);
}

TEST_F(LeaderLease, LS_02_AVoteReportsItsAgeAfterTheConnectionHasClosed) {
  pass(kSecond);
  follow();
  pass(30 * kNsPerMs);
  node_->connection_ended(NodeId(3), now_);
  EXPECT_EQ(age_of_vote(), 30 * kNsPerMs);
}

TEST_F(LeaderLease, LS_02_ARefusedAppendAndAStartCountAsContact) {
  pass(7 * kNsPerMs);
  EXPECT_EQ(age_of_vote(), 7 * kNsPerMs);
  pass(kSecond);
  EXPECT_FALSE(only<AppendResponse>(get(3, 3, append(5, 2, 1)))->success);
  pass(9 * kNsPerMs);
  EXPECT_EQ(age_of_vote(), 9 * kNsPerMs);
}

TEST_F(LeaderLease, LS_03_TheWinnerWaitsForTheYoungestVote) {
  for (const bool is_own : {true, false}) {
    restart();
    follow();
    pass(is_own ? 20 * kNsPerMs : kSecond);
    win(is_own ? kSecond : 20 * kNsPerMs);
    EXPECT_TRUE(node_->lease().is_waiting);
    pass(kWaitNs - 20 * kNsPerMs - 1);
    EXPECT_FALSE(reads_at_once());
    EXPECT_EQ(node_->commit_index(), Index(2));
    pass(1);
    EXPECT_EQ(node_->commit_index(), Index(3));
  }
}

TEST_F(LeaderLease, LS_03_TheEndOfTheWaitIsADeadline) {
  follow();
  pass(kSecond);
  win(kWaitNs - kNsPerMs);
  EXPECT_EQ(node_->next_deadline(), now_ + kNsPerMs);
}

TEST_F(LeaderLease, LS_04_IsShortenedAtOnceAndLengthenedWhenCommitted) {
  lead_with_lease();
  const Mono begins_at = now_;
  ASSERT_EQ(set_lease(kLeaseNs / 2), Refusal::none);
  EXPECT_EQ(node_->lease().ends_at, begins_at + kReadableNs / 2);
  EXPECT_EQ(set_lease(kLeaseNs), Refusal::membership_pending);
  for (const DurationNs next_ns : {kLeaseNs, DurationNs{0}}) {
    EXPECT_EQ(node_->lease().ends_at, begins_at + kReadableNs / 2);
    flush();
    persist();
    get(2, 3, ack(node_->last_index().value));
    EXPECT_EQ(node_->lease().ends_at, begins_at + readable_ns(node_->membership().lease_ns));
    ASSERT_EQ(set_lease(next_ns), Refusal::none);
  }
  EXPECT_FALSE(reads_at_once());
}

TEST_F(LeaderLease, LS_05_TheWaitEndsWhenTheOnlyHolderSendsALaterTerm) {
  follow();
  win(0);
  get(3, 4, VoteRequest{true, false, Index(2), Term(2)});
  node_->receive({NodeId(3), NodeId(1), Term(3), ack(0)}, now_, disk_of(2));
  flush();
  EXPECT_FALSE(node_->leader_ready()) << "a pre-vote or another incarnation has ended the wait";
  get(3, 3, VoteResponse{false, true, Term(3)});
  EXPECT_TRUE(node_->leader_ready());
}

TEST_F(LeaderLease, LS_05_TheWaitRunsOutIfAnEarlierLeaderMayHaveALease) {
  follow(false);
  win(0);
  get(3, 3, VoteResponse{false, true, Term(3)});
  EXPECT_FALSE(node_->leader_ready());
  pass(kWaitNs);
  EXPECT_TRUE(node_->leader_ready());
}

TEST_F(LeaderLease, LS_05_TheLastLeaderMustBeThatOfTheLastEntry) {
  follow();
  get(2, 3, append(2, 2, 2));
  persist();
  win(0);
  EXPECT_FALSE(node_->leader_ready());
}

TEST_F(LeaderLease, OnlyANewDurationIsLimitedByTheElectionTimeout) {
  options_.election_timeout_ns = kLeaseNs / 2;
  restart();
  lead_with_lease();
  EXPECT_EQ(set_lease(kLeaseNs / 2 + 1), Refusal::invalid);
  EXPECT_EQ(set_lease(kLeaseNs), Refusal::none);
}

TEST(LeaseFormat, IsWrittenOnlyWhileALeaseIsSet) {
  EXPECT_EQ(encode_membership(leased(0)).data()[0], 1);
  const Bytes bytes = encode_membership(leased());
  EXPECT_EQ(bytes.data()[0], 5);
  EXPECT_EQ(*decode_membership(bytes), leased());
  EXPECT_FALSE(decode_membership(bytes.slice(0, bytes.size() - 1)).is_ok());
  EXPECT_FALSE(decode_membership(encode_membership(leased(kLeaseMaxNs + 1))).is_ok());
}

// This sample stays for good.
TEST(LeaseFormat, ReadsFormat5) {
  const std::string stored = std::string("\x05\x00\x01\x07\x01p\x01q", 8) +
                             std::string(16, '\x2a') +
                             std::string("\x01\x00\x64\x00\x00\x80\x84\xaf\x5f", 9);
  const Result<Membership> read = decode_membership(Bytes::copy(stored));
  ASSERT_TRUE(read.is_ok());
  EXPECT_EQ(read->lease_ns, kLeaseNs);
  ASSERT_EQ(read->members.size(), 1u);
  EXPECT_EQ(read->members[0].id, NodeId(7));
  EXPECT_EQ(encode_membership(*read).str(), stored);
}

}  // namespace
}  // namespace raftcs::raft::TEST_FILE
