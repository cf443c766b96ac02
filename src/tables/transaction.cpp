// transaction.cpp: see transaction.hpp.
#include "tables/transaction.hpp"

#include <algorithm>
#include <new>

#include "tables/keys.hpp"
#include "tables/schema.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kRefusalBytesMax = 65'536, kReasonBytesMax = 2000;
constexpr int32_t kRefusalCodeMax = 999'999;
constexpr size_t kTimerNameBytesMax = 1000;
constexpr int64_t kDeadlineMaxMs = 9'000'000'000'000;

std::string_view view_of(const void* data, size_t size) {
  return {static_cast<const char*>(data), data == nullptr ? 0 : size};
}

Status too_large(const std::string& what, uint64_t bytes, uint64_t bytes_max) {
  return {RAFTCS_ERR_TOO_LARGE, what + " " + std::to_string(bytes) + " bytes, and the limit is " +
                                    std::to_string(bytes_max)};
}

// Other code may have stored a value of an enumeration that this code lacks.
Status check_choices(const Table& table, const Type& type, std::string_view value) {
  if (!table.has_unknown_choices) return Status::ok();
  std::string canonical;
  const Status status = canonicalize(type, value, &canonical);
  return status.is_ok() ? status
                        : status.with_context("table '" + table.name +
                                              "' has an enum value that this code lacks");
}

Status no_row() { return {RAFTCS_ERR_NOT_FOUND, {}}; }

}  // namespace

std::string message_of(std::string_view text, size_t bytes_max) {
  std::string message;
  for (text = text.substr(0, bytes_max); !text.empty();) {
    size_t size = 1;
    while (size <= 4 && !is_utf8(text.substr(0, size))) ++size;
    message += size <= 4 ? text.substr(0, size) : "?";
    text.remove_prefix(size <= 4 ? size : 1);
  }
  return message;
}

CallResult failed_call(std::string_view reason) {
  return {true, 0, Bytes::adopt(message_of(reason, kReasonBytesMax))};
}

void Transaction::pause_lease() const {
  if (deadline_.lease != nullptr) deadline_.lease->pause();
}

// False: the store may be gone, and the call has failed.
bool Transaction::resume_lease() {
  if (deadline_.lease == nullptr || deadline_.lease->resume()) return true;
  failure_ = "it timed out";  // fits into the string itself
  return false;
}

// A method that ignores an error must not commit half of its work, so the error is remembered.
template <auto kFunction, class... Arguments>
raftcs_status_t Transaction::forward(raftcs_txn_t* txn, Arguments... arguments) noexcept {
  auto& self = *static_cast<Transaction*>(txn->host);
  if (!self.resume_lease()) return RAFTCS_ERR_TIMED_OUT;
  raftcs_status_t code = RAFTCS_OK;
  try {
    const Status status = (self.*kFunction)(arguments...);
    if (self.failure_.empty()) self.failure_ = status.text();
    code = status.code();
  } catch (const std::bad_alloc&) {
    self.failure_ = "out of memory";  // fits into the string itself
    code = RAFTCS_ERR_NO_MEMORY;
  }
  self.pause_lease();
  return code;
}

CallResult Transaction::run(raftcs_txn_t txn, raftcs_status_t (*function)(raftcs_txn_t*)) {
  txn.host = this;
  txn.get = &forward<&Transaction::get>;
  txn.put = &forward<&Transaction::put>;
  txn.erase = &forward<&Transaction::erase>;
  txn.count = &forward<&Transaction::count>;
  txn.scan = &forward<&Transaction::scan>;
  txn.set_timer = &forward<&Transaction::set_timer>;
  txn.cancel_timer = &forward<&Transaction::cancel_timer>;
  txn.push = &forward<&Transaction::push>;
  txn.reply = &forward<&Transaction::reply>;
  txn.refuse = &forward<&Transaction::refuse>;
  txn.fail = &forward<&Transaction::fail>;
  raftcs_status_t status = RAFTCS_OK;
  pause_lease();
  try {
    status = function(&txn);
  } catch (const std::exception& error) {
    resume_lease();
    return failed_call(failure_.empty() ? error.what() : failure_);
  }
  if (!resume_lease() || !failure_.empty()) return failed_call(failure_);
  if (app_code_ != 0) return {false, app_code_, Bytes::adopt(std::move(reply_))};
  if (status != RAFTCS_OK) {
    CallResult failed = failed_call("it returned status " + std::to_string(status));
    failed.is_wrong_thread = status == RAFTCS_ERR_WRONG_THREAD;
    return failed;
  }
  if (!has_replied_ && method_.result.kind != Type::Kind::nil)
    if (const Status nil = reply(kNil.data(), kNil.size()); !nil.is_ok())
      return failed_call(nil.text());
  Bytes result =
      reply_ == kNil ? Bytes::borrow(kNil.data(), kNil.size()) : Bytes::adopt(std::move(reply_));
  return {false, 0, std::move(result), {}, std::move(pushes_)};
}

Result<const Table*> Transaction::table_at(uint32_t index) const {
  if (deadline_.has_passed()) return {RAFTCS_ERR_TIMED_OUT, "its deadline has passed"};
  if (index < definition_.tables.size()) return &definition_.tables[index];
  return {RAFTCS_ERR_INVALID_ARGUMENT, "there is no table number " + std::to_string(index)};
}

Result<std::string_view> Transaction::stored_key_of(const Table& table, const void* key,
                                                    size_t key_len) {
  RCS_TRY(encode_key(table, view_of(key, key_len), KeyUse::whole, &buffers_.stored_key));
  return std::string_view(buffers_.stored_key);
}

Status Transaction::check_writable() const {
  if (method_.kind != Method::Kind::query) return Status::ok();
  return {RAFTCS_ERR_BAD_STATE, "a query cannot write, set timers or push; make it a command"};
}

Status Transaction::check_size() const {
  const uint64_t bytes = tables_.written_bytes() + push_bytes_ + reply_.size();
  if (bytes <= batch_.limits.transaction_bytes) return Status::ok();
  return too_large("divide the work among several calls: its writes, pushes and result have", bytes,
                   batch_.limits.transaction_bytes);
}

// --- tables -------------------------------------------------------------------------------------

Status Transaction::give_row(const Table& table, std::string_view stored,
                             raftcs_packed_t* out_row) {
  if (out_row == nullptr) return Status::ok();
  buffers_.row.clear();
  Out out(&buffers_.row);
  from_stored(table.row, stored, &out);
  *out_row = {buffers_.row.data(), buffers_.row.size()};
  return check_choices(table, table.row, buffers_.row);
}

Status Transaction::get(uint32_t index, const void* key, size_t key_len, raftcs_packed_t* out_row) {
  RCS_ASSIGN(table, table_at(index));
  RCS_ASSIGN(stored_key, stored_key_of(*table, key, key_len));
  const Overlay::Value stored = tables_.get(stored_key);
  if (!stored) return no_row();
  return give_row(*table, *stored, out_row);
}

Status Transaction::put(uint32_t index, const void* key, size_t key_len, const void* row,
                        size_t row_len) {
  RCS_TRY(check_writable());
  RCS_ASSIGN(table, table_at(index));
  RCS_ASSIGN(stored_key, stored_key_of(*table, key, key_len));
  if (const size_t bytes = stored_key.size() - store::kSpaceBytes; bytes > kKeyBytesMax)
    return too_large("a key of table '" + table->name + "' has", bytes, kKeyBytesMax);
  std::string &canonical = buffers_.canonical_row, &stored = buffers_.stored_row;
  canonical.clear();
  stored.clear();
  if (const Status valid = canonicalize(table->row, view_of(row, row_len), &canonical); !valid)
    return valid.with_context("a row of table '" + table->name + "'");
  const Overlay::Value replaced = tables_.get(stored_key);
  const auto erased = erased_.find(stored_key);
  Out out(&stored);
  if (table->row.has_records)
    to_stored(table->row, canonical,
              erased != erased_.end() ? std::string_view(erased->second) : replaced.value_or(""),
              &out);
  else
    stored.swap(canonical);
  if (erased != erased_.end()) erased_.erase(erased);
  if (stored.size() > batch_.limits.row_bytes)
    return too_large("a row of table '" + table->name + "' has", stored.size(),
                     batch_.limits.row_bytes);
  if (!replaced) add_to_count(&tables_, table->space, 1);
  tables_.replace(stored_key, replaced, stored);
  return check_size();
}

Status Transaction::erase(uint32_t index, const void* key, size_t key_len) {
  RCS_TRY(check_writable());
  RCS_ASSIGN(table, table_at(index));
  RCS_ASSIGN(stored_key, stored_key_of(*table, key, key_len));
  const Overlay::Value row = tables_.get(stored_key);
  if (!row) return no_row();
  if (table->row.has_unknown) erased_.emplace(stored_key, *row);
  tables_.replace(stored_key, row, std::nullopt);
  add_to_count(&tables_, table->space, -1);
  return check_size();
}

Status Transaction::count(uint32_t index, uint64_t* out_count) {
  RCS_ASSIGN(table, table_at(index));
  if (out_count != nullptr) *out_count = count_rows(tables_, table->space);
  return Status::ok();
}

Status Transaction::scan(uint32_t index, const raftcs_range_t* range, const void* after,
                         size_t after_len, raftcs_packed_t* out_key, raftcs_packed_t* out_row) {
  RCS_ASSIGN(table, table_at(index));
  if (range != nullptr && range->struct_size < sizeof *range)
    return {RAFTCS_ERR_INVALID_ARGUMENT, "set struct_size in the range of a scan"};
  const raftcs_range_t wanted = range != nullptr ? *range : raftcs_range_t{};
  const auto encode = [table = table](raftcs_packed_t value, KeyUse use) {
    return encode_key(*table, view_of(value.data, value.len), use);
  };
  std::string low = store::key_in(table->space);
  if (wanted.prefix.data != nullptr) {
    RCS_ASSIGN(prefix, encode(wanted.prefix, KeyUse::prefix));
    low = std::move(prefix);
  }
  std::string high = after_prefix(low);
  if (wanted.start.data != nullptr) {
    RCS_ASSIGN(start, encode(wanted.start, KeyUse::bound));
    low = std::max(low, start);
  }
  if (wanted.stop.data != nullptr) {
    RCS_ASSIGN(stop, encode(wanted.stop, KeyUse::bound));
    high = std::min(high, stop);
  }
  if (after != nullptr) {
    RCS_ASSIGN(last, encode({after, after_len}, KeyUse::whole));
    if (wanted.reverse != 0)
      high = std::min(high, last);
    else
      low = std::max(low, last + '\0');
  }
  const auto row = wanted.reverse != 0 ? tables_.last(low, high) : tables_.first(low, high);
  if (!row) return no_row();
  buffers_.key.clear();
  Out out(&buffers_.key);
  decode_key(*table, row->key, &out);
  if (out_key != nullptr) *out_key = {buffers_.key.data(), buffers_.key.size()};
  RCS_TRY(check_choices(*table, table->key, buffers_.key));
  return give_row(*table, row->value, out_row);
}

// --- timers and pushes --------------------------------------------------------------------------

Status Transaction::set_timer(const char* name, size_t name_len, int32_t clock, int64_t ms) {
  RCS_TRY(check_writable());
  if (definition_.find(Method::Kind::timer) == nullptr)
    return {RAFTCS_ERR_BAD_STATE, "it sets a timer, but the service has no method for timers"};
  const Task timer{store::TaskKind::timer, std::string(view_of(name, name_len))};
  if (name_len > kTimerNameBytesMax)
    return too_large("the name of a timer has", name_len, kTimerNameBytesMax);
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

Status Transaction::cancel_timer(const char* name, size_t name_len) {
  RCS_TRY(check_writable());
  unschedule(&tables_, {store::TaskKind::timer, std::string(view_of(name, name_len))});
  return check_size();
}

Status Transaction::push(uint64_t session, const void* data, size_t len) {
  RCS_TRY(check_writable());
  const std::vector<SessionNum>& full = batch_.full_sessions;
  if (std::binary_search(full.begin(), full.end(), SessionNum(session)))
    return {RAFTCS_ERR_BUSY, {}};
  pushes_.push_back({SessionNum(session), Bytes::copy(view_of(data, len))});
  push_bytes_ += kPushHeadBytes + len;
  return check_size();
}

// --- results ------------------------------------------------------------------------------------

Status Transaction::reply(const void* value, size_t len) {
  if (app_code_ != 0) return Status::ok();
  std::string canonical;
  if (const Status valid = canonicalize(method_.result, view_of(value, len), &canonical); !valid)
    return valid.with_context("its result");
  reply_ = std::move(canonical);
  has_replied_ = true;
  return check_size();
}

Status Transaction::refuse(int32_t code, const char* text, size_t text_len) {
  if (code < 1 || code > kRefusalCodeMax)
    return {RAFTCS_ERR_INVALID_ARGUMENT, "the code of a refusal must be from 1 to 999999"};
  reply_ = message_of(view_of(text, text_len), kRefusalBytesMax);
  app_code_ = code;
  return Status::ok();
}

Status Transaction::fail(const char* reason, size_t reason_len) {
  if (failure_.empty()) failure_ = view_of(reason, reason_len);
  if (failure_.empty()) failure_ = "it gave no reason";
  return Status::ok();
}

}  // namespace raftcs::tables
