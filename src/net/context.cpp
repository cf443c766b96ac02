// context.cpp: sockets, parts and the waker.
#include "net/context.hpp"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <mutex>
#include <thread>

#include "net/authenticator.hpp"
#include "net/bound_socket.hpp"
#include "net/credentials.hpp"
#include "net/poller.hpp"
#include "net/source_port.hpp"
#include "sys/descriptors.hpp"
#include "sys/process_id.hpp"
#include "sys/signals.hpp"
#include "sys/thread_error.hpp"

namespace raftcs::net {
namespace {

// A message that libzmq received whole in its buffer is a part of that, and keeps all of it.
constexpr size_t kReceiveBufferBytes = 8192;

// libzmq waits with these for a whole message: a frame that takes longer on its line ends the line,
// each time that it is sent again. A mebibyte in a minute is a slow line; libzmq keeps no more than
// 65 s. PeerLinks notices a silent connection sooner, because it looks at single bytes.
constexpr int kHeartbeatIntervalMs = 1000;
constexpr int kHeartbeatTimeoutMs = 60'000;
// libzmq cancels a timer in linear time, so heartbeats cost the square of the number of
// connections. TCP probes those of clients, which need a heartbeat only for a hung process.
constexpr int kClientHeartbeatIntervalMs = 300'000;
constexpr int kKeepAliveIntervalS = 1;
// TCP gives a line up on which nothing was acknowledged for so long, in the kernel of the other
// side; with the heartbeats there always is something to acknowledge. So lines to machines that are
// gone, or cut, end soon, and the next connection does not wait for the repetitions of the last.
constexpr int kDeadLineMs = 4000;
constexpr int kHandshakeMs = 10'000;  // who says less than a greeting in it is let go
constexpr int kQueueFramesMax = 20'000;
constexpr int kNeverAgainMs = 24 * 3600 * 1000;
constexpr int kInterruptionsMax = 1000;
constexpr size_t kDescriptorsForContext = 14;  // libzmq takes four, other threads may take some
constexpr size_t kDescriptorsPerIoThread = 2;  // its mailbox and its poller

struct OwnedMessage {
  zmq_msg_t msg;
  OwnedMessage() { zmq_msg_init(&msg); }
  ~OwnedMessage() { zmq_msg_close(&msg); }
  OwnedMessage(const OwnedMessage&) = delete;
  OwnedMessage& operator=(const OwnedMessage&) = delete;
};

void release_shared(void*, void* hint) { delete static_cast<Bytes*>(hint); }

// A signal may interrupt any call before it does anything, also one that does not wait. In a
// forked child libzmq reports interruptions for ever, hence the bound.
template <class Call>
int uninterrupted(Call call) {
  int result = call();
  for (int n = 0; n < kInterruptionsMax && result < 0 && zmq_errno() == EINTR; ++n) result = call();
  return result;
}

// A libzmq that cannot start its reaper and its I/O threads ends the process.
Status probe_threads(size_t io_threads) {
  std::mutex gate;
  std::vector<std::jthread> threads(io_threads + 1);
  const std::lock_guard closed(gate);  // so that all exist at once
  try {
    for (std::jthread& each : threads) each = std::jthread([&gate] { std::lock_guard pass(gate); });
  } catch (const std::system_error& error) {
    return {RAFTCS_ERR_RESOURCE_LIMIT, sys::no_thread_text(error)};
  }
  return Status::ok();
}

// A libzmq whose threads find no descriptor ends the process.
Status probe_descriptors(size_t io_threads) {
  const std::vector<Waker> probe(kDescriptorsForContext + io_threads * kDescriptorsPerIoThread);
  for (const Waker& each : probe) RCS_TRY(each.status());
  return Status::ok();
}

int bind_error(void* socket, const std::string& address) {
  return uninterrupted([&] { return zmq_bind(socket, address.c_str()); }) == 0 ? 0 : zmq_errno();
}

int option_of(void* socket, int option) {
  int value = 0;
  size_t size = sizeof value;
  zmq_getsockopt(socket, option, &value, &size);
  return value;
}

// Gives libzmq a descriptor that already listens (see bound_socket.hpp). Returns 0 or an errno.
int listen_tcp(void* socket, const std::string& address) {
  const int fd = bind_tcp(split_endpoint(address), option_of(socket, ZMQ_IPV6) != 0), none = -1;
  if (fd < 0) return -fd;
  const bool is_ready = ::listen(fd, option_of(socket, ZMQ_BACKLOG)) == 0 &&
                        zmq_setsockopt(socket, ZMQ_USE_FD, &fd, sizeof fd) == 0;
  const int error = is_ready ? bind_error(socket, address) : errno;
  if (error != 0) ::close(fd);
  zmq_setsockopt(socket, ZMQ_USE_FD, &none, sizeof none);
  return error;
}

}  // namespace

std::string zmq_error_text() {
  const int error = zmq_errno();
  return zmq_strerror(error) + sys::open_files_hint(error);
}

Result<std::shared_ptr<Context>> Context::get(Users users, int io_threads) {
  static std::mutex mutex;
  static std::array<std::pair<std::weak_ptr<Context>, pid_t>, 2> all;
  std::lock_guard lock(mutex);
  auto& [shared, owner] = all[static_cast<size_t>(users)];
  if (owner != sys::process_id()) shared.reset();  // a forked child makes its own
  if (auto existing = shared.lock()) return existing;

  // The I/O threads inherit the signal mask of their creator.
  const sys::BlockedSignals blocked;
  RCS_TRY(probe_threads(static_cast<size_t>(io_threads)));
  // This check comes last, to leave other threads no time to take the descriptors.
  RCS_TRY(probe_descriptors(static_cast<size_t>(io_threads)));
  void* handle = zmq_ctx_new();
  if (handle != nullptr) {
    zmq_ctx_set(handle, ZMQ_IO_THREADS, io_threads);
    zmq_ctx_set(handle, ZMQ_MAX_SOCKETS, 4096);
    zmq_ctx_set(handle, ZMQ_THREAD_NAME_PREFIX, 0);
    void* probe = zmq_socket(handle, ZMQ_PAIR);  // starts the threads now, under this mask
    if (probe != nullptr) {
      zmq_close(probe);
    } else {
      const int error = zmq_errno();
      zmq_ctx_term(handle);
      handle = nullptr;
      errno = error;
    }
  }
  if (handle == nullptr)
    return {RAFTCS_ERR_RESOURCE_LIMIT, "cannot create a ZeroMQ context: " + zmq_error_text()};
  std::shared_ptr<Context> context(new Context(handle, users, io_threads));
  shared = context;
  owner = sys::process_id();
  return context;
}

Context::Context(void* handle, Users users, int io_threads)
    : handle_(handle), users_(users), io_threads_(io_threads), owner_(sys::process_id()) {}

int64_t Context::next_affinity() {
  return static_cast<int64_t>(uint64_t{1} << (affinities_++ % static_cast<uint64_t>(io_threads_)));
}

bool Context::is_of_this_process() const { return owner_ == sys::process_id(); }

// Waits for what lingers. An interrupted wait has ended nothing: left at that, the threads and
// their descriptors would stay for good. In a forked child they are the parent's.
Context::~Context() {
  if (!is_of_this_process()) {
    (void)authenticator_.release();  // its thread is not here
    return;
  }
  authenticator_.reset();
  while (zmq_ctx_term(handle_) != 0 && zmq_errno() == EINTR) {
  }
}

Result<Authenticator*> Context::authenticator() {
  std::lock_guard lock(authenticator_mutex_);
  if (authenticator_ == nullptr) {
    RCS_ASSIGN(started, Authenticator::start(handle_));
    authenticator_ = std::move(started);
  }
  return authenticator_.get();
}

Result<Socket> Socket::open(int type, Users users) {
  auto context = Context::get(users);
  if (!context) return context.status();
  void* handle = zmq_socket((*context)->handle(), type);
  if (handle == nullptr)
    return {RAFTCS_ERR_RESOURCE_LIMIT, "cannot create a ZeroMQ socket: " + zmq_error_text()};
  Socket socket(std::move(*context), handle);
  // libzmq may connect on one thread and run the connection on another, which then reports the
  // handshake or its failure before ZMQ_EVENT_CONNECTED. So a socket stays on one thread. Only a
  // ROUTER spreads its connections: it never connects, and Listener reads only the events of the
  // thread that accepts.
  if (type != ZMQ_ROUTER) RCS_TRY(socket.set64(ZMQ_AFFINITY, socket.context().next_affinity()));
  return socket;
}

// A connection outlives its socket for a while: it lingers, or is still being made. libzmq reports
// what becomes of it, and its I/O thread blocks for good when the reader of that is gone. So
// the reports end before their reader. (After a fork their lock may be held by a thread that is not
// here, and nothing is reported.)
void Socket::close() {
  if (monitor_ && context_->is_of_this_process()) zmq_socket_monitor(handle_, nullptr, 0);
  monitor_.reset();
  if (handle_ != nullptr) zmq_close(handle_);
  handle_ = nullptr;
  context_.reset();
}

Status Socket::watch_connections(int events) {
  const std::string address = "inproc://raftcs-monitor-" + std::to_string(context_->next_number());
  RCS_ASSIGN(monitor, open(ZMQ_PAIR, context_->users()));
  RCS_TRY(monitor.set(ZMQ_LINGER, 0));
  RCS_TRY(monitor.set(ZMQ_RCVHWM, 0));  // a reader that is late blocks nobody either
  monitor_ = std::make_unique<Socket>(std::move(monitor));
  if (zmq_socket_monitor(handle_, address.c_str(), events) != 0)
    return {RAFTCS_ERR_RESOURCE_LIMIT, "cannot watch a connection: " + zmq_error_text()};
  return monitor_->connect(address);
}

// Without a descriptor libzmq tells only that it will try again.
Status Socket::watch_connection() {
  return watch_connections(ZMQ_EVENT_CONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_CLOSED |
                           ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CONNECT_RETRIED |
                           ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                           ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH);
}

bool Socket::next_event(Event* out) {
  Bytes part;
  bool more = false;
  if (receive_part(monitor_->handle(), &part, &more) != Received::frame) return false;
  uint16_t what = 0;
  int32_t value = 0;
  if (part.size() >= sizeof what + sizeof value) {
    std::memcpy(&what, part.data(), sizeof what);
    std::memcpy(&value, part.data() + sizeof what, sizeof value);
  }
  *out = {what, value};
  if (what == ZMQ_EVENT_CONNECTED) line_ = value;
  while (more && receive_part(monitor_->handle(), &part, &more) == Received::frame) {
  }
  return true;
}

Socket::Traffic Socket::traffic() const {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (line_ < 0 || ::getsockopt(line_, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return {};
  return {info.tcpi_bytes_received, info.tcpi_bytes_acked,
          info.tcpi_unacked > 0 || info.tcpi_notsent_bytes > 0, info.tcpi_last_data_recv};
}

Mono Socket::heard_at(Mono now) const {
  const Traffic seen = traffic();
  return seen.received == 0 ? Mono() : now + -DurationNs{seen.quiet_ms} * kNsPerMs;
}

Status Socket::set(int option, int value) {
  if (zmq_setsockopt(handle_, option, &value, sizeof value) == 0) return Status::ok();
  return {RAFTCS_ERR_INTERNAL, "ZeroMQ option " + std::to_string(option) + ": " + zmq_error_text()};
}

Status Socket::set64(int option, int64_t value) {
  if (zmq_setsockopt(handle_, option, &value, sizeof value) == 0) return Status::ok();
  return {RAFTCS_ERR_INTERNAL, "ZeroMQ option " + std::to_string(option) + ": " + zmq_error_text()};
}

Status Socket::set_text(int option, const std::string& value) {
  if (zmq_setsockopt(handle_, option, value.c_str(), value.size()) == 0) return Status::ok();
  return {RAFTCS_ERR_INTERNAL, "ZeroMQ option " + std::to_string(option) + ": " + zmq_error_text()};
}

Status Socket::ask_for_keys(const KeyPair& own, const std::string& domain) {
  RCS_TRY(set(ZMQ_CURVE_SERVER, 1));
  RCS_TRY(set_text(ZMQ_CURVE_SECRETKEY, own.secret_key.text()));
  return set_text(ZMQ_ZAP_DOMAIN, domain);
}

Status Socket::prove(const KeyPair& own, const CurveKey& server) {
  RCS_TRY(set_text(ZMQ_CURVE_PUBLICKEY, own.public_key.text()));
  RCS_TRY(set_text(ZMQ_CURVE_SECRETKEY, own.secret_key.text()));
  return set_text(ZMQ_CURVE_SERVERKEY, server.text());
}

Status Socket::bind(const std::string& address) {
  const int error =
      address.starts_with("tcp://") ? listen_tcp(handle_, address) : bind_error(handle_, address);
  if (error == 0) return Status::ok();
  std::string hint = sys::open_files_hint(error);
  if (hint.empty())
    hint = " (expected tcp://HOST:PORT with an address of this machine and a free port)";
  return {RAFTCS_ERR_IO, "cannot listen on '" + address + "': " + zmq_strerror(error) + hint};
}

Status Socket::connect(const std::string& address) {
  RCS_ASSIGN(way, with_source_port(address));
  if (uninterrupted([&] { return zmq_connect(handle_, way.c_str()); }) == 0)
    return Status::ok();
  return {RAFTCS_ERR_IO, "cannot connect to '" + address + "': " + zmq_error_text()};
}

std::string Socket::last_endpoint() const {
  char text[512];
  size_t size = sizeof text;
  if (zmq_getsockopt(handle_, ZMQ_LAST_ENDPOINT, text, &size) != 0 || size == 0) return {};
  return std::string(text, size - 1);
}

Received receive_part(void* socket, Bytes* out, bool* more, CurveKey* from, int* descriptor) {
  OwnedMessage message;
  // "Nothing" ends the draining of a socket and cuts a message between its parts: not for a signal.
  int result = uninterrupted([&] { return zmq_msg_recv(&message.msg, socket, ZMQ_DONTWAIT); });
  if (result < 0)
    return zmq_errno() == EAGAIN || zmq_errno() == EINTR ? Received::nothing : Received::failed;
  *more = zmq_msg_more(&message.msg) != 0;
  if (from != nullptr) {
    const char* user = zmq_msg_gets(&message.msg, "User-Id");
    if (user == nullptr || !CurveKey::parse(user, from)) *from = {};
  }
  if (descriptor != nullptr) *descriptor = zmq_msg_get(&message.msg, ZMQ_SRCFD);
  const auto size = static_cast<size_t>(result);
  if (size <= kReceiveBufferBytes) {
    *out = Bytes::copy(zmq_msg_data(&message.msg), size);
    return Received::frame;
  }
  auto owned = std::make_shared<OwnedMessage>();
  zmq_msg_move(&owned->msg, &message.msg);
  const void* data = zmq_msg_data(&owned->msg);
  *out = Bytes(std::move(owned), data, size);
  return Received::frame;
}

bool has_frame(void* socket) {
  int events = 0;
  size_t size = sizeof events;
  return zmq_getsockopt(socket, ZMQ_EVENTS, &events, &size) != 0 || (events & ZMQ_POLLIN) != 0;
}

Sent send_part(void* socket, const Bytes& data, bool more) {
  zmq_msg_t msg;
  if (data.size() <= kCopyBytesMax || !data.owner()) {
    if (zmq_msg_init_size(&msg, data.size()) != 0) return Sent::failed;
    if (!data.empty()) std::memcpy(zmq_msg_data(&msg), data.data(), data.size());
  } else {
    auto* share = new Bytes(data);
    if (zmq_msg_init_data(&msg, const_cast<uint8_t*>(data.data()), data.size(), release_shared,
                          share) != 0) {
      delete share;
      return Sent::failed;
    }
  }
  const int flags = ZMQ_DONTWAIT | (more ? ZMQ_SNDMORE : 0);
  if (uninterrupted([&] { return zmq_msg_send(&msg, socket, flags); }) >= 0) return Sent::ok;
  int error = zmq_errno();
  zmq_msg_close(&msg);
  return error == EAGAIN ? Sent::full : error == EHOSTUNREACH ? Sent::unreachable : Sent::failed;
}

Status set_common_options(Socket& socket, uint64_t frame_bytes_max, int linger_ms) {
  RCS_TRY(socket.set(ZMQ_LINGER, linger_ms));
  RCS_TRY(socket.set(ZMQ_SNDHWM, kQueueFramesMax));
  RCS_TRY(socket.set(ZMQ_RCVHWM, kQueueFramesMax));
  RCS_TRY(socket.set64(ZMQ_MAXMSGSIZE, static_cast<int64_t>(frame_bytes_max)));
  RCS_TRY(socket.set(ZMQ_HANDSHAKE_IVL, kHandshakeMs));
  RCS_TRY(socket.set(ZMQ_HEARTBEAT_TIMEOUT, kHeartbeatTimeoutMs));
  if (socket.context().users() == Users::peers) {
    RCS_TRY(socket.set(ZMQ_HEARTBEAT_IVL, kHeartbeatIntervalMs));
    RCS_TRY(socket.set(ZMQ_HEARTBEAT_TTL, kHeartbeatTimeoutMs));
  } else {
    RCS_TRY(socket.set(ZMQ_HEARTBEAT_IVL, kClientHeartbeatIntervalMs));
    RCS_TRY(socket.set(ZMQ_TCP_KEEPALIVE, 1));
    RCS_TRY(socket.set(ZMQ_TCP_KEEPALIVE_IDLE, kKeepAliveIntervalS));
    RCS_TRY(socket.set(ZMQ_TCP_KEEPALIVE_INTVL, kKeepAliveIntervalS));
  }
  RCS_TRY(socket.set(ZMQ_TCP_MAXRT, kDeadLineMs));
  return socket.set(ZMQ_IPV6, 1);
}

Status set_single_connection(Socket& socket, int connect_timeout_ms) {
  RCS_TRY(socket.set(ZMQ_RECONNECT_IVL, kNeverAgainMs));
  return socket.set(ZMQ_CONNECT_TIMEOUT, connect_timeout_ms);
}

int Socket::event_fd() const {
  int fd = -1;
  size_t size = sizeof fd;
  if (handle_ == nullptr || zmq_getsockopt(handle_, ZMQ_FD, &fd, &size) != 0) return -1;
  return fd;
}

}  // namespace raftcs::net
