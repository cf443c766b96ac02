// method_call.cpp: see method_call.hpp.
#include "raftcs-gateway/method_call.hpp"

#include <string>
#include <utility>
#include <variant>

#include "common/json_input.hpp"
#include "common/methods.hpp"
#include "common/msgpack.hpp"
#include "raftcs-gateway/json_values.hpp"
#include "raftcs-gateway/openapi.hpp"

namespace gateway {

namespace {

Answer method_answer(const Reply& reply, const tools::ValueType& type, Repetition repetition) {
  if (reply.app_code == tools::kBadResult) return bad_result(repetition);
  if (reply.app_code == tools::kNoSuchMethod) return refusal(404, reply.data, reply.app_code);
  if (reply.app_code == tools::kWrongArguments) return refusal(400, reply.data, reply.app_code);
  if (reply.app_code != 0) return refusal(409, reply.data, reply.app_code);
  auto result = tools::json_of_msgpack(reply.data, tools::BytesAs::object);
  if (!result) return problem(500, "The method ran, but its result is not MessagePack.", "done");
  std::string body = "{\"result\":";
  return {.type = kJsonType, .body = body.append(tools::json_text(type, *result)).append("}\n")};
}

// The call to send, or the response if the description settles the request.
std::variant<Message, Answer> method_message(const Accepted& request, std::string_view body,
                                             const Reply& described, tools::ValueType* result) {
  const Route& route = request.route;
  const auto description = tools::parse_description(described.app_code, described.data);
  if (!description)
    return problem(404, "The service does not describe its methods. Use /v1/call or /v1/query.");
  if (route.action == Action::methods)
    return Answer{.type = kJsonType, .body = text_of(description->document) + "\n"};
  if (route.action == Action::openapi)
    return Answer{.type = kJsonType,
                  .body = text_of(openapi_of(route.service, *description)) + "\n"};
  const tools::ServiceMethod* method = description->find(route.key);
  if (method == nullptr)
    return refusal(404, "No such method. GET /v1/services/" + route.service + " lists them.",
                   tools::kNoSuchMethod);
  const Role role = method->is_query ? Role::read : Role::write;
  if (auto refused = Gateway::refuse(request.grant.get(), role, route.service))
    return std::move(*refused);
  if (!method->is_query && (route.bounds.max_age_ms != 0 || route.bounds.min_index != 0))
    return problem(400, "This method is a command; max_age_ms and min_index are for queries.");
  *result = method->result;
  try {
    const Json arguments = tools::read_json(body.empty() ? "{}" : body, tools::kTypedJsonDepthMax);
    return Message{.payload = tools::encode_call(*method, arguments),
                   .is_query = method->is_query,
                   .bounds = route.bounds};
  } catch (const tools::BadJson& bad) {
    return problem(400, std::string("the body ") + bad.what());
  } catch (const tools::WrongArguments& wrong) {
    return refusal(400, wrong.what(), tools::kWrongArguments);
  }
}

}  // namespace

void run_method_call(Cluster& cluster, const Accepted& request, std::string_view body,
                     Gateway::Done done) {
  const auto deadline = Cluster::Clock::now() + cluster.timeout();
  auto on_description = [&cluster, request, deadline, arguments = std::string(body),
                         respond = std::move(done)](const Reply& described) {
    // An earlier request with the same idempotency key may have been applied.
    const bool has_key = !request.command_name.empty();
    if (described.status != RAFTCS_OK)
      return respond(failure(described, has_key ? Repetition::named : Repetition::harmless));
    tools::ValueType result;
    auto next = method_message(request, arguments, described, &result);
    if (auto* answer = std::get_if<Answer>(&next)) return respond(std::move(*answer));
    auto& call = std::get<Message>(next);
    const auto on_reply = [respond, type = std::move(result),
                           repetition =
                               repetition_of(call, request.command_name)](const Reply& reply) {
      respond(reply.status == RAFTCS_OK ? method_answer(reply, type, repetition)
                                        : failure(reply, repetition));
    };
    cluster.ask(request.route.service, std::move(call), request.command_name, on_reply, deadline);
  };
  Message describe{std::string(tools::kDescribeQuery), true, {}, request.route.bounds};
  cluster.ask(request.route.service, std::move(describe), "", std::move(on_description), deadline);
}

}  // namespace gateway
