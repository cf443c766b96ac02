// runtime.cpp: see runtime.hpp.
#include "tables/worker/runtime.hpp"

#include "base/mutant.hpp"
#include "tables/rows/deferred_hooks.hpp"
#include "tables/rows/growth_meter.hpp"
#include "tables/rows/scheduled_calls.hpp"
#include "tables/schema/schema.hpp"
#include "tables/types/arguments.hpp"
#include "tables/types/description.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kExpectedWriteBytesMax = 4096;
// A batch of queries ends here, so that the node sends these replies while the next ones are made.
constexpr uint64_t kQueryResultBytesMax = 128 << 10;
constexpr size_t kLoggedRefusalBytesMax = 2000;
constexpr char kSharedSessionReason[] =
    "ctx.session cannot be read, because the users of a gateway share it. Identify the user by "
    "ctx.user, or declare a session hook, so that each token gets a session of its own";
constexpr char kUnknownSessionReason[] =
    "ctx.session cannot be read, because this query runs outside of its session, as on a follower. "
    "Identify the user by ctx.user, make the method a command, or use a client that reads at the "
    "leader";

Method::Kind method_for(store::TaskKind kind) {
  if (kind == store::TaskKind::timer) return Method::Kind::timer;
  return kind == store::TaskKind::session_start ? Method::Kind::session_start
                                                : Method::Kind::session_end;
}

Result<const Method*> method_of_task(const Definition& code, const Task& task, Out* arguments) {
  if (!task.call.empty()) return match_call(code, task.call, arguments);
  task.kind == store::TaskKind::timer ? arguments->array(1).text(task.name) : arguments->array(0);
  if (const Method* method = code.find(method_for(task.kind))) return method;
  return Status(RAFTCS_ERR_BAD_STATE, "the deployed code has no method for timers");
}

}  // namespace

Runtime::Runtime(std::string type_id, const raftcs_table_service_t& service)
    : type_id_(std::move(type_id)),
      service_(service),
      definition_(parse_definition(definition_text(service)).value()) {}

// Tables and fields that are not registered yet read as empty and as their defaults.
void Runtime::bind_schema() {
  buffers_.writer.indexes.load(tables_);
  const std::string_view schema = tables_.get(store::kSchemaKey).value_or("");
  if (schema_ == schema) return;
  schema_ = schema;
  binding_ = bind(schema, &definition_).status();
  // Active code has no hazards. Other code may still get queries, and must not answer them wrongly.
  if (binding_.is_ok() && !definition_.hazards.empty())
    binding_ = {RAFTCS_ERR_VERSION_MISMATCH,
                "this member's code would misread the tables: " + definition_.hazards[0]};
}

std::vector<CallResult> Runtime::run(const Batch& batch, const store::Tree& applied,
                                     const std::function<bool(size_t)>& may_start, Lease* lease) {
  deadline_ = {.lease = lease};
  if (batch.first_number <= batch.head + 1) tables_.clear();
  tables_.rebase(applied, batch.head);
  bind_schema();
  allowance_ = batch.allowance;
  std::vector<CallResult> results;
  results.reserve(batch.calls.size());
  uint64_t bytes = 0;
  ByteWriter writes(expected_write_bytes_ * batch.calls.size());  // one block for all calls
  std::vector<size_t> ends;
  ends.reserve(batch.calls.size());
  for (size_t i = 0;
       i < batch.calls.size() && bytes + writes.size() < kResultBytesMax && may_start(i); ++i) {
    const Call& call = batch.calls[i];
    const uint64_t number = call.kind == Call::Kind::query ? 0 : batch.first_number + i;
    tables_.begin(number);
    if (call.is_watched) tables_.record_reads();
    CallResult result = call.kind == Call::Kind::task ? run_task(batch, call, number)
                                                      : run_call(batch, call, number);
    if (has_lost_tables()) return {};
    if (call.is_watched) result.reads = tables_.take_reads();
    result.growth_bytes = tables_.growth_bytes();
    const bool may_be_withheld =
        result.has_failed ? result.awaits_index : result.growth_bytes > allowance_.reserved_bytes;
    allowance_.spend(result.growth_bytes);
    tables_.commit(&writes);
    ends.push_back(writes.size());
    bytes += result.bytes() + result.note.size() + result.reads.size();
    results.push_back(std::move(result));
    if (may_be_withheld || (call.kind == Call::Kind::query && bytes >= kQueryResultBytesMax)) break;
  }
  if (!results.empty())
    expected_write_bytes_ =
        std::min(writes.size() / results.size() * 5 / 4, kExpectedWriteBytesMax);
  const Bytes block = writes.take_bytes();
  for (size_t i = 0, begin = 0; i < results.size(); begin = ends[i++])
    if (ends[i] != begin) results[i].writes = block.slice(begin, ends[i] - begin);
  return results;
}

CallResult Runtime::run_query(const Batch& batch, const store::Tree& applied, const Call& call,
                              CallDeadline deadline) {
  tables_.rebase(applied, batch.head);
  if (query_head_ != batch.head) bind_schema();
  query_head_ = batch.head;
  deadline_ = deadline;
  return run_call(batch, call, 0);
}

CallResult Runtime::run_call(const Batch& batch, const Call& call, uint64_t number) {
  if (call.kind == Call::Kind::duplicate) return {};
  const bool is_query = call.kind == Call::Kind::query;
  In in(call.payload.view());
  size_t count = in.array();
  const std::string_view name = in.text();
  const auto failed = [&name](const Bytes& reason) {
    return failed_call("method '" + std::string(name) + "' failed: " + reason.str());
  };
  if (!call.failure.empty()) return failed(call.failure);
  if (is_query && name == "$methods" && count == 1 && in->at_end())
    return {.reply = Bytes::adopt(describe(definition_, type_id_, batch.cluster_level))};
  const Method* method =
      definition_.find(is_query ? Method::Kind::query : Method::Kind::command, name);
  if (method == nullptr || count == 0)
    return {.app_code = kNoSuchMethod, .reply = Bytes::copy("no such method")};
  if (count > 1 && take_digest(definition_, *method, batch.cluster_level, &in)) --count;
  argument_array_.clear();
  Out arguments(&argument_array_);
  if (const Status read = read_arguments(*method, &in, count - 1, &arguments); !read.is_ok())
    return {.app_code = kWrongArguments,
            .reply = Bytes::adopt("wrong arguments: " + read.text() + "; expected " + method->name +
                                  "(" + text_of(method->arguments) + ")")};
  CallResult result =
      invoke(batch, *method, number, call.session.value, call.caller.str(), call.user.str());
  if (result.has_failed) result.reply = failed(result.reply).reply;
  if (!result.has_failed && !result.note.empty())
    result.note = Bytes::adopt("method '" + method->name + "': " + result.note.str());
  return result;
}

CallResult Runtime::run_task(const Batch& batch, const Call& call, uint64_t number) {
  const auto take = [&] {
    std::optional<Task> taken = take_task(&tables_, call.payload.view());
    if (!taken || taken->kind == store::TaskKind::timer) return taken;
    const bool is_start = taken->kind == store::TaskKind::session_start;
    const bool began_earlier = is_start && call.payload.view().starts_with(kResumedHookPrefix);
    if (definition_.find(Method::Kind::session_end) == nullptr && !began_earlier)
      note_hook_without_end(&tables_, *taken);
    if (!is_start)
      discard_deferred_start(&tables_, taken->session);
    else if (definition_.find(Method::Kind::session_start) == nullptr &&
             batch.cluster_level >= kLevelDeferredStarts)
      defer_start_hook(&tables_, *taken);
    return taken;
  };
  const std::optional<Task> task = take();
  if (!task) return {};
  const bool is_timer = task->kind == store::TaskKind::timer;
  if (!is_timer && definition_.find(method_for(task->kind)) == nullptr) return {};
  argument_array_.clear();
  Out out(&argument_array_);
  const Result<const Method*> method = method_of_task(definition_, *task, &out);
  const int64_t next_ms =
      method ? next_period_ms(**method, task->call, batch.now.cluster_ms).value_or(INT64_MAX)
             : INT64_MAX;
  const bool is_periodic = next_ms != INT64_MAX;
  if (is_periodic) schedule_period(&tables_, **method, next_ms);
  CallResult result = !call.failure.empty() ? failed_call(call.failure.view())
                      : !method             ? failed_call(method.status().text())
                                            : invoke(batch, **method, number, task->session,
                                                     is_timer ? "" : task->name, {}, call.user);
  if (result.has_failed && !task->call.empty())
    result.reply =
        failed_call("task " + quoted_name(task_name_in(task->call)) + ": " + result.reply.str())
            .reply;
  if (has_lost_tables() || result.awaits_index) return result;
  if (!result.has_failed && !result.note.empty())
    result.note = Bytes::adopt(task->label() + ": " + result.note.str());
  if (!result.has_failed && result.app_code == 0) return result;
  tables_.roll_back();
  take();
  if (is_periodic && !result.has_failed) schedule_period(&tables_, **method, next_ms);
  if (!result.has_failed)
    return {.app_code = result.app_code,
            .note = Bytes::adopt(task->label() + " was refused with code " +
                                 std::to_string(result.app_code) +
                                 ", so it has no effect and is not retried: " +
                                 message_of(result.reply.view(), kLoggedRefusalBytesMax))};
  schedule_retry(&tables_, *task, result.reply.str(), batch.now.cluster_ms);
  if (tables_.growth_bytes() > allowance_.reserved_bytes)
    omit_further_reason(&tables_, store::key_in(store::Space::failures, task->id()));
  CallResult failed = failed_call(task->label() + " failed: " + result.reply.str());
  failed.note = std::move(result.note);
  return failed;
}

CallResult Runtime::invoke(const Batch& batch, const Method& method, uint64_t number,
                           uint64_t session, const std::string& caller, const std::string& user,
                           const Bytes& capabilities) {
  if (!binding_.is_ok()) return failed_call(binding_.text());
  In in(argument_array_);
  arguments_.resize(in.array());
  for (raftcs_packed_t& argument : arguments_) {
    const std::string_view value = in.value();
    argument = {value.data(), value.size()};
  }
  raftcs_txn_t txn{};
  txn.struct_size = sizeof txn;
  txn.method = static_cast<uint32_t>(&method - definition_.methods.data());
  txn.context = service_.context;
  txn.index = number;
  txn.unchecked_session = session;
  txn.now_ms = batch.now.cluster_ms;
  txn.caller = caller.c_str();
  txn.user = user.empty() ? txn.caller : user.c_str();
  if (!user.empty() && !definition_.has_hooks())
    txn.session_error = kSharedSessionReason;
  else if (method.kind == Method::Kind::query && session == 0)
    txn.session_error = kUnknownSessionReason;
  if (!capabilities.empty()) txn.capabilities = {capabilities.data(), capabilities.size()};
  txn.argument_count = arguments_.size();
  txn.arguments = arguments_.data();
  txn.argument_array = {argument_array_.data(), argument_array_.size()};
  buffers_.writer.indexes.begin(tables_, allowance_.room_bytes);
  CallResult result = MethodRun(definition_, method, batch, tables_, buffers_, deadline_)
                          .run(txn, service_.methods[txn.method].run);
  // Start hooks and updates have some room beyond the quota, so the evaluator decides on them.
  const bool fits = tables_.growth_bytes() <= allowance_.room_bytes ||
                    method.kind == Method::Kind::session_start || !tables_.adds_table_rows();
  if (!result.has_failed && result.app_code == 0 && !fits) result = failed_call(kOverQuotaReason);
  if (result.has_failed || (result.app_code != 0 && !RCS_MUTANT("T2"))) tables_.roll_back();
  return result;
}

}  // namespace raftcs::tables
