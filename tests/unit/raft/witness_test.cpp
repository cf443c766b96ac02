// A voter that stores only a log position (witness.cpp): what a leader sends it, and what it keeps.
#include "catalogue_fixture.hpp"
#include "raft/quorum.hpp"

namespace raftcs::raft::TEST_FILE {
namespace {

Membership two_and_a_witness() {
  Membership m = three();
  m.members.back().witness = true;
  return m;
}

// Runs node 1 or node 3 of a cluster with the data members 1 and 2 and the witness 3.
class WitnessTest : public Catalogue {
 protected:
  void boot_as(uint64_t id, uint64_t position = 1, uint64_t term = 1) {
    options_ = Options();
    options_.id = NodeId(id);
    options_.witness = id == 3;
    BootImage image;
    image.hard_state.term = Term(term);
    SnapshotMeta meta = snapshot_meta(position, term);
    meta.membership = two_and_a_witness();
    if (id == 3) image.snapshot = meta;
    if (id != 3) image.entries = {config_entry(1, 1, two_and_a_witness())};
    node_.emplace(options_, std::move(image), now_);
    node_->set_invariant_checks(true);
    flush();
  }
  void lead_with_both() {
    boot_as(1);
    lead();
    get(2, 2, ack(2));
    get(3, 2, SnapshotChunkResponse{Index(1), true, 0});
  }
  Effects write() {
    EXPECT_EQ(node_->propose(Bytes::copy("x"), now_, nullptr, nullptr), Refusal::none);
    return flush();
  }
  // Lets time pass while the witness answers heartbeats. Returns the last position sent to it.
  std::optional<SnapshotChunk> wait(DurationNs time) {
    std::optional<SnapshotChunk> told;
    for (const Mono end = now_ + time; now_ < end;) {
      now_ = now_ + options_.heartbeat_ns;
      node_->tick(now_);
      for (const Outgoing& o : flush().messages)
        if (const auto* chunk = std::get_if<SnapshotChunk>(&o.message.body)) told = *chunk;
      get(3, 2, ack(0));
    }
    return told;
  }
  Effects tell(uint64_t index, uint64_t term) {
    SnapshotMeta meta = snapshot_meta(index, term);
    meta.membership = two_and_a_witness();
    return get(1, term, SnapshotChunk{meta, 0, Bytes(), true});
  }
};

// --- the leader -------------------------------------------------------------------------

// A witness of an earlier release cannot decode a configuration with a lease.
TEST_F(WitnessTest, APositionOmitsTheLease) {
  lead_with_both();
  persist();
  Membership leased = two_and_a_witness();
  leased.lease_ns = 200 * kNsPerMs;
  ASSERT_EQ(node_->propose_membership(leased, now_, nullptr, nullptr), Refusal::none);
  flush();
  persist();
  const auto told = wait(kSecond + options_.heartbeat_ns);
  ASSERT_TRUE(told);
  EXPECT_EQ(told->meta.index, Index(3));
  EXPECT_EQ(told->meta.membership, two_and_a_witness());
}

TEST_F(WitnessTest, WT_01_ThePositionIsSentAfterTheDataMemberTimesOut) {
  lead_with_both();
  write();
  persist();
  EXPECT_FALSE(only<SnapshotChunk>(flush()));
  EXPECT_FALSE(wait(kSecond - options_.heartbeat_ns));
  EXPECT_EQ(status().commit, Index(2));
  const auto told = wait(2 * options_.heartbeat_ns);
  ASSERT_TRUE(told);
  EXPECT_EQ(told->meta.index, Index(3));
  EXPECT_EQ(told->meta.term, Term(2));
  EXPECT_EQ(told->meta.size, 0u);
  get(3, 2, SnapshotChunkResponse{Index(3), true, 0});
  EXPECT_EQ(status().commit, Index(3));
}

TEST_F(WitnessTest, WT_02_OnlyAPositionDurableOnTheLeaderIsSent) {
  lead_with_both();
  write();
  EXPECT_FALSE(wait(3 * kSecond)) << "its own disk does not have it";
  persist();
  EXPECT_TRUE(only<SnapshotChunk>(flush()));
}

TEST_F(WitnessTest, WT_03_UpdatesStopWhenTheDataMemberKeepsPace) {
  lead_with_both();
  write();
  persist();
  ASSERT_TRUE(wait(2 * kSecond));
  get(3, 2, SnapshotChunkResponse{Index(3), true, 0});
  write();
  persist();
  EXPECT_TRUE(only<SnapshotChunk>(flush())) << "at once, while the other one is away";
  get(3, 2, SnapshotChunkResponse{Index(4), true, 0});
  get(2, 2, ack(4));
  write();
  persist();
  EXPECT_FALSE(only<SnapshotChunk>(flush()));
}

// A witness that does not acknowledge gets one position per election timeout.
TEST_F(WitnessTest, WT_03_ASlowWitnessIsNotFlooded) {
  lead_with_both();
  write();
  persist();
  ASSERT_TRUE(wait(kSecond + options_.heartbeat_ns));
  write();
  persist();
  EXPECT_FALSE(only<SnapshotChunk>(flush()));
  const auto again = wait(options_.election_timeout_ns);
  ASSERT_TRUE(again);
  EXPECT_EQ(again->meta.index, Index(4));
}

TEST_F(WitnessTest, MB_07_ItGetsTheConfigurationWhenThatIsCommitted) {
  boot_as(1);
  lead();
  const Effects e = get(2, 2, ack(2));
  const auto* told = only<SnapshotChunk>(e);
  ASSERT_TRUE(told);
  EXPECT_EQ(told->meta.index, Index(1));
  EXPECT_EQ(told->meta.membership, two_and_a_witness());
}

TEST_F(WitnessTest, WT_04_AMinorityMayFailOnlyWhenDataMembersReachTheWitnessPosition) {
  lead_with_both();
  EXPECT_TRUE(status().minority_may_fail);
  write();
  persist();
  flush();
  EXPECT_TRUE(status().minority_may_fail) << "nobody was told that this entry is there";
  wait(2 * kSecond);
  get(3, 2, SnapshotChunkResponse{Index(3), true, 0});
  EXPECT_FALSE(status().minority_may_fail);
  write();
  persist();
  EXPECT_EQ(only<SnapshotChunk>(flush())->meta.index, Index(4));
  get(2, 2, ack(3));
  EXPECT_FALSE(status().minority_may_fail) << "it keeps pace, but the witness would refuse it";
  get(2, 2, ack(4));
  EXPECT_TRUE(status().minority_may_fail);
}

// A witness gets no position before its incarnation is recorded, so no change that needs its vote
// may start until then.
TEST_F(WitnessTest, MB_08_VoterChangesWaitUntilTheWitnessIncarnationIsRecorded) {
  Membership members = two_and_a_witness();
  for (uint8_t id : {1, 2}) members.members[id - 1u].incarnation.bytes[0] = id;
  options_ = Options();
  options_.id = NodeId(1);
  options_.incarnation = members.members[0].incarnation;
  BootImage image;
  image.hard_state.term = Term(1);
  image.entries = {config_entry(1, 1, members)};
  node_.emplace(options_, std::move(image), now_);
  lead();
  get(2, 2, ack(2));
  get(3, 2, SnapshotChunkResponse{Index(1), true, 0});
  EXPECT_FALSE(status().minority_may_fail);
  Membership next = members;
  next.members.erase(next.members.begin() + 1);
  const auto propose = [&] { return node_->propose_membership(next, now_, nullptr, nullptr); };
  EXPECT_EQ(propose(), Refusal::membership_pending);
  members.members[2].incarnation.bytes[0] = 3;
  ASSERT_EQ(node_->propose_membership(members, now_, nullptr, nullptr), Refusal::none);
  flush();
  persist();
  get(2, 2, ack(3));
  ASSERT_EQ(status().commit, Index(3));
  next.members[1].incarnation.bytes[0] = 3;
  EXPECT_EQ(propose(), Refusal::membership_pending) << "it votes only when it knows its name";
  get(3, 2, SnapshotChunkResponse{Index(3), true, 0});
  EXPECT_TRUE(status().minority_may_fail);
  EXPECT_EQ(propose(), Refusal::none);
}

TEST_F(WitnessTest, WT_01_AReplacedWitnessGetsNoUncommittedPosition) {
  lead_with_both();
  const auto change_to = [this](const Membership& members) {
    ASSERT_EQ(node_->propose_membership(members, now_, nullptr, nullptr), Refusal::none);
    flush();
    persist();
    get(2, 2, ack(status().last.value));
  };
  Membership members = two_and_a_witness();
  Member successor = members.members.back();
  successor.id = NodeId(4);
  members.members.pop_back();
  change_to(members);
  members.members.push_back(successor);
  change_to(members);
  write();
  persist();
  Index told_removed, told_successor;
  for (const Mono end = now_ + 3 * kSecond; now_ < end;) {
    now_ = now_ + options_.heartbeat_ns;
    node_->tick(now_);
    for (const Outgoing& o : flush().messages)
      if (const auto* chunk = std::get_if<SnapshotChunk>(&o.message.body))
        (o.message.to == successor.id ? told_successor : told_removed) = chunk->meta.index;
    get(4, 2, ack(0));
  }
  EXPECT_EQ(told_successor, Index(5));
  EXPECT_EQ(told_removed, Index(4));
}

TEST_F(WitnessTest, LT_03_LeadershipIsNotHandedToIt) {
  lead_with_both();
  EXPECT_EQ(node_->transfer_leadership(NodeId(3), now_), Refusal::invalid);
}

// --- the witness ------------------------------------------------------------------------

TEST_F(WitnessTest, PS_01_ItConfirmsAPositionThatIsDurable) {
  boot_as(3);
  Effects e = tell(5, 2);
  ASSERT_TRUE(e.reset_log);
  EXPECT_EQ(e.reset_log->index, Index(5));
  EXPECT_FALSE(e.restore || e.compact_to) << "there is no state and no log";
  ASSERT_TRUE(only<SnapshotChunkResponse>(e));
  EXPECT_EQ(e.messages.front().after_write, e.write_seq);
  const uint64_t write = e.write_seq;
  e = tell(5, 2);
  EXPECT_EQ(e.write_seq, 0u);
  EXPECT_EQ(e.messages.front().after_write, write) << "asked again while it is being written";
  persist();
  EXPECT_EQ(tell(5, 2).messages.front().after_write, 0u);
}

TEST_F(WitnessTest, SN_01_AnOlderPositionReplacesNothing) {
  boot_as(3, 5, 2);
  const Effects e = tell(4, 2);
  EXPECT_EQ(e.write_seq, 0u);
  EXPECT_TRUE(only<SnapshotChunkResponse>(e)->installed);
  EXPECT_EQ(status().last, Index(5));
}

TEST_F(WitnessTest, EL_10_ItComparesCandidatesByItsPosition) {
  boot_as(3, 5, 2);
  now_ = now_ + kSecond;
  EXPECT_FALSE(
      only<VoteResponse>(get(2, 3, VoteRequest{false, false, Index(4), Term(2)}))->granted);
  EXPECT_TRUE(only<VoteResponse>(get(1, 4, VoteRequest{false, false, Index(5), Term(2)}))->granted);
}

TEST_F(WitnessTest, S17_ItNeverLeadsAndTakesNoEntries) {
  boot_as(3);
  for (int i = 0; i < 5; ++i) EXPECT_TRUE(tick_election().messages.empty());
  get(1, 2, append(0, 0, 0));
  EXPECT_TRUE(get(1, 2, TimeoutNow{}).messages.empty());
  EXPECT_TRUE(get(1, 2, append(1, 1, 1, {entry(2, 2)})).messages.empty());
  EXPECT_EQ(status().last, Index(1));
}

// --- configurations ---------------------------------------------------------------------

TEST(WitnessMembership, SurvivesEncodingAndDecoding) {
  const Membership m = two_and_a_witness();
  EXPECT_EQ(*decode_membership(encode_membership(m)), m);
  EXPECT_EQ(encode_membership(m)[0], 4);
  EXPECT_EQ(encode_membership(three())[0], 1) << "others stay readable to earlier releases";
}

TEST(WitnessMembership, AllowsOneWitnessAndRequiresADataMember) {
  Membership two = three();
  two.members.pop_back();
  EXPECT_TRUE(is_valid_change(two, two_and_a_witness()));
  EXPECT_TRUE(is_valid_change(two_and_a_witness(), two));
  EXPECT_FALSE(is_valid_change(three(), two_and_a_witness())) << "it is removed first";
  Membership second = two_and_a_witness();
  second.members.push_back(second.members.back());
  second.members.back().id = NodeId(4);
  EXPECT_FALSE(is_valid_change(two_and_a_witness(), second));
  Membership alone = two_and_a_witness();
  alone.members.erase(alone.members.begin(), alone.members.begin() + 2);
  Membership one_and_a_witness = two_and_a_witness();
  one_and_a_witness.members.erase(one_and_a_witness.members.begin());
  EXPECT_FALSE(is_valid_change(one_and_a_witness, alone));
}

}  // namespace
}  // namespace raftcs::raft::TEST_FILE
