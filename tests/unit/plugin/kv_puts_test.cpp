// Consecutive puts are stored as a batch. This must have no visible effect.
#include "base/prng.hpp"
#include "kv_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

// `name_as_text` encodes "put" as a string, as the bindings do. As bytes, it is not batched.
std::string draw_command(Prng& random, bool name_as_text, bool may_watch) {
  const std::string key = "key " + std::to_string(random.between(0, 300));
  const size_t sizes[] = {0, 40, 40, 40, 4096, 4097, 60'000};
  const std::string value(sizes[random.between(0, 6)], static_cast<char>(random.between(65, 90)));
  const uint64_t what = random.between(0, 99);
  if (what < 3) return Node::op("del", key, 2).str();
  if (what < 5 && may_watch) return Node::op("watch", key.substr(0, 5), 3).boolean(true).str();
  if (what < 8) return Node::op("put", key, 5).bytes(value).boolean(true).integer(500).str();
  if (what < 9) return Node::op("campaign", key, 4).bytes("me").boolean(false).str();
  Writer put;
  name_as_text ? put.array(3).text("put") : put.array(3).bytes("put");
  put.bytes(what == 9 ? std::string(4097, 'k') : key).bytes(value);
  return what == 10 ? put.str() + "x" : put.str();
}

constexpr uint64_t kQuietEntries = 50;  // at first nobody watches

void apply_entry(Node* node, uint64_t seed, bool name_as_text) {
  Prng random(seed);
  std::vector<rsm::Op> ops;
  for (uint64_t n = random.between(1, 40); n > 0; --n) {
    const RequestId id(++node->next_id);
    ops.emplace_back(
        rsm::Command{SessionNum(1 + n % 3), id, id, ServiceNum(1),
                     Bytes::copy(draw_command(random, name_as_text, seed > kQuietEntries))});
  }
  node->time_ns += 1'000'000;
  node->apply(ops);
}

std::string written(rsm::Snapshot& snapshot) {
  std::string bytes;
  const Status status = snapshot.write([&](const void* data, size_t size) {
    bytes.append(static_cast<const char*>(data), size);
    return true;
  });
  EXPECT_TRUE(status.is_ok());
  return bytes;
}

TEST(KvPuts, BatchedPutsEqualSinglePuts) {  // kPutsAtOnceMax, kSparesMax, kSpareBytesMax
  rsm::Limits limits;
  limits.pushes_max = 30;  // watches get lost
  for (uint32_t version = 1; version <= 5; ++version) {
    Node together("kv", limits, version), alone("kv", limits, version);
    std::unique_ptr<rsm::Snapshot> held;
    std::string held_bytes;
    for (uint64_t seed = 1; seed <= 200; ++seed) {
      SCOPED_TRACE(testing::Message() << "version " << version << ", entry " << seed);
      apply_entry(&together, seed, true);
      apply_entry(&alone, seed, false);
      ASSERT_TRUE(std::ranges::equal(together.out.replies, alone.out.replies,
                                     [](const rsm::Reply& a, const rsm::Reply& b) {
                                       return a.app_code == b.app_code && a.data == b.data;
                                     }));
      ASSERT_TRUE(std::ranges::equal(together.out.pushes, alone.out.pushes,
                                     [](const rsm::Push& a, const rsm::Push& b) {
                                       return a.session == b.session && a.payload == b.payload;
                                     }));
      ASSERT_EQ(together.machine.digest(), alone.machine.digest());
      ASSERT_EQ(together.machine.next_timer(), alone.machine.next_timer());
      if (seed % 5 == 0) {
        for (Node* node : {&together, &alone})
          node->apply({rsm::Acknowledge{SessionNum(1 + seed % 3), PushId(UINT32_MAX)}});
      }
      // A snapshot's shared data stays unchanged, even after the history has dropped it.
      if (seed == 20) {
        held = together.machine.begin_snapshot().value();
        held_bytes = together.snapshot();
      }
    }
    EXPECT_TRUE(written(*held) == held_bytes);
  }
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
