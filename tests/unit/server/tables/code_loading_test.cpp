// code_loading_test.cpp: leadership and health while members load the code of a table service.
#include <gtest/gtest.h>

#include <map>
#include <nlohmann/json.hpp>

#include "tables/worker/worker.hpp"
#include "tests/unit/server/tables/tool_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using nlohmann::json;

// The test answers the jobs of its workers.
class EmptyCode final : public tables::Code {
 public:
  explicit EmptyCode(const std::string& name) {
    label = digest = name;
    is_identified = true;
  }
  Result<std::unique_ptr<tables::Worker>> start_worker() override {
    return Status(RAFTCS_ERR_INTERNAL, "this code has no workers");
  }
};

class CodeLoading : public testing::Test {
 protected:
  struct Program {
    std::string digest = "first-version";
    DurationNs load_ns = 0, worker_start_ns = 0;
    std::multimap<Mono, server::TableDone> results{};
  };

  void SetUp() override {
    first_ = c_.wait_for_leader();
    second_ = first_ % 3 + 1;
    third_ = second_ % 3 + 1;
    const std::string create = R"({"type":"sim.chain","name":"t"})";
    ASSERT_TRUE(c_.admin(first_, "service_create", create).status.is_ok());
    run(2 * kNsPerSecond);
  }

  void run(DurationNs time_ns) {
    for (const Mono end = c_.now() + time_ns; c_.now() < end; c_.run(10 * kMs))
      for (uint64_t id = 1; id <= 3; ++id)
        if (c_.up(id)) serve(id);
  }
  void serve(uint64_t id) {
    Program& program = programs_[id];
    for (const server::TableJob& job : c_.take_table_jobs(id)) {
      service_ = job.service;
      if (std::holds_alternative<server::OpenTables>(job.what)) load(id);
      if (const auto* keep = std::get_if<server::KeepCode>(&job.what))
        answer(id, 0, {service_, server::CodeKept{.token = keep->token}});
      if (const auto* start = std::get_if<server::RunTables>(&job.what))
        answer(id, program.worker_start_ns,
               {service_, server::TablesRan{start->epoch, start->job.worker, {}}});
    }
    while (!program.results.empty() && program.results.begin()->first <= c_.now())
      c_.node(id).table_done(std::move(program.results.extract(program.results.begin()).mapped()),
                             c_.now());
    is_ever_unhealthy_ = is_ever_unhealthy_ || !c_.node(id).info().health.is_ok();
  }
  void answer(uint64_t id, DurationNs delay_ns, const server::TableDone& done) {
    programs_[id].results.emplace(c_.now() + delay_ns, done);
  }
  void load(uint64_t id) {
    const server::CodeLoaded loaded{std::make_shared<EmptyCode>(programs_[id].digest)};
    answer(id, programs_[id].load_ns, {service_, loaded});
  }
  void deploy(uint64_t id, DurationNs load_ns) {
    programs_[id].digest = "second-version";
    programs_[id].load_ns = load_ns;
    answer(id, 0, {service_, server::CodeLoading{}});
    load(id);
  }
  void restart(uint64_t id, DurationNs load_ns, DurationNs worker_start_ns = 0) {
    c_.kill(id);
    programs_[id] = {.load_ns = load_ns, .worker_start_ns = worker_start_ns};
    c_.start(id);
  }
  void set_priority(uint64_t id, int priority) {
    const json change{{"do", "priority"}, {"id", id}, {"priority", priority}};
    const json args{{"changes", {change}}};
    ASSERT_TRUE(c_.admin(first_, "member_change", args.dump()).status.is_ok());
  }
  void crash(uint64_t leader) {
    c_.kill(leader);
    c_.run(5 * kMs);
    for (uint64_t id = 1; id <= 3; ++id)
      if (c_.up(id)) c_.node(id).peer_connection_ended(NodeId(leader), c_.now());
  }
  size_t advice_to_roll_back() { return count_log_lines(c_, third_, "roll the cluster back"); }
  std::string health(uint64_t id) { return c_.node(id).info().health.text(); }

  NodeHarness c_{3};
  uint64_t first_ = 0, second_ = 0, third_ = 0;
  ServiceNum service_;
  std::map<uint64_t, Program> programs_;
  bool is_ever_unhealthy_ = false;
};

// The leader checks the priorities five seconds after it began.
TEST_F(CodeLoading, ARestartedPreferredVoterLeadsOnlyOnceItsCodeAndItsWorkerHaveStarted) {
  set_priority(first_, 200);
  for (const DurationNs worker_start_ns : {DurationNs{0}, 3'900 * kMs}) {
    ASSERT_TRUE(c_.admin(first_, "transfer", json{{"to", second_}}.dump()).status.is_ok());
    run(2 * kNsPerSecond);
    restart(first_, 4 * kNsPerSecond - worker_start_ns, worker_start_ns);
    run(3'900 * kMs);
    EXPECT_TRUE(c_.node(second_).serving());
    run(5 * kNsPerSecond);
    ASSERT_TRUE(c_.node(first_).serving());
  }
}

// Its frames get through only just before the leader's check.
TEST_F(CodeLoading, ARestartedPreferredVoterDoesNotLeadBecauseItsFirstReportsWereLost) {
  set_priority(first_, 200);
  ASSERT_TRUE(c_.admin(first_, "transfer", json{{"to", second_}}.dump()).status.is_ok());
  c_.kill(first_);
  run(4'500 * kMs);
  c_.loses = [this](uint64_t from, std::string_view) { return from == first_; };
  restart(first_, 4 * kNsPerSecond);
  run(400 * kMs);
  c_.loses = nullptr;
  run(3 * kNsPerSecond);
  EXPECT_TRUE(c_.node(second_).serving());
}

TEST_F(CodeLoading, AHandoverPrefersAReadyVoterOfALowerPriority) {
  set_priority(third_, 0);
  restart(second_, 4 * kNsPerSecond);
  run(500 * kMs);
  ASSERT_TRUE(c_.admin(first_, "transfer", "{}").status.is_ok());
  EXPECT_EQ(c_.wait_for_leader(), third_);
}

TEST_F(CodeLoading, AVoterRanksByItsPriorityAsSoonAsItHasLoaded) {
  set_priority(third_, 0);
  restart(second_, 500 * kMs);
  run(800 * kMs);
  ASSERT_TRUE(c_.admin(first_, "transfer", "{}").status.is_ok());
  EXPECT_EQ(c_.wait_for_leader(), second_);
}

TEST_F(CodeLoading, ALoadingVoterCampaignsAfterAReadyOneOfALowerPriority) {
  set_priority(third_, 0);
  restart(second_, 4 * kNsPerSecond);
  run(500 * kMs);
  crash(first_);
  run(400 * kMs);
  EXPECT_TRUE(c_.node(third_).serving());
}

TEST_F(CodeLoading, ALoadingVoterWinsIfNoOtherIsReady) {
  for (const uint64_t id : {second_, third_}) {
    restart(id, 60 * kNsPerSecond);
    run(300 * kMs);
  }
  crash(first_);
  run(1'200 * kMs);
  EXPECT_TRUE(c_.node(second_).serving() || c_.node(third_).serving());
}

TEST_F(CodeLoading, ADeploymentThatOneMemberNoticesAndLoadsLateStaysHealthy) {
  for (const uint64_t id : {first_, second_}) deploy(id, 0);
  run(2 * kNsPerSecond);
  deploy(third_, 10 * kNsPerSecond);
  run(11 * kNsPerSecond);
  EXPECT_EQ(count_log_lines(c_, third_, "runs second-version"), 1u);
  EXPECT_EQ(advice_to_roll_back(), 0u);
  EXPECT_FALSE(is_ever_unhealthy_);
}

TEST_F(CodeLoading, AForgottenMemberGetsItsAdviceAfterFiveSecondsAndDoesNotLeadMeanwhile) {
  set_priority(second_, 0);
  for (const uint64_t id : {first_, second_}) deploy(id, 0);
  run(2 * kNsPerSecond);
  ASSERT_TRUE(c_.admin(first_, "transfer", "{}").status.is_ok());
  EXPECT_EQ(c_.wait_for_leader(), second_);
  run(4 * kNsPerSecond);
  EXPECT_EQ(advice_to_roll_back(), 1u);
  EXPECT_NE(health(third_).find("is superseded"), std::string::npos) << health(third_);
}

TEST_F(CodeLoading, AFileThatNeverFinishesLoadingShowsInHealth) {
  for (const uint64_t id : {first_, second_}) deploy(id, 0);
  deploy(third_, 600 * kNsPerSecond);
  run(32 * kNsPerSecond);
  EXPECT_NE(health(third_).find("still loading"), std::string::npos) << health(third_);
  EXPECT_EQ(advice_to_roll_back(), 0u);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
