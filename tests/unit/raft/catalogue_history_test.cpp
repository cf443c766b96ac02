// Catalogue rules: committed entries are never revoked, and the first leader records the members'
// incarnations.
#include "catalogue_fixture.hpp"

namespace raftcs::raft::TEST_FILE {
namespace {

Uuid disk(uint8_t n) {
  Uuid id;
  id.bytes.fill(n);
  return id;
}

class History : public Catalogue {
 protected:
  // Restarts with entries of term 2 up to `last`, which are known to be committed up to `commit`.
  void restart(uint64_t last, uint64_t commit, const Membership& membership = three()) {
    BootImage image;
    image.hard_state = {Term(2), NodeId(1)};
    image.commit = Index(commit);
    image.entries.push_back(config_entry(1, 1, three()));
    image.entries.push_back(config_entry(2, 2, membership));
    for (uint64_t i = 3; i <= last; ++i) image.entries.push_back(entry(i, 2));
    options_.id = NodeId(1);
    node_.emplace(options_, std::move(image), now_);
    node_->set_invariant_checks(true);
  }
};

TEST_F(History, CM_04_TheCommitIndexIsPersistedWithTheNextEntries) {
  Effects e = get(2, 1, append(1, 1, 1, {entry(2, 1)}));
  EXPECT_EQ(e.commit, Index(1));
  persist();
  e = get(2, 1, append(2, 1, 2));
  EXPECT_EQ(e.write_seq, 0u) << "it is not worth a write of its own";
  e = get(2, 1, append(2, 1, 2, {entry(3, 1)}));
  EXPECT_EQ(e.commit, Index(2));
}

TEST_F(History, CM_04_ARestartedNodeAppliesWhatItKnowsToBeCommitted) {
  restart(9, 6);
  const Effects e = flush();
  EXPECT_EQ(node_->commit_index(), Index(6));
  ASSERT_EQ(e.apply.size(), 6u);
  EXPECT_EQ(e.apply.back().index, Index(6));
}

// Two of three members bootstrapped the cluster again while the third was down.
TEST_F(History, CM_04_ALeaderWithAConflictingHistoryCannotTruncateTheLog) {
  restart(9, 6);
  flush();
  // The leader first probes at the end of its log, as with any follower.
  EXPECT_EQ(only<AppendResponse>(get(2, 5, append(20, 5, 20)))->hint_index, Index(9));
  // This node does not know that entries 7 to 9 are committed, but keeps them too.
  for (const AppendRequest& request :
       {append(9, 5, 20, {entry(10, 5)}), append(6, 5, 8, {entry(7, 5), entry(8, 5)}),
        append(1, 1, 2, {entry(2, 5), entry(3, 5)}), append(0, 0, 0)}) {
    const Effects e = get(2, 5, request);
    EXPECT_FALSE(e.truncate_from);
    EXPECT_TRUE(e.append.empty());
  }
  EXPECT_EQ(status().contradicted_by, NodeId(2));
  EXPECT_EQ(node_->last_index(), Index(9));
  EXPECT_EQ(node_->leader(), NodeId()) << "it is followed by nobody who knows better";
  // The node follows a later leader that has the right log.
  const Effects e = get(3, 6, append(9, 2, 9));
  ASSERT_TRUE(only<AppendResponse>(e));
  EXPECT_TRUE(only<AppendResponse>(e)->success);
  EXPECT_EQ(status().contradicted_by, NodeId());
}

TEST_F(History, CM_04_ASnapshotThatIsOlderThanWhatItWouldReplaceIsNotInstalled) {
  restart(9, 6);
  flush();
  SnapshotChunk chunk;
  chunk.meta = snapshot_meta(100, 5);
  chunk.meta.size = 8;
  chunk.meta.time = LogTime{-1};
  EXPECT_TRUE(get(2, 5, chunk).write_chunks.empty());
  EXPECT_EQ(status().contradicted_by, NodeId(2));
  chunk.meta.time = LogTime{};
  EXPECT_EQ(get(2, 6, chunk).write_chunks.size(), 1u);
}

TEST_F(History, MB_08_TheFirstLeaderRecordsIncarnationsInItsFirstEntry) {
  options_.incarnation = disk(1);
  boot({1});
  node_->know_disk(NodeId(2), disk(2));
  lead();
  const Entry* first = node_->entry(Index(2));
  ASSERT_TRUE(first);
  ASSERT_EQ(first->type, EntryType::config);
  const Membership named = *decode_membership(first->payload);
  EXPECT_EQ(named.members[0].incarnation, disk(1));
  EXPECT_EQ(named.members[1].incarnation, disk(2));
  EXPECT_TRUE(named.members[2].incarnation.is_zero()) << "it was not heard yet";
  get(2, 2, ack(2));
  EXPECT_TRUE(node_->leader_ready());
  // The next leader finds the incarnations recorded, and appends a no-op.
  now_ = now_ + 10 * kSecond;
  get(2, 3, append(2, 2, 2));
  lead();
  EXPECT_EQ(node_->entry(node_->last_index())->type, EntryType::noop);
}

}  // namespace
}  // namespace raftcs::raft::TEST_FILE
