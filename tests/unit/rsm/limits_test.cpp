// limits_test.cpp: the limits of the replicated machine, tested at their real values.
#include "rsm/ring.hpp"
#include "rsm/services.hpp"
#include "rsm/sessions.hpp"
#include "rsm/snapshot_format.hpp"
#include "tests/unit/rsm/support.hpp"

namespace raftcs::rsm::testing::TEST_FILE {

// The servers' settings are below these limits, so only a client that ignores them gets this far.
TEST(Limits, SessionTimeoutAndCapabilitiesAreLimited) {
  EXPECT_EQ(refusal_of(new_session(1, kTimeoutMsMax)), "");
  EXPECT_EQ(refusal_of(new_session(1, kTimeoutMsMax + 1)), "the session timeout is over 366 days");
  Capabilities many;
  for (size_t i = 0; i < kCapabilitiesMax; ++i) many.emplace_back(std::to_string(100 + i), "x");
  EXPECT_EQ(refusal_of(new_session(1, 1, many)), "");
  many.emplace_back("more", "x");
  EXPECT_EQ(refusal_of(new_session(1, 1, many)), "more than 64 capabilities");
  const std::string longest(kCapabilityBytesMax, 'c');
  EXPECT_EQ(refusal_of(new_session(1, 1, {{longest, longest}})), "");
  for (const auto& [name, value] : {std::pair(longest + "c", longest), {longest, longest + "c"}})
    EXPECT_EQ(refusal_of(new_session(1, 1, {{name, value}})),
              "a capability is longer than 4096 bytes");
}

TEST(Limits, ASessionWithTheLongestTimeoutExpiresOnTime) {
  Rig rig;
  rig.apply({new_session(1, kTimeoutMsMax)});
  rig.now_ms = kTimeoutMsMax - 1;
  rig.apply({Expire{{SessionNum(1)}}});
  EXPECT_TRUE(rig.out.sessions_ended.empty());
  ++rig.now_ms;
  rig.apply({Expire{{SessionNum(1)}}});
  EXPECT_EQ(rig.out.sessions_ended.size(), 1u);
}

TEST(Limits, ServiceNamesAndTypeIdsAreLimitedInLength) {
  const std::string longest(kNameBytesMax, 'n');
  EXPECT_TRUE(is_service_name(longest) && is_type_id(longest));
  EXPECT_FALSE(is_service_name(longest + "n") || is_type_id(longest + "n"));
}

// The test also checks that all services survive a snapshot.
TEST(Limits, TheNumberOfServicesIsLimited) {
  Rig rig;
  std::vector<Op> all;
  for (size_t i = 1; i <= kServicesMax; ++i)
    all.emplace_back(CreateService{"s" + std::to_string(i), "org.test.scribe"});
  rig.apply(all);
  EXPECT_EQ(rig.out.services_created.back().num, ServiceNum(kServicesMax));
  rig.apply({CreateService{"more", "org.test.scribe"}});
  EXPECT_EQ(rig.out.services_created.back().refused,
            "the cluster has as many services as it allows");
  const std::string bytes = bytes_of(rig.machine);
  Rig other;
  ASSERT_TRUE(other.machine.restore(reader_of(bytes)).is_ok());
  EXPECT_EQ(other.machine.state_hash(), rig.machine.state_hash());
  EXPECT_EQ(other.one(cmd(9, 1, "x", 1, kServicesMax)).kind, ReplyKind::unknown_session);
}

// Above the total limit, only each session's lowest pending id runs, until replies are released.
TEST(Limits, CachedRepliesOfAllSessionsAreLimited) {
  Limits limits;
  limits.all_reply_bytes_max = 100;
  Rig rig(limits), other(limits);
  rig.begin(2);
  const std::string large(100, 'r');
  rig.one(cmd(1, 1, large));
  EXPECT_EQ(rig.one(cmd(1, 2, "x")).kind, ReplyKind::applied);  // an older level has no limit
  rig.apply({RaiseLevel{kLevelServices}});
  EXPECT_EQ(rig.one(cmd(1, 3, "x")).kind, ReplyKind::too_many_replies);
  EXPECT_EQ(rig.one(cmd(2, 1, "x")).kind, ReplyKind::applied);
  EXPECT_EQ(rig.one(cmd(2, 2, "x")).kind, ReplyKind::too_many_replies);
  const std::string bytes = bytes_of(rig.machine);
  ASSERT_TRUE(other.machine.restore(reader_of(bytes)).is_ok());
  for (Rig* each : {&rig, &other}) {
    EXPECT_EQ(each->one(cmd(2, 2, "x")).kind, ReplyKind::too_many_replies);
    EXPECT_EQ(each->one(cmd(1, 3, "x", 3)).kind, ReplyKind::applied);
    EXPECT_EQ(each->one(cmd(2, 2, "x")).kind, ReplyKind::applied);
  }
  EXPECT_EQ(other.machine.state_hash(), rig.machine.state_hash());
  rig.one(cmd(1, 4, large));
  rig.apply({CloseSession{SessionNum(1)}});
  EXPECT_EQ(rig.one(cmd(2, 3, "x")).kind, ReplyKind::applied);
}

// A service must tolerate clients that do not acknowledge its pushes.
TEST(Limits, StoredPushesOfAServiceAreLimited) {
  Limits limits;
  limits.service_push_bytes_max = 10;
  Rig rig(limits), other(limits);
  rig.begin(3);
  rig.apply({CreateService{"more", "org.test.scribe"}});
  EXPECT_EQ(rig.one(cmd(1, 1, "push 1 12345678")).data.view(), "pushed");
  EXPECT_EQ(rig.one(cmd(1, 2, "push 2 12345678")).data.view(), "pushed");  // an older level
  rig.apply({RaiseLevel{kLevelServices}, Acknowledge{SessionNum(2), PushId(1)}});
  EXPECT_EQ(rig.one(cmd(1, 3, "push 2 123")).data.view(), "busy");
  EXPECT_EQ(rig.one(cmd(1, 4, "push 2 123", 1, 2)).data.view(), "pushed");  // of the other service
  rig.apply({RenameService{ServiceNum(1), "notes-2"}});
  const std::string bytes = bytes_of(rig.machine);
  ASSERT_TRUE(other.machine.restore(reader_of(bytes)).is_ok());
  for (Rig* each : {&rig, &other}) {
    EXPECT_EQ(each->one(cmd(1, 5, "push 3 12")).data.view(), "pushed");
    EXPECT_EQ(each->one(cmd(1, 6, "push 3 1")).data.view(), "busy");
    each->apply({CloseSession{SessionNum(3)}, Acknowledge{SessionNum(1), PushId(1)}});
    EXPECT_EQ(each->one(cmd(1, 7, "push 2 1234567890")).data.view(), "pushed");
  }
  EXPECT_EQ(other.machine.state_hash(), rig.machine.state_hash());
}

// An id must be less than replies_max above the lowest pending id.
TEST(Limits, TheSpanOfPendingIdsIsLimited) {
  Rig rig;
  rig.begin(1);
  const uint64_t replies_max = Limits().replies_max;
  EXPECT_EQ(rig.one(cmd(1, replies_max, "far")).kind, ReplyKind::applied);
  EXPECT_EQ(rig.one(cmd(1, replies_max + 1, "x")).kind, ReplyKind::too_many_replies);
  EXPECT_EQ(rig.one(cmd(1, replies_max + 1, "x", 2)).kind, ReplyKind::applied);
  const std::string bytes = bytes_of(rig.machine);
  Rig other;
  ASSERT_TRUE(other.machine.restore(reader_of(bytes)).is_ok());
  EXPECT_EQ(other.one(cmd(1, replies_max, "far", 2)).kind, ReplyKind::duplicate);
}

// Both the machine's part and a state machine's part exceed a chunk (kSnapshotChunk).
TEST(Limits, SnapshotsHaveManyChunks) {
  Rig rig;
  rig.begin(1);
  for (uint64_t id = 1; id <= 5; ++id)
    rig.one(cmd(1, id, "large " + std::to_string(kSnapshotChunk + id)));
  rig.one(cmd(1, 6, std::string(3 * kSnapshotChunk, 's')));
  const std::string bytes = bytes_of(rig.machine);
  EXPECT_GT(bytes.size(), 10 * kSnapshotChunk);
  Rig other;
  ASSERT_TRUE(other.machine.restore(reader_of(bytes, 100'000)).is_ok());
  EXPECT_EQ(other.lines(), rig.lines());
  EXPECT_EQ(bytes_of(other.machine), bytes);
}

// A ring that grew beyond kKeep frees its block when it is empty, and stays usable.
TEST(Limits, ARingIsReusableAfterItIsEmptied) {
  Ring<int> ring;
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 200; ++i) ring.push_back(i);
    for (int i = 0; i < 200; ++i) {
      ASSERT_EQ(ring[0], i);
      ring.pop_front();
    }
    EXPECT_TRUE(ring.empty());
  }
}

}  // namespace raftcs::rsm::testing::TEST_FILE
