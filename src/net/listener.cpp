// listener.cpp: see listener.hpp.
#include "net/listener.hpp"

#include <fcntl.h>
#include <net/if.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <zmq.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <new>

#include "net/bound_socket.hpp"
#include "net/endpoint.hpp"
#include "net/poller.hpp"
#include "sys/clock.hpp"
#include "sys/descriptors.hpp"
#include "sys/fork.hpp"
#include "sys/resolver.hpp"

namespace raftcs::net {
namespace {

constexpr DurationNs kLookForRoomNs = 500 * kNsPerMs;
constexpr DurationNs kRebindRetryNs = kNsPerMs;
constexpr DurationNs kReleasePortsNs = 5 * kNsPerSecond;

// The sockets are dual-stack, so libzmq reports a bound IPv4 address as an IPv4-mapped one, in
// brackets. Users and other programs expect the plain form.
std::string plain(const std::string& endpoint) {
  const std::string mapped = "tcp://[::ffff:";
  size_t end = endpoint.find(']');
  if (!endpoint.starts_with(mapped) || end == std::string::npos) return endpoint;
  std::string host = endpoint.substr(mapped.size(), end - mapped.size());
  if (host.find('.') == std::string::npos) return endpoint;
  return "tcp://" + host + endpoint.substr(end + 1);
}

bool is_loopback_endpoint(const std::string& endpoint) {
  return sys::is_loopback(split_endpoint(plain(endpoint)).host);
}

std::string joined(const sys::Addresses& list) {
  std::string text;
  for (const std::string& each : list) text += (text.empty() ? "" : ", ") + each;
  return text;
}

// After these errors the connection stays in the backlog, and accept() fails again and again.
bool is_resource_shortage(int error) {
  return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
}

rlim_t limit_of_descriptors() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : RLIM_INFINITY;
}

rlim_t at_most_an_eighth(int spare) {
  return std::min(static_cast<rlim_t>(spare), limit_of_descriptors() / 8);
}

// The kernel assigns the lowest free descriptor, so only the numbers above `fd` can be free.
bool is_near_the_limit(int fd, int spare) {
  return static_cast<rlim_t>(fd) + at_most_an_eighth(spare) >= limit_of_descriptors();
}

// libzmq may have closed a descriptor that it reported, and the application may have its number.
bool has_port_of(int fd, const std::string& endpoint) {
  return std::to_string(local_port(fd)) == split_endpoint(endpoint).port;
}

bool is_connection(int fd) {
  sockaddr_storage peer{};
  socklen_t size = sizeof peer;
  return ::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) == 0;
}

}  // namespace

Result<bool> would_listen_on_loopback(const std::string& endpoint) {
  const std::string host = split_endpoint(endpoint).host;
  if (!is_name(host)) return is_loopback_endpoint(endpoint);
  if (::if_nametoindex(host.c_str()) != 0) return host == "lo";
  const Result<sys::Addresses> found = sys::find_addresses(host);
  if (!found)
    return found.status()
        .with_context("the name '" + host + "' cannot be resolved")
        .with_context("cannot listen on '" + endpoint + "'");
  return std::ranges::all_of(*found, [](const std::string& address) {
    return sys::is_loopback(address) || !sys::is_own_address(address);
  });
}

Status Listener::open(Socket socket, const std::string& endpoint, int spare) {
  spare_ = spare;
  has_reserve();
  socket_ = std::move(socket);
  const HostPort parts = split_endpoint(endpoint);
  RCS_TRY(socket_.watch_connections(ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_ACCEPT_FAILED |
                                    ZMQ_EVENT_LISTENING | ZMQ_EVENT_CLOSED));
  if (!is_name(parts.host) || ::if_nametoindex(parts.host.c_str()) != 0) {
    RCS_TRY(socket_.bind(endpoint));
    bound_ = {socket_.last_endpoint()};
    bound_count_ = 1;
  } else {
    RCS_TRY(bind(parts.host, parts.port).with_context("cannot listen on '" + endpoint + "'"));
  }
  choose_advertised(parts.host);
  turn(sys::mono_now());  // learns the descriptors before the application can fork
  return Status::ok();
}

Status Listener::bind(const std::string& name, const std::string& given_port) {
  const Result<sys::Addresses> found = sys::find_addresses(name);
  if (!found) return found.status().with_context("the name '" + name + "' cannot be resolved");
  std::string port = given_port;
  for (const std::string& address : *found) {
    if (!sys::is_own_address(address)) continue;
    RCS_TRY(socket_.bind(endpoint_of(address, port)));
    bound_.push_back(socket_.last_endpoint());
    ++bound_count_;
    port = split_endpoint(bound_.back()).port;
  }
  if (!bound_.empty()) return Status::ok();
  return {RAFTCS_ERR_IO,
          "the name '" + name + "' has no address of this machine, but " + joined(*found)};
}

void Listener::choose_advertised(const std::string& host) {
  const std::string port = split_endpoint(bound_.front()).port;
  told_ = plain(bound_.front());
  if (is_wildcard(split_endpoint(told_).host)) {
    sys::Addresses own = sys::own_addresses();
    if (host == "0.0.0.0" || host == "0")
      std::erase_if(own, [](const std::string& a) { return a.find(':') != std::string::npos; });
    told_ = endpoint_of(own.empty() ? "127.0.0.1" : own.front(), port);
    if (own.size() > 1)
      remark_ = "listening on all interfaces and advertising " + told_ +
                "; other addresses: " + joined({own.begin() + 1, own.end()});
  } else if (is_name(host) && ::if_nametoindex(host.c_str()) == 0) {
    told_ = endpoint_of(host, port);
    if (std::ranges::all_of(bound_, is_loopback_endpoint) && host != "localhost")
      remark_ = "no other machine reaches " + told_ + ": here the name '" + host + "' means " +
                split_endpoint(plain(bound_.front())).host + " (see /etc/hosts)";
  }
}

// libzmq closes its descriptors later, on its own thread. A child that is being started may hold
// them a moment longer, so they are also shut down; libzmq aborts if that is done any earlier.
void Listener::release_ports() {
  Socket::Event event;
  while (socket_.next_event(&event)) track(event);
  std::deque<sys::Descriptor> copies;
  for (const int fd : listening_) {
    const int copy = copies.emplace_back(::fcntl(fd, F_DUPFD_CLOEXEC, 0)).get();
    if (!has_port_of(copy, bound_.front())) copies.pop_back();
  }
  unbind();
  Poller poller;
  poller.add(events_fd());
  for (const Mono until = sys::mono_now() + kReleasePortsNs; !listening_.empty();) {
    if (sys::mono_now() >= until) return;
    if (socket_.next_event(&event))
      track(event);
    else
      poller.wait(until);
  }
  for (const sys::Descriptor& copy : copies) ::shutdown(copy.get(), SHUT_RDWR);
}

void Listener::close() {
  try {
    if (socket_.handle() != nullptr && !bound_.empty() && owner_ == sys::process_id())
      release_ports();
  } catch (const std::bad_alloc&) {  // the ports are then free a moment later
  }
  socket_.close();
  look_at_ = rebind_at_ = Mono::never();
}

bool Listener::turn(Mono now) {
  Socket::Event event;
  while (socket_.next_event(&event)) take(event, now);
  if (look_at_ <= now) look_for_room(now);
  if (rebind_at_ > now) return false;
  rebind_addresses(now);
  return true;
}

void Listener::track(const Socket::Event& event) {
  if (event.what == ZMQ_EVENT_CLOSED) {
    const auto closed = std::find(listening_.begin(), listening_.end(), event.value);
    if (closed != listening_.end()) listening_.erase(closed);
  } else if (event.what != ZMQ_EVENT_ACCEPT_FAILED) {
    if (event.what == ZMQ_EVENT_LISTENING) listening_.push_back(event.value);
    if (has_port_of(event.value, bound_.front())) sys::close_in_children(event.value);
  }
}

void Listener::take(const Socket::Event& event, Mono now) {
  track(event);
  if (event.what == ZMQ_EVENT_ACCEPTED) {
    if (has_reserve() && !is_near_the_limit(event.value, spare_)) return;
    // libzmq closes the descriptor when it reads EOF. The number may have been reused by now, even
    // for listening after a key change, and libzmq aborts if such a socket is shut down.
    if (has_port_of(event.value, bound_.front()) && is_connection(event.value))
      ::shutdown(event.value, SHUT_RDWR);
  } else if (event.what == ZMQ_EVENT_ACCEPT_FAILED && is_resource_shortage(event.value)) {
    reserve_.reset();
  } else {
    return;
  }
  status_ = {RAFTCS_ERR_RESOURCE_LIMIT, "no further connections are accepted at " + told_ +
                                            ": too few file descriptors are left" +
                                            sys::open_files_hint(EMFILE)};
  look_at_ = now + kLookForRoomNs;
}

bool Listener::has_reserve() {
  if (reserve_ == nullptr) reserve_ = std::make_unique<Waker>();
  if (!reserve_->status().is_ok()) reserve_.reset();
  return reserve_ != nullptr;
}

void Listener::look_for_room(Mono now) {
  look_at_ = now + kLookForRoomNs;
  if (!has_reserve()) return;
  const std::vector<Waker> room(at_most_an_eighth(spare_) + 1);
  if (!room.back().status().is_ok()) return;
  status_ = Status::ok();
  look_at_ = Mono::never();
}

// --- key change ---------------------------------------------------------------------------------

void Listener::renew_key(const KeyPair& own, Mono now) {
  if (!socket_.set_text(ZMQ_CURVE_SECRETKEY, own.secret_key.text()).is_ok()) return;
  unbind();
  rebind_at_ = now;
  report_rebind_at_ = now + kReleasePortsNs;
}

// libzmq would look up an address that is not bound (see bound_socket.hpp).
void Listener::unbind() {
  while (bound_count_ > 0) zmq_unbind(socket_.handle(), bound_[--bound_count_].c_str());
}

// libzmq releases the address asynchronously, so binding may have to be retried.
void Listener::rebind_addresses(Mono now) {
  rebind_at_ = Mono::never();
  rebind_status_ = Status::ok();
  for (; bound_count_ < bound_.size(); ++bound_count_) {
    const Status bound = socket_.bind(bound_[bound_count_]);
    if (bound.is_ok()) continue;
    rebind_at_ = now + kRebindRetryNs;
    if (now >= report_rebind_at_) rebind_status_ = bound;
    return;
  }
}

}  // namespace raftcs::net
