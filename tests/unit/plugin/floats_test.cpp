// Integers encoded as floats, as JavaScript encodes large ones. Members of every release must
// decide alike: behaviour version 1 always refuses them, and version 2 accepts them.
#include <string>

#include "kv_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using namespace std::string_literals;

struct Service : Node {
  Service(const std::string& name, uint32_t version) : Node(name, {}, version) {}
  int32_t send(const std::string& payload) {
    const RequestId id(++next_id);
    apply({rsm::Command{SessionNum(1), id, id, ServiceNum(1), Bytes::copy(payload)}});
    return out.replies.at(0).app_code;
  }
  int32_t ask(const std::string& payload) {
    return machine.query(ServiceNum(1), SessionNum(), Bytes::copy(payload)).app_code;
  }
};

constexpr int32_t kMalformed = 4;

}  // namespace

TEST(WholeFloats, AreNumbersOfTheCounterSinceVersion2) {
  const std::string add =
      "\x92\xa3\x61\x64\x64\xcb\x41\xf2\xa0\x5f\x20\x00\x00\x00"s;  // 5,000,000,000
  Service before("counter", 1), since("counter", 2);
  EXPECT_EQ(before.send(add), kMalformed);
  EXPECT_EQ(since.send(add), 0);
  Reader in(since.out.replies.at(0).data.view());
  EXPECT_EQ(in.array(), 2u);
  EXPECT_EQ(in.integer(), 5'000'000'000);
  EXPECT_EQ(since.send("\x92\xa3\x61\x64\x64\xcb\x3f\xf8\x00\x00\x00\x00\x00\x00"s), kMalformed)
      << "1.5";
}

TEST(WholeFloats, AreNumbersOfTheQueueSinceVersion2) {
  const std::string one = "\xcb\x3f\xf0\x00\x00\x00\x00\x00\x00"s;
  const std::string create = "\x97\xa6\x63reate\xa1q\xc0\xc0\xc0\xc0\xc0";
  const std::string put = "\x95\xa3put\xa1q\xa1p\xc0" + one;
  const std::string done = "\x93\xa4\x64one" + one + "\xc0";
  const std::string job = "\x92\xa3job" + one;
  Service before("queue", 1), since("queue", 2);
  for (Service* service : {&before, &since}) ASSERT_EQ(service->send(create), 0);
  EXPECT_EQ(before.send(put), kMalformed);
  EXPECT_EQ(since.send(put), 0);
  EXPECT_EQ(before.ask(job), kMalformed);
  EXPECT_EQ(since.ask(job), 0);
  EXPECT_EQ(before.send(done), kMalformed);
  EXPECT_EQ(since.send(done), 0);
}

}  // namespace raftcs::plugin::TEST_FILE
