// A backlog whose payloads are stored gives the same entries and snapshots as one in memory.
#include <gtest/gtest.h>

#include "support.hpp"

namespace raftcs::rsm::testing::TEST_FILE {
namespace {

constexpr uint64_t kMemoryBytes = 2'500, kCommandBytes = 1'000, kCommands = 8;
constexpr ServiceNum kApart{1};

class FakeStore final : public BacklogStore {
 public:
  void restoring(ServiceNum, const Bytes&) override { ++restores; }
  uint64_t memory_bytes_max(ServiceNum) const override { return kMemoryBytes; }
  std::shared_ptr<const StoredPayload> store(ServiceNum, const Bytes& payload) override {
    if (is_full) return nullptr;
    return std::make_shared<Payload>(*this, payload);
  }

  bool is_full = false, is_unreadable = false;
  int restores = 0, reads = 0;

 private:
  class Payload final : public StoredPayload {
   public:
    Payload(FakeStore& store, Bytes bytes) : store_(store), bytes_(std::move(bytes)) {}
    uint64_t size() const override { return bytes_.size(); }
    Result<Bytes> read() const override {
      ++store_.reads;
      if (store_.is_unreadable) return Status(RAFTCS_ERR_IO, "unreadable");
      return bytes_;
    }

   private:
    FakeStore& store_;
    Bytes bytes_;
  };
};

class StoredBacklog : public ::testing::Test {
 protected:
  StoredBacklog() {
    stored_.machine.set_backlog_store(&store_);
    apply({RaiseLevel{kLevelMax}, CreateService{"apart", "org.test.scribe", 1, true},
           new_session(1)});
  }
  void apply(const std::vector<Op>& ops) {
    plain_.apply(ops);
    stored_.apply(ops);
  }
  // Each entry also has a session event, which a skip keeps.
  void submit(uint64_t count = kCommands) {
    for (uint64_t i = 0; i < count; ++i, ++id_)
      apply({cmd(1, id_, std::string(kCommandBytes, static_cast<char>('a' + id_))),
             new_session(id_ + 1)});
  }
  static std::vector<BacklogEntry> backlog(Rig& rig) { return rig.machine.beginnings()[0].work; }
  static uint64_t memory_bytes(Rig& rig) {
    uint64_t bytes = 0;
    for (const BacklogEntry& entry : backlog(rig)) bytes += entry.payload.size();
    return bytes;
  }
  void expect_equal() {
    EXPECT_EQ(bytes_of(stored_.machine), bytes_of(plain_.machine));
    std::vector<raft::Entry> loaded, expected;
    for (const BacklogEntry& entry : backlog(stored_)) loaded.push_back(*entry.load());
    for (const BacklogEntry& entry : backlog(plain_)) expected.push_back(entry);
    EXPECT_EQ(loaded, expected);
  }

  FakeStore store_;
  Rig plain_, stored_;
  uint64_t id_ = 1;
};

TEST_F(StoredBacklog, OnlyCommandsBeyondTheLimitLeaveMemory) {
  submit();
  EXPECT_EQ(backlog(stored_)[2].stored, nullptr);
  EXPECT_NE(stored_.out.work.at(0).entry.stored, nullptr);
  EXPECT_LT(memory_bytes(stored_), kMemoryBytes);
  expect_equal();
}

TEST_F(StoredBacklog, ACheckpointFreesMemoryForLaterCommands) {
  submit();
  for (Rig* rig : {&plain_, &stored_}) rig->machine.advance(kApart, Index(4), Bytes::copy("base"));
  submit(1);
  EXPECT_EQ(backlog(stored_).back().stored, nullptr);
  EXPECT_NE(backlog(stored_).front().stored, nullptr);
  expect_equal();
}

TEST_F(StoredBacklog, ASkipReadsNothingAndKeepsTheSessionEvents) {
  submit();
  for (uint64_t entry = 2; entry <= 5; ++entry) {
    Answers skip;
    skip.service = kApart;
    skip.entry = Index(entry);
    skip.refused = true;
    apply({skip});
  }
  EXPECT_EQ(store_.reads, 0);
  const BacklogEntry skipped = backlog(stored_)[4];
  EXPECT_EQ(skipped.stored, nullptr);
  EXPECT_GT(skipped.bytes(), 0u);
  EXPECT_LT(skipped.bytes(), kCommandBytes);
  expect_equal();
}

TEST_F(StoredBacklog, ARestoreStoresPayloadsAsItReadsThem) {
  submit();
  const std::string snapshot = bytes_of(plain_.machine);
  ASSERT_TRUE(stored_.machine.restore(reader_of(snapshot)).is_ok());
  EXPECT_EQ(store_.restores, 1);
  submit(1);
  EXPECT_LT(memory_bytes(stored_), kMemoryBytes);
  expect_equal();
}

TEST_F(StoredBacklog, PayloadsThatCannotBeStoredStayInMemory) {
  store_.is_full = true;
  submit();
  EXPECT_EQ(memory_bytes(stored_), memory_bytes(plain_));
  expect_equal();
}

TEST_F(StoredBacklog, AnUnreadablePayloadFailsTheSnapshot) {
  submit();
  store_.is_unreadable = true;
  const auto snapshot = stored_.machine.begin_snapshot();
  EXPECT_EQ((*snapshot)->write([](const void*, size_t) { return true; }).code(), RAFTCS_ERR_IO);
}

// Otherwise the apply thread would copy the whole snapshot into memory.
TEST_F(StoredBacklog, ASerialServiceIsBufferedAlone) {
  apply({CreateService{"serial", "org.test.serial"}});
  submit();
  EXPECT_FALSE((*plain_.machine.begin_snapshot())->concurrent());
  const std::string expected = bytes_of(plain_.machine);
  const auto snapshot = stored_.machine.begin_snapshot();
  EXPECT_TRUE((*snapshot)->concurrent());
  EXPECT_EQ(store_.reads, 0);
  submit(1);
  std::string written;
  const WriteFn append = [&](const void* data, size_t size) {
    written.append(static_cast<const char*>(data), size);
    return true;
  };
  ASSERT_TRUE((*snapshot)->write(append).is_ok());
  EXPECT_EQ(written, expected);
}

}  // namespace
}  // namespace raftcs::rsm::testing::TEST_FILE
