// cluster.cpp: see cluster.hpp.
#include "raftcs-gateway/cluster.hpp"

#include <algorithm>
#include <cstdio>
#include <utility>

namespace gateway {

namespace {

// Each session has its own command window, so several spread the work over the library's threads.
constexpr size_t kClients = 4;
constexpr std::chrono::milliseconds kPauseMin{20};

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
          .text = event.text()};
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
                  Clock::time_point deadline) {
  send(std::make_shared<Request>(Request{std::move(service), std::move(message), std::move(name),
                                         std::move(done),
                                         std::min(deadline, Clock::now() + timeout_)}));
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
  raftcs::Client& client = clients_[next_client_++ % clients_.size()];
  const auto done = [this, request](const raftcs::Event& event) {
    ended(request, reply_of(event));
  };
  try {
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
  const auto pause = std::max(std::chrono::milliseconds{reply.retry_after_ms}, kPauseMin);
  if (!may_repeat(reply, repetition_of(request->message, request->name)) ||
      Clock::now() + pause >= request->deadline)
    return request->done(reply);
  auto timer = std::make_shared<boost::asio::steady_timer>(io_, pause);
  timer->async_wait([this, request, timer](const boost::system::error_code& error) {
    if (!error) send(request);
  });
}

}  // namespace gateway
