// client_links.cpp: DEALER sockets with a monitor each.
//
// Reconnection by libzmq is off: a link lives as long as its TCP connection, so that everything
// received on it belongs to one epoch.
#include "net/client_links.hpp"

#include <zmq.h>

#include <algorithm>
#include <map>
#include <optional>

#include "net/connector.hpp"
#include "net/context.hpp"
#include "net/endpoint.hpp"
#include "net/local_link.hpp"
#include "net/poller.hpp"
#include "sys/clock.hpp"

namespace raftcs::net {
namespace {

constexpr int kLingerMs = 300;  // lets a close_session leave
constexpr int kConnectTimeoutMs = 2000;
constexpr size_t kWaitingFramesMax = 1000;  // before there is a connection; a hello is one
constexpr DurationNs kLastFramesNs = 50 * kNsPerMs;
constexpr size_t kPollFramesMax = 4096;  // so that timers get their turn
constexpr uint64_t kMovingBytes = 1024;  // more than heartbeats in a time that matters

// A server that asks for keys may end the connection before it has said so.
constexpr const char* kGreetingEnded =
    "the server aborted the handshake; perhaps it asks for a key: set security.key and "
    "security.server_keys";

struct Link {
  Socket socket;
  std::unique_ptr<LocalLink> local;  // then it has no socket
  int fd = -1;
  int monitor_fd = -1;
  Mono ends_at = Mono::never();  // its connection is gone; the last frames come until then
  ConnectFailure failure;        // why it is gone
  bool is_refused = false;
  bool dead = false;  // reported down; nothing more comes of it
  bool is_new = true;     // its monitor was not asked yet
  bool is_dirty = false;  // sent on, or not drained to the end: its descriptor may tell nothing
  bool sought = false;                  // by the connector: there is no socket yet, and
  std::vector<Bytes> waiting;           // these wait for it
  std::optional<Socket::Traffic> seen;  // since the last frame
  enum class Stage : uint8_t { dialing, handshake, open } stage = Stage::dialing;
  bool sent_long = false;               // a long frame was sent since then
  bool was_taking = false;              // a frame was leaving when `seen` was taken
};

class ZmqClientLinks final : public ClientLinks {
 public:
  explicit ZmqClientLinks(std::shared_ptr<Context> context, uint64_t frame_bytes_max)
      : context_(std::move(context)),
        frame_bytes_max_(frame_bytes_max),
        connector_([this] { return make_socket(); }, kGreetingEnded) {}

  Status status() const {
    RCS_TRY(connector_.status());
    return waker_.status();
  }

  Status open(uint32_t id, const std::string& endpoint,
              const CredentialsPtr& credentials) override {
    drained_ = false;
    if (credentials == nullptr && open_local(id, endpoint)) return Status::ok();
    if (credentials != nullptr || is_name(split_endpoint(endpoint).host)) {
      connector_.begin(id, endpoint, sys::mono_now(), credentials);
      links_[id].sought = true;
      return Status::ok();
    }
    RCS_ASSIGN(socket, make_socket());
    RCS_TRY(socket.watch_connection());
    RCS_TRY(socket.connect(endpoint));
    install(&links_[id], std::move(socket));
    return Status::ok();
  }

  void close(uint32_t id) override {
    auto it = links_.find(id);
    if (it == links_.end()) return;
    if (it->second.sought) connector_.end(id);
    links_.erase(it);
  }

  void abandon(std::vector<LinkInput>* out) override {
    for (auto& [id, link] : links_) {
      link.dead = true;
      out->push_back({id, true, {}, {}});
    }
  }

  bool send(uint32_t id, const Bytes& frame) override {
    auto it = links_.find(id);
    if (it == links_.end() || it->second.dead) return false;
    if (it->second.local) return it->second.local->send(frame);
    drained_ = false;
    if (it->second.sought) {
      it->second.waiting.push_back(frame);
      return it->second.waiting.size() <= kWaitingFramesMax;
    }
    it->second.is_dirty = true;
    if (frame.size() >= kMovingBytes) it->second.sent_long = true;
    return send_part(it->second.socket.handle(), frame, false) == Sent::ok;
  }

  void collect(std::vector<LinkInput>* out, const Poller* news) override {
    waker_.drain();
    drained_ = true;
    if (!connector_.idle()) follow_searches(out);
    for (auto& [id, link] : links_) {
      if (link.dead || link.sought) continue;
      if (link.local) {
        collect_local(id, link, out);
        continue;
      }
      const bool may_end = news == nullptr || link.is_new || link.ends_at != Mono::never() ||
                           news->has_found(link.monitor_fd);
      if (!may_end && !link.is_dirty && !news->has_found(link.fd)) continue;
      // All frames first: what arrived before the connection went is still good.
      link.is_dirty = true;
      if (may_end) drain_monitor(link);
      link.is_new = false;
      link.is_dirty = !drain_frames(id, link, out);
      if (link.is_dirty) {
        drained_ = false;
      } else if (link.ends_at != Mono::never() && link.ends_at <= sys::mono_now()) {
        link.dead = true;
        out->push_back(
            {id, true, {}, std::move(link.failure.text), link.is_refused, link.failure.cause});
      }
    }
  }

  bool drained() const override { return drained_; }

  void watch(Poller* poller) override {
    poller->clear();
    poller->add(waker_.fd());
    connector_.watch(poller);
    for (auto& [id, link] : links_) {
      if (link.dead || link.sought) continue;
      poller->add(link.fd);
      if (!link.local) poller->add(link.monitor_fd);
    }
  }

  Mono due() const override {
    Mono at = connector_.due();
    for (const auto& [id, link] : links_)
      if (!link.dead) at = std::min(at, link.ends_at);
    return at;
  }

  void find_moving(std::vector<uint32_t>* out) override {
    for (auto& [id, link] : links_) {
      if (link.dead || link.sought) continue;
      const Socket::Traffic now = link.socket.traffic();
      if (!link.seen) link.seen = now;
      const bool brings = now.received >= link.seen->received + kMovingBytes;
      const bool takes = (link.seen->has_more || link.sent_long) && now.has_more &&
                         now.delivered >= link.seen->delivered + kMovingBytes;
      // The wait for an answer begins when the last byte has left, not at the look before.
      const bool has_taken = link.was_taking && !now.has_more;
      if (!brings && !takes && !has_taken) continue;
      link.seen = now;
      link.was_taking = takes;
      out->push_back(id);
    }
  }

  void find_handshakes(std::vector<std::pair<uint32_t, Mono>>* out) override {
    for (const auto& [id, link] : links_) {
      if (link.dead) continue;
      if (link.stage == Link::Stage::handshake)
        out->emplace_back(id, link.socket.heard_at(sys::mono_now()));
      if (!link.sought) continue;
      if (const auto at = connector_.heard_at(id, sys::mono_now())) out->emplace_back(id, *at);
    }
  }

  void wake() override { waker_.wake(); }

 private:
  Result<Socket> make_socket() {
    RCS_ASSIGN(socket, Socket::open(ZMQ_DEALER));
    RCS_TRY(set_common_options(socket, frame_bytes_max_, kLingerMs));
    RCS_TRY(set_single_connection(socket, kConnectTimeoutMs));
    return socket;
  }

  bool open_local(uint32_t id, const std::string& endpoint) {
    std::shared_ptr<LocalListener> listener = context_->local_routes().find(endpoint);
    std::unique_ptr<LocalLink> local = listener ? LocalLink::connect(std::move(listener)) : nullptr;
    if (local == nullptr) return false;
    Link& link = links_[id];
    link.fd = local->fd();
    link.local = std::move(local);
    return true;
  }

  static void collect_local(uint32_t id, Link& link, std::vector<LinkInput>* out) {
    std::vector<Bytes> frames;
    const bool is_open = link.local->receive(&frames);
    for (Bytes& frame : frames) out->push_back({id, false, std::move(frame), {}});
    if (is_open) return;
    link.dead = true;
    out->push_back({id, true, {}, {}});
  }

  static void install(Link* link, Socket socket) {
    link->fd = socket.event_fd();
    link->monitor_fd = socket.monitor_fd();
    link->socket = std::move(socket);
    link->sought = false;
    link->is_new = true;
  }

  void follow_searches(std::vector<LinkInput>* out) {
    std::vector<Connector::News> news;
    connector_.turn(sys::mono_now(), &news);
    for (Connector::News& each : news) {
      Link& link = links_[each.search];
      if (each.what == Connector::News::What::connected) {
        install(&link, std::move(each.socket));
        link.stage = Link::Stage::handshake;
        for (const Bytes& frame : std::exchange(link.waiting, {}))
          send_part(link.socket.handle(), frame, false);
        drained_ = false;
        continue;
      }
      const bool failed = each.what == Connector::News::What::failed;
      if (failed) {
        link.sought = false;
        link.dead = true;
      }
      out->push_back({each.search, failed, {}, std::move(each.text), each.is_refused, each.cause});
    }
  }

  // True when the socket gave nothing more.
  bool drain_frames(uint32_t id, Link& link, std::vector<LinkInput>* out) {
    for (size_t n = 0; n < kPollFramesMax; ++n) {
      Bytes frame;
      bool more = false;
      if (receive_part(link.socket.handle(), &frame, &more) != Received::frame) return true;
      link.seen.reset();
      link.stage = Link::Stage::open;
      link.sent_long = link.was_taking = false;
      // One part per message; what claims more is foreign and its parts are dropped by the codec.
      out->push_back({id, false, std::move(frame), {}});
    }
    return false;
  }

  // libzmq tells of the end before it hands over the last frames, and behind them of its next try,
  // but for a server that broke the protocol.
  static void drain_monitor(Link& link) {
    Socket::Event event;
    while (link.socket.next_event(&event)) {
      if (event.what == ZMQ_EVENT_CONNECTED && link.stage == Link::Stage::dialing)
        link.stage = Link::Stage::handshake;
      if (event.what == ZMQ_EVENT_CONNECTED || event.what == ZMQ_EVENT_HANDSHAKE_SUCCEEDED)
        continue;
      const bool may_bring_more = event.what == ZMQ_EVENT_DISCONNECTED;
      if (event.what == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL)
        link.failure = {ConnectCause::handshake_aborted, kGreetingEnded};
      if (!may_bring_more && link.failure.text.empty()) link.failure = why_refused(event, nullptr);
      if (is_refusal(event)) link.is_refused = true;
      link.ends_at =
          std::min(link.ends_at, may_bring_more ? sys::mono_now() + kLastFramesNs : Mono());
    }
  }

  std::shared_ptr<Context> context_;
  uint64_t frame_bytes_max_;
  Waker waker_;
  Connector connector_;
  std::map<uint32_t, Link> links_;
  bool drained_ = true;  // else: sent on, or not drained to the end: look before sleeping
};

}  // namespace

Result<std::unique_ptr<ClientLinks>> ClientLinks::create(uint64_t frame_bytes_max) {
  RCS_ASSIGN(context, Context::get());
  auto links = std::make_unique<ZmqClientLinks>(std::move(context), frame_bytes_max);
  RCS_TRY(links->status());
  return std::unique_ptr<ClientLinks>(std::move(links));
}

}  // namespace raftcs::net
