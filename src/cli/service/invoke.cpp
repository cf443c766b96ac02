// invoke.cpp: `raftcs service describe` and `raftcs invoke`, for typed services.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "cli/context.hpp"
#include "cli/service/invoke_watch.hpp"
#include "tools/common/json_input.hpp"
#include "tools/common/methods.hpp"
#include "tools/common/msgpack.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"
#include "tools/common/value_input.hpp"

namespace tools {

namespace {

using namespace std::string_view_literals;

struct Invocation {
  std::string service, method, name, duration_unit;
  std::vector<std::string> words;
  std::optional<std::string> json;
  Freshness fresh;
  bool is_watch = false;
};

ServiceDescription fetch_description(Session& session, const std::string& service,
                                     const Freshness& fresh, bool may_be_retry = false) {
  session.open_for(fresh);
  const raftcs::Event reply = session.query(service, kDescribeQuery, fresh);
  if (may_be_retry && reply.status() == RAFTCS_ERR_PLUGIN_FAILED)
    throw Failure(kUnknown, escape_controls(reply.text()));
  expect_ok(reply, "describe " + service);
  auto description = parse_description(reply.app_code(), reply.data());
  if (!description)
    throw Failure(kFailed, "service " + service +
                               " does not describe its methods. Use 'raftcs call', with --json "
                               "if it takes MessagePack");
  return std::move(*description);
}

void append_doc(std::string& out, const std::string& indent, const std::string& doc) {
  std::istringstream lines(doc);
  for (std::string line; std::getline(lines, line);)
    out.append(indent).append(escape_controls(line)).append("\n");
}

void append_field_docs(std::string& out, const ValueType& type, const std::string& outer) {
  const std::string path = outer + (outer.empty() || type.name.empty() ? "" : ".") + type.name;
  if (!type.doc.empty()) append_doc(out, "    ", path + ": " + type.doc);
  for (const ValueType& part : type.parts) append_field_docs(out, part, path);
}

// Doc comments are indented below the rows of their methods. A long method widens only its own row.
std::string description_text(const ServiceDescription& description) {
  constexpr size_t kAlignedWidthMax = 80;
  size_t width = text_width("METHOD");
  for (const ServiceMethod& method : description.methods)
    if (const size_t own = text_width(method.declaration()); own <= kAlignedWidthMax)
      width = std::max(width, own);
  std::string text;
  const auto add_row = [&](const char* kind, const std::string& method, const std::string& result) {
    text.append(kind).append(escape_controls(method));
    text.append(2 + width - std::min(width, text_width(method)), ' ');
    text.append(escape_controls(result)).append("\n");
  };
  append_doc(text, "", description.document.value("doc", ""));
  if (!text.empty()) text += '\n';
  add_row("KIND     ", "METHOD", "RESULT");
  for (const ServiceMethod& method : description.methods) {
    add_row(method.is_query ? "query    " : "command  ", method.declaration(), method.result.text);
    append_doc(text, "    ", method.doc);
    for (const ValueType& argument : method.arguments) append_field_docs(text, argument, "");
    append_field_docs(text, method.result, "result");
  }
  return text;
}

int describe_service(const Context& context, const std::string& service) {
  Session session(context.endpoint_list(), context.timeout_ms);
  const ServiceDescription description = fetch_description(session, service, {});
  context.json() ? print_json(description.document) : write_out(description_text(description));
  return kDone;
}

// Results are printed as JSON, but a word for a string is not read as JSON.
void check_words(const ServiceMethod& method, const std::vector<std::string>& words,
                 ValueInput& input) {
  for (size_t i = 0; i < std::min(words.size(), method.arguments.size()); ++i) {
    const ValueType& argument = method.arguments[i];
    const std::string& type = without_optional(argument).text;
    const std::string& word = words[i];
    if (type != "str" && type != "bytes") {
      if (Json::accept(word)) read_json(word, kTypedJsonDepthMax, RepeatedKeys::refuse);
      continue;
    }
    if (word == "null" && argument.kind == ValueType::Kind::optional)
      throw WrongArguments(argument.name +
                           R"(: 'null' is that text, or an absent value. Pass "null" or null )"
                           "inside --json");
    if (word.starts_with('"') && Json::accept(word))
      input.warn(argument.name, word, "was taken with its double quotes. Pass JSON with --json");
  }
}

std::string payload_of(const Invocation& call, const ServiceMethod& method) {
  if (method.is_query && !call.name.empty())
    throw Failure(kUsage, method.name + " is a query; --name is for commands");
  if (!method.is_query && !call.fresh.needs_leader())
    throw Failure(kUsage, method.name + " is a command; --stale and its bounds are for queries");
  try {
    Json arguments = call.json ? read_json(*call.json, kTypedJsonDepthMax, RepeatedKeys::refuse)
                               : arguments_of_words(method, call.words);
    ValueInput input({.source = call.json ? ValueSource::call_json : ValueSource::call_words,
                      .duration_unit_ns = duration_unit_ns(call.duration_unit)});
    if (!call.json) check_words(method, call.words, input);
    input.convert_fields(method.arguments, arguments, "");
    std::string payload = (call.is_watch ? encode_named_call : encode_call)(method, arguments);
    for (const std::string& warning : input.warnings())
      std::fprintf(stderr, "raftcs: warning: %s\n", warning.c_str());
    return payload;
  } catch (const BadJson& bad) {
    throw Failure(kUsage,
                  std::string(call.json ? "the value of --json " : "an argument ") + bad.what());
  } catch (const WrongArguments& wrong) {
    throw Failure(kUsage, escape_controls(wrong.what()));
  }
}

int print_method_reply(const Context& context, const ServiceMethod& method,
                       const raftcs::Event& reply) {
  const After after = method.is_query ? After::kAsking : After::kDoing;
  const int exit_if_ran = method.is_query ? kFailed : kUnknown;  // a script must not repeat it
  Json document = {{"app_code", reply.app_code()}, {"index", reply.index()}};
  if (reply.app_code() != 0) {
    const bool has_run = reply.app_code() == kBadResult;
    const std::string text = has_run ? bad_result_text(method.is_query) : std::string(reply.data());
    document["error"] = text;
    if (context.json()) print_json(document, after);
    if (reply.app_code() == kWrongArguments) throw Failure(kUsage, escape_controls(text));
    throw Failure(has_run ? exit_if_ran : kFailed, method.name + ": " + terminal_text(text) +
                                                       " (code " +
                                                       std::to_string(reply.app_code()) + ")");
  }
  const auto result = json_of_msgpack(reply.data(), BytesAs::object);
  if (!result) throw Failure(exit_if_ran, method.name + " ran, but its result is not MessagePack");
  std::string text = escape_controls(json_text(method.result, *result));
  if (context.json()) {
    std::string head = document.dump();
    head.back() = ',';
    text = head + "\"result\":" + text + "}";
  }
  if (context.json() || method.result.kind != ValueType::Kind::nil) write_out(text + "\n", after);
  return kDone;
}

// Earlier code may have run a call that the deployed code cannot take. A command that matches no
// method finds that out, because the log answers MISUSE for a used key. Below feature level 8,
// which `takes_names` implies, it would use up the key.
[[noreturn]] void fail_before_key_lookup(Session& session, const Invocation& call,
                                         const std::optional<ServiceDescription>& description,
                                         const Failure& failure) {
  int exit_code = failure.exit_code();
  if (description && description->document.contains("takes_names")) {
    const raftcs::Event probe = session.submit(call.service, kDescribeQuery, call.name);
    if (probe.ok()) throw failure;
    if (probe.status() != RAFTCS_ERR_PERMISSION_DENIED) exit_code = kUnknown;
  }
  const std::string text = std::string(failure.what()) +
                           ". An earlier call with this --name may have been applied, so keep "
                           "the name when you retry";
  if (dynamic_cast<const Denied*>(&failure) != nullptr) throw Denied(exit_code, text);
  throw Failure(exit_code, text);
}

Failure no_such_method(const Invocation& call) {
  return {kUsage, "service " + call.service + " has no method " + call.method +
                      ". Run 'raftcs service describe " + call.service + "'"};
}

int watch_method(const Context& context, const Invocation& call) {
  const auto encode = [&call](const ServiceMethod* method) {
    if (method == nullptr) throw no_such_method(call);
    if (!method->is_query)
      throw Failure(kUsage, method->name + " is a command; --watch is for queries");
    return payload_of(call, *method);
  };
  return watch_query(
      context,
      {.service = call.service, .method = call.method, .fresh = call.fresh, .encode = encode});
}

int invoke_method(const Context& context, const Invocation& call) {
  if (call.is_watch) return watch_method(context, call);
  std::optional<Session> session(std::in_place, context.endpoint_list(), context.timeout_ms);
  std::optional<ServiceDescription> description;
  const ServiceMethod* method = nullptr;
  std::string payload;
  try {
    const auto describe = [&] {
      method = nullptr;
      description = fetch_description(*session, call.service, call.fresh, !call.name.empty());
      method = description->find(call.method);
    };
    describe();
    // A command runs the leader's code, which may differ from that of the nearest member.
    const char* const reads = getenv("RAFTCS_READS");
    if ((method == nullptr || !method->is_query) && reads != nullptr && reads == "nearest"sv) {
      session.emplace(context.endpoint_list(), context.timeout_ms,
                      std::vector<std::string>{"client.reads=leader"});
      describe();
    }
    if (method == nullptr) throw no_such_method(call);
    payload = payload_of(call, *method);
  } catch (const Failure& failure) {
    if (call.name.empty() || (method != nullptr && method->is_query)) throw;
    fail_before_key_lookup(*session, call, description, failure);
  }
  const raftcs::Event reply = method->is_query ? session->query(call.service, payload, call.fresh)
                                               : session->submit(call.service, payload, call.name);
  expect_reply(context, reply, "invoke " + call.method);
  return print_method_reply(context, *method, reply);
}

}  // namespace

void add_service_describe_command(CLI::App& service, Context& context) {
  CLI::App* command = service.add_subcommand("describe", "list the methods of a typed service");
  auto name = std::make_shared<std::string>();
  command->add_option("NAME", *name, "name of the service")->required();
  command->callback([&context, name] {
    context.action = [&context, name] { return describe_service(context, *name); };
  });
}

void add_invoke_command(CLI::App& app, Context& context) {
  CLI::App* command =
      app.add_subcommand("invoke", "call a method of a typed service and print its result as JSON");
  auto call = std::make_shared<Invocation>();
  command->add_option("SERVICE", call->service, "name of the service")->required();
  command->add_option("METHOD", call->method, "name of the method")->required();
  CLI::Option* words =
      command->add_option("ARGUMENTS", call->words, "strings as they are, other types as JSON");
  command->add_option("--json", call->json, "all arguments as one JSON object or array")
      ->excludes(words);
  command
      ->add_option("--duration-unit", call->duration_unit,
                   "unit of durations that are numbers: s, ms, us or ns")
      ->type_name("UNIT");
  command->add_flag("--watch", call->is_watch,
                    "print a query's result, and then each different one, until interrupted");
  add_freshness(command, &call->fresh);
  add_name(command, &call->name);
  command->callback([&context, call, words] {
    call->words = words->results();  // CLI11 may convert "{}" or "" to no arguments
    if (!call->is_watch) context.needed_role = "read, and also write unless the method is a query";
    context.action = [&context, call] { return invoke_method(context, *call); };
  });
}

}  // namespace tools
