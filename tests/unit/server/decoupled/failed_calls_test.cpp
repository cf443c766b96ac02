// A call that fails after modifying an embedded state machine leaves nothing behind.
#include "plugin/files_type.hpp"
#include "tests/unit/server/faulty_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class FailedCalls : public FaultyCluster {
 protected:
  struct WithFiles : FaultyCounter<raftcs_sm::FilesMachine, has_bug> {
    static constexpr raftcs_sm::Type kType{
        .id = "org.test.apart", .flags = RAFTCS_SM_ON_DISK, .timers = true};
  };
  void fail_each_kind_of_call(const raftcs_sm_type_t* type) {
    for (const std::string call : {"apply", "timer", "session_started", "session_ended"}) {
      SCOPED_TRACE(call);
      start(3, type);
      submit_and_checkpoint();
      submit();
      buggy_ = {1, 2, 3};
      client_->send({request(""), request(""), request(call)});
      c().run(50 * kMs);
      TestClient brief(c(), first_);
      ASSERT_TRUE(brief.create(1, ++sessions_));
      brief.send(wire::CloseSession{1});
      c().run(3 * kNsPerSecond);
      EXPECT_TRUE(contains(health(first_), "failed in " + call));
      EXPECT_EQ(total(second_), "refused");
      buggy_.clear();
      c().run(3 * kNsPerSecond);
      expect_healthy({1, 2, 3}, "1005");
    }
  }
};

TEST_F(FailedCalls, LeaveNoEffectOnStateInMemory) {
  fail_each_kind_of_call(raftcs_sm::type_of<Counter>());
}

TEST_F(FailedCalls, LeaveNoEffectOnStateFiles) {
  fail_each_kind_of_call(*plugin::with_files(raftcs_sm::type_of<WithFiles>()));
}

TEST_F(FailedCalls, HealthDoesNotChangeWhileTheBacklogIsReplayed) {
  start();
  for (int i = 0; i < 5; ++i) submit();
  buggy_ = {1, 2, 3};
  const Index failed = submit("apply");
  const size_t lines = c().lines(first_).size();
  c().slow_aparts(first_, 200 * kMs);
  for (int i = 0; i < 50; ++i) {
    c().run(100 * kMs);
    ASSERT_TRUE(health(first_).ends_with("service skip apart " + to_string(failed)));
  }
  EXPECT_EQ(c().lines(first_).size(), lines);
}

TEST_F(FailedCalls, RepliesLoggedDuringTheHaltAreStillCompared) {
  start();
  buggy_ = {second_};
  submit("apply");
  buggy_ = {1, 2, 3};
  submit("odd");
  c().run(3 * kNsPerSecond);
  buggy_.erase(second_);
  c().run(3 * kNsPerSecond);
  EXPECT_TRUE(contains(health(second_), "is not deterministic"));
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
