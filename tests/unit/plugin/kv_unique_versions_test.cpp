// From behaviour version 5 on, no two commands or hooks of kv share a version.
#include "kv_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

constexpr int32_t kCompareFailed = 2, kForgotten = 8;

using Versions = std::vector<int64_t>;

struct EntryNode : Node {
  explicit EntryNode(uint32_t version = 5) : Node("kv", {}, version) {}

  // Applies the commands in one log entry, and returns the first number of each reply.
  Versions in_one_entry(const std::vector<Writer>& commands) {
    std::vector<rsm::Op> ops;
    for (const Writer& command : commands) {
      const RequestId id(++next_id);
      ops.emplace_back(
          rsm::Command{SessionNum(1), id, id, ServiceNum(1), Bytes::copy(command.str())});
    }
    apply(ops);
    Versions versions;
    for (const rsm::Reply& reply : out.replies) {
      Reader in(reply.data.view());
      in.array();
      versions.push_back(in.integer());
    }
    return versions;
  }
  Versions put_many(size_t count) {
    return in_one_entry(std::vector<Writer>(count, op("put", "a", 3).bytes("x")));
  }
  int32_t delete_if(int64_t version) {
    Writer w;
    w.array(3).text("txn").array(1).array(3).text("version").bytes("a").integer(version);
    return call(1, w.array(1).array(2).text("del").bytes("a")).app_code;
  }
  int32_t watch_from(int64_t version) {
    return call(2, op("watch", "", 4).boolean(true).integer(version)).app_code;
  }
  Versions pushed_versions() const {
    Versions versions;
    for (const rsm::Push& push : out.pushes) {
      Reader in(push.payload.view());
      in.array();
      in.bytes();
      in.bytes();
      if (!in.nil()) in.bytes();
      versions.push_back(in.integer());
    }
    return versions;
  }
  rsm::QueryResult changes(int64_t version) {
    return ask(Writer().array(2).text("changes").integer(version));
  }
  int64_t index() const { return static_cast<int64_t>(machine.applied().value); }
};

TEST(KvUniqueVersions, AComparisonSeesALaterPutOfTheSameEntry) {
  EntryNode n;
  const Versions versions = n.put_many(2);
  EXPECT_EQ(versions, (Versions{n.index(), n.index() + 1}));
  EXPECT_EQ(n.delete_if(versions[0]), kCompareFailed);
  EXPECT_EQ(n.delete_if(versions[1]), 0);
}

TEST(KvUniqueVersions, EachKindOfChangeHasItsOwnVersion) {
  EntryNode n;
  n.watch(2, "", true);
  Writer txn;
  txn.array(3).text("txn").array(0).array(1).array(3).text("put").bytes("a").bytes("4");
  n.in_one_entry({Node::op("put", "a", 3).bytes("1"), Node::op("incr", "a", 3).integer(1),
                  Node::op("cas", "a", 4).bytes("2").bytes("3"), txn,
                  Node::op("append", "a", 3).bytes("0"), Node::op("del", "a", 2),
                  Node::op("put", "a", 5).bytes("5").boolean(true).integer(0),
                  Node::op("del", "a", 3).boolean(true), Node::op("campaign", "a", 3).bytes("me"),
                  Node::op("resign", "a", 2)});
  Versions expected;
  for (int64_t i = 0; i < 10; ++i) expected.push_back(n.index() + i);
  EXPECT_EQ(n.pushed_versions(), expected);
}

TEST(KvUniqueVersions, AHookThatChangesKeysHasItsOwnVersion) {
  EntryNode n;
  n.call(1, Node::op("campaign", "boss", 3).bytes("one"));
  n.call(3, Node::op("campaign", "boss", 3).bytes("three"));
  n.watch(2, "boss");
  n.watch(2, "short");
  n.call(3, Node::op("put", "short", 5).bytes("x").boolean(false).integer(1));
  const int64_t latest = n.put_many(10).back();
  n.apply({rsm::CloseSession{SessionNum(1)}});
  ASSERT_EQ(n.events(), (Strings{"2 put boss=three", "3 elected boss"}));
  EXPECT_EQ(n.pushed_versions().front(), latest + 1);
  n.time_ns += 2'000'000;
  n.apply({rsm::Tick{}});
  ASSERT_EQ(n.events(), (Strings{"2 del short"}));
  EXPECT_EQ(n.pushed_versions(), (Versions{latest + 2}));
}

// Otherwise a query with that version as its minimum index could miss the change.
TEST(KvUniqueVersions, AHooksVersionIsNotBelowItsLogIndex) {
  EntryNode n;
  n.call(1, Node::op("put", "bound", 5).bytes("x").boolean(true).integer(0));
  n.call(3, Node::op("put", "short", 5).bytes("x").boolean(false).integer(1));
  for (const char* key : {"bound", "short"}) n.watch(2, key);
  for (const bool is_timer : {false, true}) {
    for (int idle = 0; idle < 5; ++idle) n.apply({rsm::Tick{}});
    n.time_ns += is_timer ? 2'000'000 : 0;
    n.apply({is_timer ? rsm::Op(rsm::Tick{}) : rsm::Op(rsm::CloseSession{SessionNum(1)})});
    EXPECT_EQ(n.pushed_versions(), (Versions{static_cast<int64_t>(n.machine.applied().value)}));
  }
}

TEST(KvUniqueVersions, AVersionAboveTheLogSurvivesASnapshotAndStartsAWatch) {
  EntryNode n, copy;
  const int64_t latest = n.put_many(40).back();
  copy.restore(n.snapshot());
  copy.next_id = n.next_id;
  for (EntryNode* node : {&n, &copy}) {
    EXPECT_EQ(node->put_many(1), (Versions{latest + 1}));
    EXPECT_EQ(node->watch_from(latest + 100), kForgotten);
    EXPECT_EQ(node->watch_from(latest), 0);
    EXPECT_EQ(node->pushed_versions(), (Versions{latest, latest + 1}));
  }
}

TEST(KvUniqueVersions, VersionsRiseAcrossAnUpgradeFromEachEarlierVersion) {
  for (uint32_t version = 1; version <= 4; ++version) {
    EntryNode n(version);
    const Versions before = n.put_many(2);
    EXPECT_EQ(before, (Versions{n.index(), n.index()}));
    n.apply({rsm::RaiseVersion{ServiceNum(1), 5, {}}});
    const Versions after = n.put_many(2);
    EXPECT_EQ(after, (Versions{n.index(), n.index() + 1}));
    EXPECT_EQ(n.watch_from(after[0]), 0);
    EXPECT_EQ(n.pushed_versions(), after);
  }
}

TEST(KvUniqueVersions, TheQueryChangesListsTheHistoryFromAVersion) {
  EntryNode n;
  const int64_t first = n.put_many(3).front();
  n.call(1, Node::op("del", "a", 2));
  Writer expected;
  expected.array(2).integer(first + 3).array(2);
  expected.array(4).text("put").bytes("a").bytes("x").integer(first + 2);
  expected.array(4).text("del").bytes("a").nil().integer(first + 3);
  EXPECT_EQ(n.changes(first + 2).data.view(), expected.str());
  EXPECT_EQ(n.changes(first - 1).app_code, kForgotten);
  EXPECT_EQ(n.changes(first + 4).app_code, kForgotten);
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
