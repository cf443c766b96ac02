// call.cpp: prepared calls (raftcs_call.h).
//
// The status of a call is that of its result, which each invocation or completion replaces. An
// error in preparing it stays until raftcs_call_begin succeeds. An error in its arguments also
// becomes the status, and stops it from being sent until a reset, but says nothing about the
// operations that are in flight already.
#include "capi/call.hpp"

#include <algorithm>
#include <format>
#include <vector>

#include "capi/call_builtin.hpp"
#include "capi/declared_calls.hpp"
#include "capi/event.hpp"
#include "capi/guard.hpp"
#include "capi/handle.hpp"
#include "rsm/ops.hpp"
#include "tables/c_values/large_reply.hpp"
#include "tables/c_values/value_tree.hpp"
#include "tables/types/description_reader.hpp"

namespace values = raftcs::tables::values;

namespace raftcs::capi {

// Recognizes the event of another call, whose result could look like one of this call. A caller
// need not complete each operation, so only the latest are known, and any earlier one passes.
class SubmittedOps {
 public:
  // Call it before submitting, so that recording an operation cannot fail.
  void reserve() {
    constexpr size_t kKnownMin = 16'384;
    if (ids_.size() == 2 * kKnownMin) {
      forgotten_ = ids_[kKnownMin - 1];
      ids_.erase(ids_.begin(), ids_.begin() + kKnownMin);
    }
    if (ids_.size() == ids_.capacity()) ids_.reserve(2 * ids_.size() + 4);
  }
  void add(uint64_t op_id) { ids_.push_back(op_id); }
  bool may_have(uint64_t op_id) const {
    return op_id <= forgotten_ || std::binary_search(ids_.begin(), ids_.end(), op_id);
  }

 private:
  std::vector<uint64_t> ids_;  // they rise
  uint64_t forgotten_ = 0;
};

}  // namespace raftcs::capi

struct raftcs_call : raftcs::capi::Handle<0x6c6c616370736372> {  // "rcspcall"
  bool is_query() const { return signature.method.kind == raftcs::tables::Method::Kind::query; }
  const raftcs::Status& status() const { return result_pool.status(); }

  std::unique_ptr<raftcs::capi::CallTarget> target;  // null for a push
  std::string service, method;                       // a harness has no service name
  raftcs::Status preparation;
  raftcs::tables::Signature signature;
  std::string declaration;  // of the signature, by which the client adapts to other code
  const raftcs::capi::builtin::Operation* builtin = nullptr;  // null for a typed service
  raftcs::tables::Type argument_type;
  values::Pool result_pool;
  values::Pool argument_pool{[this](const raftcs::Status& why) { result_pool.fail(why); }};
  values::Value* arguments = argument_pool.unusable();
  values::Value* result = result_pool.unusable();
  raftcs::capi::SubmittedOps submitted;
  std::optional<raftcs::Status> watch_start;  // of the latest raftcs_call_watch
  raftcs::capi::Reply reply;                  // without its status and data, which the result has
};

namespace raftcs::capi {
namespace {

using tables::In;
using Access = values::Root::Access;

constexpr int32_t kResultNotOfItsType = 1'000'003;

Status with_text(Status status) {
  if (status.is_ok() || !status.text().empty()) return status;
  return {status.code(), raftcs_status_text(status.code())};
}

void fail_preparation(raftcs_call* call, const Status& why) {
  call->preparation = with_text(why);
  call->argument_pool.fail(call->preparation);
  call->reply.outcome = RAFTCS_OUTCOME_NOT_APPLIED;
}

// The labels of the roots are short, because the caller knows which call has failed.
Status make_roots(raftcs_call* call, Access of_arguments) {
  tables::Method& method = call->signature.method;
  call->argument_type = values::record_of(std::move(method.arguments));
  values::Value* const arguments = call->argument_pool.make_root(
      &call->argument_type, std::make_unique<values::Root>(method.name.c_str(), of_arguments));
  RCS_TRY(values::initialize(arguments));
  // Nothing fails after this, so the caller gets no handle whose type a further attempt replaces.
  call->result = call->result_pool.make_root(
      &method.result, std::make_unique<values::Root>("result", Access::read_only));
  call->arguments = arguments;
  return Status::ok();
}

Result<tables::Signature> signature_in(const Reply& description, std::string_view method) {
  const bool has_result = description.status.is_ok() && description.app_code == 0;
  return tables::read_signature(has_result ? description.data.view() : "", method);
}

// Even a command gets the signature of the code that answers queries. On an embedded node that is
// the program's own code, whose names the program uses. DeclaredCalls adapts it to the leader's.
Result<tables::Signature> find_signature(raftcs_call* call, Description& description) {
  RCS_ASSIGN(operation, builtin::find_operation(call->service, call->method, description.reply));
  call->builtin = operation;
  if (operation != nullptr) {
    RCS_ASSIGN(declared, builtin::method_of(*operation));
    return tables::Signature{.method = std::move(declared)};
  }
  auto own = signature_in(description.reply, call->method);
  if (own || own.status().code() != RAFTCS_ERR_NOT_FOUND || description.is_stale) return own;
  const Reply of_leader = call->target->invoke({.is_query = true,
                                                .payload = tables::kDescribeQuery,
                                                .declaration = DeclaredCalls::kOfCommands});
  description.is_stale = of_leader.is_retriable;  // the leader may have the method
  auto leaders = signature_in(of_leader, call->method);
  if (leaders && leaders->method.kind == tables::Method::Kind::command) return leaders;
  return own;
}

Status preparation_error(raftcs_call* call, const Description& description, const Status& why) {
  call->reply.is_retriable = description.reply.is_retriable ||
                             (description.is_stale && why.code() == RAFTCS_ERR_NOT_FOUND);
  if (!call->reply.is_retriable) return why;
  return with_text(why).with_context(
      "preparing the call failed, so call raftcs_call_begin or prepare a new one");
}

Status describe(raftcs_call* call) {
  Description description = call->target->describe();
  if (const Status& asked = description.reply.status; !asked.is_ok())
    return preparation_error(call, description, asked);
  auto signature = find_signature(call, description);
  if (!signature) {
    const std::string subject =
        call->service.empty() ? "the service " : std::format("service '{}' ", call->service);
    return preparation_error(call, description,
                             {signature.status().code(), subject + signature.status().text()});
  }
  call->signature = std::move(*signature);
  call->declaration.clear();
  const tables::Method& described = call->signature.method;
  if (call->signature.applies_defaults)
    call->declaration = (call->is_query() ? "query " : "command ") + described.name + "(" +
                        text_of(described.arguments, tables::Detail::stored) + ") -> " +
                        text_of(described.result, tables::Detail::stored);
  return make_roots(call, Access::writable);
}

Status read_push(raftcs_call* call, const char* declaration, std::string_view push) {
  RCS_ASSIGN(message, tables::parse_message(declaration != nullptr ? declaration : ""));
  call->signature.method = std::move(message);
  RCS_TRY(make_roots(call, Access::read_only));
  const std::string& name = call->signature.method.name;
  In in(push);
  const uint32_t count = in.array();
  if (count == 0 || in.text() != name)
    return {RAFTCS_ERR_NOT_FOUND, "the push is not named '" + name + "'"};
  const std::vector<tables::Field>& fields = call->argument_type.fields;
  std::string packed;
  tables::Out out(&packed);
  out.map(fields.size());
  for (size_t i = 0; i < fields.size(); ++i) {
    out.text(fields[i].name);
    const bool is_given = i + 1 < count;
    const Status fits = is_given             ? tables::canonicalize(fields[i].type, &in, &out)
                        : fields[i].fallback ? Status::ok()
                                             : Status(RAFTCS_ERR_MALFORMED, "it is missing");
    if (!fits.is_ok())
      return {RAFTCS_ERR_MALFORMED, "the push '" + name + "' does not match its declaration: " +
                                        fields[i].name + ": " + fits.text()};
    if (!is_given) out.raw(*fields[i].fallback);
  }
  return values::LargeReply::load(call->arguments, Bytes::borrow(packed.data(), packed.size()));
}

template <class Prepare>
raftcs_call_t* new_call(const Prepare& prepare) noexcept {
  std::unique_ptr<raftcs_call> call;
  const raftcs_status_t made = guard([&] {
    call = std::make_unique<raftcs_call>();
    if (const Status status = prepare(call.get()); !status.is_ok())
      fail_preparation(call.get(), status);
    return RAFTCS_OK;
  });
  return made == RAFTCS_OK ? call.release() : nullptr;
}

// The call stays failed if memory runs out.
void prepare_again(raftcs_call* call) {
  call->reply = {};
  call->argument_pool.clear_failure();
  call->result_pool.clear_failure();
  const raftcs_status_t code = guard([&] {
    if (const Status status = describe(call); !status.is_ok())
      fail_preparation(call, status);
    else
      call->preparation = status;
    return RAFTCS_OK;
  });
  if (code != RAFTCS_OK) fail_preparation(call, {code, "out of memory"});  // needs no memory
}

// Requires: the call is prepared.
void clear_root(values::Value* root) {
  root->pool->expire_parts(root);
  root->pool->expire_loans(root);
  root->pool->store(root, {});
  if (root->pool->large_reply) root->pool->large_reply->clear();
  root->presence = values::Value::Presence::unset;
  root->pool->clear_failure();
}

// The event's own status says only whether the service has answered.
Status status_of(const std::string& method, const Reply& reply) {
  if (!reply.status.is_ok()) return with_text(reply.status);
  if (reply.app_code == kResultNotOfItsType) return {RAFTCS_ERR_MALFORMED, reply.data.str()};
  if (reply.app_code == rsm::kNoSuchMethod || reply.app_code == rsm::kWrongArguments)
    return {RAFTCS_ERR_APPLY_REJECTED,
            reply.data.str() + ". If the service has changed, prepare '" + method + "' again"};
  if (reply.app_code != 0) return with_text({RAFTCS_ERR_APPLY_REJECTED, reply.data.str()});
  if (!reply.data.empty()) return Status::ok();
  return {RAFTCS_ERR_MALFORMED, "the method ran, but its reply is empty"};
}

Status load_result(raftcs_call* call, const Reply& reply) {
  RCS_TRY(status_of(call->signature.method.name, reply));
  return values::LargeReply::load(call->result, reply.data);
}

// The outcome is recorded first, so that it is right even if memory runs out here.
void take_reply(raftcs_call* call, const Reply& reply) {
  call->reply = {.outcome = reply.outcome,
                 .app_code = reply.app_code == kResultNotOfItsType ? 0 : reply.app_code,
                 .is_retriable = reply.is_retriable,
                 .index = reply.index};
  if (call->builtin == nullptr) return call->result_pool.fail(load_result(call, reply));
  const Reply typed = builtin::typed_reply(*call->builtin, call->signature.method.result, reply);
  call->result_pool.fail(load_result(call, typed));
}

// Runs a step that replaces the result. `step` must not use strings of the old one.
template <class Step>
raftcs_status_t with_new_result(raftcs_call_t* call, const Step& step) noexcept {
  if (call == nullptr) return RAFTCS_ERR_NO_MEMORY;
  if (const raftcs_status_t bad = check_handle(call)) return bad;
  if (!call->preparation.is_ok()) {
    call->reply.is_retriable = false;  // preparing again may succeed, but this step never will
    return call->preparation.code();
  }
  const raftcs_status_t code = guard([&] {
    call->reply = {.outcome = RAFTCS_OUTCOME_NOT_APPLIED};
    step();
    return RAFTCS_OK;
  });
  call->result_pool.fail({code, "out of memory"});  // fits into the string itself
  return call->status().code();
}

Result<std::string> payload_of(raftcs_call* call) {
  if (call->target == nullptr) return {RAFTCS_ERR_BAD_STATE, "a push cannot be invoked"};
  RCS_TRY(call->argument_pool.status());
  std::string payload;
  RCS_TRY(values::encode_call(call->signature, call->arguments, &payload));
  if (call->builtin != nullptr) return builtin::native_request(*call->builtin, payload);
  return payload;
}

// The options may point to a string of the arguments or of the last result, such as an idempotency
// key, so those expire only after `send` has copied them.
template <class Send>
raftcs_status_t send_call(raftcs_call_t* call, const raftcs_call_options_t* options,
                          const Send& send) noexcept {
  return with_new_result(call, [&] {
    const Result<std::string> payload = payload_of(call);
    const std::optional<Reply> reply = payload ? send({.is_query = call->is_query(),
                                                       .payload = *payload,
                                                       .options = options,
                                                       .declaration = call->declaration.c_str()})
                                               : Reply::not_sent(payload.status());
    call->reply.outcome = reply ? reply->outcome : RAFTCS_OUTCOME_NONE;
    clear_root(call->result);
    if (call->target != nullptr) call->argument_pool.expire_loans(call->arguments);
    if (reply) take_reply(call, *reply);
  });
}

// `post` gives the number of its operation. There is a reply only if it fails.
template <class Post>
std::optional<Reply> submit_operation(raftcs_call* call, uint64_t* out_op_id, const Post& post) {
  uint64_t op_id = 0;
  call->submitted.reserve();
  if (const Status posted = post(&op_id); !posted.is_ok()) return Reply::not_sent(posted);
  call->submitted.add(op_id);
  if (out_op_id != nullptr) *out_op_id = op_id;
  return std::nullopt;
}

std::optional<Reply> start_watch(raftcs_call* call, const Request& request) {
  if (!request.is_query)
    return Reply::not_sent(
        {RAFTCS_ERR_INVALID_ARGUMENT,
         "'" + call->signature.method.name + "' is a command; only a query can be watched"});
  const Status started = call->target->watch(request);
  return started.is_ok() ? std::nullopt : std::optional(Reply::not_sent(started));
}

Status check_watch_step(const raftcs_call& call, int64_t timeout_ms) {
  if (!call.watch_start)
    return {RAFTCS_ERR_BAD_STATE, "the call has no watch; start one with raftcs_call_watch"};
  if (timeout_ms == 0 || timeout_ms < -1)
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "the timeout of a step must allow for a round trip, or be -1 for no limit"};
  return *call.watch_start;
}

template <class Step>
raftcs_status_t step_watch(raftcs_call_t* call, int64_t timeout_ms, const Step& step) noexcept {
  return with_new_result(call, [&] {
    clear_root(call->result);
    const Status ready = check_watch_step(*call, timeout_ms);
    const std::optional<Reply> reply = ready.is_ok() ? step() : Reply::not_sent(ready);
    call->reply.outcome = RAFTCS_OUTCOME_NONE;
    if (reply) take_reply(call, *reply);
  });
}

}  // namespace

Reply Reply::not_sent(Status why) {
  const bool is_retriable = raftcs_status_is_retriable(why.code()) != 0;
  return {.status = std::move(why),
          .outcome = RAFTCS_OUTCOME_NOT_APPLIED,
          .is_retriable = is_retriable};
}

raftcs_call_t* prepare_call(
    const char* service, const char* method,
    const std::function<Result<std::unique_ptr<CallTarget>>()>& make_target) noexcept {
  return new_call([&](raftcs_call* call) -> Status {
    RCS_ASSIGN(target, make_target());
    if (method == nullptr) return {RAFTCS_ERR_INVALID_ARGUMENT, "the name of the method is NULL"};
    call->service = service != nullptr ? service : "";
    call->method = method;
    call->target = std::move(target);
    return describe(call);
  });
}

}  // namespace raftcs::capi

raftcs_call_t* raftcs_call_from_push(const char* declaration, const void* data, size_t len) {
  return raftcs::capi::new_call([&](raftcs_call* call) {
    return raftcs::capi::read_push(call, declaration,
                                   {static_cast<const char*>(data), data != nullptr ? len : 0});
  });
}

void raftcs_call_destroy(raftcs_call_t* call) {
  if (!raftcs::capi::is_handle(call)) return;
  if (call->pid == raftcs::sys::process_id())
    delete call;
  else
    call->magic = raftcs::capi::kDeadMagic;  // its client's thread and locks are the parent's
}

void raftcs_call_reset(raftcs_call_t* call) {
  raftcs_call_unwatch(call);
  raftcs::capi::with_new_result(call, [&] {
    call->reply = {};
    raftcs::capi::clear_root(call->result);
    raftcs::capi::clear_root(call->arguments);
    call->argument_pool.fail(values::initialize(call->arguments));
  });
}

raftcs_status_t raftcs_call_begin(raftcs_call_t* call) {
  if (call == nullptr) return RAFTCS_ERR_NO_MEMORY;
  if (const raftcs_status_t bad = raftcs::capi::check_handle(call)) return bad;
  raftcs_call_reset(call);
  if (!call->preparation.is_ok() && call->target != nullptr) raftcs::capi::prepare_again(call);
  return call->status().code();
}

raftcs_status_t raftcs_call_invoke(raftcs_call_t* call, const raftcs_call_options_t* options) {
  return raftcs::capi::send_call(call, options, [&](const raftcs::capi::Request& request) {
    return std::optional(call->target->invoke(request));
  });
}

raftcs_status_t raftcs_call_submit(raftcs_call_t* call, uint64_t tag,
                                   const raftcs_call_options_t* options, uint64_t* out_op_id) {
  return raftcs::capi::send_call(call, options, [&](const raftcs::capi::Request& request) {
    return raftcs::capi::submit_operation(call, out_op_id, [&](uint64_t* op_id) {
      return call->target->submit(request, tag, op_id);
    });
  });
}

raftcs_status_t raftcs_call_complete(raftcs_call_t* call, const raftcs_event_t* event) {
  using raftcs::capi::Reply;
  return raftcs::capi::with_new_result(call, [&] {
    call->reply.outcome = RAFTCS_OUTCOME_UNKNOWN;
    raftcs::capi::clear_root(call->result);
    const int32_t kind = call->is_query() ? RAFTCS_EVENT_QUERY_REPLY : RAFTCS_EVENT_REPLY;
    if (raftcs::capi::is_handle(event) && event->kind == kind &&
        call->submitted.may_have(event->op_id))
      return raftcs::capi::take_reply(call, Reply::from_event(*event));
    call->reply.outcome = RAFTCS_OUTCOME_NONE;
    call->result_pool.fail(
        {RAFTCS_ERR_INVALID_ARGUMENT,
         "the event is not a reply to this call of '" + call->signature.method.name + "'"});
  });
}

raftcs_status_t raftcs_call_watch(raftcs_call_t* call, const raftcs_call_options_t* options) {
  raftcs_call_unwatch(call);
  const raftcs_status_t code =
      raftcs::capi::send_call(call, options, [&](const raftcs::capi::Request& request) {
        return raftcs::capi::start_watch(call, request);
      });
  if (raftcs::capi::is_handle(call))
    raftcs::capi::guard_void([&] { call->watch_start = call->status(); });
  return code;
}

raftcs_status_t raftcs_call_next(raftcs_call_t* call, int64_t timeout_ms) {
  return raftcs::capi::step_watch(call, timeout_ms, [&] { return call->target->next(timeout_ms); });
}

raftcs_status_t raftcs_call_submit_next(raftcs_call_t* call, uint64_t tag, int64_t timeout_ms,
                                        uint64_t* out_op_id) {
  return raftcs::capi::step_watch(call, timeout_ms, [&] {
    return raftcs::capi::submit_operation(call, out_op_id, [&](uint64_t* op_id) {
      return call->target->submit_next(tag, timeout_ms, op_id);
    });
  });
}

void raftcs_call_unwatch(raftcs_call_t* call) {
  if (raftcs::capi::is_handle(call) && call->target != nullptr) call->target->unwatch();
}

raftcs_value_t* raftcs_call_arguments(raftcs_call_t* call) {
  return raftcs::capi::is_handle(call) ? handle_of(call->arguments) : nullptr;
}

raftcs_value_t* raftcs_call_result(raftcs_call_t* call) {
  return raftcs::capi::is_handle(call) ? handle_of(call->result) : nullptr;
}

raftcs_status_t raftcs_call_status(const raftcs_call_t* call) {
  if (call == nullptr) return RAFTCS_ERR_NO_MEMORY;
  return raftcs::capi::is_handle(call) ? call->status().code() : RAFTCS_ERR_BAD_HANDLE;
}

const char* raftcs_call_text(const raftcs_call_t* call) {
  if (raftcs::capi::is_handle(call)) return call->status().text().c_str();
  return raftcs_status_text(raftcs_call_status(call));
}

int32_t raftcs_call_app_code(const raftcs_call_t* call) {
  return raftcs::capi::is_handle(call) ? call->reply.app_code : 0;
}

int32_t raftcs_call_outcome(const raftcs_call_t* call) {
  return raftcs::capi::is_handle(call) ? call->reply.outcome : RAFTCS_OUTCOME_NOT_APPLIED;
}

int32_t raftcs_call_is_retriable(const raftcs_call_t* call) {
  return raftcs::capi::is_handle(call) && call->reply.is_retriable ? 1 : 0;
}

uint64_t raftcs_call_index(const raftcs_call_t* call) {
  return raftcs::capi::is_handle(call) ? call->reply.index : 0;
}
