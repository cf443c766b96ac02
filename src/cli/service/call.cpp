// call.cpp: `raftcs call`: any bytes to any service, for services this program knows nothing of.
#include <unistd.h>

#include "tools/common/json_input.hpp"
#include "tools/common/methods.hpp"
#include "tools/common/msgpack.hpp"
#include "tools/common/text.hpp"
#include "cli/context.hpp"

namespace tools {

namespace {

struct CallOptions {
  std::string service;
  std::string payload;
  std::string hex;
  std::optional<std::string> json;
  std::string name;
  bool payload_given = false;
  bool query = false;
  Freshness fresh;
};

std::string payload_of_json(const std::string& text) {
  try {
    return msgpack_of_json(read_untyped_json(text, IntegerRange::int64_and_uint64));
  } catch (const BadJson& bad) {
    throw Failure(kUsage, std::string("the value of --json ") + bad.what());
  } catch (const WrongArguments& wrong) {
    throw Failure(kUsage, std::string("--json: ") + wrong.what());
  }
}

std::string payload_of(const CallOptions& call) {
  if (call.json) return payload_of_json(*call.json);
  if (call.payload_given && !call.hex.empty()) {
    throw Failure(kUsage, "give the payload as an argument or with --hex, not both");
  }
  if (call.payload_given) return call.payload;
  if (!call.hex.empty()) {
    auto bytes = from_hex(call.hex);
    if (!bytes) throw Failure(kUsage, "--hex wants an even number of digits 0-9 a-f");
    return *bytes;
  }
  return read_in();
}

int run_call(const Context& context, const CallOptions& call) {
  if (call.query && !call.name.empty())
    throw Failure(kUsage, "--name is for commands: a query needs no idempotency key");
  std::string payload = payload_of(call);
  Session session(context.endpoint_list(), context.timeout_ms);
  call.query ? session.open_for(call.fresh) : session.open();
  raftcs::Event reply = call.query ? session.query(call.service, payload, call.fresh)
                           : session.submit(call.service, payload, call.name);
  expect_reply(context, reply, "call " + call.service);
  const After after = call.query ? After::kAsking : After::kDoing;
  const auto result = call.json ? json_of_msgpack(reply.data(), BytesAs::object) : std::nullopt;
  if (context.json()) {
    Json document = {{"app_code", reply.app_code()}, {"index", reply.index()}};
    put_bytes(document, "data", reply.data());
    if (result) document["result"] = *result;
    print_json(document, after);
  } else if (result) {
    print_json(*result, after);
  } else if (isatty(STDOUT_FILENO) == 1 && !is_text(reply.data())) {
    write_out(to_hex(reply.data()) + "\n", after);
  } else {
    write_out(reply.data(), after);
  }
  if (reply.app_code() == kBadResult)
    throw Failure(call.query ? kFailed : kUnknown, bad_result_text(call.query));
  if (reply.app_code() != 0) {
    throw Failure(kFailed, "the service refused with code " + std::to_string(reply.app_code()));
  }
  return kDone;
}

}  // namespace

void add_call_command(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand(
      "call", "send a raw command to a service, from an argument, --hex or standard input");
  auto call = std::make_shared<CallOptions>();
  command->add_option("SERVICE", call->service, "name of the service")->required();
  CLI::Option* payload = command->add_option("PAYLOAD", call->payload, "payload as text");
  command->add_option("--hex", call->hex, "payload as hexadecimal digits");
  command->add_option("--json", call->json, "payload as JSON, sent as MessagePack; prints JSON")
      ->excludes(payload)
      ->excludes("--hex");
  command->add_flag("--query", call->query, "a linearizable query instead of a command");
  add_freshness(command, &call->fresh);
  add_name(command, &call->name);
  command->callback([&context, call, payload] {
    call->payload_given = payload->count() > 0;
    context.action = [&context, call] { return run_call(context, *call); };
  });
}

}  // namespace tools
