// service_trials.cpp: the queries that try the steps of interactive transactions (service.hpp).
#include "lock.hpp"
#include "service.hpp"

namespace sql {

template <class F>
void SqlService::try_large(std::string_view name, int64_t turn, uint32_t before, const Query& query,
                           Packer* out, F&& f) {
  require_write_lock(name);
  large_trial_ = LargeTrial::of(name);
  LargeTrial::Loan loan = large_trial_->borrow(query.data);
  if (loan.reply) throw Refusal(*loan.reply);
  std::unique_ptr<Trial> trial = std::move(loan.trial);
  const auto keep = [&](uint32_t count) {
    trial->steps = count;
    if (!trial->engine.is_over()) loan.trial = std::move(trial);
  };
  const auto run_steps = [&](Packer* results) {
    const Host here{files(), long_calls_};
    if (before == 0) trial = std::make_unique<Trial>(name, turn, here, version(), query);
    if (!trial || !trial->is_at(name, turn, before) || trial->version != version())
      throw Refusal{kForgotten, "\x90"};
    Engine& engine = trial->engine;
    engine.files().attach(here);
    try {
      engine.hold(query, [&] {
        engine.allow_large_statements();
        f(engine, results);
      });
    } catch (const raftcs_sm::Sqlite::Refused&) {
      trial_has_ended_ = engine.db().has_ended();
      keep(at_ + 1);
      throw;
    }
    keep(at_);
  };
  Refusal outcome;
  try {
    outcome = outcome_of(run_steps);
  } catch (...) {
    large_trial_->give_back(std::move(loan),
                            too_much_work("the member has ended the statement: raise "
                                          "plugins.query_timeout_ms, or check its disk space"));
    throw;
  }
  large_trial_->give_back(std::move(loan), outcome);
  if (outcome.code != kDone) throw Refusal(outcome);
  out->append(outcome.reply);
}

// ["try" or "try_large", [step, ...], [name, n, turn], [step, row, digest]]
void SqlService::try_steps(Unpacker in, uint32_t fields, bool is_large, const Query& query,
                           Packer* out) {
  std::vector<Step> steps = read_steps(&in, query.apply_version);
  std::string_view name;
  uint32_t before = 0;  // steps that are left out
  int64_t turn = 0;
  bool reserves_ids = false;
  std::optional<int64_t> last_exchange;
  if (fields > 2) {
    const uint32_t parts = in.next(Kind::array, "[name, n, turn]").count;
    if (parts < 2 || parts > 5) throw Malformed("[name, n, turn] is expected here");
    name = in.next(Kind::blob, "a name").bytes;
    for (Step& step : steps) step.name = name;
    const int64_t count = in.next(Kind::integer, "a number of steps").integer;
    if (count < 0 || count > UINT32_MAX) throw Malformed("there are no so many steps");
    before = static_cast<uint32_t>(count);
    if (parts > 2) turn = in.next(Kind::integer, "a turn").integer;
    if (parts > 3) reserves_ids = in.next(Kind::integer, "true or false").integer != 0;
    if (parts > 4) last_exchange = in.next(Kind::integer, "a hash").integer;
    if (reserves_ids && query.apply_version < kReservationsFrom)
      throw Malformed("[name, n, turn] is expected here");
  }
  std::optional<PartFrom> part;
  if (fields > 3) part = read_part_from(&in, steps.size());
  if (part && before != 0) throw Malformed("a part needs all steps");
  if (!in.at_end()) throw Malformed("something follows that has no meaning");
  Program program{numbers_, hash_of(name), turn, query.session, query.time_ns, version()};
  program.has_write_lock = !name.empty() && Lock(files()).writer() == name;
  program.reserves_ids = reserves_ids;
  if (is_large)
    return try_large(name, turn, before, query, out, [&](Engine& engine, Packer* results) {
      try_steps(engine, steps, before, program, part, results);
    });
  if (name.empty()) {  // then the first step, which is in all queries, tells transactions apart
    program.name = steps.empty() ? 0 : static_cast<uint64_t>(steps[0].seed.value_or(0));
    return engine_->transaction(query, [&] { try_steps(*engine_, steps, 0, program, part, out); });
  }

  if (before == 0) numbers_->release(program.name, steps.empty() ? 0 : turn);
  if (before == 0 && steps.empty()) {
    trials_->end(name);
    out->array(0);
    return;
  }
  std::unique_ptr<Trial> trial;
  if (before == 0)
    trial = begin_trial(name, turn, query);
  else if (last_exchange)
    trial = resume_trial(trials_->take(name, turn, before, *last_exchange), program, query);
  if (!trial) throw Refusal{kForgotten, "\x90"};
  Engine& engine = trial->engine;
  std::optional<uint32_t> steps_run;  // nullopt: the trial cannot continue
  Refusal outcome = outcome_of([&](Packer* results) {
    try {
      engine.hold(query, [&] { try_steps(engine, steps, before, program, part, results); });
    } catch (const raftcs_sm::Sqlite::Refused&) {  // the transaction continues after an error
      trial_has_ended_ = engine.db().has_ended();
      steps_run = at_ + 1;
      throw;
    }
    steps_run = at_;
  });
  const bool only_reads = !engine.is_writing() && !engine.is_over();
  // A transaction that only reads may stay in the past. Its first write must see the present.
  if (trial->version != program.last_change && !only_reads) {
    outcome = {kForgotten, "\x90"};
    steps_run.reset();
  }
  trial->last_exchange.reset();
  if (steps_run && !engine.is_over()) {
    trial->steps = *steps_run;
    trial->last_exchange = exchange_hash(query.data, outcome.reply);
    // Cheap steps run again instead. That holds no old pages, and fresher reads conflict less.
    trial->has_view = only_reads && trial->is_costly() && hold_view(trial->version, program.name);
    if (trial->has_view) release_view(trial->version, program.name);  // a trial lasts no longer
  }
  trials_->give_back(std::move(trial), query.time_ns);
  if (outcome.code != kDone) throw Refusal(std::move(outcome));
  out->append(outcome.reply);
}

std::unique_ptr<Trial> SqlService::begin_trial(std::string_view name, int64_t turn,
                                               const Query& query) {
  const Host here{files(), long_calls_};
  const uint32_t present = version();
  std::unique_ptr<Trial> trial = trials_->take_spare(name, present);
  if (!trial) return std::make_unique<Trial>(name, turn, here, present, query);
  trial->restart(name, turn, here, present);
  return trial;
}

// Returns NULL if the files that the trial has read are gone.
std::unique_ptr<Trial> SqlService::resume_trial(std::unique_ptr<Trial> trial,
                                                const Program& program, const Query& query) {
  if (!trial || trial->engine.version() != query.apply_version) return nullptr;
  // The holder of the write lock relies on reading the present.
  const bool can_continue =
      trial->version == program.last_change ||
      (trial->has_view && !program.has_write_lock && use_view(trial->version));
  trial->engine.files().attach({files(), long_calls_});
  if (can_continue) return trial;
  trial->last_exchange.reset();
  trials_->give_back(std::move(trial), query.time_ns);
  return nullptr;
}

void SqlService::try_steps(Engine& engine, const std::vector<Step>& steps, uint32_t before,
                           const Program& program, const std::optional<PartFrom>& part,
                           Packer* out) {
  if (!steps.empty()) engine.respect(Reservations(files()), steps[0].name);
  size_t old = steps.size();
  while (old > 0 && steps[old - 1].seen.is_new) --old;
  out->array(steps.size() - old + (part && part->step < old ? 1 : 0));
  at_ = before;
  struct KeepCounts {  // also if a step is refused
    std::optional<Counts>* copy;
    const Counts* counts;
    ~KeepCounts() { *copy = *counts; }
  } const keep{&trial_counts_, &engine.counts()};
  engine.counts().changes = engine.counts().results_with_id = 0;
  for (size_t i = 0; i < steps.size(); ++i, ++at_) {
    if (i < old) {
      repeat(engine, steps[i], at_, &program);
      engine.counts().changes = 0;  // the client has counted this step
    }
    if (part && part->step == i)
      try_part(engine, steps[i], *part, out);
    else if (i >= old)
      try_new(engine, steps[i], program, kResultBytesMax, out);
  }
}

}  // namespace sql
