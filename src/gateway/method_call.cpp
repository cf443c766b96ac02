// method_call.cpp: see method_call.hpp.
#include "gateway/method_call.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "gateway/json_values.hpp"
#include "gateway/openapi.hpp"
#include "tools/common/json_input.hpp"
#include "tools/common/methods.hpp"
#include "tools/common/msgpack.hpp"

namespace gateway {

namespace {

// A call from a cached description keeps its body in memory for a second attempt.
constexpr size_t kKeptBodyBytesMax = 64 << 10;
// Stands for the digest of any method, as long as the code has no session hook. Unlike a real
// digest, it does not count for an idempotency key (wire/named_call.hpp).
constexpr char kSharedSessionDigest[] = "shares_sessions!";

// Whether the method has not run, and a call from a fresh description may succeed. The digest
// makes a call longer, and a method of the other kind needs another role.
bool needs_fresh_description(const Reply& reply) {
  if (reply.status == RAFTCS_OK)
    return reply.app_code == tools::kNoSuchMethod || reply.app_code == tools::kWrongArguments;
  if (reply.status != RAFTCS_ERR_TOO_LARGE && reply.status != RAFTCS_ERR_PERMISSION_DENIED)
    return false;
  return reply.outcome == raftcs::Outcome::kNotApplied || reply.outcome == raftcs::Outcome::kNone;
}

Json arguments_in(std::string_view body) {
  return tools::read_json(body.empty() ? "{}" : body, tools::kTypedJsonDepthMax);
}

Answer method_answer(const Reply& reply, const tools::ValueType& type, Repetition repetition) {
  if (reply.app_code != 0) return method_refusal(reply, repetition);
  auto result = tools::json_of_msgpack(reply.data, tools::BytesAs::object);
  if (!result) return problem(500, "The method ran, but its result is not MessagePack.", "done");
  std::string body = "{\"result\":";
  return {.type = kJsonType, .body = body.append(tools::json_text(type, *result)).append("}\n")};
}

// Answers from the service's description, or calls the method. Only a fresh description can refuse.
class MethodCall : public std::enable_shared_from_this<MethodCall> {
 public:
  MethodCall(Cluster& cluster, Descriptions& descriptions, Accepted request, std::string_view body,
             Gateway::Done done)
      : cluster_(cluster),
        descriptions_(descriptions),
        request_(std::move(request)),
        body_(body),
        done_(std::move(done)) {}

  void begin() {
    if (auto payload = call_from_cache())
      return send_call(std::move(*payload), &MethodCall::on_checked_result);
    fetch_description();
  }

 private:
  std::optional<std::string> call_from_cache() {
    const Route& route = request_.route;
    if (route.action != Action::invoke || body_.size() > kKeptBodyBytesMax) return std::nullopt;
    description_ = descriptions_.cached(route.service);
    method_ = description_ ? description_->find(route.key) : nullptr;
    if (method_ == nullptr || method_->digest.empty() || refuse_kind()) return std::nullopt;
    // The log answers a used key without checking the digest. And if a deterministic service has
    // taken the name, its refusal would use up the key.
    if (has_key() && !method_->is_query) return std::nullopt;
    try {
      return tools::encode_checked_call(*method_, arguments_in(body_));
    } catch (const tools::BadJson&) {
      return std::nullopt;
    } catch (const tools::WrongArguments&) {
      return std::nullopt;
    }
  }

  void on_checked_result(const Reply& reply) {
    Answer answer = answer_to(reply);
    // An untyped service may have taken the name, and has its own ways to refuse.
    if (answer.status != 200) descriptions_.forget(request_.route.service);
    if (needs_fresh_description(reply)) return fetch_description();
    done_(std::move(answer));
  }

  void fetch_description() {
    Message query;
    query.bounds = request_.route.bounds;
    query.is_for_leader = asks_leader_;
    descriptions_.fetch(request_.route.service,
                        {.query = std::move(query),
                         .deadline = deadline_,
                         .done = std::bind_front(&MethodCall::on_description, shared_from_this())});
  }

  void send(Message message, void (MethodCall::*next)(const Reply&),
            Cluster::Lease session = nullptr) {
    message.bounds = request_.route.bounds;
    message.user = request_.user;
    const auto on_reply = [self = shared_from_this(), next](const Reply& reply) {
      std::invoke(next, self, reply);
    };
    cluster_.ask(request_.route.service, std::move(message), request_.command_name, on_reply,
                 deadline_, std::move(session));
  }

  bool has_key() const {
    return request_.route.action == Action::invoke && !request_.command_name.empty();
  }

  bool is_table_service() const {
    return description_->methods.empty() || description_->methods.front().applies_defaults;
  }

  void on_description(const Reply& reply, const Descriptions::Description& description) {
    if (reply.status != RAFTCS_OK) return fail_unsent(reply);
    description_ = description;
    if (!description_)
      return done_(
          problem(404, "The service does not describe its methods. Use /v1/call or /v1/query."));
    const Route& route = request_.route;
    if (route.action == Action::invoke) return call();
    const Json document = route.action == Action::methods
                              ? description_->document
                              : openapi_of(route.service, *description_);
    done_({.type = kJsonType, .body = text_of(document) + "\n"});
  }

  // A service without code cannot describe itself, but may have applied an earlier attempt.
  void fail_unsent(Reply reply) {
    if (!has_key()) return done_(failure(reply, Repetition::harmless));
    if (reply.status == RAFTCS_ERR_PLUGIN_FAILED) reply.outcome = raftcs::Outcome::kUnknown;
    done_(failure(reply, Repetition::named));
  }

  void call() {
    const Route& route = request_.route;
    method_ = description_->find(route.key);
    // A command runs the leader's code, which may differ from that of the nearest member.
    const bool may_be_command = method_ == nullptr || !method_->is_query;
    if (may_be_command && cluster_.reads_nearest() && !std::exchange(asks_leader_, true))
      return fetch_description();
    if (method_ == nullptr)
      return refuse_mismatch(404, no_such_method_text(route.service), tools::kNoSuchMethod);
    if (auto refused = refuse_kind()) return done_(std::move(*refused));
    const bool is_marked = request_.grant && uses_shared_session();
    std::string payload;
    try {
      payload = is_marked ? encode_for_shared_session()
                          : tools::encode_call(*method_, arguments_in(std::exchange(body_, {})));
    } catch (const tools::BadJson& bad) {
      return done_(problem(400, std::string("the body ") + bad.what()));
    } catch (const tools::WrongArguments& wrong) {
      return refuse_mismatch(400, wrong.what(), tools::kWrongArguments);
    }
    send_call(std::move(payload),
              is_marked ? &MethodCall::on_shared_result : &MethodCall::on_result);
  }

  bool uses_shared_session() const { return may_share_session_ && shares_sessions(*description_); }

  // Even a fresh description may predate a deployment that adds a session hook.
  std::string encode_for_shared_session() const {
    tools::ServiceMethod marked = *method_;
    marked.digest = kSharedSessionDigest;
    return tools::encode_checked_call(marked, arguments_in(body_));
  }

  // The token's own session suits any code, so the second attempt is the last.
  void on_shared_result(const Reply& reply) {
    if (reply.status == RAFTCS_ERR_PERMISSION_DENIED || !needs_fresh_description(reply))
      return on_result(reply);
    may_share_session_ = false;
    fetch_description();
  }

  // The response if the token or the parameters do not suit a method of this kind.
  std::optional<Answer> refuse_kind() const {
    const Route& route = request_.route;
    const Role role = method_->is_query ? Role::read : Role::write;
    if (auto refused = Gateway::refuse(request_.grant.get(), role, route.service)) return refused;
    if (!method_->is_query && (route.bounds.max_age_ms != 0 || route.bounds.min_index != 0))
      return problem(400, "This method is a command; max_age_ms and min_index are for queries.");
    return std::nullopt;
  }

  void send_call(std::string payload, void (MethodCall::*next)(const Reply&)) {
    std::variant<Cluster::Lease, Answer> session;
    if (!uses_shared_session())
      session = cluster_.lease_session(request_.grant.get(), request_.route.service);
    if (auto* refused = std::get_if<Answer>(&session)) return done_(std::move(*refused));
    Message message{.payload = std::move(payload), .is_query = method_->is_query};
    if (!method_->is_query) cluster_.isolate(request_.route.service);
    repetition_ = repetition_of(message, request_.command_name);
    send(std::move(message), next, std::get<Cluster::Lease>(std::move(session)));
  }

  void on_result(const Reply& reply) { done_(answer_to(reply)); }

  Answer answer_to(const Reply& reply) const {
    if (reply.status == RAFTCS_OK) {
      Answer answer = method_answer(reply, method_->result, repetition_);
      answer.log_index = reply.index;
      return answer;
    }
    // The log reports the failure of a table service's method only if the key is unused.
    const bool has_method_failed = is_table_service() && reply.status == RAFTCS_ERR_PLUGIN_FAILED &&
                                   reply.outcome == raftcs::Outcome::kNotApplied;
    return failure(reply, has_method_failed ? Repetition::harmless : repetition_);
  }

  // The call does not fit the deployed code, but earlier code of a table service may have run it.
  // A command that matches no method finds that out, because the log answers MISUSE for a used key.
  void refuse_mismatch(unsigned status, std::string reason, int32_t code) {
    refusal_ = refusal(status, reason, code);
    mismatch_ = std::move(reason);
    if (!has_key() || !is_table_service()) return done_(std::move(refusal_));
    // Below feature level 8, which `takes_names` implies, that command would use up the key.
    if (!description_->document.contains("takes_names") ||
        Gateway::refuse(request_.grant.get(), Role::write, request_.route.service))
      return done_(with_unknown_outcome(refusal_));
    send({.payload = std::string(tools::kDescribeQuery)}, &MethodCall::on_key_checked);
  }

  void on_key_checked(const Reply& reply) {
    if (reply.status == RAFTCS_OK) return done_(std::move(refusal_));
    if (reply.status != RAFTCS_ERR_MISUSE) return fail_unsent(reply);
    done_(problem(
        504,
        "A request with this Idempotency-Key has run, but its reply cannot be fetched. Check its "
        "effect before you use a new key. This request does not fit the deployed code: " +
            mismatch_,
        "unknown"));
  }

  Cluster& cluster_;
  Descriptions& descriptions_;
  const Accepted request_;
  std::string body_;
  const Gateway::Done done_;
  const Cluster::Clock::time_point deadline_ = Cluster::Clock::now() + cluster_.timeout();
  Descriptions::Description description_;
  bool asks_leader_ = false;  // for the description
  const tools::ServiceMethod* method_ = nullptr;
  Repetition repetition_ = Repetition::harmless;
  bool may_share_session_ = true;
  Answer refusal_;  // the response if the idempotency key is unused
  std::string mismatch_;
};

}  // namespace

Answer method_refusal(const Reply& reply, Repetition repetition) {
  if (reply.app_code == tools::kBadResult) return bad_result(repetition);
  if (reply.app_code == tools::kNoSuchMethod) return refusal(404, reply.data, reply.app_code);
  if (reply.app_code == tools::kWrongArguments) return refusal(400, reply.data, reply.app_code);
  return refusal(409, reply.data, reply.app_code);
}

std::string no_such_method_text(const std::string& service) {
  return "No such method. GET /v1/services/" + service + " lists them.";
}

void run_method_call(Cluster& cluster, Descriptions& descriptions, const Accepted& request,
                     std::string_view body, Gateway::Done done) {
  std::make_shared<MethodCall>(cluster, descriptions, request, body, std::move(done))->begin();
}

}  // namespace gateway
