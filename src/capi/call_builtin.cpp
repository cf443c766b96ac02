// call_builtin.cpp: see call_builtin.hpp. docs/extend/c-api.md lists the methods.
#include "capi/call_builtin.hpp"

#include <array>
#include <vector>

#include "raftcs_detail/kv_codes.h"

namespace raftcs::capi::builtin {

struct Operation {
  enum class Form : uint8_t { as_declared, kv_put, kv_del_prefix };

  std::string_view name() const {
    const std::string_view head = declaration.substr(0, declaration.find('('));
    return head.substr(head.find(' ') + 1);
  }

  std::string_view service;
  std::string_view declaration;  // its arguments and fields are in the order of the plugin's arrays
  Form form = Form::as_declared;
};

namespace {

constexpr int32_t kUnknownQuery = RAFTCS_KV_CODE_MALFORMED;  // the queue has the same code

constexpr Operation kOperations[] = {
    {"kv", "query get(key: bytes) -> {value: bytes, version: int}"},
    {"kv",
     "command put(key: bytes, value: bytes, bound: bool = false, ttl_ms: int = 0) -> "
     "{version: int}",
     Operation::Form::kv_put},
    {"kv", "command del(key: bytes) -> {version: int}"},
    {"kv", "command del_prefix(prefix: bytes) -> {version: int, count: int, more: bool}",
     Operation::Form::kv_del_prefix},
    {"kv",
     "command cas(key: bytes, expected: optional[bytes], value: optional[bytes]) -> "
     "{version: int}"},
    {"kv", "command incr(key: bytes, delta: int = 1) -> {number: int, version: int}"},
    {"kv", "command append(key: bytes, value: bytes) -> {version: int}"},
    {"kv",
     "query range(from: bytes, to: optional[bytes], limit: int = 0) -> "
     "{more: bool, entries: list[{key: bytes, value: bytes, version: int}]}"},

    {"queue",
     "command create(queue: str, policy: optional[str], visibility_ms: optional[int], "
     "grace_ms: optional[int], attempts_max: optional[int], jobs_max: optional[int])"},
    {"queue",
     "command put(queue: str, payload: bytes, priority: int = 0, delay_ms: int = 0) -> {job: int}"},
    {"queue", "command done(job: int, attempt: int)"},
    {"queue", "command fail(job: int, attempt: int, reason: str = \"\", retry_ms: int = 0)"},
    {"queue", "command extend(job: int, attempt: int, ms: optional[int])"},
    {"queue",
     "query queues(queue: optional[str]) -> list[{name: str, policy: str, visibility_ms: int, "
     "grace_ms: int, attempts_max: int, jobs_max: int, paused: bool, waiting: int, delayed: int, "
     "assigned: int, dead: int, enqueued: int, done: int, failed: int, timed_out: int, moved: int, "
     "died: int, purged: int}]"},
};

// Empty for an unknown code.
std::string_view refusal_text(const Operation& operation, int32_t code) {
  if (operation.service == "kv") return raftcs_kv_code_text(code);
  constexpr std::array kOfQueue = {"",
                                   "no such queue or job",
                                   "the queue exists with other settings",
                                   "this session does not hold the job in this attempt",
                                   "a name is invalid, or a number is out of range",
                                   "the payload or the reason is too large",
                                   "the queue, or the number of queues, is at its limit"};
  const auto position = static_cast<size_t>(code);
  return position < kOfQueue.size() ? kOfQueue[position] : "";
}

// False: the value has another shape. A later plugin may add elements at the end of a record.
bool name_fields(const tables::Type& type, tables::In* in, tables::Out* out) {
  if (type.kind == tables::Type::Kind::record) {
    const size_t count = in->array();
    if (count < type.fields.size()) return false;
    out->map(type.fields.size());
    for (const tables::Field& field : type.fields)
      if (!name_fields(field.type, in, &out->text(field.name))) return false;
    for (size_t i = type.fields.size(); i < count && !in->failed(); ++i) in->value();
  } else if (type.kind == tables::Type::Kind::list) {
    const size_t count = in->array();
    out->array(count);
    for (size_t i = 0; i < count; ++i)
      if (!name_fields(type.parts[0], in, out)) return false;
  } else if (type.kind == tables::Type::Kind::text) {
    out->text(in->text());
  } else {
    out->raw(in->value());
  }
  return !in->failed();
}

}  // namespace

Result<const Operation*> find_operation(std::string_view service, std::string_view method,
                                        const Reply& description) {
  const Operation* const none = nullptr;
  if (description.app_code != kUnknownQuery || !description.data.empty()) return none;
  if (const size_t dot = method.find('.'); dot != std::string_view::npos) {
    service = method.substr(0, dot);
    method.remove_prefix(dot + 1);
  }
  std::string names;
  for (const Operation& operation : kOperations) {
    if (operation.service != service) continue;
    if (operation.name() == method) return &operation;
    names.append(names.empty() ? "" : ", ") += operation.name();
  }
  if (names.empty()) return none;
  return {RAFTCS_ERR_NOT_FOUND, "has no method '" + std::string(method) + "'; it has " + names};
}

Result<tables::Method> method_of(const Operation& operation) {
  RCS_ASSIGN(definition, tables::parse_definition(operation.declaration));
  return std::move(definition.methods[0]);
}

std::string native_request(const Operation& operation, std::string_view call) {
  tables::In in(call);
  const size_t count = in.array();
  std::string_view word = in.text();
  std::vector<std::string_view> arguments = in.values(count - 1);
  if (operation.form == Operation::Form::kv_del_prefix) {
    word = "del";
    arguments.emplace_back("\xc3");
  }
  // The short form is the fast one, and the only one in behaviour version 1.
  if (operation.form == Operation::Form::kv_put && !tables::In(arguments[2])->read_bool("") &&
      tables::In(arguments[3])->read_int("", INT64_MIN, INT64_MAX) == 0)
    arguments.resize(2);

  std::string request;
  tables::Out out(&request);
  out.array(1 + arguments.size()).text(word);
  // The bindings send strings as bytes, and an idempotency key compares the commands.
  for (const std::string_view argument : arguments) {
    tables::In value(argument);
    value->next_is_str() ? out.bytes(value.text()) : out.raw(argument);
  }
  return request;
}

Reply typed_reply(const Operation& operation, const tables::Type& result, Reply reply) {
  if (!reply.status.is_ok()) return reply;
  if (reply.app_code != 0) {
    const std::string_view text = refusal_text(operation, reply.app_code);
    if (!text.empty()) reply.data = Bytes::copy(text);
    return reply;
  }
  std::string named;
  tables::Out out(&named);
  tables::In in(reply.data.empty() ? tables::kNil : reply.data.view());
  if (!name_fields(result, &in, &out))
    reply.status = {RAFTCS_ERR_MALFORMED,
                    "cannot decode the reply: is the service of type org.raftcs." +
                        std::string(operation.service) + "?"};
  reply.data = Bytes::adopt(std::move(named));
  return reply;
}

}  // namespace raftcs::capi::builtin
