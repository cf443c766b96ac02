// connection_ended_test.cpp: losing the connection to the leader starts a pre-vote at once.
#include "catalogue_fixture.hpp"

namespace raftcs::raft::TEST_FILE {
namespace {

class ConnectionEnded : public Catalogue {
 protected:
  // Makes the node follow node 2 in term 2, with all writes durable.
  void follow() {
    get(2, 2, append(1, 1, 1));
    persist();
    flush();
  }
  DurationNs patience() { return node_->next_deadline() - now_; }
};

TEST_F(ConnectionEnded, LosingTheLeadersConnectionStartsAPreVoteAtOnce) {
  follow();
  EXPECT_GE(patience(), options_.election_timeout_ns);
  node_->connection_ended(NodeId(2), now_);
  EXPECT_LE(patience(), options_.election_timeout_ns / 32);
  const VoteRequest* asks = nullptr;
  const Effects effects = tick_election();
  for (const Outgoing& o : effects.messages)
    if (o.message.to == NodeId(3)) asks = std::get_if<VoteRequest>(&o.message.body);
  ASSERT_NE(asks, nullptr);
  EXPECT_TRUE(asks->pre_vote);
}

TEST_F(ConnectionEnded, OneBrokenConnectionDoesNotDeposeTheLeader) {
  follow();
  node_->connection_ended(NodeId(2), now_);
  tick_election();
  get(3, 2, VoteResponse{true, false, Term(3)});  // node 3 still hears the leader
  EXPECT_EQ(node_->term(), Term(2));
  get(2, 2, append(1, 1, 1));
  EXPECT_EQ(node_->leader(), NodeId(2));
  EXPECT_EQ(node_->role(), Role::follower);
  EXPECT_GE(patience(), options_.election_timeout_ns);
}

TEST_F(ConnectionEnded, AFollowerStillConnectedToTheLeaderRejectsPreVotes) {
  follow();
  const VoteRequest asks{true, false, Index(9), Term(2)};
  EXPECT_FALSE(only<VoteResponse>(get(3, 3, asks))->granted);
  node_->connection_ended(NodeId(3), now_);  // not the leader's
  EXPECT_FALSE(only<VoteResponse>(get(3, 3, asks))->granted);
  node_->connection_ended(NodeId(2), now_);
  EXPECT_TRUE(only<VoteResponse>(get(3, 3, asks))->granted);
}

TEST_F(ConnectionEnded, ANodeCampaignsAtOnceIfTheEarlierCandidateLacksEntries) {  // kMoments
  options_.id = NodeId(3);
  BootImage image;
  image.hard_state.term = Term(2);
  image.entries = {config_entry(1, 1, three()), entry(2, 2)};
  node_.emplace(options_, std::move(image), now_);
  get(2, 2, append(2, 2, 1));
  const VoteRequest behind{true, false, Index(1), Term(1)};
  const DurationNs usual = patience();
  get(1, 3, behind);
  EXPECT_EQ(patience(), usual) << "the leader is heard";

  node_->connection_ended(NodeId(2), now_);
  EXPECT_GT(patience(), options_.election_timeout_ns / 16) << "node 1 goes first";
  now_ = now_ + options_.election_timeout_ns / 64;
  EXPECT_FALSE(only<VoteResponse>(get(1, 3, behind))->granted);
  EXPECT_EQ(patience(), 0);
}

// Node 3 has lost its leader, node 2, and has asked for pre-votes.
class StandingBack : public ConnectionEnded {
 protected:
  void ask_after_losing_the_leader(const Membership& members) {
    options_.id = NodeId(3);
    BootImage image;
    image.hard_state.term = Term(2);
    image.entries = {config_entry(1, 1, members)};
    node_.emplace(options_, std::move(image), now_);
    get(2, 2, append(1, 1, 1));
    node_->connection_ended(NodeId(2), now_);
    tick_election();
    ASSERT_EQ(node_->role(), Role::pre_candidate);
  }
  bool grants_node_1() {
    return only<VoteResponse>(get(1, 3, VoteRequest{true, false, Index(1), Term(1)}))->granted;
  }
  Role role_after_a_grant() {
    get(1, 3, VoteResponse{true, true, Term(3)});
    return node_->role();
  }
};

TEST_F(StandingBack, AVoterThatGrantsALowerIdsPreVoteDoesNotCampaign) {
  ask_after_losing_the_leader(three());
  EXPECT_TRUE(grants_node_1());
  EXPECT_EQ(role_after_a_grant(), Role::follower);
}

TEST_F(StandingBack, NotForALowerPriority) {
  Membership members = three();
  members.members[0].priority = 99;
  ask_after_losing_the_leader(members);
  EXPECT_TRUE(grants_node_1());
  EXPECT_EQ(role_after_a_grant(), Role::candidate);
}

// Node 1 gets no replies, say, and asks for ever.
TEST_F(StandingBack, ALowerIdThatCannotWinDelaysTheOthersOnlyBriefly) {
  ask_after_losing_the_leader(three());
  EXPECT_TRUE(grants_node_1());
  EXPECT_LT(patience(), options_.election_timeout_ns * 2 / 3);
  tick_election();
  now_ = now_ + options_.election_timeout_ns / 2;
  EXPECT_TRUE(grants_node_1());
  EXPECT_EQ(role_after_a_grant(), Role::candidate);
}

// The node waits only as long as the write takes, not for an election timeout.
TEST_F(ConnectionEnded, ThePreVoteWaitsForPendingWrites) {
  follow();
  get(2, 2, append(1, 1, 1, {entry(2, 2, "x")}));
  node_->connection_ended(NodeId(2), now_);
  EXPECT_TRUE(tick_election().messages.empty());
  EXPECT_LE(patience(), options_.election_timeout_ns / 32);
  persist();
  EXPECT_FALSE(tick_election().messages.empty());
}

}  // namespace
}  // namespace raftcs::raft::TEST_FILE
