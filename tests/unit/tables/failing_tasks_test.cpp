// failing_tasks_test.cpp: how long other timers wait for a task that fails, in virtual time.
#include "rig.hpp"
#include "tables/admin/timers.hpp"
#include "tables/rows/scheduled_calls.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::tables::TEST_FILE {

using test::V;

constexpr int64_t kTimeoutMs = 2000, kRestartMs = 700, kCommitMs = 5;
constexpr int64_t kFailingRunMs = kTimeoutMs + kRestartMs;

struct TaskCode : Code {
  Result<std::unique_ptr<Worker>> start_worker() override { return {RAFTCS_ERR_INTERNAL, ""}; }
};

// The real evaluator and runtime. `hang` misses its deadline, and `raise` fails after `raise_ms`.
class FailingTasks : public testing::Test, public SessionView {
 protected:
  enum Called : uint8_t { plan, good, hang, raise };

  FailingTasks() {
    service.struct_size = sizeof service;
    service.tables = tables.data();
    service.methods = methods.data();
    service.context = this;
    runtime.emplace("org.test.tasks", service);
    code->definition = parse_definition(definition_text(service)).value();
    evaluator.set_code(code);
  }
  bool is_open(SessionNum /*session*/) const override { return true; }
  bool has_unacknowledged_pushes(SessionNum /*session*/) const override { return false; }

  static raftcs_status_t run_method(raftcs_txn_t* txn) {
    auto& self = *static_cast<FailingTasks*>(txn->context);
    self.runs_ms[txn->method].push_back(txn->now_ms);
    if (txn->method == plan) self.planner(txn);
    if (txn->method == good) self.spent_ms += self.good_ms;
    if (txn->method <= good || self.is_fixed) return RAFTCS_OK;
    self.has_hung = txn->method == hang;
    self.spent_ms += self.has_hung ? kTimeoutMs : self.raise_ms;
    return RAFTCS_ERR_IO;
  }

  void start(const BatchJob& job) {
    const int64_t start_ms = now_ms + (std::exchange(has_hung, false) ? kRestartMs : 0);
    spent_ms = 0;
    BatchResult done;
    done.results = runtime->run(job.batch, job.tables->tree(),
                                [this](size_t) { return spent_ms * kNsPerMs < kBatchSliceNs; });
    if (has_hung)
      done = {
          .loss = BatchResult::Loss::timeout, .reason = "late", .culprit = done.results.size() - 1};
    events.emplace(start_ms + spent_ms,
                   [this, done] { evaluator.batch_done(BatchResult(done), now()); });
  }

  void write(const Bytes& writes) {
    EXPECT_TRUE(store::for_each_write(writes, [this](std::string_view key, auto value) {
      return (value ? rows->put(key, *value) : rows->erase(key)).is_ok();
    }));
  }

  void commit(const std::vector<rsm::Transaction>& proposals) {
    for (const rsm::Transaction& each : proposals) {
      write(each.writes);
      rows->set_head(each.number);
      rsm::TransactionEnded ended;
      ended.number = each.number;
      ended.fate = rsm::TransactionFate::accepted;
      if (evaluator.transaction_ended(ended, now())) reply = each.reply.str();
    }
    evaluator.set_tables(rows->pin());
  }

  // The evaluator steps only after an event or when it has asked to, as in a node.
  void run_until(const std::function<bool()>& is_done) {
    while (!is_done()) {
      ASSERT_LT(now_ms, 1'000'000);
      const Evaluator::Effects effects = evaluator.step({.now = now(), .clocks = {now_ms, now_ms}});
      if (effects.batch) start(*effects.batch);
      if (!effects.proposals.empty())
        events.emplace(now_ms + kCommitMs, [this, all = effects.proposals] { commit(all); });
      const int64_t next_ms = (evaluator.next() - Mono()) / kNsPerMs;
      now_ms = events.empty() ? next_ms : std::min(next_ms, events.begin()->first);
      if (!events.empty() && events.begin()->first == now_ms)
        events.extract(events.begin()).mapped()();
    }
  }

  int64_t await_runs(Called method, size_t count) {
    run_until([&] { return runs_ms[method].size() >= count; });
    return runs_ms[method].at(count - 1);
  }

  std::string send(const std::string& payload) {
    Request request;
    request.command.session = SessionNum(1);
    request.command.payload = Bytes::copy(payload);
    evaluator.submit(std::move(request));
    reply.reset();
    run_until([this] { return reply.has_value(); });
    return reply.value_or("");
  }
  std::string send_tool(std::string_view call) { return send(std::string(kToolMark) + V(call)); }

  // Both clocks have the same time. The timers are named good0, good1 and so on.
  void add(const std::string& task, int count, int64_t at_ms, int32_t clock = RAFTCS_TIMER_AFTER) {
    planner = [=, call = V("[" + task + "]")](raftcs_txn_t* txn) {
      const int64_t ms = clock == RAFTCS_TIMER_AT ? at_ms : at_ms - txn->now_ms;
      for (int i = 0; i < count; ++i) {
        const std::string name = task + std::to_string(i);
        txn->schedule(txn, name.data(), name.size(), clock, ms, call.data(), call.size());
      }
    };
    send(V("[plan]"));
  }

  Mono now() const { return Mono() + now_ms * kNsPerMs; }

  std::vector<const char*> tables{"rows: int -> int", nullptr};
  std::vector<raftcs_table_method_t> methods{{"command plan()", run_method},
                                             {"task good()", run_method},
                                             {"task hang()", run_method},
                                             {"task raise()", run_method},
                                             {nullptr, nullptr}};
  raftcs_table_service_t service{};
  std::optional<Runtime> runtime;
  std::shared_ptr<Code> code = std::make_shared<TaskCode>();
  std::unique_ptr<store::Store> rows = store::Store::create().value();
  QuotaLedger ledger;
  Evaluator evaluator{ServiceNum(1), rows->pin(), Limits(), *this, ledger};
  std::multimap<int64_t, std::function<void()>> events;
  std::function<void(raftcs_txn_t*)> planner;
  std::map<uint32_t, std::vector<int64_t>> runs_ms;
  std::optional<std::string> reply;
  int64_t now_ms = 0, spent_ms = 0, raise_ms = 9, good_ms = 0;
  bool has_hung = false, is_fixed = false;
};

TEST_F(FailingTasks, TimeoutsDelayOtherTimersByAtMostTwoRuns) {
  add("hang", 40, 100);
  add("good", 1000, 101);
  EXPECT_LE(await_runs(good, 1000), 101 + 2 * kFailingRunMs);
  for (size_t round = 1; round <= 15; ++round) {  // the later ones compete with retries
    const int64_t at_ms = now_ms + 10'000;
    add("good", 1, at_ms);
    const int64_t ran_ms = await_runs(good, 1000 + round);
    EXPECT_GE(ran_ms, at_ms);
    EXPECT_LE(ran_ms, at_ms + 2 * kFailingRunMs);
  }
  EXPECT_GT(runs_ms[hang].size(), 40U);
}

TEST_F(FailingTasks, FirstAttemptsYieldAndAllRunOnceTheyAreFixed) {
  add("raise", 5000, 100);
  add("good", 1, 101);
  EXPECT_LE(await_runs(good, 1), 101 + 2 * (kBatchSliceNs / kNsPerMs + raise_ms));
  is_fixed = true;
  const size_t failures = runs_ms[raise].size();
  run_until([this] { return count_timers(rows->tree()) == 0; });
  EXPECT_EQ(runs_ms[raise].size(), failures + 5000);
}

TEST_F(FailingTasks, ATaskThatFailedOnceDoesNotWaitForAnotherTasksCalls) {
  add("hang", 40, 100);
  add("raise", 1, 101);
  const int64_t retry_ms = await_runs(raise, 1) + 1000;
  EXPECT_LE(await_runs(raise, 2), retry_ms + 2 * kFailingRunMs);
}

TEST_F(FailingTasks, MakeProgressWhileOtherTimersAreOverdue) {
  good_ms = 100;
  add("hang", 40, 100);
  add("good", 600, 101);
  await_runs(hang, 5);
  EXPECT_GE(std::ssize(runs_ms[good]) * good_ms, 4 * kTimeoutMs);
  EXPECT_LE(std::ssize(runs_ms[good]) * good_ms, 5 * 2 * kFailingRunMs);
}

TEST_F(FailingTasks, TimersInThePastAreFoundAlsoAfterAPause) {
  add("hang", 40, 100, RAFTCS_TIMER_AT);
  await_runs(hang, 2);
  send_tool("[pause_timers]");
  add("good", 4200, 50, RAFTCS_TIMER_AT);  // more than a search remembers
  send_tool("[resume_timers]");
  EXPECT_TRUE(runs_ms[good].empty());
  const int64_t resumed_ms = now_ms;
  EXPECT_LE(await_runs(good, 4200), resumed_ms + 2 * kFailingRunMs);
  is_fixed = true;
  run_until([this] { return count_timers(rows->tree()) == 0; });
}

TEST_F(FailingTasks, ASearchPassesEachFailingCallOnce) {
  add("raise", 5000, 100);
  const store::Tree tree = rows->tree();
  const Clocks later{.cluster_ms = 100};
  TimerGroups groups;
  groups.failed(tree, due_tasks(tree, later, 1).at(0));
  EXPECT_EQ(groups.take(tree, later).size(), kTimersAtOnce);
  EXPECT_EQ(groups.next_in_ms(tree, later), 0);  // one step is bounded
  EXPECT_TRUE(groups.take(tree, later).empty());
  EXPECT_EQ(groups.next_in_ms(tree, later), std::nullopt);
}

TEST_F(FailingTasks, AreCancelledWithoutTheTimersOfOtherTasks) {
  add("hang", 2, 100);
  add("good", 1, 60'000);
  await_runs(hang, 1);
  EXPECT_TRUE(test::has(send_tool("[cancel_calls,hang,[hang0,5]]"), "malformed"));
  EXPECT_EQ(send_tool("[cancel_calls,hang,[hang0,hang0,hang1,good0,gone]]"), V("2"));
  const size_t failures = runs_ms[hang].size();
  EXPECT_EQ(await_runs(good, 1), 60'000);
  EXPECT_EQ(runs_ms[hang].size(), failures);
}

}  // namespace raftcs::tables::TEST_FILE
