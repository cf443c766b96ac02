// connector.cpp: see connector.hpp.
#include "net/connector.hpp"

#include <zmq.h>

namespace raftcs::net {
namespace {

constexpr size_t kKnownMax = 1024;  // size of known_, above which it is cleared

}  // namespace

std::string why_refused(const Socket::Event& event, const CredentialsPtr& credentials) {
  if (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH)
    return "the server does not allow the key " + credentials->own.public_key.text() +
           ": its security.allow has no line for it";
  if (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL &&
      event.value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH)
    return credentials == nullptr
               ? "the server asks for a key: set security.key and security.server_keys"
               : "the server has no key, and security.server_keys says that it has one";
  if (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL && credentials != nullptr)
    return "the server has none of the keys that security.server_keys names, or is stopping";
  const bool is_silent = event.what == ZMQ_EVENT_CLOSED ||
                         event.what == ZMQ_EVENT_CONNECT_RETRIED ||
                         event.what == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL;
  return is_silent ? std::string() : "the remote endpoint speaks another protocol";
}

void Connector::begin(uint32_t search, const std::string& endpoint, Mono at,
                      const CredentialsPtr& credentials, const std::string& current) {
  ++searches_;
  if (credentials != nullptr) credentials_[search] = credentials;
  dialer_.begin(search, endpoint, at, current);
}

void Connector::end(uint32_t search) {
  --searches_;
  credentials_.erase(search);
  dialer_.end(search);
  std::vector<News> none;  // a cancelled search produces no news
  carry_out({}, &none);
}

void Connector::turn(Mono now, std::vector<News>* out) {
  opened_ = false;
  names_found_.drain();
  for (sys::Resolver::Found& found : finder_.take())
    dialer_.found(found.host, found.addresses, now);
  hear(now);
  dialer_.tick(now);
  carry_out(now, out);
}

void Connector::hear(Mono now) {
  for (auto it = attempts_.begin(); it != attempts_.end();) {
    auto& [id, attempt] = *it;
    Socket::Event event;
    bool is_over = false;
    while (!is_over && attempt.socket.next_event(&event)) {
      if (event.what == ZMQ_EVENT_CONNECTED) {
        attempt.is_connected = true;
      } else if (event.what == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
        dialer_.answered(id);
        break;  // later events are for the socket's new owner
      } else if (!try_other_key(attempt, event)) {
        const bool is_unexplained =
            event.what == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL && attempt.credentials == nullptr;
        dialer_.failed(
            id, is_unexplained ? handshake_closed_text_ : why_refused(event, attempt.credentials),
            now);
        is_over = true;
      }
    }
    it = is_over ? attempts_.erase(it) : std::next(it);
  }
}

// A server with a different key closes the connection without giving a reason.
bool Connector::try_other_key(Attempt& attempt, const Socket::Event& event) {
  if (!attempt.is_connected || event.what == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH) return false;
  if (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL && !attempt.server.is_none())
    std::erase_if(attempt.untried, [](const CurveKey& key) { return !key.is_none(); });
  return !attempt.untried.empty() && open_next(attempt).is_ok();
}

// If a socket cannot be created, its address counts as failed, which produces further steps.
void Connector::carry_out(Mono now, std::vector<News>* out) {
  for (auto steps = dialer_.take_steps(); !steps.empty(); steps = dialer_.take_steps()) {
    for (Dialer::Step& step : steps) {
      switch (step.what) {
        case Dialer::Do::look_up:
          finder_.ask(step.text);
          break;
        case Dialer::Do::open:
          if (Status done = open(step.attempt, step.search, step.text); !done.is_ok())
            dialer_.failed(step.attempt, done.text(), now);
          break;
        case Dialer::Do::close:
          attempts_.erase(step.attempt);
          break;
        case Dialer::Do::connected: {
          Attempt attempt = std::move(attempts_.extract(step.attempt).mapped());
          if (attempt.credentials != nullptr) known_[attempt.address] = attempt.server;
          out->push_back({News::What::connected, step.search, std::move(attempt.socket),
                          std::move(step.text), false, attempt.server});
          --searches_;
          credentials_.erase(step.search);
          break;
        }
        case Dialer::Do::slow:
          out->push_back({News::What::slow, step.search, {}, std::move(step.text), false, {}});
          break;
        case Dialer::Do::failed:
          out->push_back(
              {News::What::failed, step.search, {}, std::move(step.text), step.is_silence, {}});
          --searches_;
          credentials_.erase(step.search);
          break;
      }
    }
  }
}

Status Connector::open(Dialer::AttemptId id, uint32_t search, const std::string& address) {
  Attempt attempt;
  attempt.address = address;
  attempt.untried = {CurveKey()};
  if (const auto found = credentials_.find(search); found != credentials_.end()) {
    attempt.credentials = found->second;
    const std::vector<CurveKey>& servers = found->second->servers;
    if (!found->second->allows_keyless) attempt.untried.clear();
    attempt.untried.insert(attempt.untried.end(), servers.rbegin(), servers.rend());
    if (known_.size() > kKnownMax) known_.clear();
    if (const auto known = known_.find(address); known != known_.end())
      if (std::erase(attempt.untried, known->second) > 0) attempt.untried.push_back(known->second);
  }
  RCS_TRY(open_next(attempt));
  attempts_[id] = std::move(attempt);
  return Status::ok();
}

// Requires: attempt.untried is not empty.
Status Connector::open_next(Attempt& attempt) {
  attempt.server = attempt.untried.back();
  attempt.untried.pop_back();
  attempt.is_connected = false;
  RCS_ASSIGN(socket, make_());
  if (!attempt.server.is_none()) RCS_TRY(socket.prove(attempt.credentials->own, attempt.server));
  RCS_TRY(socket.watch_connection());
  RCS_TRY(socket.connect(attempt.address));
  opened_ = true;
  attempt.fd = socket.monitor_fd();
  attempt.socket = std::move(socket);
  return Status::ok();
}

Mono Connector::due() const { return opened_ ? Mono{} : dialer_.due(); }

void Connector::watch(Poller* poller) const {
  if (searches_ > 0) poller->add(names_found_.fd());
  for (const auto& [id, attempt] : attempts_) poller->add(attempt.fd);
}

}  // namespace raftcs::net
