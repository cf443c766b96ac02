// Voters that a commit does not need get their entries in batches (spares.cpp).
#include <map>
#include <set>

#include "catalogue_fixture.hpp"

namespace raftcs::raft::TEST_FILE {
namespace {

constexpr DurationNs kIntervalNs = 5 * kNsPerMs;

using Sent = std::map<uint64_t, size_t>;  // entries by follower

Sent entries_of(const Effects& effects) {
  Sent sent;
  for (const Outgoing& o : effects.messages) {
    const auto* append = std::get_if<AppendRequest>(&o.message.body);
    if (append != nullptr && !append->entries.empty())
      sent[o.message.to.value] += append->entries.size();
  }
  return sent;
}

using Asked = std::set<uint64_t>;

Asked receivers_of(const Effects& effects) {
  Asked asked;
  for (const Outgoing& o : effects.messages) asked.insert(o.message.to.value);
  return asked;
}

class SparesTest : public Catalogue {
 protected:
  // Makes node 1 the leader. All members have entry 3, and node 2 acknowledged it first.
  void begin(const Membership& members = three()) {
    options_.spare_interval_ns = kIntervalNs;
    BootImage image;
    image.hard_state.term = Term(1);
    image.entries = {config_entry(1, 1, members)};
    node_.emplace(options_, std::move(image), now_);
    node_->set_invariant_checks(true);
    tick_election();
    for (const bool is_pre_vote : {true, false}) {
      for (const uint64_t id : {2, 3}) get(id, 2, VoteResponse{is_pre_vote, true, Term(2)});
      persist();
    }
    flush();
    ASSERT_EQ(node_->role(), Role::leader);
    persist();
    for (uint64_t id = 2; id <= members.members.size(); ++id) get(id, 2, ack(2));
    ASSERT_EQ(write().size(), members.members.size() - 1);
    persist();
    for (uint64_t id = 2; id <= members.members.size(); ++id) get(id, 2, ack(3));
  }
  Sent write() {
    EXPECT_EQ(node_->propose(Bytes::copy("x"), now_, nullptr, nullptr), Refusal::none);
    return entries_of(flush());
  }
  Asked read() {
    node_->read_index(1, now_);
    return receivers_of(flush());
  }
  // Runs until all members know the commit index.
  void settle() {
    now_ = now_ + kNsPerMs;
    flush();
    get(2, 2, ack(3));
    get(3, 2, ack(3));
  }
  Sent at_the_deadline() { return entries_of(tick_election()); }
};

Membership with(uint64_t voters, uint64_t learners) {
  Membership m;
  for (uint64_t id = 1; id <= voters + learners; ++id) {
    Member member;
    member.id = NodeId(id);
    member.role = id <= voters ? MemberRole::voter : MemberRole::learner;
    m.members.push_back(member);
  }
  return m;
}

TEST_F(SparesTest, OneAppendCarriesTheEntriesOfAnInterval) {
  begin();
  const Mono begun = now_;
  for (uint64_t index = 4; index < 8; ++index) {
    now_ = now_ + kNsPerMs;
    EXPECT_EQ(write(), (Sent{{2, 1}}));
    persist();
    get(2, 2, ack(index));
    EXPECT_EQ(status().commit, Index(index));
  }
  EXPECT_EQ(at_the_deadline(), (Sent{{3, 4}}));
  EXPECT_EQ(now_, begun + kIntervalNs);
}

TEST_F(SparesTest, SteadyWritesCarryTheCommitIndexAndNeedNoNotice) {
  options_.commit_notice_delay_ns = 3 * kNsPerMs;
  begin();
  for (uint64_t index = 4; index < 20; ++index) {
    now_ = now_ + kNsPerMs / 2;
    write();
    persist();
    now_ = now_ + kNsPerMs / 2;
    const Effects committed = get(2, 2, ack(index));
    EXPECT_FALSE(receivers_of(committed).contains(2)) << index;
  }
}

TEST_F(SparesTest, WritesThatAreFarApartDoNotWait) {
  begin();
  now_ = now_ + kIntervalNs;
  EXPECT_EQ(write(), (Sent{{2, 1}, {3, 1}}));
}

TEST_F(SparesTest, ASpareTakesThePlaceOfOneThatStalls) {
  begin();
  const Mono begun = now_;
  EXPECT_EQ(write(), (Sent{{2, 1}}));
  persist();
  EXPECT_EQ(at_the_deadline(), (Sent{{3, 1}}));
  get(3, 2, ack(4));
  EXPECT_EQ(status().commit, Index(4));
  EXPECT_EQ(now_, begun + kIntervalNs);
  EXPECT_TRUE(write().contains(3));
  EXPECT_EQ(write(), (Sent{{3, 1}}));
}

TEST_F(SparesTest, NobodyIsSpareWhileTheLeadersDiskIsTheSlowest) {
  begin();
  now_ = now_ + kIntervalNs;
  write();
  get(2, 2, ack(4));
  get(3, 2, ack(4));
  ASSERT_EQ(status().commit, Index(4));
  EXPECT_EQ(write(), (Sent{{2, 1}, {3, 1}}));
  persist();
  get(3, 2, ack(5));
  EXPECT_EQ(write(), (Sent{{3, 1}}));
}

TEST_F(SparesTest, AReadRoundGoesOnlyToTheVotersThatTheQuorumNeeds) {
  begin();
  settle();
  EXPECT_EQ(read(), Asked{2});
  EXPECT_EQ(get(2, 2, ack(3, 1)).reads_ready.size(), 1u);
  EXPECT_EQ(receivers_of(tick_election()), Asked{}) << "nothing waits";
}

TEST_F(SparesTest, OnlyTheFirstReadWaitsForAVoterThatIsGone) {
  begin();
  settle();
  const Mono begun = now_;
  EXPECT_EQ(read(), Asked{2});
  EXPECT_TRUE(receivers_of(tick_election()).contains(3));
  EXPECT_EQ(now_, begun + kIntervalNs);
  EXPECT_EQ(get(3, 2, ack(3, 1)).reads_ready.size(), 1u);
  EXPECT_EQ(read(), (Asked{2, 3}));
}

TEST_F(SparesTest, AReaderOrTransferTargetGetsItsEntriesAtOnce) {
  begin();
  write();
  persist();
  get(2, 2, ack(4));
  node_->hurry(NodeId(3));
  EXPECT_EQ(entries_of(flush()), (Sent{{3, 1}}));
  node_->hurry(NodeId(3));
  EXPECT_EQ(receivers_of(flush()), Asked{}) << "it lacks nothing";
  write();
  ASSERT_EQ(node_->transfer_leadership(NodeId(3), now_), Refusal::none);
  EXPECT_EQ(entries_of(flush()), (Sent{{3, 1}}));
}

TEST_F(SparesTest, ALaggingSpareDoesNotWaitBetweenAppends) {
  options_.append_entries_max = options_.inflight_appends_max = 1;
  begin();
  for (int n = 0; n < 3; ++n) write();
  EXPECT_EQ(at_the_deadline(), (Sent{{3, 1}}));
  get(2, 2, ack(4));
  persist();
  EXPECT_EQ(entries_of(get(3, 2, ack(4))), (Sent{{3, 1}}));
}

TEST_F(SparesTest, TwoOfFiveVotersAreSparesAndALearnerNeverIs) {
  begin(with(5, 1));
  EXPECT_EQ(write(), (Sent{{2, 1}, {3, 1}, {6, 1}}));
  EXPECT_EQ(at_the_deadline(), (Sent{{4, 1}, {5, 1}}));
}

}  // namespace
}  // namespace raftcs::raft::TEST_FILE
