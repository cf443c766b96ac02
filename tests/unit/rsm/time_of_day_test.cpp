// The time of day of services that ask for it comes from the log, and never goes back.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <iterator>

#include "rsm/evicted_reply.hpp"
#include "support.hpp"

namespace raftcs::rsm::testing::TEST_FILE {
namespace {

constexpr int64_t kNoonMs = 1'800'000'000'000;
const ServiceCapabilities kAsks{ServiceCapabilities::kTimeOfDay};

// Replies with the time. The command "wake" sets a timer for much later.
class Watch : public Scribe {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.watch", .flags = RAFTCS_SM_TIME_OF_DAY, .timers = true};
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    if (command.data == "wake") timer_ns_ = 1000 * kNsPerSecond;
    answer.reply(0, std::to_string(command.unix_time_ms));
  }
  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    answer.reply(0, std::to_string(query.unix_time_ms));
  }
  int64_t next_timer_ns() override { return timer_ns_; }
  void timer(const raftcs_sm::Timer& timer, raftcs_sm::Answer& answer) override {
    answer.push(1, std::to_string(timer.unix_time_ms));
  }

 private:
  int64_t timer_ns_ = INT64_MAX;
};

struct WatchRig : Rig {
  WatchRig() { types.add(raftcs_sm::type_of<Watch>()); }
  void create(uint32_t level, bool is_decoupled, std::optional<ServiceCapabilities> capabilities) {
    apply({RaiseLevel{level}, new_session(1)});
    apply({CreateService{"watch", Watch::kType.id, 1, is_decoupled, false, false, capabilities}});
  }
  int64_t command(uint64_t id) { return std::stoll(one(cmd(1, id, "")).data.str()); }

  // Replays the backlog of the decoupled service, and returns its replies.
  std::vector<int64_t> replay(Machine* replica) {
    ApplyOutput replies;
    const std::vector<Beginning> services = machine.beginnings();
    for (const raft::Entry& entry : services.at(0).work)
      EXPECT_TRUE(replica->apply(entry, &replies).is_ok());
    std::vector<int64_t> times;
    for (const Reply& reply : replies.replies) times.push_back(std::stoll(reply.data.str()));
    return times;
  }
};

TEST(TimeOfDay, AdvancesWithClusterTimeAndStandsStillAfterAStepBack) {
  WatchRig rig;
  rig.create(kLevelTimeOfDay, false, kAsks);
  rig.apply({SetTimeOfDay{{kNoonMs}}});
  rig.now_ms = 500;
  EXPECT_EQ(rig.command(1), kNoonMs + 500);
  rig.apply({SetTimeOfDay{{kNoonMs - 300}}});
  WatchRig restored;
  const std::string snapshot = bytes_of(rig.machine);
  ASSERT_TRUE(restored.machine.restore(reader_of(snapshot)).is_ok());
  restored.now_ms = 700;
  EXPECT_EQ(restored.command(2), kNoonMs + 500);
  restored.now_ms = 900;
  EXPECT_EQ(restored.command(3), kNoonMs + 600);
  EXPECT_EQ(restored.lines(), std::to_string(kNoonMs + 600));
}

TEST(TimeOfDay, OnlyAServiceThatHasAskedGetsIt) {
  WatchRig rig;
  rig.create(kLevelTimeOfDay, false, std::nullopt);
  rig.apply({SetTimeOfDay{{kNoonMs}}});
  EXPECT_EQ(rig.command(1), 0);
  rig.apply({RaiseVersion{ServiceNum(1), 1, kAsks}});
  EXPECT_EQ(rig.command(2), kNoonMs);
}

TEST(TimeOfDay, AnAdjustmentCallsOnlyAPendingTimer) {
  WatchRig rig;
  rig.create(kLevelTimeOfDay, false, kAsks);
  EXPECT_TRUE(rig.apply({SetTimeOfDay{{kNoonMs}}}).pushes.empty());
  rig.one(cmd(1, 1, "wake"));
  ASSERT_EQ(rig.apply({SetTimeOfDay{{kNoonMs + 9}}}).pushes.size(), 1u);
  EXPECT_EQ(rig.out.pushes[0].payload.view(), std::to_string(kNoonMs + 9));
}

TEST(TimeOfDay, AQueryOfAnIdleDecoupledServiceGetsTheTimeOfTheLog) {
  WatchRig rig;
  rig.apply({RaiseLevel{kLevelTimeOfDay}, SetTimeOfDay{{kNoonMs}}});
  rig.create(kLevelTimeOfDay, true, kAsks);
  rig.now_ms = 40;
  rig.apply({cmd(1, 1, "")});
  Machine replica(rig.types, {}, true);
  EXPECT_EQ(rig.replay(&replica), std::vector{kNoonMs + 40});
  replica.set_log_time(LogTime{9 * kNsPerSecond});
  EXPECT_EQ(replica.query(ServiceNum(1), {}, {}).data.view(), std::to_string(kNoonMs + 9000));
}

// The sample has a raise to level 12 and the time of day in a backlog, and an evicted reply.
TEST(TimeOfDay, TheReleasedSnapshotOfLevel12Opens) {
  const char* const path = RAFTCS_SOURCE_DIR "/tests/interface/released/level-12.snapshot";
  if (std::getenv("RAFTCS_MAKE_SAMPLE") != nullptr) {
    WatchRig made;
    made.create(kLevelTimeOfDay - 1, true, std::nullopt);
    made.apply({RaiseLevel{kLevelTimeOfDay}, SetTimeOfDay{{kNoonMs}},
                RaiseVersion{ServiceNum(1), 1, kAsks}});
    made.now_ms = 40;
    made.apply({cmd(1, 1, "")});
    made.apply({Answers{
        ServiceNum(1), made.machine.applied(), 0, true, false, {{kReplyEvicted, {}}}, {}}});
    std::ofstream(path, std::ios::binary) << bytes_of(made.machine);
  }
  std::ifstream file(path, std::ios::binary);
  const std::string snapshot(std::istreambuf_iterator<char>(file), {});
  WatchRig rig;
  ASSERT_TRUE(rig.machine.restore(reader_of(snapshot)).is_ok());
  rig.now_ms = 50;
  EXPECT_EQ(rig.one(cmd(1, 1, "")).app_code, kReplyEvicted);
  rig.apply({cmd(1, 2, "")});
  Machine replica(rig.types, {}, true);
  EXPECT_EQ(rig.replay(&replica), (std::vector{kNoonMs + 40, kNoonMs + 50}));
  EXPECT_EQ(replica.level(), kLevelTimeOfDay);
}

}  // namespace
}  // namespace raftcs::rsm::testing::TEST_FILE
