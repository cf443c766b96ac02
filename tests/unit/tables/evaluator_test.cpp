// evaluator_test.cpp: how often calls run when the real log refuses some of their transactions.
#include "tables/scheduler/evaluator.hpp"

#include <set>

#include "tests/unit/rsm/support.hpp"

namespace raftcs::tables::TEST_FILE {

struct UnusedCode : Code {
  Result<std::unique_ptr<Worker>> start_worker() override { return {RAFTCS_ERR_INTERNAL, ""}; }
};

// Each command writes a row and replies with 100 bytes. Session 1 resends as a client does.
struct Leader : SessionView {
  explicit Leader(const rsm::Limits& limits) : log(limits) {
    log.apply({rsm::RaiseLevel{rsm::kLevelMax},
               rsm::CreateService{.name = "t", .type = "org.test.t", .tables = true},
               rsm::testing::new_session(1)});
    evaluator.emplace(ServiceNum(1), applied(), Limits(), *this, ledger);
    evaluator->set_code(std::make_shared<UnusedCode>());
  }
  bool is_open(SessionNum) const override { return true; }
  bool has_unacknowledged_pushes(SessionNum) const override { return false; }
  Pinned applied() { return log.machine.pin_tables().at(0).second; }

  void send(uint64_t id, bool has_key = false) {
    pending.insert(id);
    rsm::Command command = rsm::testing::cmd(1, id, std::to_string(id), *pending.begin());
    if (has_key)
      command.name = std::make_shared<rsm::CommandName>(
          rsm::CommandName{.owner = {}, .name = command.payload, .keep_ms = 1000});
    evaluator->submit({.command = command});
  }

  void run(const Batch& batch) {
    BatchResult done;
    for (const Call& call : batch.calls) {
      CallResult& result = done.results.emplace_back();
      if (call.kind == Call::Kind::duplicate) continue;
      ++runs[call.payload.str()];
      ByteWriter writes;
      store::append_write(&writes, store::key_in(store::Space::first_table),
                          call.payload.str() + std::string(padding_bytes, ' '));
      result.writes = writes.take_bytes();
      result.reply = Bytes::copy(std::string(100, 'r'));
      if (pushes && batch.full_sessions.empty()) result.pushes.push_back({SessionNum(1), {}});
    }
    evaluator->batch_done(std::move(done), now);
  }

  // The log applies as late as it can, so as much as possible is in flight.
  void settle() {
    for (std::vector<rsm::Op> entry;;) {
      Evaluator::Effects effects = evaluator->step({.now = now});
      entry.insert(entry.end(), effects.proposals.begin(), effects.proposals.end());
      if (effects.batch) {
        run(effects.batch->batch);
      } else if (!effects.lookup.empty()) {
        evaluator->looked_up(log.machine.forecast(effects.lookup));
      } else if (entry.empty()) {
        return;
      } else {
        apply(std::exchange(entry, {}));
      }
    }
  }

  void apply(const std::vector<rsm::Op>& entry) {
    log.apply(entry);
    pushed += log.out.pushes.size();
    for (const auto& ended : log.out.transactions) evaluator->transaction_ended(ended, now);
    evaluator->set_tables(applied());
    for (const rsm::Reply& reply : log.out.replies) {
      if (reply.kind == rsm::ReplyKind::applied) order.push_back(reply.id.value);
      if (reply.kind != rsm::ReplyKind::too_many_replies) pending.erase(reply.id.value);
    }
  }

  int most_runs() const {
    int most = 0;
    for (const auto& [payload, count] : runs) most = std::max(most, count);
    return most;
  }

  rsm::testing::Rig log;
  QuotaLedger ledger;
  std::optional<Evaluator> evaluator;
  Mono now;
  size_t padding_bytes = 0;  // of each row
  bool pushes = false;
  size_t pushed = 0;
  std::set<uint64_t> pending;
  std::map<std::string, int> runs;
  std::vector<uint64_t> order;
};

// Services that share one budget, as on a node. The log applies only when nothing else can run.
class SharedBudget : public testing::Test {
 protected:
  static constexpr uint64_t kBudgetBytes = 4 << 20, kCallBytes = 128 << 10;

  void add_service(size_t padding_bytes, uint64_t calls) {
    Leader& service = services_.emplace_back(rsm::Limits());
    service.settle();
    service.padding_bytes = padding_bytes;
    for (uint64_t id = 1; id <= calls; ++id) service.send(id);
    unapplied_.emplace_back();
  }

  bool step(size_t i, uint64_t budget_bytes) {
    ProposalBudget budget(budget_bytes);
    for (Leader& other : services_)
      if (&other != &services_[i]) budget.add(other.evaluator->held_bytes());
    const Evaluator::Effects effects =
        services_[i].evaluator->step({.proposed_bytes_max = budget.limit_bytes()});
    unapplied_[i].insert(unapplied_[i].end(), effects.proposals.begin(), effects.proposals.end());
    if (effects.batch) services_[i].run(effects.batch->batch);
    return effects.batch.has_value();
  }

  // Returns the size of all writes that were unapplied at once.
  uint64_t run_round(uint64_t budget_bytes = kBudgetBytes) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < services_.size(); ++i) {
      if (!unapplied_[i].empty()) services_[i].apply(std::exchange(unapplied_[i], {}));
      while (step(i, budget_bytes)) continue;
    }
    for (const std::vector<rsm::Op>& entry : unapplied_)
      for (const rsm::Op& op : entry) bytes += std::get<rsm::Transaction>(op).writes.size();
    return bytes;
  }

  std::deque<Leader> services_;
  std::vector<std::vector<rsm::Op>> unapplied_;
};

TEST_F(SharedBudget, BoundsAllServicesTogetherAndIsSharedEqually) {
  for (int i = 0; i < 10; ++i) add_service(kCallBytes, 50);
  for (int round = 0; round < 5; ++round) {
    const uint64_t bytes = run_round();
    EXPECT_LE(bytes, kBudgetBytes + 10 * kCallBytes);
    EXPECT_GE(bytes, kBudgetBytes / 2);
  }
  for (const std::vector<rsm::Op>& entry : unapplied_) EXPECT_EQ(entry.size(), 3u);
  for (int round = 0; round < 20; ++round) run_round();
  for (const Leader& service : services_) {
    EXPECT_EQ(service.order.size(), 50u);
    EXPECT_EQ(service.most_runs(), 1);
  }
}

TEST_F(SharedBudget, LetsEachServiceRunOneCallWithoutAnyRoom) {
  for (int i = 0; i < 3; ++i) add_service(kCallBytes, 5);
  for (int round = 0; round < 5; ++round) {
    run_round(0);
    for (const std::vector<rsm::Op>& entry : unapplied_) EXPECT_EQ(entry.size(), 1u);
  }
}

TEST_F(SharedBudget, LeavesRoomForSmallCallsWhileLargeOnesOverfillIt) {
  add_service(2 * kCallBytes, 5);
  add_service(0, 100);
  for (int round = 0; round < 4; ++round) run_round(kCallBytes);
  EXPECT_EQ(services_[0].order.size(), 3u);
  EXPECT_EQ(services_[1].order.size(), 100u);
}

TEST(Evaluator, AFullReplyCacheCausesAtMostOneRerun) {
  Leader leader({.reply_bytes_max = 2000});
  for (uint64_t id = 1; id <= 200; ++id) leader.pending.insert(id);
  for (int round = 0; round < 20; ++round) {
    for (const uint64_t id : leader.pending) leader.send(id);
    leader.settle();
  }
  EXPECT_EQ(leader.order.size(), 200u);
  EXPECT_TRUE(std::is_sorted(leader.order.begin(), leader.order.end()));
  EXPECT_EQ(leader.most_runs(), 2);
}

TEST(Evaluator, NoCommandRunsOnceTheIdempotencyKeysAreFull) {
  for (const rsm::Limits& limits :
       {rsm::Limits{.names_max = 50}, rsm::Limits{.name_bytes_max = 10'000}}) {
    Leader leader(limits);
    for (uint64_t id = 1; id <= 1000; ++id) leader.send(id, true);
    leader.settle();
    EXPECT_TRUE(leader.pending.empty());
    EXPECT_LE(leader.runs.size(), 2 * leader.order.size() + 16);
    EXPECT_LT(leader.order.size(), 100u);
    EXPECT_EQ(leader.most_runs(), 1);
  }
}

TEST(Evaluator, AFullPushWindowCausesOneRerunAndIsTriedAgainLater) {
  Leader leader({.pushes_max = 5});
  leader.pushes = true;
  for (uint64_t id = 1; id <= 100; ++id) leader.send(id);
  leader.settle();
  EXPECT_EQ(leader.order.size(), 100u);
  EXPECT_EQ(leader.most_runs(), 2);
  leader.apply({rsm::Acknowledge{SessionNum(1), PushId(5)}});
  leader.send(101);
  leader.now = leader.now + kNsPerSecond;
  leader.settle();
  EXPECT_EQ(leader.pushed, 6u);
}

TEST(Evaluator, ACallFailsIfAnotherServiceHasTakenItsRoom) {
  Leader leader({});
  leader.settle();
  leader.ledger.set_quota(1000);
  leader.send(1);
  ASSERT_TRUE(leader.evaluator->step({}).batch);
  QuotaAccount other(leader.ledger);
  other.proposed({.growth_bytes = 600});
  leader.evaluator->batch_done({.results = {{.growth_bytes = 600}}}, leader.now);
  const Evaluator::Effects effects = leader.evaluator->step({});
  EXPECT_TRUE(effects.proposals.empty());
  const Batch batch = effects.batch.value_or(BatchJob()).batch;
  EXPECT_EQ(batch.calls.at(0).failure.view(), kOverQuotaReason);
  EXPECT_EQ(batch.first_number, batch.head + 1);  // so the worker discards the refused writes
}

TEST(Evaluator, HooksWaitForDiskSpace) {
  Leader leader({});
  const auto tables = store::Store::create().value();
  ASSERT_TRUE(tables->put(store::hook_key(1, 1, store::TaskKind::session_end), "").is_ok());
  leader.settle();
  tables->set_head(leader.applied()->head);
  leader.evaluator->set_tables(tables->pin());
  EXPECT_FALSE(leader.evaluator->step({.has_disk_space = false}).batch);
  EXPECT_TRUE(leader.evaluator->step({}).batch);
}

TEST(Evaluator, TimersWaitForDiskSpace) {
  Leader leader({});
  const auto tables = store::Store::create().value();
  Overlay rows;
  rows.rebase(tables->tree(), 0);
  schedule(&rows, {.kind = store::TaskKind::timer, .name = "due"}, RAFTCS_TIMER_AFTER, 1);
  ByteWriter writes;
  rows.commit(&writes);
  ASSERT_TRUE(store::for_each_write(writes.take_bytes(), [&](auto key, Overlay::Value row) {
    return tables->put(key, row.value()).is_ok();
  }));
  leader.settle();
  tables->set_head(leader.applied()->head);
  leader.evaluator->set_tables(tables->pin());
  const Clocks later{.cluster_ms = 2};
  EXPECT_FALSE(leader.evaluator->step({.clocks = later, .has_disk_space = false}).batch);
  EXPECT_TRUE(leader.evaluator->step({.clocks = later}).batch);
}

}  // namespace raftcs::tables::TEST_FILE
