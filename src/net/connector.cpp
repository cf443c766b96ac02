// connector.cpp: see connector.hpp.
#include "net/connector.hpp"

#include <zmq.h>

#include <algorithm>

namespace raftcs::net {
namespace {

constexpr size_t kKnownMax = 1024;  // size of known_, above which it is cleared

}  // namespace

ConnectFailure why_refused(const Socket::Event& event, const CredentialsPtr& credentials) {
  // A raftcs server refuses a connection without a key before it asks its authenticator.
  if (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH && credentials == nullptr)
    return {ConnectCause::other_protocol,
            "the remote endpoint denies access; check that it is not another ZeroMQ program"};
  if (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH)
    return {ConnectCause::key_not_allowed, "the server does not allow the key " +
                                               credentials->own.public_key.text() +
                                               ": its security.allow has no line for it"};
  if (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL &&
      event.value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH)
    return {ConnectCause::key_mismatch,
            credentials == nullptr
                ? "the server asks for a key: set security.key and security.server_keys"
                : "the server has no key, and security.server_keys says that it has one"};
  if (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL && credentials != nullptr)
    return {ConnectCause::key_mismatch,
            "the server has none of the keys that security.server_keys names, or is stopping"};
  const bool is_silent = event.what == ZMQ_EVENT_CLOSED ||
                         event.what == ZMQ_EVENT_CONNECT_RETRIED ||
                         event.what == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL;
  if (is_silent) return {};
  return {ConnectCause::other_protocol, "the remote endpoint speaks another protocol"};
}

bool is_refusal(const Socket::Event& event) {
  return event.what == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH ||
         (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL &&
          event.value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH);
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
  refused_.erase(search);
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

Mono Connector::Attempt::heard_at(Mono now) const {
  Mono at = key_refused_at;
  for (const Handshake& each : handshakes) at = std::max(at, each.socket.heard_at(now));
  return at;
}

std::optional<Mono> Connector::heard_at(uint32_t search, Mono now) const {
  std::optional<Mono> at;
  for (const auto& [id, attempt] : attempts_) {
    const bool was_accepted = attempt.key_refused_at != Mono() ||
                              std::ranges::any_of(attempt.handshakes, &Handshake::is_connected);
    if (attempt.search == search && was_accepted)
      at = std::max(at.value_or(Mono()), attempt.heard_at(now));
  }
  return at;
}

void Connector::hear(Mono now) {
  for (auto it = attempts_.begin(); it != attempts_.end();) {
    const std::optional<ConnectFailure> failure = advance(it->first, it->second, now);
    if (failure) dialer_.failed(it->first, failure->text, now, failure->cause);
    it = failure ? attempts_.erase(it) : std::next(it);
  }
}

std::optional<ConnectFailure> Connector::advance(Dialer::AttemptId id, Attempt& attempt, Mono now) {
  std::list<Handshake>& handshakes = attempt.handshakes;
  for (auto each = handshakes.begin(); each != handshakes.end();) {
    Socket::Event event;
    if (!each->socket.next_event(&event)) {
      ++each;
    } else if (event.what == ZMQ_EVENT_CONNECTED) {
      each->is_connected = true;
      dialer_.progressed(id, now);
    } else if (event.what == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
      handshakes.splice(handshakes.begin(), handshakes, each);
      dialer_.answered(id);
      return std::nullopt;  // later events are for the socket's new owner
    } else if (has_other_keys(attempt, *each, event)) {
      if (each->is_connected) attempt.key_refused_at = now;
      each = handshakes.erase(each);
    } else {
      if (is_refusal(event)) refused_.insert(attempt.search);
      const bool is_unexplained =
          event.what == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL && attempt.credentials == nullptr;
      if (!is_unexplained) return why_refused(event, attempt.credentials);
      return ConnectFailure{ConnectCause::handshake_aborted, handshake_closed_text_};
    }
  }
  const Mono heard = attempt.heard_at(now);
  if (heard != Mono()) dialer_.progressed(id, heard);
  if (const Status opened = open_next(attempt, heard != Mono(), now); !opened.is_ok())
    return ConnectFailure{.text = opened.text()};
  return std::nullopt;
}

// A server with a different key closes the connection without giving a reason.
bool Connector::has_other_keys(Attempt& attempt, const Handshake& failed,
                               const Socket::Event& event) {
  if (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH) {
    known_[attempt.address] = failed.server;
    return false;
  }
  if (!failed.is_connected && attempt.handshakes.size() == 1) return false;
  if (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL && !failed.server.is_none())
    attempt.keys.server_has_no_key();
  attempt.keys.failed();
  // The server's key may have been rotated since the client last read its files.
  if (attempt.keys.is_exhausted() && attempt.credentials && attempt.credentials->files) {
    attempt.credentials->files->read_again();
    attempt.keys.add_new(attempt.credentials->trusted_servers());
  }
  return !attempt.keys.is_exhausted();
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
          if (Status done = open(step.attempt, step.search, step.text, now); !done.is_ok())
            dialer_.failed(step.attempt, done.text(), now);
          break;
        case Dialer::Do::close:
          attempts_.erase(step.attempt);
          break;
        case Dialer::Do::connected: {
          Attempt attempt = std::move(attempts_.extract(step.attempt).mapped());
          Handshake& won = attempt.handshakes.front();
          if (attempt.credentials != nullptr) known_[attempt.address] = won.server;
          out->push_back({News::What::connected, step.search, std::move(won.socket),
                          std::move(step.text), false, won.server});
          refused_.erase(step.search);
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
          out->back().is_refused = refused_.erase(step.search) != 0;
          out->back().cause = step.cause;
          --searches_;
          credentials_.erase(step.search);
          break;
      }
    }
  }
}

Status Connector::open(Dialer::AttemptId id, uint32_t search, const std::string& address,
                       Mono now) {
  const auto found = credentials_.find(search);
  const CredentialsPtr credentials = found != credentials_.end() ? found->second : nullptr;
  if (known_.size() > kKnownMax) known_.clear();
  Attempt attempt{search, address, credentials, KeySearch(credentials, known_, address)};
  RCS_TRY(open_next(attempt, false, now));
  attempts_.emplace(id, std::move(attempt));
  return Status::ok();
}

Status Connector::open_next(Attempt& attempt, bool has_server_responded, Mono now) {
  const std::optional<CurveKey> server = attempt.keys.next(has_server_responded, now);
  if (!server) return Status::ok();
  RCS_ASSIGN(socket, make_());
  RCS_TRY(socket.set(ZMQ_HANDSHAKE_IVL, 0));  // libzmq's timeout would look like a wrong key
  if (!server->is_none()) RCS_TRY(socket.prove(attempt.credentials->own, *server));
  RCS_TRY(socket.watch_connection());
  RCS_TRY(socket.connect(attempt.address));
  opened_ = true;
  const int fd = socket.monitor_fd();
  attempt.handshakes.push_back({*server, std::move(socket), fd});
  return Status::ok();
}

Mono Connector::due() const {
  Mono at = opened_ ? Mono{} : dialer_.due();
  for (const auto& [id, attempt] : attempts_) at = std::min(at, attempt.keys.due());
  return at;
}

void Connector::watch(Poller* poller) const {
  if (searches_ > 0) poller->add(names_found_.fd());
  for (const auto& [id, attempt] : attempts_)
    for (const Handshake& each : attempt.handshakes) poller->add(each.fd);
}

}  // namespace raftcs::net
