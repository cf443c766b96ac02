// Catalogue rules for more entries than one message between nodes can hold.
#include "catalogue_fixture.hpp"

namespace raftcs::raft::TEST_FILE {
namespace {

constexpr uint64_t kMany = 70'000;  // more than a frame may hold, and several messages of a peer

std::vector<uint64_t> terms_of(uint64_t entries) { return std::vector<uint64_t>(entries, 1); }

void expect_whole(const std::vector<Entry>& entries, uint64_t first, uint64_t last) {
  ASSERT_EQ(entries.size(), last - first + 1);
  for (size_t i = 0; i < entries.size(); ++i) ASSERT_EQ(entries[i].index, Index(first + i));
}

// After a restart, the whole log is committed at once with the first entry of the new term.
TEST_F(Catalogue, CM_09_AllEntriesOfALargeCommitAreApplied) {
  boot(terms_of(kMany));
  expect_whole(get(2, 2, append(kMany, 1, kMany)).apply, 1, kMany);
  expect_whole(get(2, 2, append(kMany, 1, kMany + 1, {entry(kMany + 1, 2)})).apply, kMany + 1,
               kMany + 1);
}

// A follower that was paused receives many appends at once, and acknowledges them all.
TEST_F(Catalogue, LR_10_AllAcknowledgedEntriesAreWritten) {
  const uint64_t part = options_.append_entries_max;
  uint64_t last = 1;
  while (last < kMany) {
    std::vector<Entry> entries;
    for (uint64_t i = 1; i <= part; ++i) entries.push_back(entry(last + i, 1));
    node_->receive({NodeId(2), NodeId(1), Term(1), append(last, 1, 0, std::move(entries))}, now_);
    last += part;
  }
  const Effects e = flush();
  expect_whole(e.append, 2, last);
  ASSERT_FALSE(e.messages.empty());
  const auto* answer = std::get_if<AppendResponse>(&e.messages.back().message.body);
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->match, Index(last));
  EXPECT_EQ(e.messages.back().after_write, e.write_seq);
  persist();
  EXPECT_EQ(status().durable, Index(last));
}

// A peer refuses frames of more than 65,536 entries.
TEST_F(Catalogue, TR_08_AnAppendHasABoundedNumberOfEntries) {
  boot(terms_of(kMany));
  lead();
  AppendResponse behind;
  behind.rejected = Index(kMany - 1);
  behind.hint_index = Index(1);
  behind.hint_term = Term(1);
  const Effects e = get(3, 2, behind);
  const auto* request = only<AppendRequest>(e);
  ASSERT_TRUE(request);
  EXPECT_EQ(request->prev_index, Index(1));
  EXPECT_EQ(request->entries.size(), options_.append_entries_max);
}

}  // namespace
}  // namespace raftcs::raft::TEST_FILE
