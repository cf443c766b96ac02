// new_voter_checks_test.cpp: a learner gets no vote before it has reported its level and memory.
#include "server/services/memory_quota.hpp"
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {

struct IdleWorker : tables::Worker {
  tables::BatchResult run(const tables::Batch&, const tables::Pinned&) override { return {}; }
};
struct IdleCode : tables::Code {
  Result<std::unique_ptr<tables::Worker>> start_worker() override {
    return {std::make_unique<IdleWorker>()};
  }
};

class NewVoterChecks : public MembershipTest {
 protected:
  void SetUp() override {
    found(1);
    c().memory_limits[1] = uint64_t{1} << 30;
    ASSERT_EQ(leader(), 1u);
    ASSERT_TRUE(c().run_until([&] { return status(1)["level"] == rsm::kLevelMax; }, kNsPerSecond));
  }
  // Its schema alone is more than the quota of the smallest memory limit.
  void create_table_service() {
    ASSERT_TRUE(
        c().admin(1, "service_create", R"({"name":"t","type":"sim.chain"})").status.is_ok());
    const auto code = std::make_shared<IdleCode>();
    code->definition =
        tables::parse_definition("table " + std::string(200, 'a') + ": int -> int").value();
    tables::WorkerSlot slot;
    for (int round = 0; round < 5; ++round, c().run(100 * kMs)) {
      for (const server::TableJob& job : c().take_table_jobs(1)) {
        server::TableDone done;
        done.service = job.service;
        if (const auto* run = std::get_if<server::RunTables>(&job.what))
          done.what = server::TablesRan{run->epoch, run->job.worker, slot.run(run->job)};
        else
          done.what = server::CodeLoaded{code};
        c().node(1).table_done(std::move(done), c().now());
      }
    }
  }
  void add_learner_that_loses(const std::string& report) {
    c().loses = [report](uint64_t from, std::string_view frame) {
      return from == 2 && frame.find(report) != std::string_view::npos;
    };
    ASSERT_EQ(c().start_joiner(), 2u);
    must({addresses(one("add", 2), 2)});
  }
  // The learner's reports arrive again after two seconds.
  Status promote_while_reports_resume() {
    c().loses = [this, loses = c().loses, until = c().now() + 2 * kNsPerSecond](
                    uint64_t from, std::string_view frame) {
      return c().now() < until && loses(from, frame);
    };
    return change(1, {one("promote", 2)}).status;
  }
};

TEST_F(NewVoterChecks, ALearnerThatIsTooSmallAndReportsLateGetsNoVote) {
  create_table_service();
  c().memory_limits[2] = 1024;
  add_learner_that_loses(server::kMemoryOffer);
  const Status promoted = promote_while_reports_resume();
  EXPECT_NE(promoted.text().find("Give it more memory"), std::string::npos) << promoted.text();
  EXPECT_EQ(voters(), std::vector<uint64_t>{1});
}

TEST_F(NewVoterChecks, ALearnerThatKnowsNoMemoryLimitGetsAVoteOnceItSaysSo) {
  create_table_service();
  add_learner_that_loses(server::kMemoryOffer);
  EXPECT_EQ(change(1, {one("promote", 2)}).status.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_TRUE(promote_while_reports_resume().is_ok());
}

TEST_F(NewVoterChecks, ALearnerGetsNoVoteBeforeItHasReportedItsFeatureLevel) {
  add_learner_that_loses(rsm::kLevelType);
  EXPECT_EQ(change(1, {one("promote", 2)}).status.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_TRUE(promote_while_reports_resume().is_ok());
}

TEST_F(NewVoterChecks, ALearnerGetsNoVoteWhileItsApplyThreadIsStalled) {
  ASSERT_EQ(c().start_joiner(), 2u);
  must({addresses(one("add", 2), 2)});
  c().hold_apply(2);
  EXPECT_EQ(change(1, {one("promote", 2)}).status.code(), RAFTCS_ERR_BAD_STATE);
  EXPECT_EQ(voters(), std::vector<uint64_t>{1});
  c().hold_apply(2, false);
  EXPECT_TRUE(change(1, {one("promote", 2)}).status.is_ok());
}

}  // namespace raftcs::test::TEST_FILE
