// The queue after an index jump. The old cluster continued after the restored state, so its workers
// may know job ids that the new cluster never issued.
#include "kv_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using namespace std::string_literals;

constexpr uint64_t kTo = 1'700'000'000'000'000;

// Returns the id of the first job that is put after the index jump.
int64_t job_after_leap(uint32_t version) {
  Node n("queue", {}, version);
  const auto send = [&n](const std::string& payload) {
    const RequestId id(++n.next_id);
    n.apply({rsm::Command{SessionNum(1), id, id, ServiceNum(1), Bytes::copy(payload)}});
    EXPECT_EQ(n.out.replies.at(0).app_code, 0);
    Reader in(n.out.replies.at(0).data.view());
    in.array();
    return in.integer();
  };
  const std::string put = "\x95\xa3put\xa1q\xa1p\xc0\xc0"s;
  send(
      "\x97\xa6"
      "create\xa1q\xc0\xc0\xc0\xc0\xc0"s);
  EXPECT_EQ(send(put), 1);
  const auto unaware = n.machine.leap(Index(kTo));
  EXPECT_TRUE(unaware.is_ok() && unaware->empty());
  return send(put);
}

}  // namespace

TEST(QueueLeap, NewJobsHaveNumbersThatNoOldOneHad) {
  EXPECT_EQ(job_after_leap(2), static_cast<int64_t>(kTo) + 1);
  // Workers may be unable to encode such a large id in a form that version 1 accepts.
  EXPECT_EQ(job_after_leap(1), 2);
}

}  // namespace raftcs::plugin::TEST_FILE
