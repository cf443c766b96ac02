// evaluator_meter.cpp: gives the runs of commands, tasks and hooks to the service's RunMeter.
#include "tables/rows/scheduled_calls.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::tables {

void Evaluator::note_timer_row(std::string_view stored_call) {
  if (meter_ == nullptr) return;
  task_rows_.back() = meter_->row_of(
      RunKind::task, stored_call.empty() ? kTimerRowName : task_name_in(stored_call));
}

// Code that has only one of the two hooks still gets the calls of the other, and ignores them.
void Evaluator::note_hook_row(bool is_start) {
  const Method::Kind kind = is_start ? Method::Kind::session_start : Method::Kind::session_end;
  if (meter_ == nullptr || code_->definition.find(kind) == nullptr) return;
  task_rows_.back() = meter_->row_of(RunKind::hook, is_start ? kStartHookRowName : kEndHookRowName);
}

[[gnu::always_inline]] inline void Evaluator::meter_run(size_t place, DurationNs run_ns,
                                                        RunMeter::Outcome outcome) {
  const Item& item = batch_[place];
  if (!item.runs() || item.is_shed || item.is_failure_metered) return;
  if (item.is_task() && !task_rows_[place]) return;
  const std::string_view payload = item.request.command.payload.view();
  meter_->ran({.row = item.is_task() ? *task_rows_[place]
                                     : meter_->row_of(RunKind::command, wire::method_of(payload)),
               .caller = item.session().value,
               .since = item.request.since,
               .run_ns = run_ns,
               .outcome = outcome,
               .has_deadline = item.deadline().is_set()});
}

std::set<RunMeter::RowId> Evaluator::running_rows() const {
  std::set<RunMeter::RowId> rows;
  for (size_t place = 0; place < batch_.size() && stage_ == BatchStage::running; ++place) {
    const std::string_view payload = batch_[place].request.command.payload.view();
    if (!batch_[place].is_task())
      rows.insert(meter_->row_of(RunKind::command, wire::method_of(payload)));
    else if (const std::optional<RunMeter::RowId> row = task_rows_[place])
      rows.insert(*row);
  }
  return rows;
}

void Evaluator::meter_batch(BatchResult& done, Mono now) {
  if (meter_ == nullptr || done.loss == BatchResult::Loss::no_start) return;
  meter_->set_time(now);
  if (done.loss != BatchResult::Loss::none)
    return meter_run(done.culprit.value_or(0), now - running_since_, RunMeter::Outcome::failed);
  if (!done.is_timed) estimate_run_times(done.results, now - running_since_);
  size_t place = 0;
  for (const CallResult& result : done.results)
    meter_run(place++, result.run_ns, RunMeter::outcome_of(result));
}

}  // namespace raftcs::tables
