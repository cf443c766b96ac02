// query_scheduler.cpp: see query_scheduler.hpp.
#include "tables/scheduler/query_scheduler.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/mutant.hpp"
#include "rsm/hash.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/description_reader.hpp"
#include "wire/method_name.hpp"

namespace raftcs::tables {
namespace {

using WorkerPhase = WorkerState::Phase;

constexpr DurationNs kExtraWorkerIdleNs = 60 * kNsPerSecond;
constexpr DurationNs kReservationNs = kNsPerSecond;
constexpr int kSimilarFactor = 4;

}  // namespace

QueryScheduler::QueryScheduler(const Limits& limits, size_t workers_max, HasCaller has_caller,
                               RunMeter* meter)
    : limits_(limits),
      workers_max_(workers_max),
      has_caller_(std::move(has_caller)),
      meter_(meter),
      slots_(1) {}

size_t QueryScheduler::unanswered() const {
  size_t count = waiting_.size();
  for (const Slot& slot : slots_) count += slot.running.items.size();
  return count;
}

void QueryScheduler::check_invariants() const {
  RCS_CHECK(slots_.size() <= std::max<size_t>(workers_max_, 1));
  for (const Slot& slot : slots_) {
    // TS-04: the result of a running batch will arrive.
    RCS_CHECK(slot.running.items.empty() == (slot.state.phase() != WorkerPhase::busy));
    RCS_CHECK(!slot.running.slow_call || slot.running.items.size() == 1);
  }
}

// --- events -------------------------------------------------------------------------------------

void QueryScheduler::add(QueryId id, FlowId flow, Call call, Deadline deadline, CallerId caller) {
  call.kind = Call::Kind::query;
  call.fingerprint = rsm::hash64(0, call.payload.data(), call.payload.size());
  waiting_.push(
      {.flow = flow, .id = id, .call = std::move(call), .due = deadline, .caller = caller});
}

std::vector<QueryId> QueryScheduler::take_waiting() {
  std::vector<QueryId> ids;
  for (const Item& item : waiting_.take_while([](const Item&) { return true; }))
    ids.push_back(item.id);
  return ids;
}

void QueryScheduler::put_back(std::vector<Item>* items, size_t kept) {
  for (; items->size() > kept; items->pop_back()) waiting_.put_back(std::move(items->back()));
}

[[gnu::always_inline]] inline void QueryScheduler::meter_run(const Item& item, DurationNs run_ns,
                                                             RunMeter::Outcome outcome) {
  if (meter_ == nullptr) return;
  const RunKind kind = item.call.is_watched ? RunKind::live_query : RunKind::query;
  meter_->ran({.row = meter_->row_of(kind, wire::method_of(item.call.payload.view())),
               .caller = item.caller,
               .since = item.due.since,
               .run_ns = run_ns,
               .outcome = outcome,
               .has_deadline = item.due.is_set()});
}

// The queries without an answer run again.
std::vector<QueryScheduler::Answer> QueryScheduler::job_done(WorkerId worker, BatchResult&& done,
                                                             Mono now) {
  Slot& slot = slot_of(worker);
  const DurationNs elapsed_ns = now - slot.state.since();
  slot.state.job_done(done, now);
  if (meter_ != nullptr) meter_->set_time(now);
  Running ran = std::exchange(slot.running, {});
  std::vector<Item>& items = ran.items;
  const size_t first = ran.slow_call.value_or(0);
  const size_t culprit = done.culprit.value_or(first);
  std::vector<Answer> answers;
  const auto answer = [&](CallResult&& result) {
    answers.push_back({.id = items[answers.size()].id,
                       .result = std::move(result),
                       .applied = ran.applied,
                       .has_lost_worker = done.loss != BatchResult::Loss::none});
  };
  if (done.loss == BatchResult::Loss::none) {
    answers.reserve(items.size());
    if (!done.is_timed) estimate_run_times(done.results, elapsed_ns);
    for (size_t i = first, end = std::min(done.results.size(), first + items.size()); i < end;
         ++i) {
      CallResult& result = done.results[i];
      meter_run(items[i - first], result.run_ns, RunMeter::outcome_of(result));
      answer(std::move(result));
    }
    waiting_.charge(std::span(items).first(answers.size()), now - ran.charged_until);
    // The gateway asks for the description before slow queries too.
    const auto is_method = [](const Item& item) {
      return item.call.payload.view() != kDescribeQuery;
    };
    if (!ran.slow_call && std::ranges::any_of(items, is_method) &&
        now - ran.charged_until < std::ssize(answers) * kQuickQueryNs)
      reserved_until_ = now + kReservationNs;
  } else if (done.loss == BatchResult::Loss::no_start) {
    while (worker == kFirstQueryWorker && answers.size() < items.size())
      answer(failed_call(done.reason));
  } else if (culprit >= first && culprit - first < items.size()) {
    const auto at = items.begin() + static_cast<ptrdiff_t>(culprit - first);
    std::rotate(items.begin(), at, at + 1);
    waiting_.charge(std::span(items).first(1), now - ran.charged_until + kWorkerRestartNs);
    meter_run(items.front(), elapsed_ns, RunMeter::Outcome::failed);
    const Bytes failure = failure_after(done, &items.front().crashes);
    if (!failure.empty()) answer(failed_call(failure.view()));
  }
  put_back(&items, answers.size());
  return answers;
}

// A call that two probes find has outlasted the slice, so it is the last that its batch starts.
void QueryScheduler::probed(WorkerId worker, std::optional<size_t> running_call, Mono now) {
  Running& running = slot_of(worker).running;
  const bool is_awaited =
      !running.items.empty() && !running.slow_call && running.probe_at == Mono::never();
  if (!is_awaited) return;
  std::vector<Item>& items = running.items;
  if (!running_call || running_call != running.probed_call || *running_call >= items.size()) {
    running.probed_call = running_call;
    running.probe_at = now + kBatchSliceNs;
    return;
  }
  running.slow_call = running_call;
  const auto slow = items.begin() + static_cast<ptrdiff_t>(*running_call);
  std::rotate(items.begin(), slow, slow + 1);
  put_back(&items, 1);
  waiting_.charge(items, now - running.charged_until, Charged::still_running);
  running.charged_until = now;
}

// --- steps --------------------------------------------------------------------------------------

QueryScheduler::Effects QueryScheduler::step(const Conditions& conditions) {
  Effects effects;
  next_ = Mono::never();
  const std::shared_ptr<Code> none;
  const bool is_concurrent =
      workers_max_ > 1 && conditions.code != nullptr && conditions.code->allows_concurrent_queries;
  if (is_concurrent && slots_.size() < workers_max_ && is_overloaded(slots_.back()) &&
      !RCS_MUTANT("T8-queries"))
    slots_.emplace_back();
  WorkerId worker = kFirstQueryWorker;
  bool is_changing = false;
  for (Slot& slot : slots_) {
    const bool is_first = worker == kFirstQueryWorker;
    const bool is_wanted = is_first || (is_concurrent && wants_worker(slot, conditions));
    const std::shared_ptr<Code>& code = is_wanted ? conditions.code : none;
    if (slot.state.change_to(code, conditions.now))
      effects.jobs.push_back({.worker = worker, .code = code});
    const WorkerPhase phase = slot.state.phase();
    is_changing = is_changing || phase == WorkerPhase::changing;
    if (waiting_.size() > 0 &&
        (phase == WorkerPhase::idle || (is_first && phase == WorkerPhase::failed)))
      start_batch(worker, conditions, &effects);
    if (is_concurrent && conditions.now >= slot.running.probe_at) {
      slot.running.probe_at = Mono::never();
      effects.probes.push_back(worker);
    }
    next_ = std::min(next_, is_concurrent ? deadline_of(slot) : slot.state.retry_at());
    ++worker;
  }
  if (slots_.size() > 1 && waiting_.size() > 0 && conditions.now < reserved_until_)
    next_ =
        std::min(next_, conditions.now + kBatchSliceNs);  // The last worker may then be allowed.
  if (is_changing)
    backlog_ = {};  // The new worker may be enough.
  else
    backlog_.observe(waiting_.size() > 0, conditions.now);
  return effects;
}

bool QueryScheduler::is_overloaded(const Slot& slot) const {
  const WorkerPhase phase = slot.state.phase();
  return slot.running.slow_call ||
         (backlog_.is_lasting() && (phase == WorkerPhase::idle || phase == WorkerPhase::busy));
}

// For any worker but the first.
bool QueryScheduler::wants_worker(const Slot& slot, const Conditions& conditions) const {
  const WorkerPhase phase = slot.state.phase();
  if (phase != WorkerPhase::stopped && conditions.now < deadline_of(slot)) return true;
  if (waiting_.size() == 0) return false;
  return std::all_of(slots_.begin(), slots_.end(), [&](const Slot& other) {
    return &other == &slot || is_overloaded(other) || other.state.phase() == WorkerPhase::stopped;
  });
}

Mono QueryScheduler::deadline_of(const Slot& slot) const {
  if (&slot != &slots_.front() && slot.state.phase() == WorkerPhase::idle)
    return waiting_.size() > 0 ? Mono::never() : slot.state.since() + kExtraWorkerIdleNs;
  return std::min(slot.state.retry_at(), slot.running.probe_at);
}

// The last free worker is for the flows that have none, and only for quick ones while those call.
bool QueryScheduler::must_leave_last_worker(FlowId flow, Mono now) const {
  const auto runs_flow = [flow](const Slot& slot) {
    return !slot.running.items.empty() && slot.running.items.front().flow == flow;
  };
  const auto is_busy = [](const Slot& slot) { return !slot.running.items.empty(); };
  const auto busy = static_cast<size_t>(std::count_if(slots_.begin(), slots_.end(), is_busy));
  if (busy + 1 != workers_max_) return false;
  // A flow does not wait for calls that take much longer than its own.
  const DurationNs call_ns = waiting_.expected_call_ns(flow);
  const auto ends_soon = [&](const Slot& slot) {
    return is_busy(slot) && std::max(waiting_.expected_call_ns(slot.running.items.front().flow),
                                     now - slot.state.since()) < kSimilarFactor * call_ns;
  };
  if (now < reserved_until_ && call_ns > kQuickQueryNs && std::ranges::any_of(slots_, ends_soon))
    return true;
  return std::any_of(slots_.begin(), slots_.end(), runs_flow);
}

void QueryScheduler::start_batch(WorkerId worker, const Conditions& conditions, Effects* effects) {
  for (const Item& item : waiting_.take_while([this](const Item& i) { return !has_caller_(i.id); }))
    effects->dropped.push_back(item.id);
  // The only waiting call delays no other, so it has all of its time.
  const auto cannot_finish = [now = conditions.now, is_alone = waiting_.size() == 1,
                              work_ns = waiting_.work_ns()](const Item& item) {
    return is_alone ? now >= item.deadline().at : !item.deadline().fits(now, work_ns);
  };
  for (const Item& item : waiting_.take_late(conditions.now, SIZE_MAX, cannot_finish))
    effects->late.push_back(item.id);
  std::vector<Item> items = waiting_.take_batch(kBatchCallsMax, [&](const Item& item) {
    if (slots_.size() > 1 && must_leave_last_worker(item.flow, conditions.now))
      return Pick::skip_flow;
    return item.crashes != 0 ? Pick::take_alone : Pick::take;
  });
  if (items.empty()) return;
  Batch batch{.root = conditions.tables->root,
              .segments = conditions.tables->segments,
              .head = conditions.tables->head,
              .now = conditions.clocks,
              .limits = limits_,
              .cluster_level = conditions.cluster_level};
  batch.calls.reserve(items.size());
  for (const Item& item : items) batch.calls.push_back(item.call);
  effects->jobs.push_back({.worker = worker,
                           .code = conditions.code,
                           .tables = conditions.tables,
                           .batch = std::move(batch)});
  Slot& slot = slot_of(worker);
  RCS_CHECK(slot.running.items.empty());
  slot.state.begin_batch(conditions.now);
  slot.running = {.items = std::move(items),
                  .applied = conditions.applied,
                  .charged_until = conditions.now,
                  .probe_at = conditions.now + kBatchSliceNs};
}

}  // namespace raftcs::tables
