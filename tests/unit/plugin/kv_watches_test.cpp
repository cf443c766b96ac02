// Since behaviour version 2, a watch's initial listing is sent in parts that fit the push window.
#include <set>

#include "kv_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

struct WatchNode : Node {
  WatchNode() : Node("kv", {}, 2) {}
  void fill(int count, const std::string& value = "") {
    std::vector<rsm::Op> list;
    for (int i = 0; i < count; ++i) {
      const RequestId id(++next_id);
      const auto command = op("put", key(i), 3).bytes(value);
      list.push_back(
          rsm::Command{SessionNum(1), id, id, ServiceNum(1), Bytes::copy(command.str())});
    }
    apply(list);
  }
  static std::string key(int i) { return "p/" + std::to_string(100'000 + i); }
  void next_part(int64_t ms = 100) {
    time_ns += ms * 1'000'000;
    apply({rsm::Tick{}});
  }
  void acknowledge(uint64_t session) {
    const auto last = machine.session(SessionNum(session))->last_push;
    apply({rsm::Acknowledge{SessionNum(session), last}});
  }
};

TEST(KvWatch, OfMoreKeysThanTheWindowHoldsBeginsInParts) {  // kPartKeysMax, kPartEveryNs
  WatchNode n;
  n.fill(12'000);
  EXPECT_EQ(n.watch(2, "p/", true).app_code, 0);
  std::multiset<std::string> told;
  const auto take = [&](size_t count) {
    const Strings events = n.events();
    EXPECT_EQ(events.size(), count);
    told.insert(events.begin(), events.end());
  };
  take(1000);
  n.next_part(99);
  take(0);
  n.next_part(1);
  take(1000);
  n.put(1, n.key(11'999), "later");  // the listing has not reached this key yet
  take(0);
  n.put(1, n.key(0), "now");
  EXPECT_EQ(n.events(), (Strings{"2 put p/100000=now"}));
  for (int i = 0; i < 7; ++i) {
    n.next_part();
    take(1000);
  }
  n.next_part();
  take(999);  // the window is full
  n.put(1, n.key(1), "changed");
  n.put(1, n.key(2), "changed");
  n.call(1, Node::op("del", n.key(2), 2));
  n.next_part();
  take(0);

  WatchNode copy;
  copy.restore(n.snapshot());
  copy.time_ns = n.time_ns;
  copy.next_id = n.next_id;
  for (WatchNode* node : {&copy, &n}) {
    node->acknowledge(2);
    node->next_part();
    const Strings events = node->events();
    ASSERT_EQ(events.size(), 1000u);
    EXPECT_EQ(events[0], "2 put p/100001=changed");
    EXPECT_EQ(events[1], "2 del p/100002");
  }
  EXPECT_EQ(copy.snapshot(), n.snapshot());
  for (const std::string& event : n.events()) told.insert(event);
  n.next_part();
  take(1000);
  n.next_part();
  take(3);
  n.next_part();
  take(0);
  EXPECT_EQ(told.count("2 put p/111999=later"), 1u);
  EXPECT_EQ(told.size(), 12'000u + 2) << "each once, and the two that changed";
  EXPECT_EQ(std::set<std::string>(told.begin(), told.end()).size(), told.size());
}

TEST(KvWatch, OfLargeValuesBeginsInSmallerParts) {  // kPartBytesMax
  WatchNode n;
  n.fill(40, std::string(1u << 20, 'v'));
  EXPECT_EQ(n.watch(2, "p/", true).app_code, 0);
  EXPECT_EQ(n.events().size(), 4u);
}

TEST(KvWatch, IsLostWhenTooMuchHasChangedMeanwhile) {  // kBehindMax
  WatchNode n;
  n.fill(21'000);
  n.watch(2, "p/", true);
  for (int i = 0; i < 10; ++i) {
    n.next_part();
    if (i == 8) n.acknowledge(2);  // so that more keys are sent than can be tracked
  }
  for (int i = 0; i < 10; ++i) n.next_part();
  n.fill(10'000);
  EXPECT_TRUE(n.events().empty());
  n.put(1, n.key(10'000), "");
  n.acknowledge(2);
  n.put(1, "any", "");
  EXPECT_EQ(n.events(), (Strings{"2 lost p/"}));
  n.next_part();
  EXPECT_TRUE(n.events().empty());
}

// Without further writes, a watcher that has lost changes would take an old value as current.
TEST(KvWatch, ALostWatchIsReportedByATimerSinceVersion4) {  // kTellLostEveryNs
  rsm::Limits limits;
  limits.pushes_max = 2;
  for (const uint32_t version : {3, 4}) {
    Node n("kv", limits, version);
    n.watch(2, "a");
    for (const char* v : {"1", "2", "3"}) n.put(1, "a", v);
    Node copy("kv", limits, version);
    copy.restore(n.snapshot());
    for (Node* node : {&n, &copy}) {
      const auto tick = [&](int64_t ms) {
        node->time_ns += ms * 1'000'000;
        node->apply({rsm::Tick{}});
        return node->events();
      };
      EXPECT_TRUE(tick(1'500).empty());  // there is no room
      node->apply({rsm::Acknowledge{SessionNum(2), PushId(2)}});
      EXPECT_TRUE(tick(999).empty());
      EXPECT_EQ(tick(1), version == 4 ? Strings{"2 lost a"} : Strings{});
      EXPECT_TRUE(tick(5'000).empty());
    }
    EXPECT_EQ(n.snapshot(), copy.snapshot());
  }
}

TEST(KvWatch, TakeTurnsToCatchUp) {  // kCatchingUpAtOnce
  WatchNode n;
  n.fill(6'000);
  for (uint8_t i = 4; i <= 14; ++i) {
    Uuid id;
    id.bytes[0] = i;
    n.apply({rsm::CreateSession{id, id, 1000, {}}});
    n.watch(i, "p/", true);
  }
  std::set<uint64_t> told;
  for (int part = 0; part < 2; ++part) {
    n.next_part();
    EXPECT_EQ(n.out.pushes.size(), 10'000u);
    for (const auto& push : n.out.pushes) told.insert(push.session.value);
  }
  EXPECT_EQ(told.size(), 11u);
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
