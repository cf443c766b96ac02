// Backups: read from a running node, checked at every byte, and restored, also through crashes.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <regex>

#include "raft/membership.hpp"
#include "server/backup/backup_check.hpp"
#include "server/backup/restore.hpp"
#include "tests/unit/server/backup_files.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

using nlohmann::json;
using sim::SimDisk;
using test::NodeHarness;
using test::put;
using test::read_backup;
using test::SeededRandom;
using test::TestClient;

constexpr char kFile[] = "/kept/backup";
constexpr char kInto[] = "/data";

class BackupTest : public testing::Test {
 protected:
  void SetUp() override {
    lead_ = cluster_.wait_for_leader();
    ASSERT_NE(lead_, 0u);
    write(1, 20);
    ASSERT_TRUE(cluster_.admin(lead_, "snapshot").status.is_ok());
    begun_ = begin();
    bytes_ = read_backup(cluster_, lead_, begun_);
    ops_ = cluster_.ledger(lead_).ops.size();
    ASSERT_EQ(ops_, 20u);
  }
  void write(uint64_t secret, uint64_t commands) {
    TestClient client(cluster_, lead_);
    ASSERT_TRUE(client.create(1, secret));
    for (uint64_t id = 1; id <= commands; ++id) client.command(1, id);
    ASSERT_TRUE(cluster_.run_until([&] { return client.all<wire::Response>().size() == commands; },
                                   5 * kNsPerSecond));
  }
  json begin() {
    const AdminResult begun = cluster_.admin(lead_, "backup", R"({"wall_time_ms": 1700000000000})");
    EXPECT_TRUE(begun.status.is_ok()) << begun.status.text();
    return json::parse(begun.json, nullptr, false);
  }
  static Options into() {
    Options options;
    options.id = NodeId(7);
    options.data_dir = kInto;
    options.restore = kFile;
    options.client_advertise = "tcp://new:1";
    options.peer_advertise = "tcp://new:2";
    options.segment_bytes = 1 << 20;
    return options;
  }

  NodeHarness cluster_{3, [](Options& o) { o.bounds.snapshot_chunk_bytes = 100; }};
  uint64_t lead_ = 0;
  json begun_;
  std::string bytes_;
  size_t ops_ = 0;
};

TEST_F(BackupTest, DescribesItsClusterIndexAndServices) {
  SimDisk disk;
  put(disk, kFile, bytes_);
  auto checked = check_backup(disk, kFile);
  ASSERT_TRUE(checked.is_ok()) << checked.status().text();
  const json told = json::parse(backup_json(*checked));
  const json status = json::parse(cluster_.admin(lead_, "status").json);
  EXPECT_EQ(told["cluster"], status["cluster"]);
  EXPECT_EQ(told["index"], begun_["index"]);
  EXPECT_EQ(told["wall_time_ms"], 1700000000000);
  EXPECT_EQ(told["bytes"], bytes_.size());
  EXPECT_EQ(told["sessions"], 1);
  ASSERT_EQ(told["services"].size(), 1u);
  EXPECT_EQ(told["services"][0]["type"], sim::kLedgerType);
  EXPECT_EQ(told["members"].size(), 3u);
}

TEST_F(BackupTest, EachByteThatIsChangedAndEachCutIsFound) {
  SimDisk disk;
  put(disk, kFile, bytes_);
  size_t placed = 0;
  for (size_t at = 0; at < bytes_.size(); ++at) {
    ASSERT_TRUE(disk.flip(kFile, at, static_cast<uint8_t>(1 << at % 8)));
    const Status changed = check_backup(disk, kFile).status();
    ASSERT_EQ(changed.code(), RAFTCS_ERR_CORRUPT) << at << ": " << changed.text();
    ASSERT_TRUE(disk.flip(kFile, at, static_cast<uint8_t>(1 << at % 8)));
    std::smatch place;
    const std::string text = changed.text();
    if (!std::regex_search(text, place, std::regex("between bytes (\\d+) and (\\d+)"))) continue;
    ++placed;
    ASSERT_LE(std::stoull(place[1]), at) << text;
    ASSERT_GT(std::stoull(place[2]), at) << text;
  }
  ASSERT_TRUE(check_backup(disk, kFile).is_ok());
  EXPECT_GE(placed + 4, begun_["size"]);  // the whole body except its version
  put(disk, "/kept/longer", bytes_ + "x");
  EXPECT_EQ(check_backup(disk, "/kept/longer").status().code(), RAFTCS_ERR_CORRUPT);
  for (size_t size = bytes_.size(); size-- > 0;) {
    ASSERT_TRUE(disk.cut(kFile, size));
    ASSERT_EQ(check_backup(disk, kFile).status().code(), RAFTCS_ERR_CORRUPT) << size;
  }
  EXPECT_EQ(check_backup(disk, "/kept/none").status().code(), RAFTCS_ERR_NOT_FOUND);
}

TEST_F(BackupTest, TheSnapshotStaysWhileItIsRead) {
  write(2, 5);
  ASSERT_TRUE(cluster_.admin(lead_, "snapshot").status.is_ok());
  EXPECT_GT(begin()["index"], begun_["index"]);
  EXPECT_EQ(read_backup(cluster_, lead_, begun_), bytes_);
}

TEST_F(BackupTest, OnlyTheLatestSixteenBackupsStayOpen) {  // kOpenedMax
  std::vector<json> begun;
  for (uint64_t i = 0; i < 17; ++i) {
    write(10 + i, 1);
    ASSERT_TRUE(cluster_.admin(lead_, "snapshot").status.is_ok());
    begun.push_back(begin());
  }
  // The first backup has been closed, so reading it fails.
  const auto read = [&](const json& which) {
    const json args{{"index", which["index"]}, {"offset", 0}};
    return cluster_.admin(lead_, "backup_read", args.dump()).status;
  };
  EXPECT_EQ(read(begun.front()).code(), RAFTCS_ERR_NOT_FOUND);
  for (size_t i = begun.size(); i-- > 15;) EXPECT_TRUE(read(begun[i]).is_ok()) << i;
}

TEST_F(BackupTest, WhatCannotBeReadIsRefused) {
  auto code = [&](const char* args) {
    return cluster_.admin(lead_, "backup_read", args).status.code();
  };
  EXPECT_EQ(code("{}"), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(code(R"({"index": 1})"), RAFTCS_ERR_NOT_FOUND);
  const json behind{{"index", begun_["index"]}, {"offset", bytes_.size()}};
  EXPECT_EQ(code(behind.dump().c_str()), RAFTCS_ERR_INVALID_ARGUMENT);
}

TEST_F(BackupTest, AtMostSixteenReadsWaitForTheSnapshotThread) {  // kPartsWaitingMax
  TestClient client(cluster_, lead_);
  const std::string args = json{{"index", begun_["index"]}}.dump();
  std::vector<wire::ClientMessage> one_turn;
  for (uint64_t i = 1; i <= 20; ++i) one_turn.push_back(wire::Admin{i, "backup_read", args});
  client.send(one_turn);
  cluster_.settle();
  uint64_t done = 0;
  for (const auto& reply : client.all<wire::AdminReply>()) done += reply.status == RAFTCS_OK;
  EXPECT_EQ(done, 16u);
}

// The header lists the members with their addresses (kBackupDescriptionBytesMax, kHeadBytesMax).
TEST_F(BackupTest, ABackupOfTheLargestClusterCanBeRead) {
  raft::SnapshotMeta meta;
  meta.index = Index(1);
  meta.term = Term(1);
  for (uint64_t id = 1; id <= raft::kMembersMax; ++id) {
    raft::Member member;
    member.id = NodeId(UINT64_MAX - raft::kMembersMax + id);
    member.peer_address = std::string(raft::kAddressBytesMax, 'p');
    member.client_address = std::string(raft::kAddressBytesMax, 'c');
    member.incarnation.bytes.fill(static_cast<uint8_t>(id));
    meta.membership.members.push_back(std::move(member));
  }
  SimDisk disk;
  put(disk, kFile, storage::encode_backup_head({}, meta).str());
  auto backup = storage::open_backup(disk, kFile);
  ASSERT_TRUE(backup.is_ok()) << backup.status().text();
  EXPECT_EQ(backup->snapshot.meta, meta);
}

TEST_F(BackupTest, ARestoredMemberKeepsThePriorityOfItsId) {
  const std::string change = R"({"changes":[{"do":"priority","id":1,"priority":30}]})";
  ASSERT_TRUE(cluster_.admin(lead_, "member_change", change).status.is_ok());
  ASSERT_TRUE(cluster_.admin(lead_, "snapshot").status.is_ok());
  NodeHarness fresh(1);
  fresh.kill(1);
  fresh.wipe(1);
  put(fresh.disk(1), kFile, read_backup(cluster_, lead_, begin()));
  fresh.options(1).cluster.clear();
  fresh.options(1).restore = kFile;
  fresh.start(1);
  ASSERT_EQ(fresh.wait_for_leader(), 1u);
  EXPECT_EQ(fresh.node(1).raft().membership().members.at(0).priority, 30);
}

TEST_F(BackupTest, RestoresIntoANewCluster) {
  NodeHarness fresh(1);
  fresh.kill(1);
  fresh.wipe(1);
  put(fresh.disk(1), kFile, bytes_);
  fresh.options(1).cluster.clear();
  fresh.options(1).restore = kFile;
  fresh.start(1);
  ASSERT_EQ(fresh.wait_for_leader(), 1u);
  EXPECT_EQ(fresh.ledger(1).ops.size(), ops_);
  const json status = json::parse(fresh.admin(1, "status").json);
  EXPECT_NE(status["cluster"], begun_["cluster"]);
  EXPECT_EQ(status["members"].size(), 1u);
  EXPECT_EQ(fresh.admin(1, "sessions").json, "[]");

  // A joining node needs the snapshot, and learns nothing of the former members.
  fresh.options(1).restore.clear();  // the joiner copies these options
  const uint64_t joined = fresh.start_joiner();
  const json member{{"do", "add"},
                    {"id", joined},
                    {"peer_address", fresh.options(joined).peer_advertise},
                    {"client_address", fresh.options(joined).client_advertise}};
  const AdminResult added =
      fresh.admin(1, "member_change", json{{"changes", {member}}, {"wait", false}}.dump());
  ASSERT_TRUE(added.status.is_ok()) << added.status.text();
  EXPECT_TRUE(fresh.run_until(
      [&] { return fresh.node(joined).info().applied >= fresh.node(1).info().applied; },
      10 * kNsPerSecond));
  EXPECT_EQ(fresh.ledger(joined).ops.size(), ops_);
  const uint64_t far = begun_["index"].get<uint64_t>() + 1'000'000'000'000;
  EXPECT_GT(json::parse(fresh.admin(joined, "status").json)["first_index"], far);

  // A restart with the same setting continues with the node's own data.
  fresh.kill(1);
  fresh.options(1).restore = kFile;
  fresh.start(1);
  EXPECT_EQ(json::parse(fresh.admin(1, "status").json)["cluster"], status["cluster"]);
}

TEST_F(BackupTest, ADirectoryThatIsNotEmptyStaysAsItIs) {
  SimDisk disk;
  SeededRandom random(3);
  put(disk, kFile, bytes_);
  std::vector<std::string> notes;
  Options options = into();
  options.restore.clear();
  ASSERT_TRUE(open_data_dir(disk, options, random, &notes).is_ok());
  const auto identity = disk.contents("/data/identity");
  const std::vector<std::string> files = disk.files();
  options.restore = kFile;
  const Status refused = open_data_dir(disk, options, random, &notes).status();
  EXPECT_EQ(refused.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_NE(refused.text().find("not empty"), std::string::npos) << refused.text();
  EXPECT_EQ(disk.files(), files);
  EXPECT_EQ(disk.contents("/data/identity"), identity);
}

TEST_F(BackupTest, ARestoreRestartsOrIsCompleteAfterACrash) {
  SimDisk before;
  put(before, kFile, bytes_);
  bool done = false;
  size_t halves = 0;
  for (uint64_t changes = 0; changes < 80 && !done; ++changes) {
    for (uint64_t seed = 1; seed <= 4; ++seed) {
      const std::string where = std::to_string(changes) + ", seed " + std::to_string(seed) + ": ";
      auto disk = before.clone();
      SeededRandom random(seed);
      std::vector<std::string> notes;
      disk->power_off_after(changes);
      done = restore_if_asked(*disk, into(), random, &notes).is_ok();
      Prng prng(changes * 100 + seed);
      disk->crash(prng);
      Options unasked = into();
      unasked.restore.clear();
      const Status half = restore_if_asked(*disk, unasked, random, &notes);
      if (!half.is_ok()) ++halves;
      EXPECT_TRUE(half.is_ok() || half.code() == RAFTCS_ERR_BAD_STATE) << where << half.text();
      auto again = open_data_dir(*disk, into(), random, &notes);
      ASSERT_TRUE(again.is_ok()) << where << again.status().text();
      const raft::BootImage image = (*again)->take_boot_image();
      ASSERT_TRUE(image.snapshot) << where;
      EXPECT_EQ(image.snapshot->index.value, begun_["index"]) << where;
      ASSERT_EQ(image.entries.size(), 2u) << where;  // session end and new configuration
      EXPECT_EQ(raft::decode_membership(image.entries.back().payload)->members.size(), 1u);
    }
  }
  EXPECT_TRUE(done) << "it never came to its end";
  EXPECT_GT(halves, 20u);
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
