// retention_test.cpp: the log that stays for members that lack it, and its limits.
#include <gtest/gtest.h>

#include "catalogue_fixture.hpp"

namespace raftcs::raft::TEST_FILE {
namespace {

constexpr size_t kEntryBytes = 100;

// Node 2 follows. Node 3 has the entries up to 2, and then falls silent.
class RetainedLog : public Catalogue {
 protected:
  void lead_with(const Retention& retention) {
    options_.trailing_entries = 0;
    options_.held_bytes = 0;
    boot({1});
    node_->set_retention(retention);
    lead();
    get(2, 2, ack(2));
    get(3, 2, ack(2));
    now_ = now_ + options_.election_timeout_ns;
  }
  void commit(int entries) {
    for (int i = 0; i < entries; ++i)
      node_->propose(Bytes::copy(std::string(kEntryBytes, 'x')), now_, nullptr, nullptr);
    flush();
    persist();
    get(2, node_->term().value, ack(status().last.value));
  }
  void take_snapshot(uint64_t term = 2) {
    const Index index = status().commit;
    node_->applied(index);
    SnapshotMeta meta = snapshot_meta(index.value, term);
    meta.size = 8;
    node_->snapshot_taken(meta, now_);
  }
  uint64_t first() {
    flush();
    return status().first.value;
  }
  // Node 3 returns, and is sent the snapshot at entry 3.
  void begin_transfer() {
    commit(1);
    take_snapshot();
    ASSERT_EQ(first(), 4u);
    AppendResponse refusal;
    refusal.rejected = Index(3);
    refusal.hint_index = Index(2);
    refusal.hint_term = Term(2);
    get(3, 2, refusal);
    ASSERT_TRUE(status().peers.back().snapshotting);
  }
  // Node 2 leads, and has committed the entries up to 12.
  void follow_with(const Retention& retention) {
    options_.trailing_entries = 0;
    boot({1});
    node_->set_retention(retention);
    AppendRequest request = append(1, 1, 12);
    for (uint64_t index = 2; index <= 12; ++index)
      request.entries.push_back(entry(index, 1, std::string(kEntryBytes, 'x')));
    request.needed_from = Index(3);
    get(2, 1, request);
    persist();
    take_snapshot(1);
  }
  void hear_of_need(uint64_t needed_from) {
    AppendRequest heartbeat = append(12, 1, 12);
    heartbeat.needed_from = Index(needed_from);
    get(2, 1, heartbeat);
  }
  void restart_with_covered_log() {
    BootImage image;
    image.hard_state.term = Term(1);
    image.snapshot = snapshot_meta(12, 1);
    for (uint64_t index = 2; index <= 12; ++index) {
      image.covered.entries.push_back(entry(index, 1));
      image.covered.payload_bytes.push_back(kEntryBytes);
    }
    node_.emplace(options_, std::move(image), now_);
    node_->set_invariant_checks(true);
  }

  const Retention ample_{2'000, 0, 100};
};

TEST_F(RetainedLog, ByDefaultNothingStaysAndAppendsAreAsBefore) {
  lead_with({});
  commit(10);
  take_snapshot();
  EXPECT_EQ(first(), 13u);
  node_->propose(Bytes::copy("x"), now_, nullptr, nullptr);
  const Effects effects = flush();
  ASSERT_FALSE(effects.messages.empty());
  for (const Outgoing& each : effects.messages)
    EXPECT_EQ(std::get<AppendRequest>(each.message.body).needed_from, Index());
}

TEST_F(RetainedLog, StaysUntilTheMemberHasCaughtUp) {
  lead_with(ample_);
  commit(10);
  take_snapshot();
  EXPECT_EQ(first(), 3u);
  EXPECT_EQ(node_->log_bytes(), 0u) << "it must not count towards the next snapshot";
  get(3, 2, ack(12));
  EXPECT_EQ(first(), 13u);
  EXPECT_EQ(status().peers.back().snapshots_begun, 0u);
}

TEST_F(RetainedLog, IsReleasedAtEachLimitWithoutAnotherSnapshot) {
  for (const Retention& limit : {Retention{11 * kEntryBytes, 0, 100}, Retention{2'000, 0, 11}}) {
    lead_with(limit);
    commit(10);
    take_snapshot();
    commit(1);
    EXPECT_EQ(first(), 3u);
    commit(1);
    EXPECT_EQ(first(), 13u);
  }
}

TEST_F(RetainedLog, IsReleasedForDiskSpaceEvenIfTheMemberAnswers) {
  lead_with(ample_);
  commit(10);
  take_snapshot();
  get(3, 2, ack(2));
  node_->set_retention({2'000, 0, 100, 10 * kEntryBytes});
  EXPECT_EQ(first(), 3u);
  node_->set_retention({2'000, 0, 100, 10 * kEntryBytes - 1});
  EXPECT_EQ(first(), 13u);
}

TEST_F(RetainedLog, IsReleasedWhenTheMemberIsRemoved) {
  lead_with(ample_);
  commit(10);
  take_snapshot();
  Membership two = three();
  two.members.pop_back();
  ASSERT_EQ(node_->propose_membership(two, now_, nullptr, nullptr), Refusal::none);
  EXPECT_EQ(first(), 13u);
}

TEST_F(RetainedLog, NeverIncludesEntriesThatCannotBeRead) {
  lead_with(ample_);
  commit(10);
  take_snapshot();
  node_->entries_failed({NodeId(3), Index(3), Index(4)}, true, now_);
  EXPECT_EQ(first(), 13u);
}

TEST_F(RetainedLog, EntriesThatCannotBeReadAreNotHeldForTheReceiverOfASnapshot) {
  lead_with({});
  ASSERT_NO_FATAL_FAILURE(begin_transfer());
  for (int i = 0; i < 2; ++i) node_->propose(Bytes::copy("x"), now_, nullptr, nullptr);
  commit(0);
  take_snapshot();
  ASSERT_EQ(first(), 4u);
  node_->entries_failed({NodeId(2), Index(4), Index(5)}, true, now_);
  EXPECT_EQ(first(), 6u);
}

TEST_F(RetainedLog, AFollowerKeepsWhatTheLeaderNames) {
  follow_with(ample_);
  EXPECT_EQ(first(), 3u);
  hear_of_need(13);
  EXPECT_EQ(first(), 13u);
  follow_with({10 * kEntryBytes - 1, 0, 100});
  EXPECT_EQ(first(), 13u) << "its own limit applies";
}

TEST_F(RetainedLog, ANewLeaderKeepsItForAMemberThatItHasNeverHeard) {
  follow_with(ample_);
  lead();
  commit(2);
  take_snapshot();
  EXPECT_EQ(first(), 3u);
  get(3, 2, ack(status().last.value));
  EXPECT_EQ(first(), 16u);
}

TEST_F(RetainedLog, SurvivesARestartUntilALeaderReleasesIt) {
  restart_with_covered_log();
  node_->set_retention(ample_);
  EXPECT_EQ(first(), 3u);
  EXPECT_EQ(node_->log_bytes_after(Index()), 10 * kEntryBytes);
  EXPECT_EQ(node_->last_released(Index(3), UINT64_MAX), Index(12));
  hear_of_need(0);
  EXPECT_EQ(first(), 13u);
  restart_with_covered_log();
  EXPECT_EQ(first(), 13u) << "without a retention";
}

TEST_F(RetainedLog, AReceiverGetsTwiceWhatTheSnapshotReferences) {
  lead_with({0, 20 * kEntryBytes, 100});
  ASSERT_NO_FATAL_FAILURE(begin_transfer());
  now_ = now_ + 2 * options_.election_timeout_ns;  // it pauses
  commit(30);
  take_snapshot();
  EXPECT_EQ(first(), 4u);
  get(3, 2, SnapshotChunkResponse{Index(3), true, 8});
  commit(10);
  take_snapshot();
  EXPECT_EQ(first(), 4u) << "while it fetches the commands";
  EXPECT_EQ(status().peers.back().snapshots_begun, 1u);
  commit(1);
  EXPECT_EQ(first(), 44u);
}

}  // namespace
}  // namespace raftcs::raft::TEST_FILE
