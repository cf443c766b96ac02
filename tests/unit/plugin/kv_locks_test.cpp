// The features of kv since behaviour version 2: locks, elections, expiring and ephemeral keys, and
// transactions.
#include "kv_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

struct KvNode : Node {
  explicit KvNode(const rsm::Limits& limits = {}, uint32_t version = 2)
      : Node("kv", limits, version) {}

  // Returns the fencing number, 0 if the session is waiting, or the negated app_code on an error.
  int64_t number(const rsm::Reply& r) const {
    if (r.app_code != 0) return -r.app_code;
    Reader in(r.data.view());
    in.array();
    return in.integer();
  }
  int64_t lock(uint64_t session, std::string_view name) {
    return number(call(session, op("lock", name, 2)));
  }
  int64_t campaign(uint64_t session, std::string_view name, std::string_view value) {
    return number(call(session, op("campaign", name, 3).bytes(value)));
  }
  int32_t unlock(uint64_t session, std::string_view name) {
    return call(session, op("unlock", name, 2)).app_code;
  }
  int64_t holder(std::string_view name) {
    const auto r = ask(op("holder", name, 2));
    Reader in(r.data.view());
    in.array();
    return r.app_code == 0 ? in.integer() : 0;
  }
  // Returns the pushes in the form "3 locked a", and checks that each has a positive number.
  Strings words() const {
    Strings all;
    for (const auto& p : out.pushes) {
      Reader in(p.payload.view());
      EXPECT_EQ(in.array(), 4u);
      std::string event(in.bytes());
      event += " " + std::string(in.bytes());
      const bool granted = in.nil();
      if (!granted) event += "=" + std::string(in.bytes());
      EXPECT_GT(in.integer(), 0);
      all.push_back(std::to_string(p.session.value) + " " + event);
    }
    return all;
  }
  rsm::Reply bound(uint64_t session, std::string_view key, bool with_session, int64_t ttl_ms) {
    return call(session, op("put", key, 5).bytes("v").boolean(with_session).integer(ttl_ms));
  }
  void pass_ms(int64_t ms) {
    time_ns += ms * 1'000'000;
    apply({rsm::Tick{}});
  }
};

TEST(KvLocks, AreGrantedInOrderWithIncreasingFencingNumbers) {
  KvNode n;
  const int64_t first = n.lock(1, "a");
  EXPECT_GT(first, 0);
  EXPECT_EQ(n.lock(1, "a"), first) << "again is the same grant";
  EXPECT_EQ(n.lock(2, "a"), 0);
  EXPECT_EQ(n.lock(3, "a"), 0);
  EXPECT_EQ(n.lock(2, "a"), 0) << "and keeps its place";
  EXPECT_EQ(n.call(3, Node::op("lock", "a", 3).boolean(false)).app_code, 6);
  EXPECT_GT(n.lock(3, "ab"), first) << "another name";
  EXPECT_EQ(n.unlock(1, "a"), 0);
  EXPECT_EQ(n.words(), (Strings{"2 locked a"}));
  const int64_t second = n.lock(2, "a");
  EXPECT_GT(second, first);
  EXPECT_EQ(n.call(2, Node::op("unlock", "a", 3).integer(first)).app_code, 6) << "an old one";
  EXPECT_EQ(n.holder("a"), second);
  EXPECT_EQ(n.unlock(3, "a"), 0) << "who waits gives up its place";
  EXPECT_EQ(n.call(2, Node::op("unlock", "a", 3).integer(second)).app_code, 0);
  EXPECT_TRUE(n.words().empty());
  EXPECT_EQ(n.unlock(2, "a"), 6);
  EXPECT_EQ(n.holder("a"), 0);
  EXPECT_GT(n.lock(1, "a"), second) << "also when nobody held it in between";
}

TEST(KvLocks, ClosingASessionReleasesItsLocksAndQueuePositions) {
  KvNode n;
  const int64_t first = n.lock(1, "a");
  n.lock(2, "a");
  n.lock(3, "a");
  n.apply({rsm::CloseSession{SessionNum(2)}});
  EXPECT_TRUE(n.words().empty());
  n.apply({rsm::CloseSession{SessionNum(1)}});
  EXPECT_EQ(n.words(), (Strings{"3 locked a"}));
  EXPECT_GT(n.lock(3, "a"), first);
}

TEST(KvLocks, ElectionsHaveAValueThatOthersReadAndWatch) {
  KvNode n;
  n.watch(3, "boss");
  const int64_t first = n.campaign(1, "boss", "one");
  EXPECT_EQ(n.words(), (Strings{"3 put boss=one"}));
  EXPECT_EQ(n.campaign(2, "boss", "two"), 0);
  EXPECT_EQ(n.get("boss"), "one");
  EXPECT_EQ(n.put(2, "boss", "me").app_code, 7);
  EXPECT_EQ(n.call(2, Node::op("del", "boss", 2)).app_code, 7);
  EXPECT_EQ(n.campaign(1, "boss", "one, older"), first);
  EXPECT_EQ(n.words(), (Strings{"3 put boss=one, older"}));
  n.apply({rsm::CloseSession{SessionNum(1)}});
  EXPECT_EQ(n.words(), (Strings{"3 put boss=two", "2 elected boss"}));
  EXPECT_GT(n.campaign(2, "boss", "two"), first);
  EXPECT_TRUE(n.words().empty()) << "nothing has changed";
  EXPECT_GT(n.lock(3, "boss"), 0) << "a lock of this name is another thing";
  EXPECT_EQ(n.call(2, Node::op("resign", "boss", 2)).app_code, 0);
  EXPECT_EQ(n.get("boss"), "(none)");
  n.put(3, "taken", "by a key");
  EXPECT_EQ(n.campaign(2, "taken", ""), -7);
}

TEST(KvLocks, KeysExpireWithTheirSessionOrTtl) {
  KvNode n;
  n.watch(3, "", true);
  n.bound(1, "session", true, 0);
  n.bound(1, "either", true, 5000);
  n.bound(1, "time", false, 1000);
  n.bound(1, "kept", true, 1000);
  n.put(2, "kept", "anew");  // a plain put removes the session and the TTL
  n.bound(1, "grown", false, 1000);
  n.call(2, Node::op("append", "grown", 3).bytes("+"));  // an append keeps the TTL
  n.pass_ms(999);
  EXPECT_EQ(n.get("time"), "v");
  n.pass_ms(1);
  EXPECT_EQ(n.words(), (Strings{"3 del grown", "3 del time"}));
  n.apply({rsm::CloseSession{SessionNum(1)}});
  EXPECT_EQ(n.words(), (Strings{"3 del either", "3 del session"}));
  n.pass_ms(10'000);
  EXPECT_TRUE(n.words().empty());
  EXPECT_EQ(n.get("kept"), "anew");
  EXPECT_EQ(n.bound(2, "x", false, -1).app_code, 4);
  EXPECT_EQ(n.bound(2, "x", false, INT64_MAX).app_code, 5);
}

TEST(KvLocks, DeletingAPrefixKeepsElectionKeys) {
  KvNode n;
  for (const char* key : {"a", "b", "b/1", "b/2", "c"}) n.put(1, key, key);
  n.campaign(1, "b/leader", "one");
  n.watch(2, "b", true);
  EXPECT_EQ(n.call(1, Node::op("del", "b", 3).boolean(true)).app_code, 0);
  EXPECT_EQ(n.words(), (Strings{"2 del b", "2 del b/1", "2 del b/2"}));
  EXPECT_EQ(n.get("a") + n.get("b/leader") + n.get("c"), "aonec");
  EXPECT_EQ(n.call(1, Node::op("del", "a", 3).boolean(false)).app_code, 4);
}

TEST(KvLocks, TransactionsChangeAllOrNothing) {
  KvNode n;
  const int64_t fence = n.lock(1, "a");
  const auto guarded = [&](int64_t number, std::string_view value) {
    Writer w;
    w.array(3).text("txn").array(2);
    w.array(3).text("lock").bytes("a").integer(number);
    w.array(3).text("value").bytes("y").nil();
    w.array(2).array(3).text("put").bytes("x").bytes(value).array(2).text("del").bytes("z");
    return n.call(1, w);
  };
  n.put(1, "z", "1");
  EXPECT_EQ(guarded(fence, "first").app_code, 0);
  EXPECT_EQ(n.get("x") + n.get("z"), "first(none)");
  n.unlock(1, "a");
  n.lock(2, "a");
  EXPECT_EQ(guarded(fence, "late").app_code, 2) << "the holder is another one";
  EXPECT_EQ(n.get("x"), "first");
  const int64_t version = n.number(guarded(n.holder("a"), "second"));
  EXPECT_EQ(version, static_cast<int64_t>(n.machine.applied().value));
  n.put(1, "y", "");
  const auto failed = guarded(n.holder("a"), "third");
  Reader in(failed.data.view());
  EXPECT_EQ(std::pair(failed.app_code, in.array()), std::pair(2, 1u));
  EXPECT_EQ(in.integer(), 1) << "the second comparison";
  Writer twice;
  twice.array(3).text("txn").array(0).array(2);
  for (int i = 0; i < 2; ++i) twice.array(3).text("put").bytes("x").bytes("!");
  EXPECT_EQ(n.call(1, twice).app_code, 4);
  EXPECT_EQ(n.get("x"), "second");
}

TEST(KvLocks, AGrantNotificationWaitsForRoomInThePushWindow) {  // kTellAgainNs
  rsm::Limits limits;
  limits.pushes_max = 1;
  KvNode n(limits);
  n.watch(2, "fills the window");
  n.put(1, "fills the window", "");
  n.lock(1, "a");
  n.lock(2, "a");
  n.unlock(1, "a");
  EXPECT_TRUE(n.words().empty());
  KvNode copy(limits);
  copy.restore(n.snapshot());
  copy.time_ns = n.time_ns;
  for (KvNode* node : {&n, &copy}) {
    node->apply({rsm::Acknowledge{SessionNum(2), PushId(1)}});
    node->pass_ms(99);
    EXPECT_TRUE(node->words().empty());
    node->pass_ms(1);
    EXPECT_EQ(node->words(), (Strings{"2 locked a"}));
    node->pass_ms(1000);
    EXPECT_TRUE(node->words().empty());
  }
  EXPECT_EQ(copy.snapshot(), n.snapshot());
}

TEST(KvLocks, ASnapshotPreservesLocksAndExpiringKeys) {
  KvNode n, copy;
  n.lock(1, "a");
  n.lock(2, "a");
  n.campaign(2, "boss", "two");
  n.bound(1, "session", true, 0);
  n.bound(2, "time", false, 1000);
  const std::string bytes = n.snapshot();
  copy.restore(bytes);
  EXPECT_EQ(copy.snapshot(), bytes);
  EXPECT_EQ(copy.machine.state_hash(), n.machine.state_hash());
  for (KvNode* node : {&n, &copy}) {
    node->apply({rsm::CloseSession{SessionNum(1)}});
    EXPECT_EQ(node->words(), (Strings{"2 locked a"}));
    node->pass_ms(1000);
    EXPECT_EQ(node->get("session") + node->get("time"), "(none)(none)");
  }
  EXPECT_EQ(copy.snapshot(), n.snapshot());
}

TEST(KvLocks, Version1RejectsTheNewCommandsAndKeepsItsSnapshotFormat) {
  KvNode n({}, 1);
  EXPECT_EQ(n.lock(1, "a"), -4);
  EXPECT_EQ(n.campaign(1, "a", "v"), -4);
  EXPECT_EQ(n.bound(1, "a", true, 1).app_code, 4);
  EXPECT_EQ(n.ask(Node::op("holder", "a", 2)).app_code, 4);
  const std::string five("\x93\xa4incr\xa1n\xcb\x40\x14\0\0\0\0\0\0", 17);  // 5.0
  const auto incr = [&](KvNode& node) {
    const RequestId id(++node.next_id);
    node.apply({rsm::Command{SessionNum(1), id, id, ServiceNum(1), Bytes::copy(five)}});
    return node.out.replies.at(0).app_code;
  };
  EXPECT_EQ(incr(n), 4);
  n.put(1, "k", "v");
  const uint64_t index = n.machine.applied().value;
  std::string expected;
  const auto add = [&](uint64_t v) {
    for (int i = 0; i < 8; ++i) expected += static_cast<char>(v >> (8 * i));
  };
  add(1);
  add(1);
  expected += "k";
  add(index);
  add(1);
  expected += "v";
  for (int i = 0; i < 3; ++i) add(0);
  EXPECT_NE(n.snapshot().find(expected), std::string::npos);

  n.apply({rsm::RaiseVersion{ServiceNum(1), 2}});
  EXPECT_GT(n.lock(1, "a"), 0);
  EXPECT_EQ(incr(n), 0);
  EXPECT_EQ(n.get("n"), "5");
}

// kBoundKeysMax, kClaimsMax, kEndedAtOnceMax, kDeletedAtOnceMax, kTransactionMax
TEST(KvLocks, KeysLocksDeletionsAndTransactionsAreLimited) {
  KvNode n;
  for (int i = 0; i < 10'000; ++i) {
    ASSERT_EQ(n.bound(1, "k" + std::to_string(i), true, 1000).app_code, 0);
    ASSERT_GT(n.lock(1, "l" + std::to_string(i)), 0);
  }
  EXPECT_EQ(n.bound(1, "one more", true, 0).app_code, 5);
  EXPECT_EQ(n.bound(1, "k1", true, 1000).app_code, 0) << "which has its place";
  EXPECT_EQ(n.lock(1, "one more"), -5);
  EXPECT_GT(n.lock(1, "l1"), 0);
  n.watch(2, "k99", true);
  n.pass_ms(1000);
  EXPECT_EQ(n.get("k0") + n.get("k9999"), "(none)v") << "the rest with the next entries";
  for (int i = 0; i < 9; ++i) n.pass_ms(10);
  EXPECT_EQ(n.get("k9999"), "(none)");

  for (int i = 0; i <= 10'000; ++i) n.put(2, "d" + std::to_string(i), "");
  for (const auto& expected : {std::pair(10'000, true), std::pair(1, false), std::pair(0, false)}) {
    const auto r = n.call(2, Node::op("del", "d", 3).boolean(true));
    Reader in(r.data.view());
    in.array();
    in.integer();
    const int64_t count = in.integer();
    EXPECT_EQ(std::pair(static_cast<int>(count), in.boolean()), expected);
  }

  const auto transaction = [&](uint32_t comparisons, uint32_t changes) {
    Writer w;
    w.array(3).text("txn").array(comparisons);
    for (uint32_t i = 0; i < comparisons; ++i) w.array(3).text("version").bytes("-").integer(0);
    w.array(changes);
    for (uint32_t i = 0; i < changes; ++i)
      w.array(3).text("put").bytes("t" + std::to_string(i)).bytes("");
    return n.call(1, w).app_code;
  };
  EXPECT_EQ(transaction(1000, 1000), 0);
  EXPECT_EQ(transaction(1001, 0), 5);
  EXPECT_EQ(transaction(0, 1001), 5);
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
