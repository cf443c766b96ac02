// Entries released from memory: a lagging member gets them from the disk, or gets a snapshot.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "storage/record.hpp"
#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using nlohmann::json;

constexpr uint64_t kMemoryBytes = 4 << 10;
constexpr size_t kCommandBytes = 1000;

class Released : public testing::Test {
 protected:
  void SetUp() override {
    lead_ = c_.wait_for_leader();
    late_ = lead_ == 1 ? 2 : 1;
    client_.emplace(c_, lead_);
    ASSERT_TRUE(client_->create(1, 1));
  }
  void write(size_t commands, size_t at_once = 1) {
    for (size_t i = 0; i < commands; i += at_once) {
      for (size_t k = 0; k < at_once; ++k) client_->command(1, ++written_, kCommandBytes);
      c_.run(3 * kMs);
    }
  }
  void write_without_late(size_t commands) {
    c_.kill(late_);
    c_.run(kNsPerSecond);  // until it counts as silent
    write(commands);
  }
  json status(uint64_t id) { return json::parse(c_.admin(id, "status").json); }
  uint64_t entries_read() { return status(lead_)["counters"]["entries_read"]; }
  uint64_t memory_bytes(uint64_t id) { return c_.node(id).raft().log_memory_bytes(); }
  void expect_caught_up() {
    c_.run(100 * kMs);
    EXPECT_TRUE(
        c_.run_until([&] { return c_.node(late_).info().applied == commit(); }, 5 * kNsPerSecond));
    EXPECT_EQ(client_->all<wire::Response>().size(), written_);
    EXPECT_EQ(c_.ledger(late_).ops.size(), c_.ledger(lead_).ops.size());
    EXPECT_EQ(status(late_)["state_hash"], status(lead_)["state_hash"]);
  }
  Index commit() { return c_.node(lead_).raft().commit_index(); }
  // Corrupts the payload of a command in the middle of the log.
  void damage_leaders_log() {
    const std::string path = "/data/" + storage::segment_name(1);
    for (uint64_t at = 50'000; at < 52'000; at += 100)
      ASSERT_TRUE(c_.disk(lead_).flip(path, at, 1));
  }
  bool has_said(const std::string& part) {
    return std::ranges::any_of(c_.lines(lead_), [&](const std::string& line) {
      return line.find(part) != std::string::npos;
    });
  }

  NodeHarness c_{3, [](server::Options& o) {
                   o.bounds.log_memory_bytes = kMemoryBytes;
                   o.append_bytes_max = 4 << 10;
                   o.bounds.inflight_appends_max = 32;  // are sent before a member counts as silent
                   o.scrub_bytes_per_second = 0;
                 }};
  uint64_t lead_ = 0, late_ = 0, written_ = 0;
  std::optional<TestClient> client_;
};

TEST_F(Released, MembersInStepKeepLittleAndReadNothing) {
  write(100);
  c_.run(100 * kMs);
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_GT(status(id)["log_bytes"], 100 * kCommandBytes);
    EXPECT_LE(status(id)["log_memory_bytes"], kMemoryBytes);
  }
  EXPECT_EQ(entries_read(), 0u);
}

TEST_F(Released, UnappliedOrUnsyncedEntriesStayInMemory) {
  const uint64_t other = 6 - lead_ - late_;
  c_.hold_apply(late_);
  write(30);
  EXPECT_GT(memory_bytes(late_), 28 * kCommandBytes);
  c_.hold_apply(late_, false);
  c_.hold_log(other);
  write(30);
  EXPECT_GT(memory_bytes(other), 28 * kCommandBytes);
}

TEST_F(Released, AMemberThatWasDownGetsEntriesFromTheDisk) {
  write_without_late(100);
  EXPECT_LE(memory_bytes(lead_), kMemoryBytes + 2 * kCommandBytes);
  c_.start(late_);
  expect_caught_up();
  EXPECT_GT(entries_read(), 90u);
  EXPECT_LT(entries_read(), 110u) << "each once";
  EXPECT_EQ(status(late_)["snapshot_index"], 0);
}

TEST_F(Released, EntriesStayInMemoryForASlowMember) {
  c_.hold_log(late_);
  write(400);  // exceeds the unanswered appends, at one per interval of a spare
  EXPECT_GT(memory_bytes(lead_), 20 * kCommandBytes);
  c_.hold_log(late_, false);
  expect_caught_up();
  EXPECT_EQ(entries_read(), 0u);
  EXPECT_LE(memory_bytes(lead_), kMemoryBytes);
}

TEST_F(Released, DiskReadsEndOnceAMemberCatchesUpUnderLoad) {
  write_without_late(100);
  c_.slow_log(lead_, 3 * kMs);
  c_.start(late_);
  write(400, 8);  // each round of the log thread writes twice the size of an append
  const uint64_t read = entries_read();
  EXPECT_GT(read, 90u);
  write(200, 8);
  EXPECT_EQ(entries_read(), read);
  expect_caught_up();
}

TEST_F(Released, AReadThatFailsForNowIsTriedAgain) {
  write_without_late(100);
  c_.disk(lead_).fail_nth(sim::Call::open, 1, RAFTCS_ERR_NO_SPACE);
  c_.start(late_);
  expect_caught_up();
  EXPECT_EQ(status(lead_)["snapshot_index"], 0);
  EXPECT_FALSE(has_said("corrupt"));
}

TEST_F(Released, ASnapshotIsSentInsteadOfCorruptEntries) {
  write_without_late(100);
  const Term term = c_.node(lead_).raft().term();
  damage_leaders_log();
  c_.start(late_);
  expect_caught_up();
  EXPECT_GT(status(late_)["snapshot_index"], 0);
  EXPECT_TRUE(has_said("a record is corrupt"));
  EXPECT_TRUE(c_.run_until([&] { return has_said("is repaired"); }, 15 * kNsPerSecond));
  EXPECT_EQ(c_.node(lead_).raft().term(), term);
}

TEST_F(Released, ALogReaderGetsReleasedEntriesOrACompactedError) {
  const Index first = commit();
  write(100);
  const auto ask = [&](uint64_t after) {
    return c_.admin(lead_, "log_read", json{{"after", after}}.dump());
  };
  uint64_t last = first.value, bytes = 0;
  while (last < commit().value) {
    const server::AdminResult answer = ask(last);
    ASSERT_TRUE(answer.status.is_ok()) << answer.status.text();
    const json part = json::parse(answer.json);
    ASSERT_GT(part["last_index"], last);
    last = part["last_index"];
    bytes += part["data"].get<std::string>().size() / 4 * 3;
  }
  EXPECT_GT(bytes, 100 * kCommandBytes);
  const uint64_t read = entries_read();
  EXPECT_GT(read, 90u);
  write(50);
  EXPECT_TRUE(ask(last).status.is_ok());
  EXPECT_EQ(entries_read(), read) << "who follows the log gets it from memory";

  damage_leaders_log();
  EXPECT_EQ(ask(first.value).status.code(), RAFTCS_ERR_COMPACTED);
  EXPECT_TRUE(c_.run_until([&] { return has_said("is repaired"); }, 15 * kNsPerSecond));
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
