// live_query.cpp: see live_query.hpp.
#include "gateway/live_query.hpp"

#include <boost/asio/post.hpp>
#include <utility>

#include "gateway/method_call.hpp"
#include "tools/common/json_input.hpp"

namespace gateway {

namespace {

Answer problem_of_watch(const Reply& reply) {
  if (reply.done()) return problem(500, "The service's reply cannot be read.", "done");
  if (reply.status == RAFTCS_OK) return method_refusal(reply, Repetition::harmless);
  if (reply.status == RAFTCS_ERR_UNSUPPORTED) return problem(400, reply.text);
  Answer answer = failure(reply, Repetition::harmless);
  // The usual text asks to send the request again, but a watch continues by itself.
  if (answer.status == 503) answer = problem(503, reply.text, "not_applied");
  return answer;
}

}  // namespace

LiveQuery::LiveQuery(Cluster& cluster, Accepted request)
    : cluster_(cluster), shared_(cluster.watch_client()), request_(std::move(request)) {
  start_watch();
}

void LiveQuery::start_watch() {
  raftcs::CallOptions options{.timeout = cluster_.timeout(), .user = request_.user};
  // A reader that reconnects starts with a linearizable result, so that it cannot go back in time.
  if (request_.last_event_id.empty() && !has_begun_) {
    options.max_age = std::chrono::milliseconds{request_.route.bounds.max_age_ms};
    options.min_index = request_.route.bounds.min_index;
  }
  watch_.emplace(session_ ? session_->client : shared_.client(), request_.route.service,
                 request_.route.key, std::move(options),
                 tools::TypedWatch::Handlers{
                     .encode = std::bind_front(&LiveQuery::encode, this),
                     .on_result = std::bind_front(&LiveQuery::on_result, this),
                     .on_error = std::bind_front(&LiveQuery::on_error, this),
                     .continues_with = std::bind_front(&LiveQuery::keeps_session, this)});
}

// A watch begins in the shared session, and moves to its token's once the service needs that.
bool LiveQuery::keeps_session(const tools::ServiceDescription& description) {
  if (session_ || !request_.grant || shares_sessions(description)) return true;
  auto session = cluster_.lease_session(request_.grant.get(), request_.route.service);
  if (auto* refused = std::get_if<Answer>(&session)) {
    refuse(std::move(*refused));
    return false;
  }
  session_ = std::get<Cluster::Lease>(std::move(session));
  session_->last_used = Cluster::Clock::now();
  // The running handler must not destroy its own watch.
  boost::asio::post(cluster_.io(), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr || !self->watch_) return;
    try {
      self->start_watch();
      self->request_next();
    } catch (const raftcs::Error& error) {
      self->refuse(failure({.status = error.status(), .text = error.text()}, Repetition::harmless));
    }
  });
  return false;
}

void LiveQuery::begin(std::function<void()> wake) {
  wake_ = std::move(wake);
  request_next();
}

void LiveQuery::end() {
  watch_.reset();
  session_.reset();
  shared_.reserve(&share_bytes_, 0);
}

std::string LiveQuery::take() {
  if (unsent_.empty()) request_next();
  return std::exchange(unsent_, {});
}

std::optional<std::string> LiveQuery::encode(const tools::ServiceMethod* method) {
  const Route& route = request_.route;
  try {
    if (method == nullptr)
      refuse(gateway::refusal(404, no_such_method_text(route.service), tools::kNoSuchMethod));
    else if (!method->is_query)
      refuse(problem(400, "This method is a command. Only a query can be watched."));
    else
      return tools::encode_named_call(*method,
                                      tools::read_json(route.arguments, tools::kTypedJsonDepthMax));
  } catch (const tools::BadJson& bad) {
    refuse(problem(400, std::string("the parameter args ") + bad.what()));
  } catch (const tools::WrongArguments& wrong) {
    refuse(gateway::refusal(400, wrong.what(), tools::kWrongArguments));
  }
  return std::nullopt;
}

void LiveQuery::request_next() {
  try {
    if (watch_ && !refusal_) watch_->request_next();
  } catch (const raftcs::Error& error) {
    refuse(failure({.status = error.status(), .text = error.text()}, Repetition::harmless));
  }
}

void LiveQuery::on_result(const raftcs::Event& event, const std::string& json) {
  // The next result may be as large, and waits in the library's queue.
  if (!shared_.reserve(&share_bytes_, event.data().size()))
    return refuse(problem(503,
                          "The results of all live queries exceed the gateway's limit of 256 MiB. "
                          "Watch smaller results, or use more gateways.",
                          "not_applied"));
  send("id: " + std::to_string(event.index()) + "\nevent: result\ndata: {\"result\":" + json +
       "}\n\n");
}

// A browser never reconnects after an HTTP error, so only a wrong request gets one.
void LiveQuery::on_error(const raftcs::Event& event) {
  Answer answer = problem_of_watch(reply_of(event));
  const bool is_wrong_request =
      answer.status == 400 || answer.status == 403 || answer.status == 404;
  if (is_wrong_request && !has_begun_) return refuse(std::move(answer));
  send(problem_event(answer));
}

void LiveQuery::send(std::string event) {
  if (refusal_) return;
  has_begun_ = true;
  unsent_ = std::move(event);
  wake_later();
}

void LiveQuery::refuse(Answer answer) {
  if (refusal_) return;
  unsent_.clear();
  refusal_ = std::move(answer);
  wake_later();
}

// A write can end the connection, and with it the watch whose handler is running.
void LiveQuery::wake_later() {
  boost::asio::post(cluster_.io(), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    if (self->refusal_) self->end();  // A reader that stalls must not keep its token's session.
    if (self->wake_) self->wake_();
  });
}

}  // namespace gateway
