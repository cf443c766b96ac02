// method_run.cpp: see method_run.hpp.
#include "tables/worker/method_run.hpp"

#include <algorithm>
#include <new>

#include "base/statuses.hpp"
#include "tables/c_values/value_method.hpp"
#include "tables/rows/scheduled_calls.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kRefusalBytesMax = 65'536, kNoteBytesMax = 16 << 10;
constexpr int32_t kRefusalCodeMax = 999'999;
constexpr size_t kTimerNameBytesMax = 1000;
constexpr int64_t kDeadlineMaxMs = 9'000'000'000'000;

// Timers with equal deadlines run in the order of their names.
std::string zero_padded(uint64_t number, size_t width) {
  std::string digits = std::to_string(number);
  return digits.insert(0, width - std::min(width, digits.size()), '0');
}

}  // namespace

MethodRun::MethodRun(const Definition& definition, const Method& method, const Batch& batch,
                     Overlay& tables, Buffers& buffers, CallDeadline deadline)
    : definition_(definition),
      method_(method),
      batch_(batch),
      tables_(tables),
      buffers_(buffers),
      deadline_(deadline) {}

MethodRun::~MethodRun() = default;

void MethodRun::pause_lease() const {
  if (deadline_.lease != nullptr) deadline_.lease->pause();
}

// False: the store may be gone, and the call has failed.
bool MethodRun::resume_lease() {
  if (deadline_.lease == nullptr || deadline_.lease->resume()) return true;
  failure_ = "it timed out";  // fits into the string itself
  return false;
}

// A method that ignores an error must not commit half of its work, so the error is remembered.
template <auto kFunction, class... Arguments>
raftcs_status_t MethodRun::forward(raftcs_txn_t* txn, Arguments... arguments) noexcept {
  auto& self = *static_cast<MethodRun*>(txn->host);
  if (!self.resume_lease()) return RAFTCS_ERR_TIMED_OUT;
  self.caller_ = txn;
  raftcs_status_t code = RAFTCS_OK;
  try {
    const Status status = (self.*kFunction)(arguments...);
    if (!status.is_ok() && self.failure_.empty()) self.failure_ = status.text();
    code = status.code();
  } catch (const std::bad_alloc&) {
    self.failure_ = "out of memory";  // fits into the string itself
    code = RAFTCS_ERR_NO_MEMORY;
  }
  self.pause_lease();
  return code;
}

CallResult MethodRun::run(raftcs_txn_t txn, raftcs_status_t (*function)(raftcs_txn_t*)) {
  txn.host = this;
  txn.get = &forward<&MethodRun::get>;
  txn.put = &forward<&MethodRun::put>;
  txn.erase = &forward<&MethodRun::erase>;
  txn.count = &forward<&MethodRun::count>;
  txn.scan = &forward<&MethodRun::scan>;
  txn.set_timer = &forward<&MethodRun::set_timer>;
  txn.cancel_timer = &forward<&MethodRun::cancel_timer>;
  txn.push = &forward<&MethodRun::push>;
  txn.reply = &forward<&MethodRun::reply>;
  txn.refuse = &forward<&MethodRun::refuse>;
  txn.fail = &forward<&MethodRun::fail>;
  txn.get_row = &forward<&MethodRun::get_row>;
  txn.put_row = &forward<&MethodRun::put_row>;
  txn.fetch = &forward<&MethodRun::fetch>;
  txn.note = &forward<&MethodRun::note>;
  txn.value = &value;
  txn.push_value = &push_value;
  txn.schedule = &forward<&MethodRun::schedule_task>;
  txn.schedule_value = &schedule_value;
  CallResult result = call(&txn, function);
  result.awaits_index = awaits_index_;
  result.depends_on_caller = txn.ignores_caller == 0;
  result.depends_on_time = txn.ignores_time == 0;
  result.relies_on_session = txn.relies_on_session != 0 && !result.has_failed;
  if (!note_.empty()) result.note = Bytes::adopt(message_of(note_, kNoteBytesMax));
  return result;
}

CallResult MethodRun::call(raftcs_txn_t* txn, raftcs_status_t (*function)(raftcs_txn_t*)) {
  raftcs_status_t status = RAFTCS_OK;
  pause_lease();
  try {
    status = function(txn);
    if (values_ && status == RAFTCS_OK && app_code_ == 0 && failure_.empty())
      values_->finish(has_replied_);
  } catch (const std::exception& error) {
    resume_lease();
    return failed_call(failure_.empty() ? error.what() : failure_);
  }
  if (!resume_lease() || !failure_.empty()) return failed_call(failure_);
  if (app_code_ != 0) return {.app_code = app_code_, .reply = Bytes::adopt(std::move(reply_))};
  if (status != RAFTCS_OK) {
    CallResult failed =
        failed_call("it returned " + status_in_words(status) +
                    " without a reason; give one with raftcs_refuse or raftcs_fail");
    failed.is_wrong_thread = status == RAFTCS_ERR_WRONG_THREAD;
    return failed;
  }
  if (!has_replied_ && method_.result.kind != Type::Kind::nil)
    if (const Status nil = reply(kNil.data(), kNil.size()); !nil.is_ok())
      return failed_call(nil.text() + ", but it has set none");
  if (const Status written = finish_writes(); !written.is_ok()) {
    CallResult failed = failed_call(written.text());
    if (written.code() == RAFTCS_ERR_ALREADY_EXISTS) failed.app_code = rsm::kFailedAsDuplicate;
    return failed;
  }
  Bytes result =
      reply_ == kNil ? Bytes::borrow(kNil.data(), kNil.size()) : Bytes::adopt(std::move(reply_));
  return {.reply = std::move(result), .pushes = std::move(pushes_)};
}

Status MethodRun::finish_writes() {
  if (origins_ != nullptr) RCS_TRY(complete_moves());
  if (buffers_.writer.indexes.catalog().all().empty()) return Status::ok();
  const uint64_t written_bytes_max = batch_.limits.transaction_bytes - push_bytes_ - reply_.size();
  RCS_ASSIGN(discarded, buffers_.writer.indexes.finish(&tables_, written_bytes_max));
  add_note(discarded);
  return Status::ok();
}

Status MethodRun::check_writable() const {
  if (method_.kind != Method::Kind::query) return Status::ok();
  return {RAFTCS_ERR_BAD_STATE, "a query cannot write, set timers or push; make it a command"};
}

Status MethodRun::check_size() const {
  const uint64_t bytes = tables_.written_bytes() + push_bytes_ + reply_.size();
  if (bytes <= batch_.limits.transaction_bytes) return Status::ok();
  return too_large("divide the work among several calls: its writes, pushes and result have", bytes,
                   batch_.limits.transaction_bytes);
}

// --- the handles of raftcs_method.h -------------------------------------------------------------

// These use no table themselves, so they need no lease.
values::MethodValues& MethodRun::values_of(raftcs_txn_t* txn) {
  auto& self = *static_cast<MethodRun*>(txn->host);
  if (self.values_) return *self.values_;
  std::map<const Method*, Type>& types = self.buffers_.argument_types;
  auto arguments = types.find(&self.method_);
  if (arguments == types.end())
    arguments =
        types.emplace(&self.method_, values::MethodValues::arguments_of(self.method_)).first;
  self.values_ = std::make_unique<values::MethodValues>(self.definition_, self.method_,
                                                        arguments->second, *txn);
  return *self.values_;
}

raftcs_value* MethodRun::value(raftcs_txn_t* txn, int32_t part, const char* name) noexcept {
  try {
    return handle_of(values_of(txn).handle(part, name));
  } catch (const std::bad_alloc&) {
    static_cast<MethodRun*>(txn->host)->failure_ = "out of memory";
    return nullptr;
  }
}

raftcs_status_t MethodRun::push_value(raftcs_txn_t* txn, uint64_t session,
                                      raftcs_value* message) noexcept {
  try {
    return values_of(txn).push(session, message);
  } catch (const std::bad_alloc&) {
    static_cast<MethodRun*>(txn->host)->failure_ = "out of memory";
    return RAFTCS_ERR_NO_MEMORY;
  }
}

raftcs_status_t MethodRun::schedule_value(raftcs_txn_t* txn, raftcs_value* task, const char* name,
                                          int32_t clock, int64_t ms) noexcept {
  try {
    return values_of(txn).schedule(task, name, clock, ms);
  } catch (const std::bad_alloc&) {
    static_cast<MethodRun*>(txn->host)->failure_ = "out of memory";
    return RAFTCS_ERR_NO_MEMORY;
  }
}

// --- timers and pushes --------------------------------------------------------------------------

Status MethodRun::set_timer(const char* name, size_t name_len, int32_t clock, int64_t ms) {
  RCS_TRY(check_writable());
  if (definition_.find(Method::Kind::timer) == nullptr)
    return {RAFTCS_ERR_BAD_STATE, "it sets a timer, but the service has no method for timers"};
  return add_timer({.name = std::string(view_of(name, name_len))}, clock, ms);
}

Status MethodRun::schedule_task(const char* name, size_t name_len, int32_t clock, int64_t ms,
                                const void* call, size_t call_len) {
  RCS_TRY(check_writable());
  RCS_ASSIGN(stored, store_call(definition_, view_of(call, call_len)));
  // The node must be able to move it in a transaction of its own.
  const uint64_t bytes_max = std::min(batch_.limits.row_bytes, batch_.limits.transaction_bytes / 4);
  if (stored.size() > bytes_max)
    return too_large("the arguments of a task have", stored.size(), bytes_max);
  Task timer{.name = std::string(view_of(name, name_len)), .call = std::move(stored)};
  for (bool needs_name = name == nullptr; needs_name;) {
    timer.name = "#" + zero_padded(caller_->index, 12) + "." + zero_padded(++unnamed_tasks_, 6);
    needs_name = tables_.get(store::key_in(store::Space::tasks, timer.id())).has_value();
  }
  return add_timer(timer, clock, ms);
}

Status MethodRun::check_timer_name(std::string_view name) const {
  if (!name.starts_with(kPeriodicPrefix)) return Status::ok();
  const Method* task = definition_.find(Method::Kind::task, name.substr(kPeriodicPrefix.size()));
  if (task == nullptr || task->period_ms == 0) return Status::ok();
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "the timer '" + std::string(name) + "' belongs to a periodic task; use another name"};
}

Status MethodRun::add_timer(const Task& timer, int32_t clock, int64_t ms) {
  RCS_TRY(check_timer_name(timer.name));
  if (timer.name.size() > kTimerNameBytesMax)
    return too_large("the name of a timer has", timer.name.size(), kTimerNameBytesMax);
  if (!is_utf8(timer.name) || (clock != RAFTCS_TIMER_AFTER && clock != RAFTCS_TIMER_AT))
    return {RAFTCS_ERR_INVALID_ARGUMENT, "a timer needs a UTF-8 name and a raftcs_timer_clock_t"};
  ms = std::clamp<int64_t>(ms, 1, kDeadlineMaxMs);
  if (clock == RAFTCS_TIMER_AFTER) ms = std::min(batch_.now.cluster_ms + ms, kDeadlineMaxMs);
  schedule(&tables_, timer, clock, ms);
  if (count_rows(tables_, store::Space::tasks) > batch_.limits.timers)
    return {RAFTCS_ERR_RESOURCE_LIMIT, "the service has reached its limit of " +
                                           std::to_string(batch_.limits.timers) + " timers"};
  return check_size();
}

Status MethodRun::cancel_timer(const char* name, size_t name_len) {
  RCS_TRY(check_writable());
  RCS_TRY(check_timer_name(view_of(name, name_len)));
  unschedule(&tables_, {store::TaskKind::timer, std::string(view_of(name, name_len))});
  return check_size();
}

Status MethodRun::push(uint64_t session, const void* data, size_t len) {
  RCS_TRY(check_writable());
  const std::vector<SessionNum>& full = batch_.full_sessions;
  if (std::binary_search(full.begin(), full.end(), SessionNum(session)))
    return {RAFTCS_ERR_BUSY, {}};
  pushes_.push_back({SessionNum(session), Bytes::copy(view_of(data, len))});
  push_bytes_ += kPushHeadBytes + len;
  return check_size();
}

// --- results ------------------------------------------------------------------------------------

Status MethodRun::reply(const void* value, size_t len) {
  if (app_code_ != 0) return Status::ok();
  std::string canonical;
  canonical.reserve(view_of(value, len).size());
  if (const Status valid =
          canonicalize(method_.result, view_of(value, len), &canonical, {Source::method});
      !valid)
    return valid.with_context("its result");
  reply_ = std::move(canonical);
  has_replied_ = true;
  return check_size();
}

Status MethodRun::refuse(int32_t code, const char* text, size_t text_len) {
  if (code < 1 || code > kRefusalCodeMax)
    return {RAFTCS_ERR_INVALID_ARGUMENT, "the code of a refusal must be from 1 to 999999"};
  reply_ = message_of(view_of(text, text_len), kRefusalBytesMax);
  app_code_ = code;
  return Status::ok();
}

// A warning in a loop is kept once.
void MethodRun::add_note(std::string_view text) {
  if (note_.size() >= kNoteBytesMax || note_.find(text) != std::string::npos) return;
  if (!note_.empty()) note_ += '\n';
  note_ += text.substr(0, kNoteBytesMax);
}

Status MethodRun::note(const char* text, size_t text_len) {
  add_note(view_of(text, text_len));
  return Status::ok();
}

Status MethodRun::fail(const char* reason, size_t reason_len) {
  if (failure_.empty()) failure_ = view_of(reason, reason_len);
  if (failure_.empty()) failure_ = "it gave no reason";
  return Status::ok();
}

}  // namespace raftcs::tables
