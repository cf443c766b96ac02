// gateway.cpp: see gateway.hpp.
#include "gateway/gateway.hpp"

#include <utility>

#include "gateway/description.hpp"
#include "gateway/idempotency.hpp"
#include "gateway/json_values.hpp"
#include "gateway/kv_commands.hpp"
#include "gateway/live_query.hpp"
#include "gateway/method_call.hpp"
#include "gateway/origin.hpp"
#include "gateway/sql_exchange.hpp"
#include "raftcs_detail/kv_codes.h"
#include "tools/common/methods.hpp"

namespace gateway {

namespace {

constexpr size_t kSubscriptionsMax = 2'000;
constexpr size_t kLiveQueriesMax = 2'000;  // two watches each, far below a client's limit

// The routes for kv and SQL name no user and share sessions, so tokens must reach no table service.
std::string user_for_kv_or_sql(const Accepted& request) {
  return request.grant ? kNoTablesUser : "";
}

// Passes on the reply of a service whose format the gateway does not know.
Answer service_answer(const Reply& reply, Repetition repetition, bool as_json) {
  if (reply.app_code == tools::kBadResult) return bad_result(repetition);
  if (reply.app_code != 0)
    return refusal(409, "The service refused it with code " + std::to_string(reply.app_code) + ".",
                   reply.app_code, reply.data);
  if (!as_json) return {.body = std::string(reply.data)};
  Json json;
  put_bytes(json, "reply", reply.data);
  return {.type = kJsonType, .body = text_of(json) + "\n"};
}

// The route needs no token, so it causes no work in the cluster and reveals nothing about it.
Answer health_answer(const Cluster& cluster, bool has_reload_failed) {
  Json json;
  json["healthy"] = true;
  if (has_reload_failed)
    json["warning"] =
        "The last reload has refused the tokens or the certificate. The gateway's log says why.";
  if (cluster.is_connected()) return {.type = kJsonType, .body = text_of(json) + "\n"};
  return problem(503,
                 "The gateway has no session with a leader. Check its endpoints and keys, and run "
                 "'raftcs status'.",
                 "not_applied");
}

Answer precondition_failed() {
  return refusal(412, "If-Match or If-None-Match does not hold.", RAFTCS_KV_CODE_COMPARE_FAILED);
}

// The response that replaces a successful GET or HEAD, if any.
std::optional<Answer> check_read(const Conditions& conditions, std::optional<uint64_t> version) {
  if (!conditions.if_match_holds(version)) return precondition_failed();
  if (!conditions.if_none_match_holds(version)) return Answer{.status = 304, .version = version};
  return std::nullopt;
}

// The response to conditions that can be decided without the cluster, if any.
std::optional<Answer> check_conditions(const Head& head, const Route& route) {
  if (!head.conditions.any() || route.action == Action::get) return std::nullopt;
  if (head.method == Method::post)
    return problem(400,
                   "POST does not support If-Match or If-None-Match. To change a key "
                   "conditionally, GET it and PUT the new value with If-Match.");
  if (!route.writes()) return check_read(head.conditions, std::nullopt);
  if (head.conditions.are_well_formed()) return std::nullopt;
  return problem(400, "If-Match and If-None-Match take * or ETags in quotes, such as \"1234\".");
}

// Reads the key's version, evaluates the conditions, and writes if the version is still the same.
// Starts over when another writer came first.
class ConditionalWrite : public std::enable_shared_from_this<ConditionalWrite> {
 public:
  ConditionalWrite(Cluster& cluster, Accepted request, std::string_view body, Gateway::Done done)
      : cluster_(cluster), request_(std::move(request)), body_(body), done_(std::move(done)) {}

  void read() { send({kv::get(request_.route.key), true}, &ConditionalWrite::on_read); }

 private:
  void send(Message message, void (ConditionalWrite::*next)(const Reply&)) {
    message.user = user_for_kv_or_sql(request_);
    const Repetition repetition = repetition_of(message, "");
    const auto on_reply = [self = shared_from_this(), next, repetition](const Reply& reply) {
      if (reply.status != RAFTCS_OK) return self->done_(failure(reply, repetition));
      std::invoke(next, self, reply);
    };
    cluster_.ask(request_.route.service, std::move(message), "", on_reply, deadline_);
  }

  void on_read(const Reply& reply) {
    Answer current = kv_answer(Route{}, reply, false);
    if (current.status != 200 && current.status != 404) return done_(std::move(current));
    const uint64_t version = current.version.value_or(0);
    const Conditions& conditions = request_.conditions;
    if (!conditions.if_match_holds(version) || !conditions.if_none_match_holds(version))
      return done_(precondition_failed());
    if (version == 0 && request_.route.action == Action::erase) return done_(std::move(current));
    send({change_if_version(request_.route, static_cast<int64_t>(version), body_)},
         &ConditionalWrite::on_written);
  }

  void on_written(const Reply& reply) {
    if (reply.app_code != RAFTCS_KV_CODE_COMPARE_FAILED)
      return done_(kv_answer(request_.route, reply, request_.as_json));
    if (Cluster::Clock::now() < deadline_) return read();
    done_(problem(503, "Other writers kept changing the key. Send the request again.",
                  "not_applied"));
  }

  Cluster& cluster_;
  const Accepted request_;
  const std::string body_;
  const Gateway::Done done_;
  const Cluster::Clock::time_point deadline_ = Cluster::Clock::now() + cluster_.timeout();
};

}  // namespace

std::optional<Answer> Gateway::refuse(const Grant* grant, Role role, const std::string& service) {
  if (grant == nullptr || grant->has(role, service)) return std::nullopt;
  const std::string wanted = role == Role::read ? "read" : "write";
  return problem(403, "The token of '" + grant->name + "' lacks the role " + wanted + " or " +
                          wanted + ":" + service + ". Add it in the gateway's file of tokens.");
}

std::optional<Answer> Gateway::authorize(Accepted* request) const {
  const Route& route = request->route;
  if (!tokens_ || route.action == Action::description || route.action == Action::health)
    return std::nullopt;
  const std::shared_ptr<const Grant> grant = tokens_->find(request->authorization);
  if (request->grant != nullptr && (grant == nullptr || grant->name != request->grant->name))
    return problem(401, "The token was removed or renamed. Connect with a valid one.");
  if (grant == nullptr)
    return problem(401,
                   "The header Authorization: Bearer TOKEN is needed, with a token that the "
                   "gateway knows.");
  request->grant = grant;
  request->user = user_.value_or(grant->name);
  // Whether SQL writes is known only later, and the write role may read too. The role for a
  // method is checked again once its kind is known.
  const bool takes_either_role = route.action == Action::sql || route.action == Action::methods ||
                                 route.action == Action::openapi || route.action == Action::invoke;
  if (takes_either_role && grant->has(Role::write, route.service)) return std::nullopt;
  return refuse(grant.get(), route.writes() ? Role::write : Role::read, route.service);
}

std::variant<Accepted, Answer> Gateway::receive(const Head& head) const {
  if (auto foreign = refuse_foreign(head, names_)) return std::move(*foreign);
  auto routed = route_of(head.method, head.target);
  if (auto* nowhere = std::get_if<Answer>(&routed)) return std::move(*nowhere);
  Accepted request{.route = std::get<Route>(std::move(routed))};
  const Route& route = request.route;
  request.authorization = head.authorization;
  if (auto refused = authorize(&request)) return std::move(*refused);
  auto key = idempotency_key_of(head);
  if (auto* wrong = std::get_if<Answer>(&key)) return std::move(*wrong);
  if (const std::string& its = std::get<std::string>(key); !its.empty())
    request.command_name = command_name(request.grant ? request.grant->name : "", its);
  if (auto decided = check_conditions(head, route)) return std::move(*decided);
  request.conditions = head.conditions;
  request.last_event_id = head.last_event_id;
  request.as_json = head.wants_json();
  return request;
}

void Gateway::run(const Accepted& request, std::string_view body, Done done) {
  switch (request.route.action) {
    case Action::description:
      return done({.type = "application/yaml", .body = std::string(description())});
    case Action::health:
      return done(health_answer(cluster_, has_reload_failed_));
    case Action::sql:
      return run_sql(request, body, std::move(done));
    case Action::command:
    case Action::query:
      return run_service(request, body, std::move(done));
    case Action::methods:
    case Action::openapi:
    case Action::invoke:
      return run_method_call(cluster_, descriptions_, request, body, std::move(done));
    default:
      return run_kv(request, body, std::move(done));
  }
}

void Gateway::run_kv(const Accepted& request, std::string_view body, Done done) {
  // A request with an idempotency key cannot retry: the cluster would store a lost race as its
  // final reply.
  if (request.command_name.empty() && needs_current_version(request.route, request.conditions))
    return std::make_shared<ConditionalWrite>(cluster_, request, body, std::move(done))->read();
  auto made = kv_message(request.route, request.conditions, body);
  if (auto* wrong = std::get_if<Answer>(&made)) return done(std::move(*wrong));
  auto& message = std::get<Message>(made);
  message.user = user_for_kv_or_sql(request);
  message.bounds = request.route.bounds;
  const Repetition repetition = repetition_of(message, request.command_name);
  cluster_.ask(request.route.service, std::move(message), request.command_name,
               [route = request.route, conditions = request.conditions, as_json = request.as_json,
                repetition, done = std::move(done)](const Reply& reply) {
                 if (reply.status != RAFTCS_OK) return done(failure(reply, repetition));
                 Answer answer = kv_answer(route, reply, as_json);
                 if (route.action == Action::get && answer.status == 200)
                   if (auto instead = check_read(conditions, answer.version))
                     return done(std::move(*instead));
                 done(std::move(answer));
               });
}

void Gateway::run_service(const Accepted& request, std::string_view body, Done done) {
  // The cluster sees only the gateway's key, which may have more roles than any token.
  if (body.starts_with(tools::kTableToolMark))
    return done(problem(403,
                        "The calls of 'raftcs table' need the role admin, which the gateway does "
                        "not grant. Use the command line."));
  // Nothing is known about the service here, so it may have session hooks.
  auto session = cluster_.lease_session(request.grant.get(), request.route.service);
  if (auto* refused = std::get_if<Answer>(&session)) return done(std::move(*refused));
  Message message{std::string(body), request.route.action == Action::query};
  message.user = request.user;
  message.bounds = request.route.bounds;
  const Repetition repetition = repetition_of(message, request.command_name);
  cluster_.ask(
      request.route.service, std::move(message), request.command_name,
      [as_json = request.as_json, repetition, done = std::move(done)](const Reply& reply) {
        done(reply.status == RAFTCS_OK ? service_answer(reply, repetition, as_json)
                                       : failure(reply, repetition));
      },
      Cluster::Clock::time_point::max(), std::get<Cluster::Lease>(std::move(session)));
}

namespace {

// A request for SQL may need several messages.
class SqlRun : public std::enable_shared_from_this<SqlRun> {
 public:
  SqlRun(Cluster& cluster, const Accepted& request, Gateway::Done done)
      : cluster_(cluster),
        service_(request.route.service),
        name_(request.command_name),
        user_(user_for_kv_or_sql(request)),
        may_write_(request.grant == nullptr || request.grant->has(Role::write, service_)),
        done_(std::move(done)) {}

  void begin(std::string_view body) {
    go_on(exchange_.begin(body, name_.empty() ? Repetition::doubled : Repetition::named));
  }

 private:
  void go_on(SqlExchange::Next next) {
    if (auto* answer = std::get_if<Answer>(&next)) return done_(std::move(*answer));
    auto& message = std::get<Message>(next);
    if (!message.is_query && !may_write_)
      return done_(problem(403, "The token may only read, and this would write."));
    message.user = user_;
    cluster_.ask(service_, std::move(message), name_,
                 [self = shared_from_this()](const Reply& reply) {
                   self->go_on(self->exchange_.answered(reply));
                 });
  }

  Cluster& cluster_;
  const std::string service_, name_, user_;
  const bool may_write_;
  const Gateway::Done done_;
  SqlExchange exchange_;
};

}  // namespace

void Gateway::run_sql(const Accepted& request, std::string_view body, Done done) {
  std::make_shared<SqlRun>(cluster_, request, std::move(done))->begin(body);
}

void Gateway::set_tokens(Tokens tokens) {
  tokens_ = std::move(tokens);
  for (Streams* all : {subscriptions_.get(), live_queries_.get()})
    for (auto& [source, request] : *all)
      if (auto refused = authorize(&request)) source->refuse(std::move(*refused));
  cluster_.restrict_sessions([this](const std::string& token_id, const std::string& service) {
    return tokens_->may_use(token_id, service);
  });
}

template <class Source>
std::shared_ptr<EventSource> Gateway::track(std::unique_ptr<Source> source, const Accepted& request,
                                            const std::shared_ptr<Streams>& all) {
  all->emplace(source.get(), request);
  return std::shared_ptr<Source>(source.release(), [all](Source* ended) {
    all->erase(ended);
    delete ended;
  });
}

std::variant<std::shared_ptr<EventSource>, Answer> Gateway::watch_query(const Accepted& request) {
  if (live_queries_->size() >= kLiveQueriesMax)
    return problem(503, "The limit of 2,000 live queries is reached. Retry later.", "not_applied");
  try {
    return track(std::make_unique<LiveQuery>(cluster_, request), request, live_queries_);
  } catch (const raftcs::Error& error) {
    return failure({.status = error.status(), .text = error.text()}, Repetition::harmless);
  }
}

std::variant<std::shared_ptr<EventSource>, Answer> Gateway::watch(const Accepted& request) {
  const Route& route = request.route;
  if (route.action == Action::live_query) return watch_query(request);
  std::optional<ChangeStream::Place> from;
  if (route.from) from = ChangeStream::Place{*route.from, 0};
  if (!request.last_event_id.empty()) {
    from = ChangeStream::place_of(request.last_event_id);
    if (!from) return problem(400, "The Last-Event-ID was not issued by this gateway.");
  }
  if (subscriptions_->size() >= kSubscriptionsMax)
    return problem(503, "The limit of 2,000 change streams is reached. Retry later.",
                   "not_applied");
  ChangeStream changes(route.key, route.is_prefix, from);
  return track(std::make_unique<Subscription>(cluster_, route.service, user_for_kv_or_sql(request),
                                              std::move(changes)),
               request, subscriptions_);
}

}  // namespace gateway
