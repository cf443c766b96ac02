// evaluator.cpp: see evaluator.hpp.
#include "tables/scheduler/evaluator.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.hpp"
#include "base/mutant.hpp"
#include "rsm/hash.hpp"
#include "table_store/feed.hpp"
#include "tables/admin/service_import.hpp"
#include "tables/admin/timers.hpp"
#include "tables/admin/tool_feed.hpp"
#include "tables/deploy/argument_order.hpp"
#include "tables/deploy/deployment_record.hpp"
#include "tables/rows/deferred_hooks.hpp"
#include "tables/rows/growth_meter.hpp"
#include "tables/rows/scheduled_calls.hpp"
#include "tables/rows/sweep.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/capabilities.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kWindowFirst = 16;
constexpr DurationNs kShedPauseMaxNs = kReplyMarginNs / 4;
constexpr DurationNs kFullForNs = 250 * kNsPerMs;  // then a push to the session is tried again
constexpr DurationNs kCrowdedForNs = 10 * kNsPerSecond;

constexpr const char* kUnappliableText = "its writes exceed what members can store";

uint64_t fingerprint_of(const rsm::Command& command) {
  return rsm::hash64(rsm::mix(command.session.value, command.id.value), command.payload.data(),
                     command.payload.size());
}

// Judges without the rows, which transactions in flight may have added or deleted. In a table whose
// count changes, every stored row is taken to be new.
bool may_add_table_rows(const Bytes& writes) {
  const std::string counts = store::key_in(store::Space::counts);
  const std::string first_table = store::key_in(store::Space::first_table);
  std::set<std::string_view> recounted;
  std::map<std::string_view, int64_t> net_rows;
  store::for_each_write(writes, [&](std::string_view key, std::optional<std::string_view> row) {
    if (key.starts_with(counts)) recounted.insert(key.substr(counts.size()));
    if (key >= first_table) net_rows[key.substr(0, store::kSpaceBytes)] += row ? 1 : -1;
    return true;
  });
  int64_t added = 0;
  for (const std::string_view space : recounted) added += net_rows[space];
  return added > 0;
}

std::optional<uint64_t> feed_id_in(const store::Tree& tree) {
  return store::Feed::of(tree).transform([](const store::Feed& feed) { return feed.id; });
}

}  // namespace

Evaluator::Evaluator(ServiceNum service, Pinned tables, const Limits& limits,
                     const SessionView& sessions, QuotaLedger& ledger, RunMeter* meter)
    : service_(service),
      limits_(limits),
      sessions_(sessions),
      meter_(meter),
      tables_(std::move(tables)),
      aliases_(store::SessionAliases::of(tables_->tree())),
      inherited_feed_id_(feed_id_in(tables_->tree())),
      tasks_(tables_),
      quota_(ledger),
      window_(kWindowFirst) {
  follow_tables();
}

// A pause is proposed alone, so each timer that was handed out is still waiting.
void Evaluator::follow_tables() {
  const store::Tree tree = tables_->tree();
  const store::ImportState before = std::exchange(import_, store::ImportState::of(tree));
  // Only an import changes the deployment history without a new revision of the record.
  if (const std::string_view record = tree.get(kDeploymentKey).value_or("");
      record != deployment_record_ || before.stage != store::ImportStage::done ||
      import_.stage != store::ImportStage::done) {
    deployment_record_ = record;
    deployment_bytes_ = deployment_bytes(tree);
  }
  quota_.set_applied(store::charged_bytes(*tables_) - deployment_bytes_);
  quota_.set_imported_keys(tables_->spaces.data_bytes_of(store::Space::imported_keys));
  if (inherited_feed_id_ && inherited_feed_id_ != feed_id_in(tree)) inherited_feed_id_.reset();
  needs_sweep_ = needs_sweep(tree) || store::has_feed_excess(*tables_);
  // If an index of an import fails at the quota, its entries fill the quota until they are swept.
  quota_.set_importing(import_.stage != store::ImportStage::done ||
                       (quota_.is_importing() && needs_sweep_));
  if (const std::string_view bytes = IndexCatalog::bytes_in(*tables_);
      bytes != indexes_.stored_bytes()) {
    indexes_ = IndexCatalog(bytes);
    ++catalog_version_;
  }
  const bool holds = are_timers_paused(tree) || import_.stage != store::ImportStage::done;
  if (!std::exchange(holds_timers_, holds) && holds) drop_waiting_timers();
}

void Evaluator::check_invariants() const {
  RCS_CHECK(batch_.empty() == (stage_ == BatchStage::none));
  RCS_CHECK(phase_ == Phase::broken ? undecided_ <= proposed_.size()
                                    : undecided_ == proposed_.size());
  RCS_CHECK(phase_ != Phase::open || next_number_ == tables_->head + 1 + proposed_.size());
  RCS_CHECK(!proposed_.empty() || proposed_bytes_ == 0);
  RCS_CHECK(import_.stage != store::ImportStage::loading || code_ == nullptr);
}

// --- events -------------------------------------------------------------------------------------

void Evaluator::set_code(const std::shared_ptr<Code>& code, std::string why_none) {
  if (code != code_ && phase_ == Phase::open) phase_ = Phase::draining;
  if (code != code_) {
    unfit_timers_.clear();
    resumes_from_ = code != nullptr ? std::optional(std::string()) : std::nullopt;
  }
  code_ = code;
  why_no_code_ = std::move(why_none);
}

void Evaluator::set_tables(Pinned tables) {
  tables_ = std::move(tables);
  tasks_.set_tables(tables_);
  follow_tables();
}

void Evaluator::unpin() {
  tables_.reset();
  tasks_.unpin();
}

void Evaluator::submit(Request request) {
  const FlowId flow = request.command.session.value;
  waiting_.commands.push({.flow = flow, .request = std::move(request)});
}

void Evaluator::session_ended(SessionNum session) {
  if (waiting_.commands.size(session.value) > 0 && !RCS_MUTANT("T9"))
    waiting_.commands.take_flow(session.value);
  refused_up_to_.erase(session);
  full_sessions_.erase(session);
  failed_starts_.erase(aliases_.in_service(session));
  tasks_.session_ended(aliases_.in_service(session));
  count_hook_event();
}

// The last answers are those for the batch's commands.
void Evaluator::looked_up(const std::vector<bool>& will_run) {
  const auto commands =
      std::count_if(batch_.begin(), batch_.end(), [](const Item& item) { return !item.is_task(); });
  RCS_CHECK(stage_ == BatchStage::looking_up && commands <= std::ssize(will_run));
  auto answer = will_run.end() - commands;
  std::set<SessionNum> running_alone;
  std::vector<Item> postponed;
  for (Item& item : std::exchange(batch_, {})) {
    if (!item.is_task() && !*answer++) item.result = rsm::Transaction::Result::not_run;
    if (running_alone.contains(item.session())) {
      postponed.push_back(std::move(item));
      continue;
    }
    if (item.runs() && refused_up_to_.contains(item.session()))
      running_alone.insert(item.session());
    batch_.push_back(std::move(item));
  }
  for (; !postponed.empty(); postponed.pop_back()) put_back(std::move(postponed.back()));
  stage_ = BatchStage::ready;
}

void Evaluator::batch_done(BatchResult&& done, Mono now) {
  RCS_CHECK(stage_ == BatchStage::running && done.results.size() <= batch_.size() &&
            done.culprit.value_or(0) < batch_.size());
  meter_batch(done, now);
  if (done.loss != BatchResult::Loss::none) return worker_lost(done, now);
  if (batch_.front().is_task()) note_timer_results(done.results, now);
  if (batch_.front().is_shed)
    checks_deadlines_after_ = now + std::min(4 * (now - deadlines_checked_at_), kShedPauseMaxNs);
  else if (!RCS_MUTANT("T8"))
    waiting_.charge(std::span(batch_).first(done.results.size()), now - running_since_);
  if (!done.results.empty())
    if (const Item& last = batch_[done.results.size() - 1];
        last.runs() && !last.is_shed && !last.is_task())
      times_.batch_ran(last.request.command.payload.view(), std::ssize(done.results),
                       now - running_since_);
  if (phase_ == Phase::broken) return end_batch(0);
  if (!done.results.empty() && !batch_.front().is_shed) note_result_sizes(done.results);
  effects_.proposals.reserve(effects_.proposals.size() + done.results.size());
  size_t count = 0;
  for (CallResult& result : done.results) {
    if (batch_[count].is_shed && batch_[count].runs())
      result = {
          .has_failed = true, .app_code = batch_[count].app_code, .reply = Bytes::copy("too late")};
    if (result.awaits_index && indexes_.next_to_build() != nullptr) {
      batch_[count].awaited_catalog = catalog_version_;
      break;
    }
    if (const std::string_view refusal = refusal_of(batch_[count], result); !refusal.empty()) {
      batch_[count].failure = Bytes::copy(refusal);
      phase_ = Phase::draining;
      break;
    }
    propose(std::move(batch_[count++]), std::move(result));
  }
  overlay_end_ = next_number_;
  end_batch(count);
}

// The estimate falls slowly, because large and small calls may alternate.
void Evaluator::note_result_sizes(std::span<const CallResult> results) {
  uint64_t bytes = 0;
  for (const CallResult& result : results) bytes += result.bytes();
  call_bytes_ = std::max(bytes / results.size() + 1, call_bytes_.value_or(0) / 2);
}

// Why the result must not be proposed, or nothing.
std::string_view Evaluator::refusal_of(const Item& item, const CallResult& result) const {
  // The reason for a failure is short, whatever the limit.
  if (!can_be_applied(result, result.has_failed ? Limits() : limits_)) return kUnappliableText;
  if (quota_.admits(result)) return {};
  const bool adds_rows = proposed_.empty() ? adds_table_rows(result.writes, tables_->tree())
                                           : may_add_table_rows(result.writes);
  const bool fits = item.is_start_hook()
                        ? quota_.admits_start_hook(result)
                        : !item.is_tool() && quota_.admits_update(result) && !adds_rows;
  return fits ? std::string_view() : kOverQuotaReason;
}

void Evaluator::worker_lost(const BatchResult& lost, Mono now) {
  const bool has_run = lost.loss != BatchResult::Loss::no_start;
  if (has_run) {
    // Without a culprit the first call is blamed, so that a worker cannot be restarted for ever.
    Item& culprit = batch_[lost.culprit.value_or(0)];
    if (phase_ != Phase::broken) culprit.failure = failure_after(lost, &culprit.crashes);
    culprit.is_failure_metered = !culprit.failure.empty();
    culprit.request.deadline = Mono::never();  // its failure must be reported
    if (culprit.is_timer()) {
      note_timer_failure(culprit);
      tasks_.groups().yield_after(running_since_, now);
      restart_flow_ = culprit.flow;
    }
    waiting_.charge({&culprit, 1}, now - running_since_ + kWorkerRestartNs);
    window_ = 1;
  }
  end_batch(0);
  if (phase_ == Phase::broken) return;
  if (!has_run) fail_waiting(lost.reason);
  if (RCS_MUTANT("T1-overlay")) return;
  phase_ = Phase::draining;
}

// The calls after the first `proposed` ones wait again.
void Evaluator::end_batch(size_t proposed) {
  for (; batch_.size() > proposed; batch_.pop_back()) put_back(std::move(batch_.back()));
  batch_.clear();
  quota_.end_batch();
  stage_ = BatchStage::none;
}

void Evaluator::put_back(Item&& item) {
  if (item.flow == kNodeFlow) return;  // step() finds it again
  if (!item.is_task() && !sessions_.is_open(item.session())) return;
  item.result = rsm::Transaction::Result::replied;
  item.is_shed = false;
  waiting_.put_back(std::move(item));
}

void Evaluator::propose(Item&& item, CallResult&& result) {
  item.proposed_bytes = result.bytes();
  item.app_code = result.has_failed ? 0 : result.app_code;
  proposed_bytes_ += item.proposed_bytes;
  quota_.proposed(result);
  if (result.has_failed) item.result = rsm::Transaction::Result::failed;
  const bool is_refused_task = item.is_task() && item.app_code != 0;
  if (result.is_logged() && !item.is_shed)
    (is_refused_task ? effects_.refusals : effects_.log).push_back(result.log_text());
  rsm::Transaction& made = effects_.proposals.emplace_back();
  made.service = service_;
  made.number = next_number_++;
  undecided_writes_.push_back(result.writes);
  made.writes = std::move(result.writes);
  made.pushes = std::move(result.pushes);
  for (rsm::Answers::Push& push : made.pushes) push.session = aliases_.in_cluster(push.session);
  // Hooks see every session. Once such a push had a number, it would end its session.
  if (!made.pushes.empty())
    std::erase_if(made.pushes, [this](const rsm::Answers::Push& push) {
      return sessions_.is_bystander(push.session, service_);
    });
  for (const rsm::Answers::Push& push : made.pushes)
    if (crowded_sessions_.contains(push.session)) doubtful_number_ = made.number;
  if (!item.is_task()) {
    made.set_command(item.request.command);
    // The lookup has found its key unused. Below level 9, even a failure would take a key's place.
    if (item.is_shed && item.runs()) made.command.name = nullptr;
    if (made.command.name != nullptr)
      if (auto key = key_in_first_order(tables_->tree(), item.request.command,
                                        code_ != nullptr ? &code_->definition : nullptr))
        made.command.name = std::move(key);
    made.result = item.result;
    made.relies_on_session = result.relies_on_session && cluster_level_ >= rsm::kLevelSessionReads;
    made.app_code = result.app_code;
    made.reply = std::move(result.reply);
  }
  proposed_.push_back(std::move(item));
  ++undecided_;
}

std::optional<Request> Evaluator::transaction_ended(const rsm::TransactionEnded& ended, Mono now) {
  RCS_CHECK(undecided_ > 0 && ended.number == next_number_ - undecided_);
  if (undecided_ == 0) return std::nullopt;
  --undecided_;
  const Bytes writes = std::move(undecided_writes_.front());
  undecided_writes_.pop_front();
  quota_.oldest_proposal_ended();
  if (phase_ == Phase::broken) {
    RCS_CHECK(ended.fate == rsm::TransactionFate::ignored);
    return std::nullopt;
  }
  if (ended.fate == rsm::TransactionFate::accepted) {
    ++window_;
  } else {
    phase_ = Phase::broken;
    if (!RCS_MUTANT("T11-keys")) window_ = 1;
  }
  Item& item = proposed_.front();
  if (!ended.full_sessions.empty()) {
    for (const SessionNum session : ended.full_sessions) {
      full_sessions_[session] = now + kFullForNs;
      crowded_sessions_[session] = now + kCrowdedForNs;
    }
    push_retry_ = {.flow = item.flow, .attempts = push_retry_ ? push_retry_->attempts + 1 : 1};
  }
  if (ended.fate == rsm::TransactionFate::ignored) return std::nullopt;
  tasks_.groups().follow_writes(writes);
  note_answer(item, ended);
  std::optional<Request> answered;
  if (!item.is_task()) answered = std::move(item.request);
  proposed_bytes_ -= item.proposed_bytes;
  proposed_.pop_front();
  return answered;
}

void Evaluator::note_answer(const Item& item, const rsm::TransactionEnded& ended) {
  push_retry_.reset();
  if (item.is_task() && item.app_code != 0) ++effects_.refused_tasks;
  if (item.is_timer()) tasks_.groups().done(item.timer_group(), 1);
  if (item.flow == kHookFlow) tasks_.hook_done();
  if (item.flow == kAwaitedHookFlow) tasks_.awaited_done();
  if (item.is_task() && item.flow != kNodeFlow) count_hook_event();
  const RequestId id = item.request.command.id;
  if (ended.will_be_resent && !RCS_MUTANT("T11-replies") && sessions_.is_open(item.session())) {
    RequestId& last = refused_up_to_[item.session()];
    last = std::max(last, id);
  } else if (const auto last = refused_up_to_.find(item.session());
             last != refused_up_to_.end() && id >= last->second) {
    refused_up_to_.erase(last);
  }
}

std::vector<Request> Evaluator::take_unanswered() {
  end_batch(0);
  for (; !proposed_.empty(); proposed_.pop_back()) put_back(std::move(proposed_.back()));
  std::vector<Request> requests;
  for (Item& item : waiting_.commands.take_while([](const Item&) { return true; }))
    requests.push_back(std::move(item.request));
  return requests;
}

// --- steps --------------------------------------------------------------------------------------

Evaluator::Effects Evaluator::step(const Conditions& conditions) {
  cluster_level_ = conditions.cluster_level;
  next_ = Mono::never();
  if (phase_ == Phase::open && !conditions.deployment_record.empty()) phase_ = Phase::draining;
  if (stage_ == BatchStage::ready) start_batch(conditions);
  if (phase_ == Phase::open && batch_.empty() &&
      (needs_upkeep(conditions) || conditions.now >= background_step_at(conditions)))
    phase_ = Phase::draining;
  if (phase_ != Phase::open && undecided_ == 0 && batch_.empty()) reopen(conditions);
  if (code_ != nullptr) queue_tasks(conditions);
  if (needs_feed_id() && phase_ == Phase::open && batch_.empty() && waiting_.size() > 0)
    renew_feed_id(conditions);
  if (phase_ == Phase::open && batch_.empty() && waiting_.size() > 0) {
    if (code_ == nullptr && !why_no_code_.empty()) fail_waiting(why_no_code_);
    choose_batch(conditions);
    const bool has_found_work =
        needs_upkeep(conditions) || (code_ != nullptr && tasks_.has_awaited());
    if (batch_.empty() && has_found_work) next_ = conditions.now;
  }
  if (phase_ == Phase::open && batch_.empty())
    next_ = std::min(next_, std::max(conditions.now, background_step_at(conditions)));
  check_invariants();
  return std::exchange(effects_, {});
}

// The code's additions to the schema are applied before any of its methods runs.
void Evaluator::reopen(const Conditions& conditions) {
  for (; !proposed_.empty(); proposed_.pop_back()) put_back(std::move(proposed_.back()));
  proposed_bytes_ = 0;
  next_number_ = tables_->head + 1;
  overlay_end_ = doubtful_number_ = 0;
  phase_ = Phase::open;
  // The first retry may have waited for a slow batch. Later ones keep the list, so that they end.
  if (push_retry_ && push_retry_->attempts == 1)
    std::erase_if(full_sessions_, [&](const auto& each) {
      return conditions.now > each.second && !sessions_.has_unacknowledged_pushes(each.first);
    });
  Bytes writes = conditions.deployment_record;
  if (writes.empty() && code_ != nullptr) writes = writes_for_code(conditions);
  const bool restarts_feed = tables_->space_bytes(store::Space::feed) != 0 &&
                             (conditions.is_feed_stale || displaces_data(tables_->tree(), writes));
  if (restarts_feed) restart_feed(*tables_, feed_entropy(conditions), &writes);
  if (resumes_from_ && !has_waiting_timers(tables_->tree())) resumes_from_.reset();
  tasks_.find_resumed_starts();
  if (needs_feed_id() && !restarts_feed &&
      (!writes.empty() || needs_upkeep(conditions) ||
       conditions.now >= background_step_at(conditions)))
    return renew_feed_id(conditions);
  if (writes.empty() && needs_upkeep(conditions)) writes = upkeep_writes(conditions.clocks);
  const bool has_stepped = pacer_.drained(conditions.now);
  if (!writes.empty()) {
    propose({.flow = kNodeFlow}, {.writes = std::move(writes)});
    phase_ = Phase::draining;
  } else if (!has_stepped && conditions.now >= background_step_at(conditions)) {
    start_background_step(conditions);
  }
}

// The new id precedes the leadership's first transaction, and waits until there is one to propose.
// So the elections of an idle service add nothing to its log, or to the ids that its feed keeps.
// Reads need not wait, because no number is used again before then.
bool Evaluator::needs_feed_id() const {
  return inherited_feed_id_ && cluster_level_ >= rsm::kLevelFeedHistory && !RCS_MUTANT("T32-id");
}

// Just after the level was raised, transactions may be in flight, and may still move the floor.
void Evaluator::renew_feed_id(const Conditions& conditions) {
  if (proposed_.empty())
    propose({.flow = kNodeFlow},
            {.writes = store::renew_feed_id(*tables_, feed_entropy(conditions))});
  phase_ = Phase::draining;
}

bool Evaluator::exceeds_hook_limit(uint64_t hooks) const {
  return hooks >= limits_.pending_hooks && quota_.is_beyond_headroom();
}

bool Evaluator::is_from_unseen_session(const Item& item) const {
  return !item.is_task() && !item.is_tool() &&
         tasks_.is_starting(aliases_.in_service(item.session()));
}

// A start hook that ran after a command of its session could overwrite that command's writes.
bool Evaluator::waits_for_start_hook(SessionNum session) {
  if (tasks_.is_starting(session) && !RCS_MUTANT("T4")) {
    tasks_.await_start(session);
    return true;
  }
  const StartHook hook = RCS_MUTANT("T4-retry") ? StartHook::settled : tasks_.start_hook(session);
  if (hook == StartHook::retrying) tasks_.await_start(session);
  if (hook == StartHook::failing) failed_starts_.insert(session);
  return hook != StartHook::settled;
}

// A failure has no writes, so it needs no worker. The log still answers duplicates as such.
void Evaluator::fail_waiting(const std::string& reason) {
  const auto is_method = [this](const Item& item) { return !item.is_tool() && has_turn(item); };
  for (Item& item : waiting_.commands.take_while(is_method))
    propose(std::move(item), failed_call(reason));
}

// After a failed start, only a client's call causes another attempt before its time.
bool Evaluator::can_run_methods(const Conditions& conditions) const {
  if (code_ == nullptr) return false;
  if (conditions.worker != WorkerState::Phase::failed)
    return conditions.worker == WorkerState::Phase::idle;
  return !batch_.empty() || waiting_.commands.size() > 0;
}

void Evaluator::choose_batch(const Conditions& conditions) {
  if (proposed_.size() >= window_ || proposed_bytes_ >= conditions.proposed_bytes_max) return;
  const uint64_t fitting_calls =
      (conditions.proposed_bytes_max - proposed_bytes_) / expected_call_bytes();
  // One call may always run. Small proposals, such as those of shed calls, do not count as that.
  if (fitting_calls == 0 && 2 * proposed_bytes_ >= expected_call_bytes()) return;
  std::set<SessionNum> running_alone;
  if (!refused_up_to_.empty())
    for (const Item& item : proposed_)
      if (refused_up_to_.contains(item.session())) running_alone.insert(item.session());
  const bool has_worker = can_run_methods(conditions);
  // Once a session has had any effect, its end hook must run, and there is no room to keep that.
  const bool is_closed = exceeds_hook_limit(owed_hooks_.failing + owed_hooks_.waiting);
  const bool is_importing = import_.stage != store::ImportStage::done;
  const bool may_shed = has_worker && !push_retry_ && !is_importing;
  const auto is_refused = [&](const Item& item) {
    if (is_importing) return !item.is_task() && !item.is_tool();
    return is_closed && is_from_unseen_session(item);
  };
  FlowId restart_flow = has_worker ? std::exchange(restart_flow_, 0) : 0;
  const auto must_yield = [&](const Item& timer) {
    if (restart_flow != 0) return timer.flow != restart_flow;
    return tasks_.groups().must_yield(timer.timer_group(), conditions.now);
  };
  const auto choose = [&](const Item& item) {
    if (item.is_timer() && !push_retry_ && must_yield(item)) return Pick::skip_flow;
    if (push_retry_ && item.flow != push_retry_->flow) return Pick::skip_flow;
    if (running_alone.contains(item.session()) || !has_turn(item)) return Pick::skip_flow;
    if (item.awaited_catalog == catalog_version_) return Pick::skip_flow;
    if (item.is_tool()) return proposed_.empty() ? Pick::take_alone : Pick::stop;
    if (!has_worker || (may_shed && item.request.deadline <= deadlines_checked_at_))
      return Pick::skip_flow;
    if (is_refused(item)) return Pick::take;
    if (item.flow == kHookFlow && item.is_start_hook() && exceeds_hook_limit(owed_hooks_.failing))
      return Pick::skip_flow;
    if (item.is_task() ? !conditions.has_disk_space
                       : waits_for_start_hook(aliases_.in_service(item.session())))
      return Pick::skip_flow;
    return item.crashes != 0 ? Pick::take_alone : Pick::take;
  };
  const size_t window_calls = std::min(window_ - proposed_.size(), kBatchCallsMax);
  const size_t calls_max = std::clamp<size_t>(fitting_calls, 1, window_calls);
  if (!may_shed || !choose_late_calls(window_calls, conditions))
    batch_ = waiting_.take_batch(calls_max, choose);
  if (batch_.empty() && (push_retry_ || restart_flow != 0)) {
    // That call cannot run now, and must not stop the others.
    restart_flow = 0;
    push_retry_.reset();
    batch_ = waiting_.take_batch(calls_max, choose);
  }
  if (batch_.empty()) return;
  for (Item& item : batch_)
    if (is_refused(item))
      item.failure = Bytes::copy(is_importing ? kImportingText : kTooManyHooksText);
  if (std::any_of(batch_.begin(), batch_.end(), [this](const Item& i) { return needs_lookup(i); }))
    start_lookup();
  else
    start_batch(conditions);
}

bool Evaluator::needs_lookup(const Item& item) const {
  return item.request.may_be_known ||
         (item.request.command.name != nullptr && !RCS_MUTANT("T11-keys")) ||
         refused_up_to_.contains(item.session());
}

// The apply thread may not have seen the proposed commands yet, so they are part of the question.
void Evaluator::start_lookup() {
  const auto add = [this](const Item& item) {
    if (item.is_task()) return;
    rsm::Command& command = effects_.lookup.emplace_back(item.request.command);
    if (item.result != rsm::Transaction::Result::replied) command.name = nullptr;
  };
  effects_.lookup.reserve(proposed_.size() + batch_.size());
  std::for_each(proposed_.begin(), proposed_.end(), add);
  std::for_each(batch_.begin(), batch_.end(), add);
  stage_ = BatchStage::looking_up;
}

// A call that must not run passes through the worker as a duplicate, so that it takes its number.
Call Evaluator::call_of(const Item& item) {
  const Bytes& payload = item.request.command.payload;
  Call call{.kind = item.runs() && !item.is_shed ? Call::Kind::command : Call::Kind::duplicate,
            .session = aliases_.in_service(item.session()),
            .caller = item.request.caller,
            .payload = item.is_shed ? Bytes() : payload,
            .failure = item.failure,
            .fingerprint = fingerprint_of(item.request.command),
            .user = item.request.user};
  if (!item.is_task()) return call;
  call.kind = Call::Kind::task;
  task_rows_.emplace_back();
  const store::TaskKind kind = kind_of_task(payload.view());
  if (kind != store::TaskKind::timer) note_hook_row(kind == store::TaskKind::session_start);
  if (kind == store::TaskKind::session_start) {
    const SessionNum session = aliases_.in_cluster(SessionNum(session_of_hook(payload.view())));
    call.user = pack_capabilities(sessions_.capabilities_of(session));
  } else if (item.is_timer()) {
    const std::string_view stored = tables_->tree().get(payload.view()).value_or("");
    if (!can_take_call(code_->definition, stored)) {
      call.kind = Call::Kind::duplicate;
      unfit_timers_.insert(payload.str());
    } else if (kind == store::TaskKind::timer) {
      note_timer_row(stored);
    }
  }
  return call;
}

// Conditions may have changed during a lookup. The calls then wait again.
void Evaluator::start_batch(const Conditions& conditions) {
  const auto has_ended = [this](const Item& item) {
    return !item.is_task() && !sessions_.is_open(item.session());
  };
  if (stage_ == BatchStage::ready) std::erase_if(batch_, has_ended);
  if (phase_ != Phase::open || batch_.empty()) return end_batch(0);
  pacer_.calls_ran(conditions.now);
  if (batch_.front().is_tool()) return run_tool(conditions);
  if (!can_run_methods(conditions)) return end_batch(0);
  if (!push_retry_ && !RCS_MUTANT("T7"))
    std::erase_if(full_sessions_, [&](const auto& each) { return conditions.now > each.second; });
  std::erase_if(crowded_sessions_, [&](const auto& each) { return conditions.now > each.second; });

  // A worker drops its overlay only if nothing is proposed. So no proposal may bypass the worker
  // between two batches, or the second could read discarded writes.
  RCS_CHECK(proposed_.empty() || next_number_ == overlay_end_);
  Batch batch{.root = tables_->root,
              .segments = tables_->segments,
              .head = tables_->head,
              .first_number = next_number_,
              .now = conditions.clocks,
              .limits = limits_,
              .allowance = quota_.begin_batch(),
              .cluster_level = conditions.cluster_level};
  for (const auto& [session, until] : full_sessions_)
    batch.full_sessions.push_back(aliases_.in_service(session));
  batch.calls.reserve(batch_.size());
  task_rows_.clear();
  for (const Item& item : batch_) batch.calls.push_back(call_of(item));
  effects_.batch = {
      .worker = kCommandWorker, .code = code_, .tables = tables_, .batch = std::move(batch)};
  stage_ = BatchStage::running;
  running_since_ = conditions.now;
}

}  // namespace raftcs::tables
