// A restart does not replay slow commands for long, however few entries and bytes they take.
#include <gtest/gtest.h>

#include "raftcs_plugin.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

int commands_run = 0, snapshots_taken = 0;

class Slow : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.slow"};
  void apply(const raftcs_sm::Command&, raftcs_sm::Answer&) override {
    ++commands_run;
    ++count_;
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    answer.reply(0, std::to_string(count_));
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    struct Copy : raftcs_sm::Snapshot {
      uint64_t count = 0;
      void write(raftcs_sm::Writer& out) override { out.u64(count); }
    };
    ++snapshots_taken;
    auto copy = std::make_unique<Copy>();
    copy->count = count_;
    return copy;
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override { count_ = in.u64(); }

 private:
  uint64_t count_ = 0;
};

struct SlowApart : Slow {
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart"};
};

class Replays : public testing::TestWithParam<const char*> {
 protected:
  // A hundred commands of a second each.
  void work(DurationNs save_ns) {
    ASSERT_EQ(c_.wait_for_leader(), 1u);
    c_.run(kNsPerSecond);
    TestClient client(c_, 1);
    ASSERT_TRUE(client.create(1, 7, 600'000));
    c_.report_times(1, kNsPerSecond, save_ns);
    commands_run = snapshots_taken = 0;
    for (uint64_t id = 1; id <= 100; ++id) {
      client.send(wire::Request{1, RequestId(id), RequestId(id), service_, Bytes::copy("x")});
      c_.run(20 * kMs);
    }
    ASSERT_EQ(commands_run, 100);
  }

  const std::string service_ = GetParam();
  NodeHarness c_{
      1,
      nullptr,
      {service_ == "slow" ? raftcs_sm::type_of<Slow>() : raftcs_sm::type_of<SlowApart>()}};
};

TEST_P(Replays, ARestartRunsSecondsOfWorkAgainAndNotMinutes) {  // snapshot_work_ns
  work(0);
  EXPECT_LE(snapshots_taken, 20);
  c_.kill(1);
  commands_run = 0;
  c_.start(1);
  ASSERT_EQ(c_.wait_for_leader(), 1u);
  TestClient client(c_, 1);
  client.send(wire::Query{0, 1, service_, {}, wire::Consistency::linearizable});
  c_.run(kNsPerSecond);
  const auto count = client.last<wire::QueryResponse>();
  ASSERT_TRUE(count);
  EXPECT_EQ(count->result.str(), "100");
  EXPECT_LE(commands_run, 5);
}

TEST_P(Replays, ALargeStateIsCheckpointedLessOften) {  // kWorkPerSave
  work(4 * kNsPerSecond);
  EXPECT_EQ(snapshots_taken, 3) << "after 6, 47 and 88";
}

INSTANTIATE_TEST_SUITE_P(InTheNodeAndApart, Replays, testing::Values("slow", "apart"));

}  // namespace
}  // namespace raftcs::test::TEST_FILE
