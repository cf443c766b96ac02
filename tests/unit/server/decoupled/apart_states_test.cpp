// When a decoupled service takes a checkpoint, and when that checkpoint becomes its recovery point.
#include <gtest/gtest.h>

#include <algorithm>

#include "server/decoupled/replicas.hpp"
#include "tests/unit/server/part_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

// Only the Replicas component, with one service. The test stands in for the worker threads.
class ApartStates : public testing::Test {
 protected:
  static constexpr ServiceNum kApart{2};
  // Runs one command at this index, which changes enough bytes to make a checkpoint due.
  void work(uint64_t index) {
    server::ApplyDone given;
    server::ServiceDone done;
    given.output.work.push_back({kApart, {}});
    given.output.work.back().entry.index = done.applied = Index(index);
    part_.set_time(part_.now);
    replicas_.applied(given);
    done.epoch = epoch();
    done.files.changed_bytes = part_.node.options.bounds.changed_bytes + 1;
    done.answers.push_back(answers(index));
    done.digests.push_back({kApart, Index(index), 0, 0});
    part_.set_time(part_.now);
    replicas_.executed(kApart, done);
  }
  static rsm::Answers answers(uint64_t index) {
    rsm::Answers made;
    made.entry = Index(index);
    return made;
  }
  void saved(uint64_t index) {
    server::CheckpointWritten done;
    done.service = kApart;
    done.epoch = epoch();
    done.checkpoint.at = Index(index);
    replicas_.checkpoint_written(std::move(done));
  }
  enum class Log { agrees, differs, refuses };
  void taken(uint64_t index, Log log) {
    server::ApplyDone done;
    const uint64_t digest = log == Log::agrees ? rsm::digest_of(answers(index)) : 0;
    done.output.answers_taken.push_back(
        {kApart, Index(index), 0, true, log == Log::refuses, digest});
    part_.set_time(part_.now);
    replicas_.applied(done);
  }
  uint64_t epoch() const {
    uint64_t last = 0;
    for (const auto& [service, job] : part_.node.out.apart)
      if (const auto* base = std::get_if<server::RestoreInstance>(&job)) last = base->epoch;
    return last;
  }
  // Returns the last index whose digest is sent to other members.
  uint64_t offered() const {
    const auto digests = part_.node.digests.find(kApart);
    return digests == part_.node.digests.end() ? 0 : digests->second.back().index.value;
  }
  uint64_t named() const { return replicas_.begins_at(kApart).value; }

  server::Part part_;
  server::Admission admission_{{}};
  server::Proposals proposals_{part_.node, admission_};
  server::Replicas replicas_{part_.node, proposals_};
};

TEST_F(ApartStates, ACheckpointIsCommittedWhenAllItsRepliesAreLogged) {
  work(2);
  work(3);
  saved(3);
  taken(2, Log::agrees);
  EXPECT_EQ(named(), 0u);
  taken(3, Log::agrees);
  EXPECT_EQ(named(), 3u);
}

// A follower, or a member that replays its log, runs a command before it learns of the skip.
TEST_F(ApartStates, ACheckpointWithASkippedCommandIsNeverCommitted) {
  work(2);
  work(3);
  saved(3);
  taken(2, Log::refuses);
  taken(3, Log::agrees);
  EXPECT_EQ(named(), 0u);
}

// Other members have not run that command, and would seem to have diverged.
TEST_F(ApartStates, AStateWithASkippedCommandIsNeverCompared) {
  work(2);
  work(3);
  work(4);
  EXPECT_EQ(offered(), 0u);
  taken(2, Log::agrees);
  EXPECT_EQ(offered(), 2u);
  taken(3, Log::refuses);
  taken(4, Log::agrees);
  EXPECT_EQ(offered(), 2u);
}

// This way only the service becomes unavailable, and not the whole node.
TEST_F(ApartStates, AStateAfterADivergentReplyIsNeverCompared) {
  work(2);
  taken(2, Log::differs);
  EXPECT_EQ(offered(), 0u);
}

TEST_F(ApartStates, RepliesAfterASkippedCommandDoNotCountAsDivergence) {
  work(2);
  work(3);
  taken(2, Log::refuses);
  taken(3, Log::differs);
  EXPECT_TRUE(part_.node.service_faults.empty());
}

// A restart would begin at that checkpoint, and nothing would reveal the divergence.
TEST_F(ApartStates, ADivergedCheckpointIsNeverCommitted) {
  work(2);
  saved(2);
  taken(2, Log::differs);
  EXPECT_EQ(named(), 0u);
}

// The plugin was too old for the leader's checkpoint. A diverged replica has the same fault code,
// but keeps its fault.
TEST_F(ApartStates, ARestoreFaultClearsWhenTheReplicaMakesProgress) {
  work(2);
  server::ServiceDone done;
  done.epoch = epoch();
  done.failure = {server::FaultCode::plugin_unavailable,
                  {RAFTCS_ERR_VERSION_MISMATCH, "it was saved in format 2"}};
  part_.set_time(part_.now);
  replicas_.executed(kApart, done);
  EXPECT_TRUE(part_.node.has(server::Trouble::service));
  part_.set_time(part_.now = replicas_.next());
  replicas_.tick();
  EXPECT_TRUE(part_.node.has(server::Trouble::service));
  work(3);
  EXPECT_FALSE(part_.node.has(server::Trouble::service));
}

// The new instance starts from an older checkpoint, and deletes this one's files.
TEST_F(ApartStates, ACheckpointOfADiscardedInstanceIsIgnored) {
  work(2);
  taken(2, Log::agrees);
  const uint64_t discarded = epoch();
  replicas_.restart(kApart);
  work(3);
  replicas_.checkpoint_written({kApart, discarded, {Index(2), {}}});
  taken(3, Log::agrees);
  EXPECT_EQ(named(), 0u);
  saved(3);
  EXPECT_EQ(named(), 3u);
}

// A checkpoint was in progress. The fetched files are built next to the last committed checkpoint.
TEST_F(ApartStates, NoCheckpointIsCommittedAndNoInstanceStartsWhileFetchingFiles) {
  work(2);
  taken(2, Log::agrees);
  replicas_.begin_file_fetch(kApart);
  replicas_.restart(kApart);
  saved(2);
  EXPECT_EQ(named(), 0u);
  EXPECT_EQ(epoch(), 1u);
  replicas_.end_file_fetch(kApart);
  EXPECT_GT(epoch(), 1u);
}

// The snapshot is already on disk, and a checkpoint could remove files that it references.
TEST_F(ApartStates, NoCheckpointStartsWhileASnapshotIsRestored) {
  const auto saves = [this] {
    return std::count_if(
        part_.node.out.apart.begin(), part_.node.out.apart.end(),
        [](const auto& each) { return std::holds_alternative<server::TakeCheckpoint>(each.job); });
  };
  part_.edit<server::StallDetector>().restoring_to = part_.node.applied.next();
  work(2);
  EXPECT_EQ(saves(), 0);
  part_.edit().applied = part_.node.restoring_to;
  work(3);
  EXPECT_EQ(saves(), 1);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
