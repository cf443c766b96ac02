// Old logs are replayed with earlier behaviour versions of kv, so their replies, pushes, digests
// and snapshots must stay identical to the byte.
#include "kv_rig.hpp"
#include "tools/raftcs-plugin-check/instance.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

class Numbers {
 public:
  uint32_t below(uint32_t n) {
    state_ = state_ * 6364136223846793005u + 1442695040888963407u;
    return static_cast<uint32_t>(state_ >> 33) % n;
  }

 private:
  uint64_t state_ = 1;
};

// Returns any command, including those of later versions and malformed ones.
std::string some_command(Numbers& numbers) {
  const uint32_t length = numbers.below(3);
  const std::string key(length, static_cast<char>('a' + numbers.below(4)));
  const std::string value = std::to_string(numbers.below(1000));
  switch (numbers.below(16)) {
    case 0:
    case 1:
    case 2:
      return Node::op("put", key, 3).bytes(value).str();
    case 3:
      return Node::op("del", key, 2).str();
    case 4:
      return Node::op("cas", key, 4).nil().bytes(value).str();
    case 5:
      return Node::op("cas", key, 4).bytes(value).nil().str();
    case 6:
      return Node::op("incr", key, 3).integer(numbers.below(100) - 50).str();
    case 7:
      return Node::op("append", key, 3).bytes(value).str();
    case 8:
      return Node::op("watch", key, 3).boolean(numbers.below(2) != 0).str();
    case 9:
      return Node::op("watch", key, 2).str();
    case 10:
      return Node::op("unwatch", key, 3).boolean(numbers.below(2) != 0).str();
    case 11:
      return Node::op("put", key, 5).bytes(value).boolean(true).integer(1).str();
    case 12:
      return Node::op("lock", key, 2).str();
    case 13:
      return Node::op("campaign", key, 3).bytes(value).str();
    case 14:
      return Writer().array(3).text("txn").array(0).array(0).str();
    default:
      return Node::op("incr", key, 3).str() + std::string("\xcb\x40\x14\0\0\0\0\0\0", 9);
  }
}

uint64_t hash_of(std::string_view bytes) {
  uint64_t h = 0xcbf29ce484222325u;
  for (char c : bytes) h = (h ^ static_cast<uint8_t>(c)) * 0x100000001b3u;
  return h;
}

struct Outcome {
  uint64_t replies = 0, pushes = 0, snapshot = 0, digest = 0;
  bool operator==(const Outcome&) const = default;
};
std::ostream& operator<<(std::ostream& out, const Outcome& o) {
  return out << o.replies << ", " << o.pushes << ", " << o.snapshot << ", " << o.digest;
}

Outcome run(uint32_t version) {
  Registry registry(nullptr);
  const std::string file = std::string(RAFTCS_BINARY_DIR) + "/plugins-out/kv.so";
  EXPECT_TRUE(registry.load_file(file).is_ok());
  plugin_check::Instance kv(registry.find_for("org.raftcs.kv", {version, 0}), {}, version);
  EXPECT_EQ(kv.create(), RAFTCS_OK);
  for (uint64_t session = 1; session <= 4; ++session) kv.session_event(session, 0);
  Numbers numbers;
  for (uint64_t index = 1; index <= 20'000; ++index) {
    const plugin_check::Command command{1 + numbers.below(4), some_command(numbers)};
    EXPECT_EQ(kv.apply(index, &command, 1), RAFTCS_OK);
    if (index % 1000 == 0) kv.session_event(4, RAFTCS_SESSION_END_EXPIRED);
    if (index % 1000 == 500) kv.session_event(4, 0);
    if (version == 1 || index % 100 != 0) continue;
    const char* failed_in = nullptr;
    kv.pass(1'000'000);
    EXPECT_EQ(kv.timers(&failed_in), RAFTCS_OK);
  }
  std::string snapshot;
  Outcome outcome;
  EXPECT_EQ(kv.snapshot(&snapshot), RAFTCS_OK);
  EXPECT_EQ(kv.digest(&outcome.digest), RAFTCS_OK);
  outcome.replies = hash_of(kv.replies());
  outcome.pushes = hash_of(kv.pushes());
  outcome.snapshot = hash_of(snapshot);
  return outcome;
}

}  // namespace

// The values were recorded from the plugin before the next behaviour version was added.
TEST(KvVersion1, MatchesItsRecordedResults) {
  EXPECT_EQ(run(1), (Outcome{10762997186172364461u, 301981950631153540u, 4990560237117448579u,
                             15908211525785167698u}));
}
TEST(KvVersion2, MatchesItsRecordedResults) {
  EXPECT_EQ(run(2), (Outcome{10782547087515760812u, 3701265737224908000u, 2986057714644384257u,
                             7382712639753946641u}));
}
TEST(KvVersion3, MatchesItsRecordedResults) {
  EXPECT_EQ(run(3), (Outcome{10782547087515760812u, 3701265737224908000u, 6011886825654961544u,
                             18323370123345423695u}));
}
TEST(KvVersion4, MatchesItsRecordedResults) {
  EXPECT_EQ(run(4), (Outcome{10782547087515760812u, 3701265737224908000u, 2408700928048543124u,
                             18323370123345423695u}));
}

}  // namespace raftcs::plugin::TEST_FILE
