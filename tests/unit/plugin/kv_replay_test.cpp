// Watches that begin at a version: since behaviour version 3 kv remembers the last changes.
#include "kv_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

constexpr int32_t kForgotten = 8;

struct ReplayNode : Node {
  explicit ReplayNode(uint32_t version = 3) : Node("kv", {}, version) {}

  rsm::Reply watch_from(uint64_t session, std::string_view key, bool prefix, int64_t version) {
    return call(session, op("watch", key, 4).boolean(prefix).integer(version));
  }
  rsm::Reply unwatch(uint64_t session, std::string_view key, bool prefix) {
    return call(session, op("unwatch", key, 3).boolean(prefix));
  }
  void acknowledge(uint64_t session) {
    const auto last = machine.session(SessionNum(session))->last_push;
    apply({rsm::Acknowledge{SessionNum(session), last}});
  }
  void next_part(int64_t ms = 100) {
    time_ns += ms * 1'000'000;
    apply({rsm::Tick{}});
  }
  void put_many(const std::string& key, int count, size_t size) {
    std::vector<rsm::Op> list;
    for (int i = 0; i < count; ++i) {
      const RequestId id(++next_id);
      const auto command = op("put", key, 3).bytes(std::string(size, 'v'));
      list.push_back(
          rsm::Command{SessionNum(1), id, id, ServiceNum(1), Bytes::copy(command.str())});
    }
    apply(list);
  }
  int64_t now() const { return static_cast<int64_t>(machine.applied().value); }
};

// [oldest, latest]
std::pair<int64_t, int64_t> versions(std::string_view bytes) {
  Reader in(bytes);
  EXPECT_EQ(in.array(), 2u);
  const int64_t oldest = in.integer();
  return {oldest, in.integer()};
}

struct Told {
  int64_t version;
  std::string key, payload;
};

// Returns the changes that the last entry pushed to one session.
std::vector<Told> told_to(const Node& n, uint64_t session) {
  std::vector<Told> all;
  for (const auto& push : n.out.pushes) {
    if (push.session.value != session) continue;
    Reader in(push.payload.view());
    in.array();
    in.bytes();
    const std::string key(in.bytes());
    if (!in.nil()) in.bytes();
    all.push_back({in.integer(), key, std::string(push.payload.view())});
  }
  return all;
}

std::vector<std::string> matching(const std::vector<Told>& all, int64_t version,
                                  const std::string& key, bool prefix) {
  std::vector<std::string> payloads;
  for (const Told& each : all) {
    const bool covered = prefix ? each.key.starts_with(key) : each.key == key;
    if (each.version >= version && covered) payloads.push_back(each.payload);
  }
  return payloads;
}

class Numbers {
 public:
  explicit Numbers(uint64_t seed) : state_(seed) {}
  uint32_t below(uint32_t n) {
    state_ = state_ * 6364136223846793005u + 1442695040888963407u;
    return static_cast<uint32_t>(state_ >> 33) % n;
  }

 private:
  uint64_t state_;
};

Writer some_change(Numbers& numbers) {
  std::string key(1 + numbers.below(2), 'a');
  for (char& c : key) c = static_cast<char>('a' + numbers.below(3));
  const std::string value = std::to_string(numbers.below(9));
  switch (numbers.below(8)) {
    case 0:
      return Node::op("del", key, 2);
    case 1:
      return Node::op("del", key.substr(0, 1), 3).boolean(true);
    case 2:
      return Node::op("put", key, 5).bytes(value).boolean(false).integer(1 + numbers.below(30));
    case 3:
      return Node::op("append", key, 3).bytes(value);
    case 4:
      return Node::op(numbers.below(2) != 0 ? "campaign" : "resign", key, 3).bytes(value);
    default:
      return Node::op("put", key, 3).bytes(value);
  }
}

}  // namespace

TEST(KvReplay, AWatchFromAnyVersionReplaysLaterChangesAndContinues) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    SCOPED_TRACE(seed);
    Numbers numbers(seed);
    ReplayNode n;
    std::vector<Told> all;  // every change, as a watch of all keys has received it
    const auto apply = [&](const std::vector<rsm::Op>& list) {
      n.apply(list);
      return told_to(n, 2);
    };
    const auto some_entry = [&](uint32_t most) {
      std::vector<rsm::Op> list;
      for (uint32_t count = 1 + numbers.below(most); count > 0; --count) {
        const RequestId id(++n.next_id);
        list.push_back(rsm::Command{SessionNum(1), id, id, ServiceNum(1),
                                    Bytes::copy(some_change(numbers).str())});
      }
      n.time_ns += numbers.below(10) * 1'000'000;
      return list;
    };
    n.watch(2, "", true);
    const int64_t first = n.now();
    for (int i = 0; i < 150; ++i) {
      const auto more = apply(some_entry(4));
      all.insert(all.end(), more.begin(), more.end());
      n.acknowledge(2);
    }
    ASSERT_GT(all.size(), 200u);
    const int64_t last = n.now();
    for (int64_t version = first; version <= last + 1; ++version) {
      const bool prefix = numbers.below(4) != 0;
      const bool everything = prefix && numbers.below(3) == 0;
      const std::string key(everything ? 0 : 1, static_cast<char>('a' + version % 3));
      ASSERT_EQ(n.watch_from(3, key, prefix, version).app_code, 0);
      ASSERT_EQ(matching(told_to(n, 3), 0, "", true), matching(all, version, key, prefix))
          << "from " << version << " of " << key;
      const auto more = apply(some_entry(2));
      all.insert(all.end(), more.begin(), more.end());
      ASSERT_EQ(matching(told_to(n, 3), 0, "", true), matching(more, 0, key, prefix));
      n.unwatch(3, key, prefix);
      n.acknowledge(2);
      n.acknowledge(3);
    }
    ReplayNode copy;
    copy.restore(n.snapshot());
    ASSERT_EQ(copy.snapshot(), n.snapshot());
    ASSERT_EQ(copy.machine.digest(), n.machine.digest());
    copy.next_id = n.next_id;
    copy.time_ns = n.time_ns;
    ASSERT_EQ(copy.watch_from(3, "", true, first).app_code, 0);
    ASSERT_EQ(matching(told_to(copy, 3), 0, "", true), matching(all, 0, "", true));
  }
}

TEST(KvReplay,
     ACompactedVersionIsRejectedWithTheAvailableRange) {  // kRememberedBytesMax, kChangeBytes
  ReplayNode n;
  n.put(1, "a", "first");
  const int64_t first = n.now();
  EXPECT_EQ(versions(n.ask(Writer().array(1).text("version")).data.view()),
            std::pair(first, first));
  const auto early = n.watch_from(2, "a", false, first - 1);
  EXPECT_EQ(early.app_code, kForgotten);
  EXPECT_EQ(versions(early.data.view()), std::pair(first, n.now()));
  EXPECT_EQ(n.watch_from(2, "a", false, n.now() + 2).app_code, kForgotten) << "is still to come";
  EXPECT_EQ(n.watch_from(2, "a", false, -1).app_code, 4);
  n.put(1, "a", "second");
  const int64_t second = n.now();
  EXPECT_TRUE(n.events().empty()) << "nothing has begun";
  EXPECT_EQ(n.watch_from(2, "a", false, first).app_code, 0);
  EXPECT_EQ(n.events(), (Strings{"2 put a=first", "2 put a=second"}));
  EXPECT_EQ(n.watch_from(2, "a", false, first).app_code, 0);
  EXPECT_TRUE(n.events().empty()) << "it watches already";

  // The history holds 16 MiB. With the overhead per change, two values of 8 MiB do not fit.
  n.put(1, "large", std::string(8u << 20, 'v'));
  const int64_t large = n.now();
  EXPECT_EQ(n.watch_from(3, "a", false, first).app_code, 0);
  n.put(1, "large", std::string((8u << 20) - 2 * (5 + 128), 'v'));
  EXPECT_EQ(n.watch_from(3, "b", false, large).app_code, 0) << "this is all there is room for";
  EXPECT_EQ(versions(n.watch_from(3, "c", false, first).data.view()).first, second + 1);
  n.call(1, Node::op("del", "a", 2));
  EXPECT_EQ(versions(n.watch_from(3, "c", false, large).data.view()).first, large + 1);
}

TEST(KvReplay, ComesInPartsAndInOrder) {  // kReplayedMax, kReplayedBytesMax, kLookedAtMax
  ReplayNode n;
  n.put_many("k", 12'000, 1);
  const int64_t version = n.now();
  n.put_many("other", 25'000, 1);
  EXPECT_EQ(n.watch_from(2, "k", false, version).app_code, 0);
  EXPECT_EQ(n.events().size(), 5'000u);
  n.put(1, "k", "meanwhile");
  EXPECT_TRUE(n.events().empty()) << "its turn comes";
  n.next_part(99);
  EXPECT_TRUE(n.events().empty());
  n.next_part(1);
  EXPECT_EQ(n.events().size(), 5'000u);
  n.next_part();
  EXPECT_TRUE(n.events().empty()) << "the window is full";

  ReplayNode copy;
  copy.restore(n.snapshot());
  copy.next_id = n.next_id;
  copy.time_ns = n.time_ns;
  for (ReplayNode* node : {&copy, &n}) {
    node->acknowledge(2);
    node->next_part();
    EXPECT_EQ(node->events().size(), 2'000u);
    node->next_part();
    EXPECT_EQ(node->events(), (Strings{"2 put k=meanwhile"}));
    node->put(1, "k", "then");
    EXPECT_EQ(node->events(), (Strings{"2 put k=then"}));
  }
  EXPECT_EQ(copy.snapshot(), n.snapshot());

  n.put_many("large", 12, 1u << 20);
  EXPECT_EQ(n.watch_from(3, "large", false, n.now()).app_code, 0);
  EXPECT_EQ(n.events().size(), 4u);
}

TEST(KvReplay, IsUnaffectedByTakingSnapshots) {  // kBlockChangesMax, kBlockBytesMax
  ReplayNode plain, taken;
  int64_t version = 0;
  std::string early;
  for (int i = 0; i < 600; ++i) {
    const std::string value(i % 100 == 7 ? (1u << 20) + 1 : 1, 'v');
    plain.put(1, "k" + std::to_string(i % 50), value);
    taken.put(1, "k" + std::to_string(i % 50), value);
    if (i == 250) version = taken.now();
    if (i % 50 == 0) taken.snapshot();
    if (i == 300) early = taken.snapshot();
  }
  EXPECT_EQ(taken.snapshot(), plain.snapshot());
  EXPECT_EQ(taken.machine.digest(), plain.machine.digest());
  for (ReplayNode* node : {&plain, &taken}) {
    node->watch_from(2, "", true, version);
    for (size_t told = node->events().size(); told < 350; told += node->events().size())
      node->next_part();
    EXPECT_EQ(node->events().back(), "2 put k49=v");
  }
  ReplayNode copy;
  copy.restore(early);
  copy.next_id = 1000;
  copy.watch_from(2, "", true, version);
  EXPECT_EQ(copy.events().size(), 51u) << "those up to the snapshot";
}

TEST(KvReplay, IsLostWhenItsPendingChangesAreCompacted) {
  ReplayNode n;
  n.put_many("k", 20'000, 1);
  n.watch_from(2, "k", false, n.now());
  n.next_part();
  n.put(1, "k", "");
  n.next_part();
  EXPECT_TRUE(n.events().empty()) << "the window is full";
  for (int i = 0; i < 3; ++i) n.put(1, "other", std::string(7u << 20, 'v'));
  n.next_part();
  n.acknowledge(2);
  n.put(1, "any", "");
  EXPECT_EQ(n.events(), (Strings{"2 lost k"}));
  n.put(1, "k", "");
  EXPECT_TRUE(n.events().empty());
}

TEST(KvReplay, EndsWithUnwatchAndWithTheSession) {
  ReplayNode n;
  n.put_many("k", 12'000, 1);
  const int64_t version = n.now();
  n.watch_from(2, "k", false, version);
  n.watch_from(3, "k", false, version);
  n.unwatch(2, "k", false);
  n.apply({rsm::CloseSession{SessionNum(3)}});
  n.next_part();
  EXPECT_TRUE(n.events().empty());
  n.put(1, "k", "");
  EXPECT_TRUE(n.events().empty());
}

TEST(KvReplay, NeedsVersion3) {
  ReplayNode n(2);
  n.put(1, "a", "1");
  const int64_t before = n.now();
  EXPECT_EQ(n.watch_from(2, "a", false, before).app_code, 4);
  EXPECT_EQ(n.ask(Writer().array(1).text("version")).app_code, 4);
  n.apply({rsm::RaiseVersion{ServiceNum(1), 3}});
  const auto refused = n.watch_from(2, "a", false, before);
  EXPECT_EQ(refused.app_code, kForgotten);
  n.put(1, "a", "2");
  EXPECT_EQ(n.watch_from(2, "a", false, versions(refused.data.view()).second).app_code, 0);
  EXPECT_EQ(n.events(), (Strings{"2 put a=2"}));
}

}  // namespace raftcs::plugin::TEST_FILE
