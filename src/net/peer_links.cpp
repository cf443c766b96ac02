// peer_links.cpp: see peer_links.hpp.
#include "net/peer_links.hpp"

#include <zmq.h>

#include <algorithm>

#include "net/endpoint.hpp"
#include "sys/clock.hpp"

namespace raftcs::net {
namespace {

constexpr DurationNs kReconnectNs = 20 * kNsPerMs;
constexpr DurationNs kReconnectMaxNs = 200 * kNsPerMs;
constexpr DurationNs kResolveAgainNs = 5 * kNsPerSecond;
constexpr DurationNs kPeerSilenceNs = 5 * kNsPerSecond;
constexpr int kPeerConnectTimeoutMs = 1000;

Result<Socket> make_socket(uint64_t frame_bytes_max) {
  RCS_ASSIGN(socket, Socket::open(ZMQ_DEALER, Users::peers));
  RCS_TRY(set_common_options(socket, frame_bytes_max, 0));
  RCS_TRY(set_single_connection(socket, kPeerConnectTimeoutMs));
  RCS_TRY(socket.set(ZMQ_IMMEDIATE, 1));
  return socket;
}

}  // namespace

PeerLinks::PeerLinks(uint64_t frame_bytes_max)
    : connector_([frame_bytes_max] { return make_socket(frame_bytes_max); }) {}

PeerLinks::Peers::iterator PeerLinks::find(NodeId id) {
  return std::find_if(peers_.begin(), peers_.end(),
                      [&](const auto& peer) { return peer.second.id == id; });
}

void PeerLinks::set(NodeId id, const std::string& address) {
  const Mono now = sys::mono_now();
  if (auto it = find(id); it != peers_.end()) {
    if (it->second.address == address) return;
    if (it->second.has_active_search()) connector_.end(it->first);
    peers_.erase(it);
  }
  if (!address.empty()) {
    Peer& peer = peers_[++last_number_] = {id, address, {}, -1, 0, {}, {}, now};
    seek(last_number_, peer, now);
  }
  turn(now);
}

void PeerLinks::seek(uint32_t number, Peer& peer, Mono now) {
  connector_.begin(number, peer.address, now + peer.pause, credentials_);
  peer.pause = std::clamp(2 * peer.pause, kReconnectNs, kReconnectMaxNs);
}

void PeerLinks::watch_name(uint32_t number, const Peer& peer, Mono now) {
  connector_.begin(number, peer.address, now + kResolveAgainNs, credentials_, peer.resolved);
}

void PeerLinks::set_credentials(CredentialsPtr credentials) {
  std::swap(credentials_, credentials);
  const bool is_known_as_before = (credentials_ == nullptr) == (credentials == nullptr) &&
                                  (credentials == nullptr || credentials->own == credentials_->own);
  const Mono now = sys::mono_now();
  const auto is_trusted_key = [&](const CurveKey& server) {
    if (credentials_ == nullptr) return server.is_none();
    const std::vector<CurveKey>& servers = credentials_->servers;
    return server.is_none() ? credentials_->allows_keyless
                            : std::find(servers.begin(), servers.end(), server) != servers.end();
  };
  for (auto& [number, peer] : peers_) {
    if (peer.socket.handle() == nullptr) {
      connector_.end(number);
      seek(number, peer, now);
    } else if (!is_trusted_key(peer.server) || (!is_known_as_before && !peer.server.is_none())) {
      reconnect_peer(number, peer, now);
    } else if (peer.has_active_search()) {
      connector_.end(number);
      watch_name(number, peer, now);
    }
  }
}

void PeerLinks::reconnect_peer(uint32_t number, Peer& peer, Mono now) {
  if (peer.has_active_search()) connector_.end(number);
  peer.resolved.clear();
  peer.socket.close();
  peer.silent_at = Mono::never();
  peer.searching_since = now;
  seek(number, peer, now);
}

void PeerLinks::clear() {
  for (const auto& [number, peer] : peers_)
    if (peer.has_active_search()) connector_.end(number);
  peers_.clear();
}

bool PeerLinks::send(NodeId id, const Bytes& frame) {
  auto it = find(id);
  if (it == peers_.end()) return false;
  const Socket& socket = it->second.socket;
  return socket.handle() != nullptr && send_part(socket.handle(), frame, false) == Sent::ok;
}

void PeerLinks::turn(Mono now) {
  take_news(now);
  handle_disconnects(now);  // includes new connections, which Poller reports only once
}

void PeerLinks::handle_disconnects(Mono now) {
  for (auto& [number, peer] : peers_) {
    Socket::Event event;
    if (peer.socket.handle() == nullptr) continue;
    if (!peer.socket.next_event(&event) && !is_silent(peer, now)) continue;
    ended_.push_back(peer.id);
    reconnect_peer(number, peer, now);
  }
}

// The handshake has brought bytes, so a kernel that reports none does not count them.
bool PeerLinks::is_silent(Peer& peer, Mono now) {
  if (now < peer.silent_at) return false;
  const Mono heard = peer.socket.heard_at(now);
  peer.silent_at = heard == Mono() ? Mono::never() : heard + kPeerSilenceNs;
  return now >= peer.silent_at;
}

void PeerLinks::take_news(Mono now) {
  std::vector<Connector::News> news;
  connector_.turn(now, &news);
  for (Connector::News& each : news) {
    Peer& peer = peers_.at(each.search);
    const bool is_connected = peer.socket.handle() != nullptr;
    switch (each.what) {
      case Connector::News::What::slow:
        if (!is_connected && peer.trouble.empty()) peer.trouble = std::move(each.text);
        break;
      case Connector::News::What::failed:
        if (is_connected) {
          watch_name(each.search, peer, now);
          break;
        }
        peer.trouble = each.is_silence ? std::string() : std::move(each.text);
        seek(each.search, peer, now);
        break;
      case Connector::News::What::connected:
        if (is_connected) ended_.push_back(peer.id);
        peer.trouble.clear();
        peer.pause = kReconnectNs;
        peer.socket = std::move(each.socket);
        peer.server = each.server;
        peer.silent_at = now + kPeerSilenceNs;
        peer.events_fd = peer.socket.monitor_fd();
        if (is_name(split_endpoint(peer.address).host)) {
          peer.resolved = std::move(each.text);
          watch_name(each.search, peer, now);
        }
        break;
    }
  }
  if (!news.empty()) find_trouble();
}

void PeerLinks::find_trouble() {
  trouble_.clear();
  for (const auto& [number, peer] : peers_)
    if (trouble_.empty() && !peer.trouble.empty())
      trouble_ = "node " + to_string(peer.id) + " at '" + peer.address +
                 "' cannot be connected: " + peer.trouble;
}

std::vector<UnconnectedPeer> PeerLinks::unconnected() const {
  std::vector<UnconnectedPeer> all;
  for (const auto& [number, peer] : peers_)
    if (peer.socket.handle() == nullptr)
      all.push_back({peer.id, peer.searching_since, peer.trouble});
  return all;
}

void PeerLinks::watch(Poller* poller) const {
  connector_.watch(poller);
  for (const auto& [number, peer] : peers_)
    if (peer.socket.handle() != nullptr) poller->add(peer.events_fd);
}

Mono PeerLinks::due() const {
  Mono at = connector_.due();
  for (const auto& [number, peer] : peers_) at = std::min(at, peer.silent_at);
  return at;
}

}  // namespace raftcs::net
