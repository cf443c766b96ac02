// evaluator_upkeep.cpp: the transactions that the evaluator proposes without a call, such as
// schema changes, index builds and sweeps.
#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "table_store/feed.hpp"
#include "tables/admin/service_import.hpp"
#include "tables/admin/timers.hpp"
#include "tables/rows/deferred_hooks.hpp"
#include "tables/rows/index_build.hpp"
#include "tables/rows/scheduled_calls.hpp"
#include "tables/rows/sweep.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::tables {
namespace {

// A search for excess hooks reads all that are kept, so it waits until many may have changed.
constexpr uint64_t kHooksSearchedPerEvent = 64;

}  // namespace

Bytes Evaluator::writes_for_code(const Conditions& conditions) const {
  const store::Tree tree = tables_->tree();
  const Definition& code = code_->definition;
  const Result<Bytes> schema = deployment_writes(tree, code, limits_);
  RCS_CHECK(schema.is_ok());  // the node chooses only code that fits
  if (schema && !schema->empty()) return *schema;
  Bytes writes = follow_periodic_tasks(tree, code, conditions.clocks.cluster_ms);
  if (!writes.empty() || code.find(Method::Kind::session_start) == nullptr) return writes;
  return resume_start_hooks(tree, upkeep_bytes_max(), [this](SessionNum session) {
    return sessions_.is_open(aliases_.in_cluster(session));
  });
}

uint64_t Evaluator::upkeep_bytes_max() const {
  return std::min<uint64_t>(limits_.transaction_bytes / 2, kBatchBytesMax);
}

Mono Evaluator::background_step_at(const Conditions& conditions) const {
  const bool has_work = needs_sweep_ || resumes_from_ || indexes_.next_to_build() != nullptr;
  return has_work && conditions.has_disk_space ? pacer_.next_step_at() : Mono::never();
}

// Builds precede sweeps, because deployments and calls wait for them. But a sweep may make room.
void Evaluator::start_background_step(const Conditions& conditions) {
  const store::Tree tree = tables_->tree();
  const auto sweep = [&] {
    return needs_sweep(tree) ? sweep_step(tree, limits_)
                             : store::free_feed_excess(*tables_, upkeep_bytes_max());
  };
  CallResult step;
  if (resumes_from_)
    step.writes =
        resume_waiting_timers(tree, code_->definition, upkeep_bytes_max(), &resumes_from_);
  else if (step = index_build_step(tree, limits_); step.writes.empty() || !quota_.admits(step))
    step = {.writes = needs_sweep_ ? sweep() : fail_build_at_quota(tree)};
  const StoredIndex* building = indexes_.next_to_build();
  const bool is_urgent = building != nullptr && build_progress_of(tree, *building).is_behind;
  pacer_.step_proposed(conditions.now, is_urgent);
  propose({.flow = kNodeFlow}, std::move(step));
  phase_ = Phase::draining;
}

bool Evaluator::needs_upkeep(const Conditions& conditions) const {
  return conditions.has_disk_space &&
         (!failed_starts_.empty() || !unfit_timers_.empty() || is_hook_search_due() ||
          can_finish_import() ||
          have_imported_keys_expired(*tables_, conditions.clocks.cluster_ms));
}

bool Evaluator::can_finish_import() const {
  return import_.stage == store::ImportStage::ending_sessions && code_ != nullptr &&
         indexes_.next_to_build() == nullptr &&
         have_exported_sessions_ended(tables_->tree(), aliases_);
}

Bytes Evaluator::upkeep_writes(Clocks now) {
  const store::Tree applied = tables_->tree();
  const uint64_t bytes_max = upkeep_bytes_max();
  Overlay rows;
  rows.rebase(applied, 0);
  if (can_finish_import()) {
    store::ImportState finished = import_;
    finished.stage = store::ImportStage::done;
    rows.set(store::kImportStateKey, finished.encode());
  }
  for (const SessionNum session : std::exchange(failed_starts_, {}))
    if (rows.written_bytes() < bytes_max) abandon_start_hook(&rows, session);
  for (const std::string& key : std::exchange(unfit_timers_, {}))
    if (rows.written_bytes() < bytes_max && !can_take_timer(applied, code_->definition, key))
      set_timer_aside(&rows, key);
  if (is_hook_search_due()) {
    HookSearch found;
    if (quota_.is_beyond_headroom())
      found = skip_unseen_sessions(applied, limits_.pending_hooks, bytes_max, &rows);
    effects_.skipped_sessions = found.skipped_sessions;
    owed_hooks_ = found.owed;
    if (rows.written_bytes() < bytes_max) events_since_search_ = 0;
  }
  ByteWriter writes;
  rows.commit(&writes);
  if (have_imported_keys_expired(*tables_, now.cluster_ms)) drop_imported_keys(&writes);
  return writes.take_bytes();
}

void Evaluator::count_hook_event() {
  if (quota_.is_beyond_headroom() || owed_hooks_.failing + owed_hooks_.waiting > 0)
    ++events_since_search_;
}

bool Evaluator::is_hook_search_due() const {
  return events_since_search_ * kHooksSearchedPerEvent > limits_.pending_hooks;
}

}  // namespace raftcs::tables
