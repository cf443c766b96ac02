// cluster.cpp: see cluster.hpp.
#include "gateway/cluster.hpp"

#include <algorithm>
#include <cstdio>
#include <utility>

namespace gateway {

namespace {

// Each session has its own command window, so several spread the work over the library's threads.
constexpr size_t kClients = 4;
constexpr size_t kIsolatedServicesMax = 256;
constexpr std::chrono::milliseconds kPauseMin{20};
constexpr std::chrono::seconds kIdleCheckPeriod{1};  // above client.close_timeout_ms

}  // namespace

Reply reply_of(const raftcs::Event& event) {
  raftcs_event_info_t info{};
  info.struct_size = sizeof info;
  if (!event.ok()) (void)raftcs_event_info(event.handle(), &info);  // for the hint alone
  return {.status = event.status(),
          .outcome = event.outcome(),
          .app_code = event.app_code(),
          .retry_after_ms = info.retry_after_ms,
          .data = event.data(),
          .text = event.text(),
          .index = event.index()};
}

Repetition repetition_of(const Message& message, const std::string& command_name) {
  if (message.is_query) return Repetition::harmless;
  return command_name.empty() ? Repetition::doubled : Repetition::named;
}

Cluster::Cluster(boost::asio::io_context& io, raftcs::Config config,
                 std::chrono::milliseconds timeout)
    : io_(io), config_(std::move(config)), timeout_(timeout), events_(io, pump_.open_fd()) {
  // Sessions can expire, and a restore or force-new-cluster gives the cluster a new id.
  config_.set("client.expiry", "renew_any");
  clients_.reserve(kClients);
  for (size_t i = 0; i < kClients; ++i) clients_.emplace_back(config_, pump_).open();
  wait_for_events();
  close_idle_sessions(kIdleCheckPeriod);
}

bool Cluster::is_connected() const {
  return std::all_of(clients_.begin(), clients_.end(), [](const raftcs::Client& client) {
    return client.info().state == RAFTCS_CLIENT_CONNECTED;
  });
}

void Cluster::wait_for_events() {
  events_.async_wait(boost::asio::posix::descriptor_base::wait_read,
                     [this](const boost::system::error_code& error) {
                       if (error) return;
                       pump_.drain();
                       wait_for_events();
                     });
}

void Cluster::ask(std::string service, Message message, std::string name, Done done,
                  Clock::time_point deadline, Lease session) {
  send(std::make_shared<Request>(
      Request{std::move(service), std::move(message), std::move(name), std::move(done),
              std::min(deadline, Clock::now() + timeout_), std::move(session)}));
}

std::variant<Cluster::Lease, Answer> Cluster::lease_session(const Grant* token,
                                                            const std::string& service) {
  if (token == nullptr) return Lease();
  // On other members, a query has no session.
  const auto open = [this] { return open_leader_client(); };
  try {
    if (Lease session = token_sessions_.lease(token->token_id, service, open)) return session;
  } catch (const raftcs::Error& error) {
    return failure({.status = error.status(), .text = error.text()}, Repetition::harmless);
  }
  return problem(503,
                 "The token needs a session of its own for this service, and the limit of 2,000 "
                 "such sessions is reached. Retry later, or use more gateways.",
                 "not_applied");
}

void Cluster::restrict_sessions(SessionRule is_allowed) {
  is_session_allowed_ = std::move(is_allowed);
  close_idle_sessions(Clock::duration::zero());
}

void Cluster::close_idle_sessions(Clock::duration after) {
  idle_check_.expires_after(after);  // cancels the wait in progress
  idle_check_.async_wait([this](const boost::system::error_code& error) {
    if (error) return;
    close_idle_sessions(kIdleCheckPeriod);
    std::vector<Lease> unused = token_sessions_.take_idle(Clock::now());
    for (Lease& revoked : token_sessions_.take_revoked(is_session_allowed_))
      unused.push_back(std::move(revoked));
    close_sessions(std::move(unused));
  });
}

// Destroying a client waits until it has closed, so that is left to the next call.
void Cluster::close_sessions(std::vector<Lease> sessions) {
  for (const Lease& session : sessions) raftcs_client_close(session->client.handle(), 0);
  closing_ = std::move(sessions);
}

void Cluster::isolate(const std::string& service) {
  if (service_clients_.contains(service) || service_clients_.size() >= kIsolatedServicesMax) return;
  try {
    raftcs::Client client(config_, pump_);
    client.open();
    service_clients_.emplace(service, std::move(client));
  } catch (const raftcs::Error& error) {
    // Its next command tries again.
    if (std::exchange(isolation_failure_, error.what()) != error.what())
      std::fprintf(stderr,
                   "raftcs-gateway: cannot open a session for service '%s', so its commands can "
                   "delay those of other services: %s\n",
                   service.c_str(), error.what());
  }
}

raftcs::Client Cluster::open_leader_client() {
  raftcs::Config config = config_;
  config.set("client.reads", "leader");
  raftcs::Client client(config, pump_);
  client.open();
  return client;
}

raftcs::Client& Cluster::client_for(const Request& request) {
  if (request.session) return request.session->client;
  if (request.message.is_for_leader)
    return leader_client_ ? *leader_client_ : leader_client_.emplace(open_leader_client());
  const auto own =
      request.message.is_query ? service_clients_.end() : service_clients_.find(request.service);
  return own != service_clients_.end() ? own->second : clients_[next_client_++ % clients_.size()];
}

// The library does not ask again after a rejection, but the key may get its missing role.
void Cluster::reopen_clients(const Request& request) {
  if (request.session) raftcs_client_open(request.session->client.handle());
  if (leader_client_) raftcs_client_open(leader_client_->handle());
  for (raftcs::Client& client : clients_) raftcs_client_open(client.handle());
  for (auto& [service, client] : service_clients_) raftcs_client_open(client.handle());
}

void Cluster::send(const RequestPointer& request) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(request->deadline - Clock::now());
  const Message& message = request->message;
  raftcs::CallOptions options{std::max(left, kPauseMin)};
  options.user = message.user;
  if (message.is_query) {
    options.max_age = std::chrono::milliseconds{message.bounds.max_age_ms};
    options.min_index = message.bounds.min_index;
  } else {
    options.name = request->name;
    options.same = message.same;
  }
  const auto done = [this, request](const raftcs::Event& event) {
    if (event.status() == RAFTCS_ERR_SESSION_REJECTED) reopen_clients(*request);
    ended(request, reply_of(event));
  };
  try {
    raftcs::Client& client = client_for(*request);
    if (message.is_query)
      client.query(request->service, message.payload, done, options);
    else
      client.submit(request->service, message.payload, done, options);
  } catch (const raftcs::Error& error) {  // it was not accepted, so nothing was sent
    const std::string text(error.text());
    ended(request, {.status = error.status(), .outcome = error.outcome(), .text = text});
  }
}

void Cluster::ended(const RequestPointer& request, const Reply& reply) {
  // Other calls have reached no service, so they must not keep one of the limited sessions.
  if (request->session && (reply.status == RAFTCS_OK || reply.status == RAFTCS_ERR_PLUGIN_FAILED ||
                           reply.outcome == raftcs::Outcome::kUnknown))
    request->session->last_used = Clock::now();
  const Repetition repetition = repetition_of(request->message, request->name);
  const auto pause = std::max(std::chrono::milliseconds{reply.retry_after_ms}, kPauseMin);
  if (!may_repeat(reply, repetition) || Clock::now() + pause >= request->deadline)
    return request->done(reply);
  auto timer = std::make_shared<boost::asio::steady_timer>(io_, pause);
  timer->async_wait([this, request, timer](const boost::system::error_code& error) {
    if (!error) send(request);
  });
}

}  // namespace gateway
