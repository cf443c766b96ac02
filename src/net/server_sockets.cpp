// server_sockets.cpp: two ROUTERs, and lines to the peers.
#include "net/server_sockets.hpp"

#include <zmq.h>

#include <algorithm>
#include <utility>

#include "net/context.hpp"
#include "net/receiving_connections.hpp"
#include "net/listener.hpp"
#include "net/peer_links.hpp"
#include "net/poller.hpp"
#include "net/unread_bytes.hpp"
#include "sys/clock.hpp"
#include "wire/peer_limits.hpp"

namespace raftcs::net {
namespace {

constexpr int kClientLingerMs = 300;  // lets a goodbye leave
constexpr int kSpareDescriptors = 32;          // that clients leave to members and files
constexpr DurationNs kLookNs = 50 * kNsPerMs;  // at lines, while frames keep coming
constexpr size_t kDrainFramesMax = 4096;    // per socket and poll
constexpr size_t kDrainBytesMax = 4 << 20;  // likewise: a turn of the core loop must be short
constexpr size_t kIdentityBytes = 5;      // what a ROUTER makes: a zero and a 32-bit number

class ZmqServerSockets final : public ServerSockets {
 public:
  explicit ZmqServerSockets(uint64_t frame_bytes_max)
      : frame_bytes_max_(frame_bytes_max), peers_(frame_bytes_max) {}
  ~ZmqServerSockets() override { remove_local_route(); }

  Status bind_all(const Options& options) {
    RCS_ASSIGN(clients, Socket::open(ZMQ_ROUTER));
    RCS_TRY(set_common_options(clients, frame_bytes_max_, kClientLingerMs));
    RCS_TRY(clients.set(ZMQ_ROUTER_MANDATORY, 1));
    RCS_TRY(clients.set(ZMQ_BACKLOG, 1024));
    RCS_ASSIGN(peers, Socket::open(ZMQ_ROUTER, Users::peers));
    const wire::Limits of_peers = wire::peer_limits({.frame_bytes_max = frame_bytes_max_});
    RCS_TRY(set_common_options(peers, of_peers.frame_bytes_max, 0));
    if (options.keys) RCS_TRY(ask_for_keys(*options.keys, &clients, &peers));
    peers_.set_credentials(options.to_peers);
    RCS_TRY(clients_.open(std::move(clients), options.client_listen, kSpareDescriptors)
                .with_context("client socket"));
    RCS_TRY(peers_in_.open(std::move(peers), options.peer_listen, 0).with_context("peer socket"));
    if (!options.keys) RCS_TRY(add_local_route());
    clients_fd_ = clients_.frames_fd();
    peers_fd_ = peers_in_.frames_fd();
    RCS_TRY(peers_.status());
    return waker_.status();
  }

  void set_keys(const std::optional<ServerKeys>& keys, const CredentialsPtr& to_peers) override {
    lines_changed_ = true;
    peers_.set_credentials(to_peers);
    if (!keys || !keys_) return;
    allowed_clients_->set(keys->clients);
    allowed_peers_->set(keys->peers);
    const bool is_new = keys->own != keys_->own;
    keys_ = keys;
    if (!is_new) return;
    const Mono now = sys::mono_now();
    clients_.renew_key(keys->own, now);
    peers_in_.renew_key(keys->own, now);
  }

  const Listener& clients() const override { return clients_; }
  const Listener& peers() const override { return peers_in_; }

  void set_peer(NodeId peer, const std::string& address) override {
    lines_changed_ = true;
    peers_.set(peer, address);
  }
  bool send_peer(NodeId peer, const Bytes& frame) override {
    if (peers_.send(peer, frame)) return true;
    lines_changed_ = true;
    peers_.turn(sys::mono_now());  // it may have come back just now
    return peers_.send(peer, frame);
  }
  std::vector<NodeId> take_ended_peers() override { return peers_.take_ended(); }
  const std::string& peer_trouble() const override { return peers_.trouble(); }
  std::vector<UnconnectedPeer> unconnected_peers() const override { return peers_.unconnected(); }

  std::vector<ConnId> take_moving_clients() override {
    const std::vector<uint32_t> moving = std::exchange(moving_, {});
    return {moving.begin(), moving.end()};
  }

  UnreadBytes& unread() override { return unread_; }
  bool send_client(ConnId id, const Bytes& frame) override {
    if (id >= kLocalConnMin) return local_->send(id, frame);
    const auto conn = static_cast<uint32_t>(id);
    clients_dirty_ = true;
    // The number of small ones is bounded.
    const std::optional<Bytes> counted =
        frame.size() > kCopyBytesMax ? unread_.count(conn, frame) : frame;
    if (!counted) return false;
    uint8_t identity[kIdentityBytes] = {0};
    std::memcpy(identity + 1, &conn, sizeof conn);
    if (send_part(clients_.handle(), Bytes::borrow(identity, sizeof identity), true) != Sent::ok)
      return false;
    return send_part(clients_.handle(), *counted, false) == Sent::ok;
  }

  void poll(Mono deadline, std::vector<ServerInput>* out,
            std::unique_lock<std::mutex>* lock) override {
    // Clients' socket was sent on since it was drained; the peers' one is never sent on.
    if (peers_dirty_) drain_peers(out);
    if (clients_dirty_) drain_clients(out);
    if (!out->empty()) {
      peers_dirty_ = true;  // busy clients never keep peers waiting for more than a turn
      may_watched_be_readable_ = true;
      look_at_lines(false);
      return;
    }
    poller_.clear();
    lines_changed_ = false;
    poller_.add(waker_.fd());
    poller_.add(clients_fd_);
    poller_.add(peers_fd_);
    poller_.add(watched_fd_);
    poller_.add(clients_.events_fd());
    poller_.add(peers_in_.events_fd());
    peers_.watch(&poller_);
    const Mono until = sleeps_until_ = std::min(deadline, due());
    if (lock != nullptr) lock->unlock();
    poller_.wait(until);
    if (lock != nullptr) lock->lock();
    waker_.drain();
    if (poller_.readable(2)) drain_peers(out);
    if (poller_.readable(1)) drain_clients(out);
    may_watched_be_readable_ = poller_.readable(3);
    look_at_lines(poller_.readable_from(4));
  }
  void poll_peers(Mono deadline, std::vector<ServerInput>* out) override {
    drain_peers(out);
    if (!out->empty()) return;
    poller_.clear();
    poller_.add(peers_fd_);
    poller_.wait(deadline);
    drain_peers(out);
  }
  void watch(int fd) override { watched_fd_ = fd; }
  bool may_watched_be_readable() const override { return may_watched_be_readable_; }

  LocalListener& local() override { return *local_; }
  void take_local(std::vector<ServerInput>* out) override {
    std::vector<LocalListener::Frame> frames;
    if (local_->receive(kDrainBytesMax, &frames)) wake();
    for (LocalListener::Frame& each : frames)
      out->push_back({false, each.conn, std::move(each.bytes), {}});
  }

  // Sending may have taken the edge of a frame that arrived meanwhile.
  bool may_sleep_on(Mono deadline) override {
    if (clients_dirty_) clients_dirty_ = has_frame(clients_.handle());
    return !clients_dirty_ && !peers_dirty_ && !lines_changed_ && deadline >= sleeps_until_;
  }

  void wake() override { waker_.wake(); }
  void close() override {
    remove_local_route();
    peers_.clear();
    clients_.close();
    peers_in_.close();
    clients_dirty_ = peers_dirty_ = false;
  }
  uint64_t foreign_frames() const override { return foreign_frames_; }
  uint64_t revoked_frames() const override { return revoked_frames_; }
  std::vector<RefusedKey> take_refused_keys() override {
    std::vector<RefusedKey> refused = allowed_clients_->take_refused();
    for (RefusedKey& each : allowed_peers_->take_refused()) {
      each.is_peer = true;
      refused.push_back(each);
    }
    return refused;
  }

 private:
  Status add_local_route() {
    RCS_ASSIGN(context, Context::get());
    context->local_routes().add(clients_.told(), local_);
    routed_in_ = std::move(context);
    return Status::ok();
  }
  void remove_local_route() {
    const std::shared_ptr<Context> context = std::exchange(routed_in_, nullptr);
    if (context == nullptr || !context->is_of_this_process()) return;
    context->local_routes().remove(clients_.told());
    local_->close();
  }

  Status ask_for_keys(const ServerKeys& keys, Socket* clients, Socket* peers) {
    RCS_ASSIGN(of_clients, clients->context().authenticator());
    RCS_ASSIGN(of_peers, peers->context().authenticator());
    allowed_clients_->set(keys.clients);
    allowed_peers_->set(keys.peers);
    RCS_TRY(clients->ask_for_keys(keys.own, of_clients->add_domain(allowed_clients_)));
    RCS_TRY(peers->ask_for_keys(keys.own, of_peers->add_domain(allowed_peers_)));
    keys_ = keys;
    return Status::ok();
  }

  void look_at_lines(bool has_news) {
    const Mono now = sys::mono_now();
    if (!has_news && now - looked_at_ < kLookNs && now < due()) return;
    looked_at_ = now;
    clients_dirty_ |= clients_.turn(now);
    peers_dirty_ |= peers_in_.turn(now);
    peers_.turn(now);
    lines_in_.look(now, &moving_);
  }

  Mono due() const { return std::min({clients_.due(), peers_in_.due(), peers_.due()}); }

  // Dirty stays what was not drained to its end.
  void drain_clients(std::vector<ServerInput>* out) {
    clients_dirty_ = !drain_socket(clients_.handle(), false, out);
  }
  void drain_peers(std::vector<ServerInput>* out) {
    peers_dirty_ = !drain_socket(peers_in_.handle(), true, out);
  }

  // True when the socket gave nothing more.
  bool drain_socket(void* socket, bool from_peer, std::vector<ServerInput>* out) {
    size_t bytes = 0;
    const Mono now = sys::mono_now();
    for (size_t n = 0; n < kDrainFramesMax && bytes < kDrainBytesMax; ++n) {
      Bytes identity, frame;
      CurveKey key;
      bool more = false;
      if (receive_part(socket, &identity, &more) != Received::frame) return true;
      bool good = more && identity.size() == kIdentityBytes && identity[0] == 0;
      uint32_t conn = 0;
      if (good) std::memcpy(&conn, identity.data() + 1, sizeof conn);
      const bool is_new = good && !from_peer && lines_in_.frame_came(conn, now);
      int fd = -1;
      if (more && receive_part(socket, &frame, &more, keys_ ? &key : nullptr,
                               is_new ? &fd : nullptr) != Received::frame)
        return true;
      if (fd >= 0) lines_in_.has_descriptor(conn, fd, now);
      while (more) {  // several parts: not ours
        good = false;
        Bytes rest;
        if (receive_part(socket, &rest, &more) != Received::frame) return true;
      }
      if (!good) {
        ++foreign_frames_;
        continue;
      }
      if (from_peer && keys_ && !keys_->peers.contains(key)) {
        ++revoked_frames_;
        continue;
      }
      bytes += frame.size();
      out->push_back({from_peer, conn, std::move(frame), key});
    }
    return false;
  }

  const uint64_t frame_bytes_max_;
  std::shared_ptr<Context> routed_in_;
  const std::shared_ptr<LocalListener> local_ = std::make_shared<LocalListener>();
  Waker waker_;
  Listener clients_;
  Listener peers_in_;
  PeerLinks peers_;
  IncomingLines lines_in_;
  UnreadBytes unread_;  // by clients
  std::vector<uint32_t> moving_;
  Mono looked_at_;
  int clients_fd_ = -1;
  int peers_fd_ = -1;
  int watched_fd_ = -1;
  bool may_watched_be_readable_ = false;
  bool clients_dirty_ = true;
  bool peers_dirty_ = true;
  bool lines_changed_ = false;  // the poller may not have all descriptors
  Mono sleeps_until_;
  Poller poller_;
  uint64_t foreign_frames_ = 0;
  uint64_t revoked_frames_ = 0;
  std::optional<ServerKeys> keys_;
  const std::shared_ptr<AllowedKeys> allowed_clients_ = std::make_shared<AllowedKeys>();
  const std::shared_ptr<AllowedKeys> allowed_peers_ = std::make_shared<AllowedKeys>();
};

}  // namespace

Result<std::unique_ptr<ServerSockets>> ServerSockets::bind(const Options& options) {
  auto sockets = std::make_unique<ZmqServerSockets>(options.frame_bytes_max);
  RCS_TRY(sockets->bind_all(options));
  return std::unique_ptr<ServerSockets>(std::move(sockets));
}

}  // namespace raftcs::net
