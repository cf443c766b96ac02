// Transfers of snapshots and state files: slow links, holds on checkpoints, and corrupt sources.
#include <algorithm>
#include <string>

#include "server/backup/files_check.hpp"
#include "server/lanes/snapshot_lane.hpp"
#include "tests/unit/server/backup_files.hpp"
#include "tests/unit/server/state_files_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

constexpr uint64_t kThreeMbit = 3'000'000 / 8;

class Transfers : public StateFilesTest {
 protected:
  void start_cluster(uint64_t nodes, const NodeHarness::Adjust& adjust) {
    client_.reset();
    cluster_.emplace(
        nodes,
        [&](server::Options& o) {
          o.bounds.apart_work_bytes = 200;
          o.trailing_entries = 5;
          adjust(o);
        },
        types());
    ASSERT_NE(leader(), 0u);
    c().run(kNsPerSecond);
    connect(leader());
    ASSERT_TRUE(client_->create(1, 7, 600'000));
  }
  void write_and_merge() {
    for (int i = 0; i < 3; ++i) {
      note(3, 50 * kMs, 300);  // a checkpoint each
      snapshots();
    }
  }
  bool merges(uint64_t id) {
    write_and_merge();  // merges the layers that are older than a hold
    const json before = status(id)["services"][0]["files"]["merges"];
    write_and_merge();
    return status(id)["services"][0]["files"]["merges"] > before;
  }
  void corrupt(uint64_t id, const std::string& kind, uint64_t offset) {
    bool flipped = false;
    for (const std::string& name : file_names(id))
      if (name.find(kind) != name.npos) flipped |= c().disk(id).flip("/data/" + name, offset, 1);
    ASSERT_TRUE(flipped);
  }
  void remove_files(uint64_t id) {
    for (const std::string& name : file_names(id))
      ASSERT_TRUE(c().disk(id).remove("/data/" + name).is_ok());
  }
  bool is_healthy(uint64_t id) { return c().node(id).info().health.is_ok(); }
  // Without a query, which would find the corruption itself.
  void expect_repair(uint64_t id) {
    c().run(10 * kNsPerSecond);
    EXPECT_TRUE(is_healthy(id)) << status(id)["health"];
    const auto findings = server::check_state_files(c().disk(id), "/data");
    EXPECT_TRUE(findings->empty()) << findings->front().text;
  }
  bool catches_up(uint64_t id, int seconds) {
    const std::string expected = std::to_string(id_) + ": " + all_;
    c().run(seconds * kNsPerSecond);
    return notes(id) == expected;
  }
  json ask(uint64_t id, const char* verb, const json& args) {
    const server::AdminResult result = c().admin(id, verb, args.dump());
    EXPECT_TRUE(result.status.is_ok()) << result.status.text();
    return json::parse(result.json, nullptr, false);
  }
};

// --- slow links: 2.4 MB take 6.4 s --------------------------------------------------------------

TEST_F(Transfers, StateFilesCrossASlowLinkThatTheQuorumNeeds) {  // kPartBytesMax
  const uint64_t first = leader(), slow = follower();
  c().kill(slow);
  note(480, 10 * kMs);
  snapshots();
  const Term term = c().node(first).info().term;
  c().limit_bandwidth(slow, kThreeMbit);
  c().start(slow);
  c().kill(6 - first - slow);
  EXPECT_TRUE(catches_up(slow, 8));
  EXPECT_EQ(c().node(first).info().term, term);
}

TEST_F(Transfers, ASnapshotCrossesASlowLinkThatTheQuorumNeeds) {
  start_cluster(3, [](server::Options& o) { o.bounds.apart_work_bytes = 8 << 20; });
  const uint64_t first = leader(), slow = follower();
  c().kill(slow);
  note(24, 50 * kMs, 100'000);  // without a checkpoint, the snapshot contains these commands
  snapshots();
  const Term term = c().node(first).info().term;
  c().limit_bandwidth(slow, kThreeMbit);
  c().start(slow);
  c().kill(6 - first - slow);
  EXPECT_TRUE(catches_up(slow, 8));
  EXPECT_EQ(c().node(first).info().term, term);
}

TEST_F(Transfers, LostFilesCrossALinkOnWhichTheSmallestPartTimesOut) {  // kSlowestAnswerNs
  note(40);
  snapshots();
  const uint64_t slow = follower();
  c().kill(slow);
  remove_files(slow);
  c().limit_bandwidth(slow, 20'000);
  c().start(slow);
  EXPECT_TRUE(catches_up(slow, 30));
}

// --- holds --------------------------------------------------------------------------------------

TEST_F(Transfers, MergingResumesWhenTheLastBackupEnds) {
  write_and_merge();
  const json first = ask(1, "backup", json::object()), second = ask(1, "backup", json::object());
  read_backup(c(), 1, first);
  EXPECT_FALSE(merges(1));
  read_backup(c(), 1, second);
  EXPECT_TRUE(merges(1));
}

TEST_F(Transfers, MergingResumesWhenAnExportEnds) {
  write_and_merge();
  json args{{"name", "apart"}, {"reader", 7}};
  ask(1, "service_files", args);  // a client repeats a call that times out
  args["index"] = ask(1, "service_files", args)["index"];
  EXPECT_FALSE(merges(1));
  json part{{"last", false}};
  for (size_t at = 0; part["last"] == false; at += decoded(part["data"]).size()) {
    args["offset"] = at;
    part = ask(1, "service_files_read", args);
  }
  EXPECT_EQ(ask(1, "service_files_read", args), part) << "the last reply may be lost";
  EXPECT_TRUE(merges(1));
}

TEST_F(Transfers, MergingResumesWhenAllReadersHaveGivenUp) {
  write_and_merge();
  for (const int reader : {7, 8}) ask(1, "backup", {{"reader", reader}});
  ask(1, "backup_read", {{"reader", 7}, {"release", true}});
  EXPECT_FALSE(merges(1));
  ask(1, "backup_read", {{"reader", 8}, {"release", true}});
  EXPECT_TRUE(merges(1));
}

TEST_F(Transfers, MergingResumesWhenAMemberHasCaughtUp) {
  const uint64_t late = follower();
  c().kill(late);
  write_and_merge();
  c().start(late);
  ASSERT_TRUE(catches_up(late, 2));
  EXPECT_TRUE(merges(leader()));
}

TEST_F(Transfers, MergingResumesWhenTheReceiverOfASnapshotStaysDown) {
  const uint64_t late = follower();
  c().kill(late);
  write_and_merge();
  c().limit_bandwidth(late, 10'000);
  c().start(late);
  c().run(kNsPerSecond);
  c().kill(late);
  write_and_merge();
  c().run(40 * kNsPerSecond);
  EXPECT_TRUE(merges(leader()));
}

// --- installing a snapshot ----------------------------------------------------------------------

// The files of the first leader's snapshot arrive while the next leader's waits for a slow disk.
TEST_F(Transfers, FilesThatArriveLateDoNotDisplaceTheNextSnapshot) {
  const uint64_t first = leader(), late = first % 3 + 1, second = late % 3 + 1;
  c().kill(late);
  note(100, 10 * kMs);
  write_and_merge();
  c().limit_bandwidth(late, 400'000);
  c().start(late);
  const auto installs = [&] {
    return std::ranges::count_if(c().lines(late), [](const std::string& line) {
      return line.ends_with("fetching its state files");
    });
  };
  ASSERT_TRUE(c().run_until([&] { return installs() == 1; }, 5 * kNsPerSecond));
  c().slow_snapshots(late, 2 * kNsPerSecond);
  note(6, 10 * kMs, 300);
  ask(second, "snapshot", {{"checkpoint", false}});
  ask(first, "transfer", {{"to", second}});
  EXPECT_TRUE(catches_up(late, 30));
  EXPECT_EQ(installs(), 2);
}

// Its files may have the right label, and yet pages of a later checkpoint.
TEST_F(Transfers, ALocalCheckpointCountsOnlyIfItIsTheLatestOrWasFetched) {
  write_and_merge();
  const uint64_t id = follower();
  c().kill(id);
  const auto dir = storage::DataDir::open(c().disk(id), "/data", {}, nullptr);
  ASSERT_TRUE(dir.is_ok());
  server::SnapshotLane lane(**dir, c().disk(id), "/data");
  server::SnapshotWriteChunk job;
  raft::SnapshotChunk& chunk = job.write.chunk;
  chunk.meta = *(*dir)->latest_snapshot();
  chunk.data = (*dir)->read_snapshot_chunk(chunk.meta.index, 0, chunk.meta.size)->data;
  chunk.last = true;
  const auto lacks = [&] {
    server::SnapshotJob copy = job;
    return std::get<server::SnapshotChunkWritten>(lane.run(copy, [] { return false; })).lacks;
  };
  const auto all = lacks();
  ASSERT_EQ(all.size(), 1u);
  job.staying = {{all.begin()->first, Index(all.begin()->second.index)}};
  EXPECT_TRUE(lacks().empty());
  job.staying.clear();
  job.fetched = {all.begin()->first};
  EXPECT_TRUE(lacks().empty());
}

// --- corruption ---------------------------------------------------------------------------------

class CorruptSource : public Transfers, public testing::WithParamInterface<const char*> {};

TEST_P(CorruptSource, OfLostFilesIsRepairedAndAnotherMemberIsAsked) {
  write_and_merge();
  const uint64_t source = leader(), lost = follower();
  corrupt(source, GetParam(), 9);
  c().kill(lost);
  remove_files(lost);
  c().hold_apply(lost);  // until it knows the leader, which it asks first
  c().start(lost);
  c().run(200 * kMs);
  c().hold_apply(lost, false);
  EXPECT_TRUE(catches_up(lost, 5));
  expect_repair(source);
}

TEST_P(CorruptSource, OfASnapshotIsRepaired) {
  const uint64_t source = leader(), late = follower();
  c().kill(late);
  write_and_merge();
  corrupt(source, GetParam(), 9);
  c().start(late);
  EXPECT_TRUE(catches_up(late, 15));
  expect_repair(source);
}

TEST_P(CorruptSource, OfABackupIsRepaired) {
  write_and_merge();
  corrupt(1, GetParam(), 9);
  server::AdminResult part = c().admin(1, "backup");
  const json index = status(1)["snapshot_index"];
  for (size_t at = 0; part.status.is_ok();) {
    at += decoded(json::parse(part.json).value("data", "")).size();
    part = c().admin(1, "backup_read", json{{"index", index}, {"offset", at}}.dump());
  }
  EXPECT_EQ(part.status.code(), RAFTCS_ERR_CORRUPT) << part.status.text();
  EXPECT_FALSE(is_healthy(1));
  expect_repair(1);
}
INSTANTIATE_TEST_SUITE_P(Transfers, CorruptSource,
                         testing::Values("pages", "layer", "hashes", "meta"));

TEST_F(Transfers, ALayerThatAMergeFindsCorruptIsRepaired) {
  write_and_merge();
  const uint64_t victim = follower();
  corrupt(victim, "layer", 9);
  write_and_merge();
  expect_repair(victim);
  EXPECT_TRUE(merges(victim));
}

TEST_F(Transfers, AFlippedHashIsRepairedAfterARestart) {
  write_and_merge();
  const uint64_t victim = follower();
  c().kill(victim);
  corrupt(victim, "hashes", 9);
  c().start(victim);
  expect_repair(victim);
  expect_all_the_same();
}

// The parameter is the node that checkpoints less often, if any.
class TwoDataNodes : public Transfers, public testing::WithParamInterface<uint64_t> {};

TEST_P(TwoDataNodes, RepairEachOther) {
  start_cluster(3, [](server::Options& o) {
    o.cluster[2].witness = true;
    if (o.id.value == GetParam()) o.bounds.apart_work_bytes = 600;
  });
  write_and_merge();
  corrupt(1, "pages-0", 9);
  corrupt(2, "pages-0", 2 * 4096 + 9);
  c().isolate(1);
  for (const uint64_t id : {1, 2}) {
    for (int i = 0; i < 5; ++i) (void)notes(id);
    EXPECT_FALSE(is_healthy(id));
  }
  c().isolate(1, false);
  for (const uint64_t id : {1, 2}) {
    expect_repair(id);
    EXPECT_TRUE(catches_up(id, 0));
  }
}
INSTANTIATE_TEST_SUITE_P(Transfers, TwoDataNodes, testing::Values(0, 1, 2));

TEST_F(Transfers, ASingleNodeSurvivesATransientReadError) {
  start_cluster(1, [](server::Options&) {});
  write_and_merge();
  c().disk(1).fail_nth(sim::Call::read, 1);
  (void)notes(1);
  EXPECT_TRUE(catches_up(1, 3));
  EXPECT_TRUE(is_healthy(1)) << status(1)["health"];
  for (const std::string& line : c().lines(1)) EXPECT_EQ(line.find("backup"), line.npos) << line;
}

TEST_F(Transfers, ASingleNodeStaysUnhealthyAfterScrubbingFindsCorruption) {
  start_cluster(1, [](server::Options& o) { o.scrub_period_ns = kNsPerSecond; });
  write_and_merge();
  corrupt(1, "pages", 9);
  ASSERT_TRUE(c().run_until([&] { return !is_healthy(1); }, 5 * kNsPerSecond));
  EXPECT_FALSE(c().run_until([&] { return is_healthy(1); }, 20 * kNsPerSecond));
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
