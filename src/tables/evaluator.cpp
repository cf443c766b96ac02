// evaluator.cpp: see evaluator.hpp.
#include "tables/evaluator.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.hpp"
#include "rsm/hash.hpp"
#include "tables/schema.hpp"
#include "tables/tool_import.hpp"
#include "tables/transaction.hpp"

namespace raftcs::tables {
namespace {

constexpr uint64_t kProposedBytesMax = 32 << 20;  // also bounds the worker's overlay
constexpr size_t kTimersAtOnce = 256, kHooksQueuedMax = 4096;
constexpr DurationNs kFullForNs = 250 * kNsPerMs;  // then a push to the session is tried again
// Cluster time can stand still, and the time of day can jump.
constexpr int64_t kTimerWaitMaxMs = 1000;

uint64_t fingerprint_of(const rsm::Command& command) {
  return rsm::hash64(rsm::mix(command.session.value, command.id.value), command.payload.data(),
                     command.payload.size());
}

}  // namespace

void Evaluator::check_invariants() const {
  RCS_CHECK(proposed_ + running_ <= items_.size() && tasks_ <= items_.size());
  RCS_CHECK(phase_ == Phase::broken ? proposed_ == 0 : to_ignore_ == 0);
  RCS_CHECK(phase_ != Phase::open || next_number_ == tables_->head + 1 + proposed_);
  RCS_CHECK(proposed_ != 0 || proposed_bytes_ == 0);
}

// --- events -------------------------------------------------------------------------------------

void Evaluator::set_code(std::shared_ptr<Code> code, std::string why_none) {
  if (code != code_ && phase_ == Phase::open) phase_ = Phase::draining;
  code_ = std::move(code);
  why_no_code_ = std::move(why_none);
}

void Evaluator::set_tables(Pinned tables) {
  tables_ = std::move(tables);
  summary_ = TaskSummary(tables_->tree());
}

void Evaluator::submit(Request request, bool may_be_known, Mono now) {
  if (items_.empty())
    std::erase_if(full_sessions_, [&](const auto& each) { return now > each.second + kFullForNs; });
  const bool needs_lookup = may_be_known || request.command.name != nullptr;
  items_.push_back({std::move(request), needs_lookup ? Known::unchecked : Known::no});
  has_unchecked_ = has_unchecked_ || needs_lookup;
}

void Evaluator::looked_up(const std::vector<bool>& is_known) {
  is_looking_up_ = false;
  auto answer = is_known.begin();
  for (auto item = items_.begin(); item != items_.end() && answer != is_known.end(); ++item)
    if (item->known == Known::checking) item->known = *answer++ ? Known::yes : Known::no;
}

void Evaluator::batch_done(BatchResult&& done, Mono now) {
  const size_t count = std::exchange(running_, 0);
  RCS_CHECK(count > 0 && done.results.size() <= count && done.culprit.value_or(0) < count);
  if (done.loss != BatchResult::Loss::none) return worker_lost(done, now);
  if (phase_ == Phase::broken) return;
  effects_.proposals.reserve(effects_.proposals.size() + done.results.size());
  for (CallResult& result : done.results) propose(std::move(result));
}

void Evaluator::worker_lost(const BatchResult& lost, Mono now) {
  if (lost.loss == BatchResult::Loss::no_start && phase_ != Phase::broken) {
    tasks_paused_until_ = now + kTimerWaitMaxMs * kNsPerMs;
    fail_waiting(lost.reason);
  } else if (phase_ != Phase::broken) {
    // Without a culprit the first call is blamed, so that a worker cannot be restarted for ever.
    const size_t place = proposed_ + lost.culprit.value_or(0);
    Item& item = items_[place];
    item.failure = failure_after(lost, &item.crashes);
    if (item.is_task() && !item.failure.empty()) {  // commands get as much time as it has taken
      tasks_paused_until_ = now + (now - batch_since_);
      drop_waiting_tasks(place + 1);
    }
  }
  if (phase_ == Phase::open) phase_ = Phase::draining;
}

void Evaluator::propose(CallResult&& result) {
  Item& item = items_[proposed_++];
  item.bytes = result.bytes();
  proposed_bytes_ += item.bytes;
  if (result.has_failed) effects_.failure = result.reply.str();
  const rsm::Command& command = item.request.command;
  rsm::Transaction& made = effects_.proposals.emplace_back();
  made.service = service_;
  made.number = next_number_++;
  made.writes = std::move(result.writes);
  made.pushes = std::move(result.pushes);
  if (item.is_task()) return;
  made.set_command(command);
  made.result = item.known == Known::yes ? rsm::Transaction::Result::not_run
                : result.has_failed      ? rsm::Transaction::Result::failed
                                         : rsm::Transaction::Result::replied;
  made.app_code = result.app_code;
  made.reply = std::move(result.reply);
}

std::optional<Request> Evaluator::transaction_ended(const rsm::TransactionEnded& ended, Mono now) {
  if (to_ignore_ > 0) {
    RCS_CHECK(ended.fate == rsm::TransactionFate::ignored);
    --to_ignore_;
    return std::nullopt;
  }
  RCS_CHECK(proposed_ > 0 && ended.number == next_number_ - proposed_);
  if (proposed_ == 0) return std::nullopt;
  std::optional<Request> answered;
  --proposed_;
  proposed_bytes_ -= items_.front().bytes;
  if (ended.fate != rsm::TransactionFate::ignored) {
    if (items_.front().is_task())
      --tasks_;
    else
      answered = std::move(items_.front().request);
    items_.pop_front();
  }
  if (ended.fate == rsm::TransactionFate::accepted) {
    std::erase_if(full_sessions_, [&](const auto& each) { return now > each.second + kFullForNs; });
    return answered;
  }
  for (const SessionNum session : ended.full_sessions) full_sessions_[session] = now;
  phase_ = Phase::broken;
  to_ignore_ = std::exchange(proposed_, 0);
  proposed_bytes_ = 0;
  // One duplicate rarely comes alone, and each would cause another rerun.
  for (Item& item : items_)
    if (!item.is_task() && item.known != Known::checking) item.known = Known::unchecked;
  has_unchecked_ = true;
  return answered;
}

std::vector<Request> Evaluator::take_unanswered() {
  std::vector<Request> requests;
  for (Item& item : items_)
    if (!item.is_task()) requests.push_back(std::move(item.request));
  return requests;
}

// --- steps --------------------------------------------------------------------------------------

Evaluator::Effects Evaluator::step(Mono now, Clocks clocks) {
  next_ = Mono::never();
  if (phase_ != Phase::open && proposed_ + running_ + to_ignore_ == 0) reopen();
  if (has_unchecked_ && !is_looking_up_) start_lookup();
  if (phase_ == Phase::open && code_ != nullptr) queue_tasks(now, clocks);
  if (phase_ == Phase::open && running_ == 0 && proposed_bytes_ < kProposedBytesMax) {
    batch_since_ = now;
    if (proposed_ < items_.size() && items_[proposed_].is_tool())
      run_tool();
    else if (code_ != nullptr)
      start_batch(clocks);
    else if (!why_no_code_.empty())
      fail_waiting(why_no_code_);
  }
  check_invariants();
  return std::exchange(effects_, {});
}

// The code's additions to the schema are applied before any of its methods runs.
void Evaluator::reopen() {
  next_number_ = tables_->head + 1;
  phase_ = Phase::open;
  if (code_ == nullptr) return;
  const store::Tree applied = tables_->tree();
  const std::string_view stored = applied.get(store::kSchemaKey).value_or("");
  Definition definition = code_->definition;
  const Result<std::string> schema = bind(stored, &definition);
  if (!schema) return;  // its calls fail with that reason, until other code is chosen
  ByteWriter writes;
  if (*schema != stored) store::append_write(&writes, store::kSchemaKey, *schema);
  if (definition.has_hooks() && !applied.get(store::kHooksKey))
    store::append_write(&writes, store::kHooksKey, "");
  if (writes.size() == 0) return;
  add_task(0, {});
  propose({false, 0, {}, writes.take_bytes()});
  phase_ = Phase::draining;
}

void Evaluator::add_task(size_t place, const std::string& key) {
  Item item{{{{}, {}, {}, service_, Bytes::copy(key)}}};
  items_.insert(items_.begin() + static_cast<ptrdiff_t>(place), std::move(item));
  ++tasks_;
}

// They stay in the tables, and are found again.
void Evaluator::drop_waiting_tasks(size_t from) {
  const auto kept = std::remove_if(items_.begin() + static_cast<ptrdiff_t>(from), items_.end(),
                                   [](const Item& item) { return item.is_task(); });
  tasks_ -= static_cast<size_t>(items_.end() - kept);
  items_.erase(kept, items_.end());
  last_hook_.clear();
}

void Evaluator::queue_tasks(Mono now, Clocks clocks) {
  if (now < tasks_paused_until_) return void(next_ = tasks_paused_until_);
  const std::optional<int64_t> due_in_ms = summary_.next_due_in_ms(clocks);
  if (tasks_ == 0 && due_in_ms && *due_in_ms <= 0)
    for (const std::string& key : due_tasks(tables_->tree(), clocks, kTimersAtOnce))
      add_task(items_.size(), key);
  if (summary_.has_hooks()) queue_hooks();
  if (tasks_ == 0 && due_in_ms)
    next_ = now + std::clamp<int64_t>(*due_in_ms, 1, kTimerWaitMaxMs) * kNsPerMs;
}

// A hook is recorded before its session can send a command, and so is queued before that. After
// a change of leader or schema, it has to pass the commands that are waiting.
void Evaluator::queue_hooks() {
  const auto hooks =
      hooks_after(tables_->tree(), last_hook_, kHooksQueuedMax - std::min(tasks_, kHooksQueuedMax));
  if (hooks.empty()) return;
  const std::string space = store::key_in(store::Space::hooks);
  size_t place = items_.size();
  const auto is_hook = [&](const Item& item) {
    return item.is_task() && item.request.command.payload.view().starts_with(space);
  };
  while (place > proposed_ + running_ && !is_hook(items_[place - 1])) --place;
  for (const std::string& key : hooks) add_task(place++, key);
  last_hook_ = hooks.back();
}

void Evaluator::start_lookup() {
  for (size_t i = proposed_; i < items_.size(); ++i) {
    if (items_[i].known != Known::unchecked) continue;
    items_[i].known = Known::checking;
    effects_.lookup.push_back(items_[i].request.command);
  }
  has_unchecked_ = false;
  is_looking_up_ = !effects_.lookup.empty();
}

// The lookup cannot see an idempotency key that an earlier call in the queue is about to use.
void Evaluator::mark_repeated_keys(size_t end) {
  std::set<std::pair<std::string_view, std::string_view>> keys;
  for (size_t i = 0; i < end; ++i) {
    const rsm::CommandName* name = items_[i].request.command.name.get();
    if (name != nullptr && !keys.emplace(name->owner.view(), name->name.view()).second &&
        i >= proposed_)
      items_[i].known = Known::yes;
  }
}

void Evaluator::start_batch(Clocks clocks) {
  size_t end = proposed_;
  bool has_keys = false;
  for (uint64_t bytes = 0; end < items_.size() && end - proposed_ < kBatchCallsMax; ++end) {
    const Item& item = items_[end];
    if (item.known == Known::unchecked || item.known == Known::checking || item.is_tool()) break;
    const bool runs_alone = item.crashes != 0 || items_[proposed_].crashes != 0;
    if (end > proposed_ && (runs_alone || bytes >= kBatchBytesMax)) break;
    bytes += item.request.command.payload.size();
    has_keys = has_keys || item.request.command.name != nullptr;
  }
  if (end == proposed_) return;
  if (has_keys) mark_repeated_keys(end);
  running_ = end - proposed_;
  Batch batch{tables_->root, tables_->segments, tables_->head, next_number_, clocks, limits_};
  for (const auto& [session, since] : full_sessions_) batch.full_sessions.push_back(session);
  batch.calls.reserve(running_);
  for (size_t i = proposed_; i < end; ++i) {
    const Item& item = items_[i];
    const rsm::Command& command = item.request.command;
    const Call::Kind kind = item.is_task()             ? Call::Kind::task
                            : item.known == Known::yes ? Call::Kind::duplicate
                                                       : Call::Kind::command;
    batch.calls.push_back({kind, command.session, item.request.caller, command.payload,
                           item.failure, fingerprint_of(command)});
  }
  effects_.batch = {BatchJob::Role::commands, code_, tables_, std::move(batch)};
}

// An import needs no code. It reads the applied tables, and its writes are in no worker's overlay,
// so it runs between two drained states.
void Evaluator::run_tool() {
  const Item& item = items_.front();
  if (proposed_ != 0 || item.known == Known::unchecked || item.known == Known::checking) return;
  propose(item.known == Known::yes
              ? CallResult()
              : run_tool_command(tables_->tree(), item.request.command.payload.view(), limits_));
  phase_ = Phase::draining;
}

// A failure has no writes, so it needs no worker. The log still answers duplicates as such.
void Evaluator::fail_waiting(const std::string& reason) {
  drop_waiting_tasks(proposed_);
  while (proposed_ < items_.size() && items_[proposed_].known != Known::checking &&
         !items_[proposed_].is_tool()) {
    items_[proposed_].known = Known::no;
    propose(failed_call(reason));
  }
}

}  // namespace raftcs::tables
