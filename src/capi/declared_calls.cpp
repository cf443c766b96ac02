// declared_calls.cpp: see declared_calls.hpp.
#include "capi/declared_calls.hpp"

#include <algorithm>
#include <cstring>
#include <new>

#include "raftcs.h"
#include "rsm/ops.hpp"
#include "tables/types/arguments.hpp"
#include "tables/types/description_reader.hpp"
#include "tables/types/translation.hpp"
#include "wire/command_name.hpp"

namespace raftcs::capi {

struct DeclaredCalls::KnownMethod {
  const std::string service, declaration;
  const Result<tables::Method> client;
  // The service adapts such calls to the code that runs them, so this is never out of date.
  bool sends_declaration = false;
  tables::Type service_result{};  // of the latest description, for its former names
  // Those of code that has refused even a call with its declaration, as release 0.10 does if the
  // call names an argument that the code lacks. Later calls omit such arguments at once.
  std::optional<std::vector<tables::Field>> strict_arguments{};
};

namespace {

constexpr size_t kKnownMethodsMax = 4096;

DeclaredCalls::Call description_query(DeclaredCalls::Call call, const std::string& service) {
  if (call.kind == DeclaredCalls::Call::Kind::submit) call.routing = client::Routing::to_leader;
  call.kind = DeclaredCalls::Call::Kind::query;
  call.service = service;
  if (call.watch) call.watch = std::make_shared<client::Watch>(call.watch->unstarted());
  call.payload = Bytes::borrow(tables::kDescribeQuery.data(), tables::kDescribeQuery.size());
  return call;
}

std::string declared_payload(const DeclaredCalls::KnownMethod& method, std::string_view call,
                             const std::optional<std::vector<tables::Field>>& service) {
  if (!service) return tables::with_declaration(call, method.declaration);
  return tables::with_declaration(tables::without_unknown_defaults(call, *method.client, *service),
                                  method.declaration);
}

Status check_call(const tables::Method& method, std::string_view payload) {
  tables::In in(payload);
  const size_t count = in.array();
  std::string arguments;
  tables::Out out(&arguments);
  if (count == 0 || in.text() != method.name)
    return {RAFTCS_ERR_MALFORMED, "the call is of another method"};
  return tables::read_arguments(method, &in, count - 1, &out);
}

Status translate_reply(const DeclaredCalls::KnownMethod& method, client::Event* reply) {
  RCS_ASSIGN(result, tables::translate_result(method.client->result, method.service_result,
                                              reply->data.view()));
  reply->data = Bytes::adopt(std::move(result));
  return Status::ok();
}

// A command keeps the outcome "applied".
void withhold_result(client::Event* reply) {
  reply->status = RAFTCS_ERR_MALFORMED;
  reply->data = {};
  if (reply->kind == client::EventKind::query_reply) reply->outcome = RAFTCS_OUTCOME_NONE;
}

void report_unreadable(client::Event* reply, const Status& why) {
  withhold_result(reply);
  reply->text =
      reply->kind == client::EventKind::reply ? "the command was applied" : "the query ran";
  reply->text += ", but its result cannot be read: " + why.text();
}

}  // namespace

size_t DeclaredCalls::MethodHash::operator()(const MethodKey& key) const {
  const std::hash<std::string_view> hash;
  return hash(key.first) ^ hash(key.second);
}

bool DeclaredCalls::describes_commands(std::string_view query, const char* declaration) {
  return query == tables::kDescribeQuery && declaration != nullptr &&
         std::string_view(declaration) == kOfCommands;
}

const char* DeclaredCalls::if_adaptable(const char* declaration) {
  if (declaration == nullptr) return nullptr;
  const bool is_adaptable = std::strpbrk(declaration, "{=") || std::strstr(declaration, " was ");
  return is_adaptable ? declaration : nullptr;
}

std::shared_ptr<DeclaredCalls::KnownMethod> DeclaredCalls::method_of(const Call& call,
                                                                     std::string_view declaration) {
  const std::string_view service(call.service.data(), wire::split_name(call.service).service_bytes);
  auto known = methods_.find({service, declaration});
  if (known == methods_.end()) {
    if (methods_.size() == kKnownMethodsMax) methods_.erase(methods_.begin());
    const std::shared_ptr<KnownMethod> made(new KnownMethod{
        std::string(service), std::string(declaration), tables::parse_client_method(declaration)});
    known = methods_.emplace(MethodKey(made->service, made->declaration), made).first;
  }
  return known->second->client ? known->second : nullptr;
}

bool DeclaredCalls::fits(const KnownMethod& method, int32_t app_code, std::string_view reply) {
  if (app_code != 0) return app_code != rsm::kWrongArguments;
  return !tables::lacks_fields(method.client->result, reply);
}

void DeclaredCalls::begin(Call* call, const Declared& declared) {
  const bool is_command = call->kind == Call::Kind::submit;
  auto method = declared.text != nullptr ? method_of(*call, declared.text) : nullptr;
  if (method == nullptr) {
    if (is_command) last_effective_ = call->op_id;
    return;
  }
  Operation op{std::move(method), *call, declared.is_blocking};
  if (call->watch) op.stage = Stage::resent;  // the code can change while it waits
  if (op.method->sends_declaration || call->watch ||
      (is_command && tables::omits_set_default(*op.method->client, call->payload.view()))) {
    std::string payload =
        declared_payload(*op.method, call->payload.view(), op.method->strict_arguments);
    op.has_declaration = payload.size() <= payload_bytes_max_;
    if (op.has_declaration) call->payload = Bytes::adopt(std::move(payload));
  }
  operations_.emplace(call->op_id, std::move(op));
  sent_commands_ += is_command;
  count_.store(operations_.size(), std::memory_order_relaxed);
}

void DeclaredCalls::forget(uint64_t op_id) {
  const auto found = operations_.find(op_id);
  if (found == operations_.end()) return;
  leave_stage(found->second);
  operations_.erase(found);
  count_.store(operations_.size(), std::memory_order_relaxed);
}

void DeclaredCalls::never_resend_through(uint64_t op_id) {
  final_through_ = std::max(final_through_, op_id);
}

void DeclaredCalls::leave_stage(const Operation& op) {
  if (op.is_command() && op.stage == Stage::sent) --sent_commands_;
  if (op.stage == Stage::refused) refused_commands_.erase(op.call.op_id);
}

void DeclaredCalls::enter_stage(Operation& op, Stage stage) {
  if (op.is_command() && stage == Stage::refused)
    refused_commands_.insert(op.call.op_id);
  else if (op.is_command())
    last_effective_ = std::max(last_effective_, op.call.op_id);
  leave_stage(op);
  op.stage = stage;
}

bool DeclaredCalls::finish(client::Event* event, Sender& sender) {
  const auto found = operations_.find(event->op_id);
  if (found == operations_.end()) return true;
  Operation& op = found->second;
  const bool is_reply = op.stage == Stage::sent || op.stage == Stage::resent;
  if (is_reply) op.held = std::move(*event);
  try {
    if (!(is_reply ? on_reply(op, sender) : on_description(op, *event, sender))) return false;
  } catch (const std::bad_alloc&) {
    if (op.held.app_code == 0) withhold_result(&op.held);
  }
  if (op.is_command() && op.stage == Stage::sent)
    last_effective_ = std::max(last_effective_, op.call.op_id);
  *event = std::move(op.held);
  forget(event->op_id);
  return true;
}

bool DeclaredCalls::on_reply(Operation& op, Sender& sender) {
  const KnownMethod& method = *op.method;
  if (op.held.status != RAFTCS_OK || fits(method, op.held.app_code, op.held.data.view()))
    return true;
  if (op.held.app_code != 0) {
    if (op.stage == Stage::resent) return true;
    enter_stage(op, Stage::refused);
    return !sender.send(description_query(op.call, method.service));
  }
  const Status translated = translate_reply(method, &op.held);
  if (translated.is_ok()) return true;
  enter_stage(op, Stage::unread);
  if (sender.send(description_query(op.call, method.service))) return false;
  report_unreadable(&op.held, translated);
  return true;
}

bool DeclaredCalls::on_description(Operation& op, const client::Event& description,
                                   Sender& sender) {
  KnownMethod& method = *op.method;
  const bool has_answered = description.status == RAFTCS_OK;
  const Result<tables::Signature> service = tables::read_signature(
      has_answered && description.app_code == 0 ? description.data.view() : "",
      method.client->name);
  if (service) method.service_result = service->method.result;
  if (op.call.watch && !has_answered) {
    op.call.watch->forget_result();
    op.held = description;
    return true;
  }
  if (op.stage == Stage::unread) {
    if (const Status read = translate_reply(method, &op.held); !read.is_ok())
      report_unreadable(&op.held, read);
    return true;
  }
  if (!service) return true;
  if (!service->takes_names) {
    method.sends_declaration = false;
    return true;
  }
  std::string payload = declared_payload(method, op.call.payload.view(), service->method.arguments);
  if (payload.size() > payload_bytes_max_) return true;
  if (const Status fit = check_call(service->method, payload); !fit.is_ok()) {
    // The service has seen only positions, so it could not name an argument that it lacks.
    if (method.client->arguments.size() > service->method.arguments.size())
      op.held.data =
          Bytes::adopt("wrong arguments: " + fit.text() + "; expected " + service->method.name +
                       "(" + text_of(service->method.arguments) + ")");
    return true;
  }
  method.sends_declaration = true;
  if (op.has_declaration) method.strict_arguments = service->method.arguments;
  return resend(op, Bytes::adopt(std::move(payload)), sender);
}

bool DeclaredCalls::resend(Operation& op, Bytes payload, Sender& sender) {
  const uint64_t id = op.call.op_id;
  if (op.is_command() && id <= final_through_) return true;
  if (op.is_command() && !op.is_blocking) {
    if (id < last_effective_) return true;
    // The others may be refused too, and are then resent in order. Another query waits for that.
    if (sent_commands_ > 0 || *refused_commands_.begin() < id)
      return !sender.send(description_query(op.call, op.method->service));
  }
  Call again = op.call;
  again.payload = std::move(payload);
  if (!sender.send(again)) return true;
  sender.discard(op.held);
  enter_stage(op, Stage::resent);
  return false;
}

}  // namespace raftcs::capi
