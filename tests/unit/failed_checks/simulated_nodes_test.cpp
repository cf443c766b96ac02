// simulated_nodes_test.cpp: after a failed check, a node writes and acknowledges nothing, while the
// other nodes on the same thread continue.
#include <gtest/gtest.h>

#include "storage/record.hpp"
#include "support/node_harness.hpp"
#include "sys/gated_file_system.hpp"
#include "tripwire.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class SimulatedNodes : public testing::Test {
 protected:
  void SetUp() override {
    leader_ = cluster_.wait_for_leader();
    ASSERT_NE(leader_, 0u);
    cluster_.run(kNsPerSecond);
  }
  bool is_acknowledged(uint64_t node, const std::function<void()>& before_command = nullptr) {
    TestClient client(cluster_, node);
    EXPECT_TRUE(client.create(1, ++sessions_));
    cluster_.run(100 * kMs);
    if (before_command) before_command();
    client.send(wire::Request{1, RequestId(1), RequestId(1), "tripwire", Bytes::copy("x")});
    cluster_.run(100 * kMs);
    return client.last<wire::Response>().has_value();
  }
  void expect_silence_until_restart(uint64_t node) {
    EXPECT_EQ(cluster_.node(node).info().health.code(), RAFTCS_ERR_INTERNAL);
    const uint64_t changes = cluster_.disk(node).changes(), frames = cluster_.peer_frames(node);
    cluster_.run(3 * kNsPerSecond);
    EXPECT_TRUE(is_acknowledged(cluster_.wait_for_leader()));
    EXPECT_EQ(cluster_.peer_frames(node), frames);
    cluster_.node(node).begin_stop(cluster_.now());
    EXPECT_TRUE(cluster_.run_until([&] { return cluster_.stopped(node); }, kNsPerSecond));
    cluster_.kill(node);
    EXPECT_EQ(cluster_.disk(node).changes(), changes);
    cluster_.start(node);
    cluster_.run(3 * kNsPerSecond);
    EXPECT_TRUE(cluster_.node(node).info().health.is_ok());
    EXPECT_EQ(cluster_.node(node).info().applied,
              cluster_.node(cluster_.wait_for_leader()).info().applied);
  }

  NodeHarness cluster_{3, nullptr, {raftcs_sm::type_of<Tripwire>()}};
  uint64_t leader_ = 0, sessions_ = 0;
};

TEST_F(SimulatedNodes, ALeaderWithholdsTheReplyOfTheCommandThatFailedACheck) {
  EXPECT_FALSE(is_acknowledged(leader_, [] { Tripwire::armed = Tripwire::Call::command; }));
  expect_silence_until_restart(leader_);
}

TEST_F(SimulatedNodes, AFollowerDoesNotAcknowledgeTheWriteThatFailedACheck) {
  const uint64_t follower = leader_ % 3 + 1;
  std::optional<uint64_t> frames;
  EXPECT_TRUE(is_acknowledged(leader_, [&] {
    cluster_.disk(follower).before_sync([&](const std::string&) {
      if (frames) return;
      frames = cluster_.peer_frames(follower);
      RCS_CHECK(!"in a write");
    });
  }));
  cluster_.disk(follower).before_sync([](const std::string&) {});
  EXPECT_EQ(frames, cluster_.peer_frames(follower));
  expect_silence_until_restart(follower);
}

TEST(GatedFileSystem, RefusesTheWriteInWhichACheckFails) {
  const auto disk = std::make_shared<sim::SimDisk>();
  const auto checks = std::make_shared<CheckSink>();
  const auto files = sys::gate_writes(disk, checks);
  const CheckScope scope(checks.get());
  storage::Identity identity;
  identity.node = NodeId(1);
  identity.cluster.bytes[0] = identity.incarnation.bytes[0] = 1;
  ASSERT_TRUE(storage::DataDir::create(*files, "/data", identity).is_ok());
  auto dir = storage::DataDir::open(*files, "/data", {}, nullptr);
  ASSERT_TRUE(dir) << dir.status().text();
  const uint64_t changes = disk->changes();

  storage::WriteBatch batch;  // discards the log for a snapshot that does not exist
  batch.reset_log.emplace().index = Index(5);
  EXPECT_FALSE((*dir)->write(batch).is_ok());
  EXPECT_EQ(checks->status().code(), RAFTCS_ERR_INTERNAL);

  const auto file = files->open("/data/" + storage::segment_name(1), sys::OpenMode::read_write);
  ASSERT_TRUE(file) << file.status().text();
  char byte = 0;
  EXPECT_TRUE((*file)->read_at(0, &byte, 1));
  for (const Status& refused :
       {(*file)->write_at(0, &byte, 1), (*file)->write_pieces_at(0, {{&byte, 1}}),
        (*file)->write_direct_at(0, {{&byte, 1}}).status(),
        (*file)->write_zeros_direct_at(0, 1).status(), (*file)->truncate(0), (*file)->sync_data(),
        files->open("/data/new", sys::OpenMode::create).status(), files->make_directories("/new"),
        files->rename("/data/a", "/data/b"), files->remove("/data/a"),
        files->sync_directory("/data")})
    EXPECT_EQ(refused.code(), RAFTCS_ERR_INTERNAL);
  EXPECT_EQ(disk->changes(), changes);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
