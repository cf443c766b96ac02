// hook_upkeep_test.cpp: session hooks that fail, or exceed the quota, under the real log.
#include "tables/scheduler/evaluator.hpp"
#include "tables/worker/runtime.hpp"
#include "tests/unit/rsm/support.hpp"
#include "tests/unit/tables/rig.hpp"

namespace raftcs::tables::test::TEST_FILE {
namespace {

struct HookCode : Code {
  Result<std::unique_ptr<Worker>> start_worker() override { return {RAFTCS_ERR_INTERNAL, ""}; }
};

// Each method appends its letter to `runs`, and stores a row of its size for the session.
struct Hooks : SessionView {
  enum Method : uint8_t { kStart, kEnd, kCommand };

  Hooks() {
    log.apply({rsm::RaiseLevel{rsm::kLevelMax},
               rsm::CreateService{.name = "t", .type = "org.test.t", .tables = true}});
    evaluator.emplace(ServiceNum(1), applied(), Limits{.pending_hooks = 64}, *this, ledger);
    const auto code = std::make_shared<HookCode>();
    code->definition = parse_definition(definition_text(service)).value();
    evaluator->set_code(code);
    settle();
  }
  bool is_open(SessionNum) const override { return true; }
  bool has_unacknowledged_pushes(SessionNum) const override { return false; }
  Pinned applied() { return log.machine.pin_tables().at(0).second; }

  static raftcs_status_t run(raftcs_txn_t* txn) {
    Hooks& self = *static_cast<Hooks*>(txn->context);
    self.runs += "sec"[txn->method];
    if (self.failures[txn->method]-- > 0) return RAFTCS_ERR_INTERNAL;
    if (raftcs_packed_t row{}; txn->get(txn, 0, "\1", 1, &row) == RAFTCS_OK)
      self.shortest_first_row = std::min(self.shortest_first_row, row.len);
    const size_t bytes = self.row_bytes[txn->method];
    if (bytes == 0) return RAFTCS_OK;
    return Rig::put(txn, V(std::to_string(raftcs_session(txn))), V(std::string(bytes, 'x')));
  }

  void apply(const std::vector<rsm::Op>& entry) {
    log.apply(entry);
    for (const auto& ended : log.out.sessions_ended) evaluator->session_ended(ended.num);
    for (const auto& ended : log.out.transactions) evaluator->transaction_ended(ended, {});
    evaluator->set_tables(applied());
  }

  void settle(int64_t after_ms = 0) {
    now.cluster_ms += after_ms;
    for (bool is_busy = true; is_busy;) {
      const Evaluator::Effects effects = evaluator->step({.clocks = now});
      skipped += effects.skipped_sessions;
      if (!effects.log.empty()) logged = effects.log.back();
      is_busy = effects.batch || !effects.proposals.empty() || evaluator->next() == Mono();
      if (!effects.proposals.empty()) apply({effects.proposals.begin(), effects.proposals.end()});
      if (!effects.batch) continue;
      const BatchJob& job = *effects.batch;
      // Each call takes a second, so it ends its batch.
      const auto is_first = [](size_t call) { return call == 0; };
      evaluator->batch_done({.results = runtime.run(job.batch, job.tables->tree(), is_first)},
                            Mono() + kNsPerSecond);
    }
  }

  void open_and_send() {
    apply({rsm::testing::new_session(++sessions)});
    evaluator->submit({.command = rsm::testing::cmd(sessions, 1, V("[run]"), 1)});
    settle();
  }
  void fill() {  // beyond the headroom of a tiny quota
    row_bytes[kCommand] = 2 << 20;
    open_and_send();
    row_bytes[kCommand] = 0;
  }
  void churn(int count) {
    for (; count > 0; --count) {
      apply({rsm::testing::new_session(++sessions)});
      settle();
      apply({rsm::CloseSession{SessionNum(sessions)}});
      settle();
    }
  }

  static constexpr const char* kTables[] = {"t: int -> str", nullptr};
  static constexpr raftcs_table_method_t kMethods[] = {
      {"session_start", &run}, {"session_end", &run}, {"command run()", &run}, {nullptr, nullptr}};
  const raftcs_table_service_t service{sizeof service, 0,       kTables, kMethods,
                                       this,           nullptr, 0,       nullptr};
  Runtime runtime{"org.test.t", service};
  rsm::testing::Rig log;
  QuotaLedger ledger;
  std::optional<Evaluator> evaluator;
  Clocks now;
  uint64_t sessions = 0, skipped = 0;
  int failures[3]{};
  size_t row_bytes[3]{};
  size_t shortest_first_row = SIZE_MAX;  // that any method has read
  std::string runs, logged;
};

TEST(HookUpkeep, ACommandWaitsForTheSecondAttemptOfItsStartHook) {
  Hooks hooks;
  hooks.failures[Hooks::kStart] = 1;
  hooks.open_and_send();
  EXPECT_EQ(hooks.runs, "ssc");  // at once, so not as a timer
  hooks.settle(1000);
  EXPECT_EQ(hooks.runs, "ssc");
  EXPECT_EQ(first_failure(hooks.applied()->tree()), "");
}

TEST(HookUpkeep, AStartHookNeverRunsAfterACommandAndStaysInHealth) {
  Hooks hooks;
  hooks.failures[Hooks::kStart] = 2;
  hooks.open_and_send();
  for (int minute = 0; minute < 3; ++minute) hooks.settle(60'000);
  EXPECT_EQ(hooks.runs, "ssc");
  EXPECT_TRUE(has(first_failure(hooks.applied()->tree()), "works without it"));
  hooks.apply({rsm::CloseSession{SessionNum(1)}});
  hooks.settle();
  EXPECT_EQ(hooks.runs, "ssce");
  EXPECT_EQ(first_failure(hooks.applied()->tree()), "");
  EXPECT_FALSE(next_deadline_ms(hooks.applied()->tree(), RAFTCS_TIMER_AT));
}

TEST(HookUpkeep, ANewSessionDoesNotWaitForTheHooksOfAllOthers) {
  Hooks hooks;
  while (hooks.sessions < 50) {
    hooks.apply({rsm::testing::new_session(++hooks.sessions)});
    hooks.apply({rsm::CloseSession{SessionNum(hooks.sessions)}});
  }
  hooks.open_and_send();
  EXPECT_LT(hooks.runs.find('c'), 6u);
  EXPECT_EQ(std::ranges::count(hooks.runs, 's'), 51);
  EXPECT_EQ(std::ranges::count(hooks.runs, 'e'), 50);
}

TEST(HookUpkeep, StartHooksExceedTheQuotaOnlyByTheirHeadroom) {
  Hooks hooks;
  hooks.ledger.set_quota(1);
  hooks.row_bytes[Hooks::kStart] = 100'000;
  hooks.churn(40);
  EXPECT_EQ(hooks.applied()->data_bytes() / 100'000, 10u);
  hooks.open_and_send();
  hooks.settle(1000);
  EXPECT_EQ(hooks.runs.back(), 'c');
}

TEST(HookUpkeep, AnEndHookCannotSpendItsOwnRecord) {
  Hooks hooks;
  hooks.row_bytes[Hooks::kEnd] = 1;
  hooks.churn(1);
  hooks.ledger.set_quota(1);
  const auto last_key = [&hooks] {
    return std::string(hooks.applied()->tree().last_before("\xff").value_or(store::Row()).key);
  };
  const std::string before = last_key();
  hooks.churn(3);
  hooks.settle(1000);
  EXPECT_EQ(last_key(), before);
}

TEST(HookUpkeep, SessionsAreSkippedOnlyBeyondTheQuota) {
  Hooks hooks;
  hooks.fill();
  hooks.evaluator->set_code(nullptr);
  hooks.churn(100);
  EXPECT_EQ(hooks.skipped, 0u);
  const uint64_t before_bytes = hooks.applied()->data_bytes();
  hooks.ledger.set_quota(1);
  hooks.churn(100);
  EXPECT_LT(hooks.applied()->data_bytes(), before_bytes);
  EXPECT_EQ(hooks.skipped, 200u - 32);
}

TEST(HookUpkeep, EverySessionThatHasStartedGetsItsEndHookAndTheBacklogIsBounded) {
  Hooks hooks;
  hooks.fill();
  hooks.failures[Hooks::kEnd] = INT32_MAX;
  hooks.ledger.set_quota(1);
  hooks.churn(100);
  const uint64_t before_bytes = hooks.applied()->data_bytes();
  hooks.churn(100);
  EXPECT_EQ(hooks.applied()->data_bytes(), before_bytes);

  hooks.open_and_send();
  EXPECT_TRUE(has(hooks.logged, "accepts no new session"));
  EXPECT_EQ(std::ranges::count(hooks.runs, 'c'), 1);
  hooks.evaluator->submit({.command = rsm::testing::cmd(1, 2, V("[run]"), 1)});
  hooks.settle();
  EXPECT_EQ(std::ranges::count(hooks.runs, 'c'), 2);

  hooks.failures[Hooks::kEnd] = 0;
  std::erase(hooks.runs, 'e');
  hooks.settle(60'000);
  const int open_sessions = 2;
  EXPECT_EQ(std::ranges::count(hooks.runs, 'e') + open_sessions,
            std::ranges::count(hooks.runs, 's'));
  hooks.open_and_send();
  EXPECT_TRUE(hooks.runs.ends_with("sc"));
}

TEST(HookUpkeep, RefusingNewSessionsLetsNoMethodReadDiscardedWrites) {
  Hooks hooks;
  hooks.fill();
  hooks.open_and_send();
  hooks.failures[Hooks::kEnd] = INT32_MAX;
  hooks.ledger.set_quota(1);
  hooks.churn(100);
  const auto send = [&hooks](uint64_t session, uint64_t id) {
    hooks.evaluator->submit({.command = rsm::testing::cmd(session, id, V("[run]"), 1)});
  };
  const auto step = [&hooks] {
    const Evaluator::Effects effects = hooks.evaluator->step({.clocks = hooks.now});
    if (const std::optional<BatchJob>& job = effects.batch) {
      const auto all = [](size_t) { return true; };
      hooks.evaluator->batch_done(
          {.results = hooks.runtime.run(job->batch, job->tables->tree(), all)}, {});
    }
    return std::vector<rsm::Op>(effects.proposals.begin(), effects.proposals.end());
  };

  // The first session shortens its row, but ends before the log has those commands.
  hooks.row_bytes[Hooks::kCommand] = 1;
  for (uint64_t id = 2; id < 10; ++id) send(1, id);
  std::vector<rsm::Op> entry;
  for (int i = 0; i < 9; ++i) std::ranges::move(step(), std::back_inserter(entry));
  ASSERT_EQ(entry.size(), 8u);
  entry.insert(entry.begin(), rsm::CloseSession{SessionNum(1)});
  hooks.row_bytes[Hooks::kCommand] = 0;
  hooks.shortest_first_row = SIZE_MAX;

  for (uint64_t id = 2; id < 6; ++id) {
    entry.emplace_back(rsm::testing::new_session(++hooks.sessions));
    hooks.apply(entry);
    send(hooks.sessions, 1);
    send(2, id);
    entry = step();
  }
  hooks.apply(entry);
  hooks.settle();
  EXPECT_GT(hooks.shortest_first_row, 2u << 20);
  EXPECT_NE(hooks.shortest_first_row, SIZE_MAX);
}

TEST(Deployment, ASchemaThatHaltedAnEarlierReleaseIsIgnored) {
  Hooks hooks;
  const Pinned before = hooks.applied();
  ByteWriter writes;
  store::append_write(&writes, store::kSchemaKey, std::string(store::kValueBytesMax + 1, 'x'));
  hooks.log.apply({rsm::Transaction{
      .service = ServiceNum(1), .number = before->head + 1, .writes = writes.take_bytes()}});
  EXPECT_EQ(hooks.log.out.transactions.at(0).fate, rsm::TransactionFate::ignored);
  hooks.open_and_send();
  EXPECT_EQ(hooks.runs, "sc");
}

}  // namespace
}  // namespace raftcs::tables::test::TEST_FILE
