// proposals_test.cpp: the operations of an event-loop iteration become entries, and admitted
// commands release their budget once.
#include "server/sessions/proposals.hpp"

#include <gtest/gtest.h>

#include "tests/unit/server/part_fixture.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

struct Leading : Part {
  explicit Leading(const Options& options = {}) : Part(options) {
    lead();
    before = node.raft.last_index().value;
  }
  // Returns the number of entries proposed so far.
  uint64_t entries() const { return node.raft.last_index().value - before; }

  Admission admission{{}};
  Proposals proposals{node, admission};
  uint64_t before = 0;
};

TEST(Proposals, OperationsOfOneIterationShareAnEntry) {
  Leading part;
  for (uint64_t n = 1; n <= 5; ++n) part.proposals.add(rsm::CloseSession{SessionNum(n)});
  part.proposals.flush(part.now);
  EXPECT_EQ(part.entries(), 1u);
  EXPECT_TRUE(part.proposals.empty());
}

TEST(Proposals, OperationsAreBatchedWhileThePipelineIsFull) {
  Options options;
  options.bounds.pipelined_batches = 2;
  Leading part(options);
  for (uint64_t n = 1; n <= 5; ++n) {
    part.proposals.add(rsm::CloseSession{SessionNum(n)});
    part.proposals.flush(part.now);
  }
  EXPECT_EQ(part.entries(), 2u);
  part.settle();
  part.proposals.committed(part.node.raft.commit_index(), part.now);
  part.proposals.flush(part.now);
  EXPECT_EQ(part.entries(), 3u);
}

TEST(Proposals, AFullBatchDoesNotWait) {
  Options options;
  options.batch_commands_max = 3;
  options.bounds.pipelined_batches = 1;
  Leading part(options);
  for (uint64_t n = 1; n <= 7; ++n) part.proposals.add(rsm::CloseSession{SessionNum(n)});
  part.proposals.flush(part.now);
  EXPECT_EQ(part.entries(), 2u);
  EXPECT_FALSE(part.proposals.empty());
}

TEST(Proposals, TheFirstServicesShareAnEntryWhateverTheBatchLimit) {
  Options options;
  options.batch_commands_max = 1;
  Leading part(options);
  part.proposals.add_together({{"a", "test.a"}, {"b", "test.b"}, {"c", "test.c"}});
  part.proposals.flush(part.now);
  EXPECT_EQ(part.entries(), 1u);
  EXPECT_TRUE(part.proposals.empty());
}

TEST(Proposals, ReleaseTheirAdmissionBudgetWhenAppliedOrLost) {
  for (const bool lost : {false, true}) {
    Leading part;
    wire::Request request{1, RequestId(1), RequestId(1), "kv", Bytes::copy("x", 1)};
    ASSERT_TRUE(part.admission.command(1, 0, request.payload.size(), part.now).accepted());
    part.proposals.add_command(SessionNum(1), request, ServiceNum(1));
    part.proposals.flush(part.now);
    EXPECT_GT(part.admission.commands().used(), 0u);
    if (lost) {
      part.proposals.lost();
    } else {
      part.settle();
      part.proposals.applied(part.now);
    }
    EXPECT_EQ(part.admission.commands().used(), 0u);
  }
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
