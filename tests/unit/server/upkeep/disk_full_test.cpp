// disk_full_test.cpp: entries that do not fit never hold back a vote; with little disk space left
// commands are refused, and queries answered.
#include <gtest/gtest.h>

#include <optional>

#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

raft::Entry entry_of(uint64_t index, uint64_t term, size_t bytes) {
  raft::Entry e;
  e.index = Index(index);
  e.term = Term(term);
  const std::vector<uint8_t> payload(bytes, 7);
  e.payload = Bytes::copy(payload.data(), payload.size());
  return e;
}

struct Directory {
  explicit Directory(uint64_t segment_bytes = 1 << 20, uint64_t reserve_bytes = 0) {
    options.segment_bytes = segment_bytes;
    options.reserve_bytes = reserve_bytes;
    storage::Identity identity;
    identity.node = NodeId(1);
    identity.cluster.bytes[0] = identity.incarnation.bytes[0] = 1;
    EXPECT_TRUE(storage::DataDir::create(disk, "/data", identity).is_ok());
    open();
  }
  void open() {
    std::vector<std::string> notes;
    auto opened = storage::DataDir::open(disk, "/data", options, &notes);
    ASSERT_TRUE(opened) << opened.status().text();
    dir = std::move(*opened);
  }
  storage::Options options;
  sim::SimDisk disk;
  std::unique_ptr<storage::DataDir> dir;
};

TEST(DiskFull, TheHardStateBehindARefusedAppendIsWritten) {
  Directory d;
  server::LogLane lane(*d.dir);
  std::vector<server::LogJob> jobs(4);
  jobs[0].write_seq = 1;
  jobs[0].batch.hard_state = raft::HardState{Term(3), NodeId()};
  jobs[0].batch.append = {entry_of(1, 3, 64)};
  jobs[1].write_seq = 2;
  jobs[1].batch.append = {entry_of(2, 3, 4 << 20)};  // does not fit
  jobs[2].write_seq = 3;
  jobs[2].batch.hard_state = raft::HardState{Term(4), NodeId()};
  jobs[2].batch.truncate_from = Index(2);
  jobs[3].write_seq = 4;
  jobs[3].batch.hard_state = raft::HardState{Term(5), NodeId(2)};
  std::vector<server::LogJob> first(jobs.begin(), jobs.begin() + 1);
  ASSERT_TRUE(lane.run(&first).at(0).status.is_ok());
  jobs.erase(jobs.begin());
  d.disk.set_capacity(d.disk.used_bytes());
  const std::vector<server::LogDone> done = lane.run(&jobs);
  ASSERT_EQ(done.size(), 1u);
  EXPECT_EQ(done[0].status.code(), RAFTCS_ERR_NO_SPACE);
  EXPECT_EQ(done[0].hard_seq, 4u);
  ASSERT_EQ(jobs.size(), 3u) << "the jobs wait";
  EXPECT_TRUE(jobs[0].batch.append.empty()) << "a later one replaced what it would write";

  // A crash now: the vote is there, the log is what it was.
  {
    auto copy = d.disk.clone();
    copy->restart_process();
    copy->set_capacity(std::nullopt);
    std::vector<std::string> notes;
    auto opened = storage::DataDir::open(*copy, "/data", {}, &notes);
    ASSERT_TRUE(opened) << opened.status().text();
    const raft::BootImage image = (*opened)->take_boot_image();
    EXPECT_EQ(image.hard_state.term, Term(5));
    EXPECT_EQ(image.hard_state.vote, NodeId(2));
    EXPECT_EQ(image.entries.size(), 1u);
  }
  // Space: everything is written in order, and the term does not go back.
  d.disk.set_capacity(std::nullopt);
  const std::vector<server::LogDone> later = lane.run(&jobs);
  for (const server::LogDone& one : later) EXPECT_TRUE(one.status.is_ok()) << one.status.text();
  EXPECT_EQ(later.back().write_seq, 4u);
  EXPECT_TRUE(jobs.empty());
  d.dir.reset();
  d.open();
  const raft::BootImage image = d.dir->take_boot_image();
  EXPECT_EQ(image.hard_state.term, Term(5));
  EXPECT_EQ(image.hard_state.vote, NodeId(2));
  EXPECT_EQ(image.entries.size(), 1u);
}

// The compaction waited behind the entries that it would have made room for.
TEST(DiskFull, PS_13_ASnapshotMakesRoomForTheEntriesThatWait) {
  Directory d(64 << 10, 32 << 10);
  server::LogLane lane(*d.dir);
  std::vector<server::LogJob> jobs;
  for (uint64_t index = 1; index <= 20; ++index) {
    server::LogJob& job = jobs.emplace_back();
    job.write_seq = index;
    job.batch.hard_state = raft::HardState{Term(1), NodeId()};
    job.batch.append = {entry_of(index, 1, 30 << 10)};
    lane.run(&jobs);
    ASSERT_TRUE(jobs.empty());
  }
  ASSERT_GT(d.dir->segments().size(), 4u);
  d.disk.set_capacity(d.disk.used_bytes() + (10 << 10));  // less than the log leaves
  jobs.resize(2);
  jobs[0].write_seq = 21;
  jobs[0].batch.append = {entry_of(21, 1, 30 << 10)};  // the next segment's
  jobs[1].compact_to = Index(18);
  EXPECT_EQ(lane.run(&jobs).at(0).status.code(), RAFTCS_ERR_NO_SPACE);
  ASSERT_EQ(jobs.size(), 2u) << "no snapshot covers anything yet";

  raft::SnapshotMeta meta;
  meta.index = Index(18);
  meta.term = Term(1);
  auto writer = d.dir->begin_snapshot(meta);
  ASSERT_TRUE(writer) << writer.status().text();
  ASSERT_TRUE((*writer)->publish());
  jobs[1].compact_to = Index(18);
  for (const server::LogDone& one : lane.run(&jobs))
    EXPECT_TRUE(one.status.is_ok()) << one.status.text();
  EXPECT_TRUE(jobs.empty());
  EXPECT_LT(d.dir->segments().size(), 4u);
}

TEST(DiskFull, FreeSpaceIsLookedForNowAndThen) {  // kSpaceLookNs
  Directory d(1 << 20, 32 << 10);
  server::LogLane lane(*d.dir);
  Mono now = Mono() + kNsPerSecond;
  lane.set_clock([&now] { return now; });
  uint64_t written = 0;
  const auto space_after_a_write = [&] {
    std::vector<server::LogJob> jobs(1);
    jobs[0].write_seq = ++written;
    jobs[0].batch.hard_state = raft::HardState{Term(1), NodeId()};
    jobs[0].batch.append = {entry_of(written, 1, 64)};
    return lane.run(&jobs).at(0).space;
  };
  EXPECT_TRUE(space_after_a_write().is_ok());
  const uint64_t looks = d.disk.calls(sim::Call::free_bytes);
  d.disk.set_capacity(d.disk.used_bytes() + (10 << 10));
  for (int n = 0; n < 10; ++n) EXPECT_TRUE(space_after_a_write().is_ok());
  EXPECT_EQ(d.disk.calls(sim::Call::free_bytes), looks);
  now = now + 100 * kNsPerMs;
  EXPECT_EQ(space_after_a_write().code(), RAFTCS_ERR_NO_SPACE);
  d.disk.set_capacity(std::nullopt);
  EXPECT_TRUE(space_after_a_write().is_ok()) << "that there is room again is told at once";
}

// Likewise one that comes from the leader: nobody else would ask for what it has replaced.
TEST(DiskFull, PS_13_AReceivedSnapshotMakesRoom) {
  NodeHarness cluster(3, [](server::Options& o) {
    o.segment_bytes = 256 << 10;
    o.disk_reserve_bytes = 1 << 20;
    o.snapshot_entries = 20;
    o.trailing_entries = 0;
  });
  const uint64_t leader = cluster.wait_for_leader();
  ASSERT_NE(leader, 0u);
  TestClient client(cluster, leader);
  ASSERT_TRUE(client.create(1, 1));
  uint64_t id = 0;
  const auto send = [&](int count, size_t bytes) {
    for (int i = 0; i < count; ++i) {
      client.command(1, ++id, bytes);
      cluster.run(20 * kMs);
    }
  };
  send(8, 200'000);
  const uint64_t full = leader % 3 + 1;
  const auto status = [&] { return cluster.node(full).raft_status(); };
  ASSERT_EQ(status().snapshot, Index());
  cluster.disk(full).set_capacity(cluster.disk(full).used_bytes() + (400 << 10));
  send(1, 200'000);
  ASSERT_LT(status().durable, status().last) << "it waits for space";
  cluster.isolate(full);
  send(60, 16);
  ASSERT_GT(cluster.node(leader).raft_status().first, status().last);
  cluster.isolate(full, false);
  EXPECT_TRUE(cluster.run_until(
      [&] {
        return status().snapshot > Index() &&
               status().durable == cluster.node(leader).raft_status().last;
      },
      10 * kNsPerSecond));
}

TEST(DiskFull, AFollowerThatCannotStoreStillVotes) {
  NodeHarness cluster(3, [](server::Options& o) { o.segment_bytes = 256 << 10; });
  const uint64_t leader = cluster.wait_for_leader();
  ASSERT_NE(leader, 0u);
  TestClient client(cluster, leader);
  ASSERT_TRUE(client.create(1, 1));
  const uint64_t full = leader % 3 + 1, third = full % 3 + 1;
  cluster.disk(full).set_capacity(cluster.disk(full).used_bytes());
  for (uint64_t id = 1; id <= 8; ++id) {
    client.command(1, id, 200'000);
    cluster.run(20 * kMs);
  }
  ASSERT_EQ(client.all<wire::RequestError>().size() + client.all<wire::Response>().size(), 8u);
  ASSERT_NE(cluster.admin(full, "status").json.find("\"health\":\"ok\""), 0u);
  ASSERT_LT(cluster.node(full).raft_status().durable, cluster.node(full).raft_status().last)
      << "entries wait for space";
  cluster.kill(leader);
  ASSERT_TRUE(cluster.run_until(
      [&] { return cluster.node(third).raft().role() == raft::Role::leader; }, 10 * kNsPerSecond))
      << "its only elector has a full disk";
  EXPECT_FALSE(cluster.node(third).serving()) << "nothing can be committed yet";
  cluster.disk(full).set_capacity(std::nullopt);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.node(third).serving(); }, 5 * kNsPerSecond));
}

TEST(DiskFull, ALeaderThatCannotStoreStepsDownAndFollows) {
  NodeHarness cluster(3, [](server::Options& o) { o.segment_bytes = 256 << 10; });
  const uint64_t leader = cluster.wait_for_leader();
  ASSERT_NE(leader, 0u);
  TestClient client(cluster, leader);
  ASSERT_TRUE(client.create(1, 1));
  cluster.disk(leader).set_capacity(cluster.disk(leader).used_bytes());
  for (uint64_t id = 1; id <= 8; ++id) {
    client.command(1, id, 200'000);
    cluster.run(20 * kMs);
  }
  uint64_t next = 0;
  ASSERT_TRUE(cluster.run_until(
      [&] {
        for (uint64_t id = 1; id <= 3; ++id)
          if (id != leader && cluster.node(id).serving()) next = id;
        return next != 0;
      },
      5 * kNsPerSecond));
  EXPECT_FALSE(cluster.node(leader).serving());
  cluster.run(kNsPerSecond);
  EXPECT_EQ(cluster.node(leader).raft().leader(), NodeId(next)) << "it follows the new leader";
  cluster.disk(leader).set_capacity(std::nullopt);
  cluster.run(kNsPerSecond);
  EXPECT_EQ(cluster.node(leader).info().applied, cluster.node(next).info().applied);
}

// Nodes that keep 1 MiB of their disks.
class LittleSpace : public testing::Test {
 protected:
  void begin(uint64_t nodes) {
    c_.emplace(nodes, [](server::Options& o) {
      o.segment_bytes = 256 << 10;
      o.disk_reserve_bytes = 1 << 20;
    });
    ASSERT_NE(lead_ = c_->wait_for_leader(), 0u);
  }
  void fill(uint64_t id) { c_->disk(id).set_capacity(c_->disk(id).used_bytes() + (10 << 10)); }
  void free(uint64_t id) { c_->disk(id).set_capacity(std::nullopt); }
  // What a client of its own gets: a query's status, and what its first command ends with.
  raftcs_status_t query(TestClient& client) {
    client.send(wire::Query{1, ++queries_, "ledger", Bytes(), wire::Consistency::linearizable});
    c_->run(50 * kMs);
    const auto answer = client.last<wire::QueryResponse>();
    return answer && answer->correlation == queries_ ? answer->status : RAFTCS_ERR_TIMED_OUT;
  }
  raftcs_status_t command(TestClient& client, uint64_t id) {
    client.command(1, id);
    c_->run(50 * kMs);
    const auto error = client.last<wire::RequestError>();
    if (error && error->id == RequestId(id)) return error->status;
    const auto done = client.last<wire::Response>();
    return done && done->id == RequestId(id) ? RAFTCS_OK : RAFTCS_ERR_TIMED_OUT;
  }
  void expect_queries_only() {
    TestClient client(*c_, lead_);
    ASSERT_TRUE(client.create(1, ++secrets_));
    EXPECT_EQ(query(client), RAFTCS_OK);
    EXPECT_EQ(command(client, 1), RAFTCS_ERR_NO_SPACE);
  }
  void expect_commands() {
    TestClient client(*c_, lead_);
    ASSERT_TRUE(client.create(1, ++secrets_));
    EXPECT_EQ(command(client, 1), RAFTCS_OK);
  }

  std::optional<NodeHarness> c_;
  uint64_t lead_ = 0, queries_ = 0, secrets_ = 0;
};

TEST_F(LittleSpace, NoCommandOvertakesOneThatWasRefusedForSpace) {
  begin(1);
  fill(1);
  c_->run(3 * kNsPerSecond);
  TestClient client(*c_, lead_);
  ASSERT_TRUE(client.create(1, 1));
  ASSERT_EQ(command(client, 1), RAFTCS_ERR_NO_SPACE);
  EXPECT_EQ(command(client, 2), RAFTCS_ERR_NO_SPACE);
  free(1);
  c_->run(3 * kNsPerSecond);
  EXPECT_EQ(command(client, 3), RAFTCS_ERR_BUSY);
  EXPECT_EQ(command(client, 1), RAFTCS_OK);
  EXPECT_EQ(command(client, 2), RAFTCS_OK);
}

TEST_F(LittleSpace, OneNodeAnswersQueriesAlsoWhenItStartsSo) {
  begin(1);
  expect_commands();
  fill(1);
  expect_queries_only();
  EXPECT_EQ(c_->node(1).info().health.code(), RAFTCS_ERR_NO_SPACE);
  c_->kill(1);
  c_->start(1);
  ASSERT_EQ(c_->wait_for_leader(), 1u);
  expect_queries_only();
  free(1);
  c_->run(2 * kNsPerSecond);  // nobody writes: it looks by itself
  EXPECT_TRUE(c_->node(1).info().health.is_ok()) << c_->node(1).info().health.text();
  expect_commands();
}

TEST_F(LittleSpace, AnAnswerThatIsThereIsGiven) {
  begin(1);
  TestClient client(*c_, lead_);
  ASSERT_TRUE(client.create(1, ++secrets_));
  ASSERT_EQ(command(client, 1), RAFTCS_OK);
  fill(1);
  expect_queries_only();
  client.clear();
  EXPECT_EQ(command(client, 1), RAFTCS_OK) << "sent again after a lost answer";
  EXPECT_EQ(command(client, 2), RAFTCS_ERR_NO_SPACE);
}

TEST_F(LittleSpace, WhereNobodyHasMoreTheLeaderStays) {
  begin(3);
  for (uint64_t id = 1; id <= 3; ++id) fill(id);
  expect_commands();  // the last one: nobody has written since
  c_->run(kNsPerSecond);
  const Term term = c_->node(lead_).raft().term();
  c_->run(20 * kNsPerSecond);
  EXPECT_EQ(c_->node(lead_).raft().term(), term);
  expect_queries_only();
  c_->kill(lead_);
  ASSERT_NE(lead_ = c_->wait_for_leader(), 0u);
  c_->run(2 * kNsPerSecond);
  expect_queries_only();
  for (uint64_t id = 1; id <= 3; ++id) free(id);
  c_->run(5 * kNsPerSecond);
  expect_commands();
}

TEST_F(LittleSpace, WithAllLogsFullTheLeaderStaysAndAnswersWithoutASession) {
  begin(3);
  TestClient writer(*c_, lead_);
  ASSERT_TRUE(writer.create(1, ++secrets_));
  for (uint64_t id = 1; id <= 3; ++id) fill(id);
  const Term term = c_->node(lead_).raft().term();
  writer.command(1, 1, 900'000);
  c_->run(30 * kNsPerSecond);
  ASSERT_LT(c_->node(lead_).raft_status().durable, c_->node(lead_).raft_status().last);
  EXPECT_EQ(c_->node(lead_).raft().term(), term);

  TestClient reader(*c_, lead_);
  EXPECT_FALSE(reader.create(1, ++secrets_));
  reader.send(wire::Query{0, 1, "ledger", Bytes(), wire::Consistency::linearizable});
  c_->run(kNsPerSecond);
  ASSERT_TRUE(reader.last<wire::SessionRejected>());
  EXPECT_EQ(reader.last<wire::SessionRejected>()->reason, wire::RejectReason::limit);
  ASSERT_TRUE(reader.last<wire::QueryResponse>());
  EXPECT_EQ(reader.last<wire::QueryResponse>()->status, RAFTCS_OK);
  for (uint64_t id = 1; id <= 3; ++id) free(id);
  c_->run(5 * kNsPerSecond);
  ASSERT_NE(lead_ = c_->wait_for_leader(), 0u);
  expect_commands();
}

TEST_F(LittleSpace, WhoHasMoreLeads) {
  begin(3);
  const uint64_t full = lead_;
  fill(full);
  expect_commands();
  c_->run(3 * kNsPerSecond);
  ASSERT_NE(lead_ = c_->wait_for_leader(), full);
  expect_commands();
  const Term term = c_->node(lead_).raft().term();
  const uint64_t second = lead_ % 3 + 1 != full ? lead_ % 3 + 1 : full % 3 + 1;
  fill(second);
  expect_commands();
  c_->run(2 * kNsPerSecond);
  expect_queries_only();  // a majority has little, though the leader has enough
  EXPECT_EQ(c_->node(lead_).raft().term(), term);
}

// Without any reserve: entries wait, and so do new sessions.
TEST(DiskFull, ALoneLeaderThatCannotStoreAnswersQueries) {
  NodeHarness cluster(1, [](server::Options& o) { o.segment_bytes = 256 << 10; });
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  TestClient client(cluster, 1);
  ASSERT_TRUE(client.create(1, 1, 60'000));
  cluster.disk(1).set_capacity(cluster.disk(1).used_bytes());
  for (uint64_t id = 1; id <= 8; ++id) {
    client.command(1, id, 200'000);
    cluster.run(20 * kMs);
  }
  ASSERT_TRUE(client.last<wire::RequestError>());
  EXPECT_EQ(client.last<wire::RequestError>()->status, RAFTCS_ERR_NO_SPACE);
  cluster.run(10 * kNsPerSecond);
  client.send(wire::Query{1, 5, "ledger", Bytes(), wire::Consistency::linearizable});
  cluster.run(50 * kMs);
  ASSERT_TRUE(client.last<wire::QueryResponse>());
  EXPECT_EQ(client.last<wire::QueryResponse>()->status, RAFTCS_OK);
  cluster.disk(1).set_capacity(std::nullopt);
  cluster.run(kNsPerSecond);
  EXPECT_EQ(client.all<wire::RequestError>().size() + client.all<wire::Response>().size(), 8u);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
