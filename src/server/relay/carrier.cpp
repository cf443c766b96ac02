// carrier.cpp: see carrier.hpp.
#include "server/relay/carrier.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace raftcs::server {
namespace {

constexpr DurationNs kAskSilentLeaderNs = 10 * kNsPerSecond;
constexpr DurationNs kDeposedLeaderGraceNs =
    500 * kNsPerMs;  // wait for a deposed leader's last frames

bool is_for_leader(const Bytes& frame, const wire::Limits& limits) {
  const uint32_t type = wire::peek_client_type(frame);  // 0 if only decoding shows the type
  if (type != 0 && type != static_cast<uint32_t>(wire::MessageType::hello)) return false;
  wire::ClientSink messages;
  wire::DecodeError error;
  if (!wire::decode_client_frame(frame, limits, &messages, &error)) return false;
  const auto* hello = std::get_if<wire::Hello>(&messages.front());
  return hello != nullptr && hello->for_leader;
}

}  // namespace

bool Carrier::takes(net::ConnId conn, const CurveKey& key, const Bytes& frame, Mono now) {
  if (!carried_.contains(conn) &&
      (!is_for_leader(frame, node_.wire_limits) || !begin(conn, key, now)))
    return false;
  Carried& carried = carried_.at(conn);
  RelayLink& line = link_of(carried);
  if (line.waiting_bytes() + frame.size() > kRelayWaitingBytesMax) {
    end(conn, now);
    return true;
  }
  node_.counters.relayed_bytes += frame.size();
  line.add_frame(carried.number, frame);
  return true;
}

bool Carrier::begin(net::ConnId conn, const CurveKey& key, Mono now) {
  const NodeId leader = node_.view.leader;
  if (!node_.can_take_part() || !leader || leader == node_.identity.node) return false;
  if (leader == silent_ && now < silent_until_) return false;
  if (!node_.access.is_known(key)) return false;
  if (carried_.size() + clients_.count() >= node_.options.bounds.connections_max) return false;
  if (const Connection* c = clients_.find(conn); c != nullptr && !c->channels.empty()) return false;
  auto up = ups_.find(leader);
  if (up == ups_.end())
    up = ups_.emplace(leader, Up{RelayLink(node_.environment.random->next_u64(), false)}).first;
  clients_.forget(conn);
  const uint64_t number = ++last_number_;
  carried_[conn] = {leader, number, key, {}};
  conns_[number] = conn;
  up->second.line.add(number, wire::RelayWhat::opens, Bytes::copy(key.text()));
  return true;
}

void Carrier::moves(net::ConnId conn) {
  if (const auto found = carried_.find(conn); found != carried_.end())
    link_of(found->second).add(found->second.number, wire::RelayWhat::part);
}

Carrier::Carried Carrier::let_go(net::ConnId conn) {
  Carried carried = std::move(carried_.extract(conn).mapped());
  conns_.erase(carried.number);
  return carried;
}

void Carrier::gone(net::ConnId conn) {
  if (!carried_.contains(conn)) return;
  const Carried carried = let_go(conn);
  link_of(carried).add(carried.number, wire::RelayWhat::over);
}

void Carrier::end(net::ConnId conn, Mono now) {
  const Carried carried = let_go(conn);
  link_of(carried).add(carried.number, wire::RelayWhat::over);
  greet(conn, carried.key, now);
}

void Carrier::access_changed() {
  std::vector<net::ConnId> revoked;
  for (const auto& [conn, carried] : carried_)
    if (!node_.access.is_known(carried.key)) revoked.push_back(conn);
  for (const net::ConnId conn : revoked) gone(conn);
}

void Carrier::greet(net::ConnId conn, const CurveKey& key, Mono now) {
  Connection& c = clients_.at(conn);
  c.key = key;
  c.last_frame = now;
  gate_.greet(c);
}

Carrier::Ups::iterator Carrier::close_link(Ups::iterator up, Mono now) {
  send(up->first, up->second.line.closing_frame());
  std::vector<net::ConnId> lost;
  for (const auto& [conn, carried] : carried_)
    if (carried.leader == up->first) lost.push_back(conn);
  for (const net::ConnId conn : lost) greet(conn, let_go(conn).key, now);
  return ups_.erase(up);
}

void Carrier::take(const wire::PeerEnvelope& e, const wire::PeerRelay& frame, Mono now) {
  const auto up = ups_.find(e.from);
  if (up == ups_.end() || frame.line != up->second.line.number()) return;
  bool is_news = false;
  if (frame.over || !up->second.line.take(frame, &is_news, now)) {
    close_link(up, now);
    return;
  }
  if (!is_news) return;
  for (const wire::RelayPart& part : frame.parts) {
    const auto found = conns_.find(part.connection);
    if (found == conns_.end()) continue;
    const net::ConnId conn = found->second;
    if (part.what == wire::RelayWhat::over) {
      greet(conn, let_go(conn).key, now);
    } else if (std::optional<Bytes> whole = carried_.at(conn).answers.add(part)) {
      node_.counters.relayed_bytes += whole->size();
      node_.out.client_frames.push_back({conn, std::move(*whole)});
    }
  }
}

void Carrier::peer_connection_ended(NodeId peer, Mono now) {
  if (const auto up = ups_.find(peer); up != ups_.end()) close_link(up, now);
}

void Carrier::turn(Mono now) {
  for (auto up = ups_.begin(); up != ups_.end();) {
    auto& [leader, to] = *up;
    const bool is_silent = to.line.is_silent(now);
    if (is_silent && !to.line.was_answered()) {
      silent_ = leader;
      silent_until_ = now + kAskSilentLeaderNs;
    }
    if (node_.view.leader == leader)
      to.ends_at = Mono::never();
    else if (to.ends_at == Mono::never())
      to.ends_at = to.line.was_answered() ? now + kDeposedLeaderGraceNs : now;
    const bool is_over = is_silent || now >= to.ends_at || !node_.can_take_part();
    up = is_over ? close_link(up, now) : std::next(up);
  }
}

void Carrier::take_frames(Mono now) {
  for (auto& [leader, up] : ups_)
    while (const std::optional<wire::PeerRelay> frame = up.line.next(now)) send(leader, *frame);
}

Mono Carrier::next() const {
  Mono at = Mono::never();
  for (const auto& [leader, up] : ups_) at = std::min({at, up.line.due(), up.ends_at});
  return at;
}

void Carrier::send(NodeId to, const wire::PeerRelay& frame) {
  if (node_.has(Trouble::failed)) return;
  node_.out.peer_frames.push_back({to, wire::encode_peer_relay(node_.envelope(to), frame)});
}

}  // namespace raftcs::server
