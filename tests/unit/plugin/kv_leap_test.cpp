// kv after an index jump. The old cluster continued after the restored state, and issued fencing
// numbers and versions that must never be reused.
#include "kv_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

constexpr int64_t kTo = 1'700'000'000'000'000;
constexpr int32_t kForgotten = 8;

struct LeapNode : Node {
  explicit LeapNode(uint32_t version) : Node("kv", {}, version) {}

  int64_t first_of(const Bytes& reply) const {
    Reader in(reply.view());
    in.array();
    return in.integer();
  }
  int64_t lock(uint64_t session, std::string_view name) {
    return first_of(call(session, op("lock", name, 2)).data);
  }
  void unlock(uint64_t session, std::string_view name) { call(session, op("unlock", name, 2)); }
  rsm::Reply watch_from(uint64_t session, int64_t version) {
    return call(session, op("watch", "a", 4).boolean(false).integer(version));
  }
  void leap(int64_t to) {
    const auto unaware = machine.leap(Index(static_cast<uint64_t>(to)));
    ASSERT_TRUE(unaware.is_ok()) << unaware.status().text();
    EXPECT_TRUE(unaware->empty());
  }
  int64_t now() const { return static_cast<int64_t>(machine.applied().value); }
};

}  // namespace

TEST(KvLeap, FencingNumbersContinueAboveAllEarlierOnes) {  // kFar
  for (uint32_t version : {2u, 3u}) {
    LeapNode n(version);
    const int64_t before = n.lock(1, "a");
    n.unlock(1, "a");
    n.leap(kTo);
    const int64_t after = n.lock(1, "a");
    EXPECT_GT(after, kTo);
    n.unlock(1, "a");
    // A wrong clock may have made an earlier jump go further than this one.
    n.leap(kTo / 2);
    EXPECT_GT(n.lock(1, "a"), after + 900'000'000'000);
    EXPECT_GT(before, 0);
  }
  // The backup was made before the first command, but its cluster issued numbers later.
  LeapNode fresh(2);
  fresh.leap(kTo);
  EXPECT_GT(fresh.lock(1, "a"), kTo);
}

TEST(KvLeap, VersionsContinueAboveTheIndexAndTheLatestVersion) {
  LeapNode n(5);
  n.leap(kTo);
  EXPECT_EQ(n.first_of(n.put(1, "a", "1").data), kTo + 1);
  std::vector<rsm::Op> puts;
  for (int i = 0; i < 100; ++i) {
    const RequestId id(++n.next_id);
    puts.emplace_back(rsm::Command{SessionNum(1), id, id, ServiceNum(1),
                                   Bytes::copy(Node::op("put", "a", 3).bytes("2").str())});
  }
  n.apply(puts);
  const int64_t latest = n.first_of(n.out.replies.back().data);
  n.leap(kTo + 50);  // above the index, but not above the versions
  const int64_t after = n.first_of(n.put(1, "a", "3").data);
  EXPECT_GT(after, latest + 900'000'000'000);
  EXPECT_EQ(n.watch_from(2, latest).app_code, kForgotten);
  EXPECT_EQ(n.watch_from(2, after).app_code, 0);
}

TEST(KvLeap, AWatchFromBeforeTheJumpIsRejectedAsCompacted) {
  LeapNode n(3), copy(3);
  n.put(1, "a", "old");
  const int64_t known = n.now();
  ASSERT_EQ(n.watch_from(2, known).app_code, 0);
  n.call(2, n.op("unwatch", "a", 2));
  n.leap(kTo);
  EXPECT_EQ(n.first_of(n.ask(Writer().array(1).text("version")).data), kTo);
  copy.restore(n.snapshot());
  EXPECT_EQ(copy.machine.digest(), n.machine.digest());
  copy.next_id = n.next_id;
  for (LeapNode* node : {&n, &copy}) {
    node->put(1, "a", "new");
    for (int64_t version : {known, known + 5, kTo - 1})
      EXPECT_EQ(node->watch_from(2, version).app_code, kForgotten) << version;
    EXPECT_EQ(node->watch_from(2, kTo).app_code, 0);
    EXPECT_EQ(node->events(), (Strings{"2 put a=new"}));
    EXPECT_EQ(node->get("a"), "new");
  }
  EXPECT_EQ(copy.snapshot(), n.snapshot());
}

// Older plugins must still read the state, and version 1 has no field for the jump.
TEST(KvLeap, Version1StateIsUnchangedByTheJump) {
  LeapNode n(1), plain(1);
  for (LeapNode* node : {&n, &plain}) node->put(1, "a", "old");
  const auto digest = n.machine.digest();
  n.leap(kTo);
  EXPECT_EQ(n.machine.digest(), digest);
  EXPECT_EQ(digest, plain.machine.digest());
  EXPECT_GT(n.first_of(n.put(1, "a", "new").data), kTo);
}

}  // namespace raftcs::plugin::TEST_FILE
