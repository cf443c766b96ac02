// scheduled_calls.cpp: see scheduled_calls.hpp.
//
// A stored call has these MessagePack values: the task's name, and then either the signature and
// the array of arguments, or the cluster time at which a periodic run was due.
#include "tables/rows/scheduled_calls.hpp"

#include "base/mutant.hpp"
#include "tables/types/arguments.hpp"
#include "tables/types/translation.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kWaitingTimersPerStep = 256;

struct StoredCall {
  explicit StoredCall(std::string_view stored) {
    if (stored.empty()) return;
    In in(stored);
    task = in.text();
    In second(in.value());
    if (in->at_end()) {
      due_ms = second->read_int("", 0, kAbandonedDeadlineMs);
    } else {
      signature = second.text();
      arguments = in.rest();
    }
  }

  std::string_view task, signature, arguments;
  std::optional<int64_t> due_ms;
};

Status no_such_task(std::string_view name) {
  return {RAFTCS_ERR_INVALID_ARGUMENT, "the code declares no task " + quoted_name(name)};
}

// As a node adapts the call of a client that has another declaration.
Status adapt_stored_arguments(const Method& method, const StoredCall& call, Out* out) {
  RCS_ASSIGN(scheduled, parse_client_method(call.signature));
  if (std::string change = changed_meaning(scheduled, method); !change.empty())
    return {RAFTCS_ERR_INVALID_ARGUMENT, std::move(change)};
  In given(call.arguments);
  const size_t count = given.array();
  std::string plain;
  Out(&plain).array(1 + count).text(call.task).raw(given.rest());
  const std::string declared = with_declaration(plain, call.signature);
  In in(declared);
  const size_t elements = in.array();
  in.text();
  return read_arguments(method, &in, elements - 1, out);
}

std::optional<store::Row> first_waiting_timer(const store::Tree& applied, const std::string& from) {
  const auto row = applied.first_from(std::max(from, due_prefix(kWaitsForCode)));
  return row && row->key.starts_with(store::key_in(store::Space::due)) ? row : std::nullopt;
}

void shift_timer_clock(Overlay* tables, std::string_view key, int32_t by) {
  std::optional<Task> timer = take_task(tables, key);
  if (!timer) return;
  timer->attempts = 0;
  schedule(tables, *timer, key[store::kSpaceBytes] + by, deadline_in(key));
}

Bytes committed_writes(Overlay* rows) {
  ByteWriter writes;
  rows->commit(&writes);
  return writes.take_bytes();
}

}  // namespace

Result<std::string> store_call(const Definition& code, std::string_view call) {
  In in(call);
  const size_t count = in.array();
  const std::string_view name = in.text();
  const Method* method = code.find(Method::Kind::task, name);
  if (method == nullptr || count == 0) return no_such_task(name);
  std::string all, stored;
  Out out(&all);
  RCS_TRY(read_arguments(*method, &in, count - 1, &out)
              .with_context("it schedules task '" + method->name + "' with wrong arguments"));
  // Trailing arguments that were omitted stay so, because earlier code may lack them.
  In checked(all);
  const size_t given = std::min<size_t>(count - 1, checked.array());
  Out kept(&stored);
  kept.text(name).text(method->task_signature).array(given);
  for (size_t i = 0; i < given; ++i) kept.raw(checked.value());
  return stored;
}

std::string_view task_name_in(std::string_view stored) { return In(stored).text(); }

Result<const Method*> match_call(const Definition& code, std::string_view stored, Out* arguments) {
  const StoredCall call(stored);
  const Method* method = code.find(Method::Kind::task, call.task);
  if (method == nullptr || (call.due_ms && method->period_ms == 0)) return no_such_task(call.task);
  std::string unused;
  Out discarded(&unused);
  if (call.signature == method->task_signature) {
    if (arguments == nullptr) return method;
    In in(call.arguments);  // an import can bring any bytes
    const size_t count = in.array();
    RCS_TRY(read_arguments(*method, &in, count, arguments));
  } else if (call.due_ms) {
    In none{std::string_view()};
    RCS_TRY(read_arguments(*method, &none, 0, arguments != nullptr ? arguments : &discarded));
  } else {
    RCS_TRY(adapt_stored_arguments(*method, call, arguments != nullptr ? arguments : &discarded));
  }
  return method;
}

std::optional<int64_t> next_period_ms(const Method& method, std::string_view stored,
                                      int64_t cluster_ms) {
  if (method.period_ms == 0) return std::nullopt;
  const std::optional<int64_t> due_ms = StoredCall(stored).due_ms;
  if (!due_ms) return std::nullopt;
  return cluster_ms + method.period_ms -
         std::max<int64_t>(cluster_ms - *due_ms, 0) % method.period_ms;
}

void schedule_period(Overlay* tables, const Method& method, int64_t deadline_ms) {
  Task timer{.name = std::string(kPeriodicPrefix) + method.name};
  Out(&timer.call).text(method.name).integer(deadline_ms);
  schedule(tables, timer, RAFTCS_TIMER_AFTER, deadline_ms);
}

bool is_periodic_call(std::string_view stored) { return StoredCall(stored).due_ms.has_value(); }

bool is_periodic_timer(const store::Tree& applied, std::string_view key) {
  const std::optional<std::string_view> place = applied.get(key);
  return place && is_periodic_call(applied.get(due_key_of({key, *place})).value_or(""));
}

Bytes follow_periodic_tasks(const store::Tree& applied, const Definition& code,
                            int64_t cluster_ms) {
  Overlay rows;
  rows.rebase(applied, 0);
  const std::string prefix = task_prefix(store::TaskKind::timer).append(kPeriodicPrefix);
  // A failed run is already due, and its warning must end with the task.
  visit_prefix(applied, prefix, [&](const store::Row& row) {
    const Method* method = code.find(Method::Kind::task, row.key.substr(prefix.size()));
    const Task timer = scheduled_task_of(row);
    if ((method == nullptr || method->period_ms == 0) && is_periodic_timer(applied, row.key) &&
        (timer.attempts != 0 || RCS_MUTANT("T5-period")))
      unschedule(&rows, timer);
    return true;
  });
  for (const Method& method : code.methods) {
    if (method.period_ms == 0) continue;
    const std::string key = prefix + method.name;
    const std::optional<std::string_view> place = applied.get(key);
    if (!place || !is_periodic_timer(applied, key))
      schedule_period(&rows, method, cluster_ms);
    else if (scheduled_task_of({key, *place}).attempts == 0 &&
             timer_of({key, *place}).deadline_ms > cluster_ms + method.period_ms)  // it is shorter
      schedule_period(&rows, method, cluster_ms + method.period_ms);
  }
  return committed_writes(&rows);
}

bool can_take_call(const Definition& code, std::string_view stored) {
  return stored.empty() || match_call(code, stored, nullptr).is_ok();
}

bool can_take_timer(const store::Tree& applied, const Definition& code, std::string_view key) {
  return can_take_call(code, applied.get(key).value_or(""));
}

void set_timer_aside(Overlay* tables, std::string_view key) {
  if (is_periodic_call(tables->get(key).value_or("")))
    take_task(tables, key);
  else
    shift_timer_clock(tables, key, kWaitsForCode);
}

Bytes resume_waiting_timers(const store::Tree& applied, const Definition& code, uint64_t bytes_max,
                            std::optional<std::string>* from) {
  Overlay rows;
  rows.rebase(applied, 0);
  uint64_t read_bytes = 0;
  for (size_t left = kWaitingTimersPerStep;
       left > 0 && from->has_value() && read_bytes + rows.written_bytes() < bytes_max; --left) {
    const std::optional<store::Row> row = first_waiting_timer(applied, **from);
    from->reset();
    if (!row) break;
    *from = std::string(row->key) + '\0';
    read_bytes += row->value.size();
    if (match_call(code, row->value, nullptr)) shift_timer_clock(&rows, row->key, -kWaitsForCode);
  }
  return committed_writes(&rows);
}

bool has_waiting_timers(const store::Tree& applied) {
  return first_waiting_timer(applied, {}).has_value();
}

std::string describe_waiting_timer(const store::Tree& applied) {
  const std::optional<store::Row> row = first_waiting_timer(applied, {});
  if (!row) return {};
  return "task " + quoted_name(task_name_in(row->value)) +
         " is due, and waits for code that declares it with fitting arguments";
}

}  // namespace raftcs::tables
