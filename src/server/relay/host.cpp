// host.cpp: see host.hpp.
#include "server/relay/host.hpp"

#include <utility>
#include <vector>

#include "raft/membership.hpp"

namespace raftcs::server {

// Only members may relay, because the client keys that they report are trusted.
void Host::take(const wire::PeerEnvelope& e, const wire::PeerRelay& frame, Mono now) {
  if (raft::find_member(node_.raft.membership(), e.from) == nullptr) return;
  auto member = members_.find(e.from);
  if (member == members_.end() || member->second.line.number() != frame.line) {
    if (frame.over) return;
    if (frame.number != 1)  // the link was already closed at this end
      return send(e.from, RelayLink(frame.line, true).closing_frame());
    if (member != members_.end()) close_link(member, false);
    member = members_.emplace(e.from, Member{RelayLink(frame.line, true), {}}).first;
  }
  bool is_news = false;
  if (frame.over) {
    close_link(member, false);
    return;
  }
  if (!member->second.line.take(frame, &is_news, now)) {
    close_link(member, true);
    return;
  }
  if (!is_news) return;
  for (const wire::RelayPart& part : frame.parts) take_part(member->second, e.from, part, now);
}

void Host::take_part(Member& member, NodeId by, const wire::RelayPart& part, Mono now) {
  if (part.what == wire::RelayWhat::opens) return open(member, by, part, now);
  const auto found = member.conns.find(part.connection);
  if (found == member.conns.end()) return;
  const net::ConnId conn = found->second;
  if (part.what == wire::RelayWhat::over) return forget(conn);
  Carried& carried = carried_.at(conn);
  if (const std::optional<Bytes> whole = carried.asked.add(part))
    return gate_.frame(conn, carried.key, *whole, now);
  if (carried.asked.bytes() > node_.wire_limits.frame_bytes_max) return end(conn);
  gate_.moves(conn, now);
}

void Host::open(Member& member, NodeId by, const wire::RelayPart& part, Mono now) {
  CurveKey key;
  CurveKey::parse(part.data.view(), &key);
  const bool has_room = clients_.count() < node_.options.bounds.connections_max;
  if (!node_.leads() || !node_.access.is_known(key) || !has_room)
    return member.line.add(part.connection, wire::RelayWhat::over);
  const net::ConnId conn = ++last_conn_;
  member.conns[part.connection] = conn;
  carried_[conn] = {by, part.connection, key, {}};
  Connection& c = clients_.at(conn);
  c.key = key;
  c.relayed_by = by;
  c.last_frame = now;
}

void Host::forget(net::ConnId conn) {
  const Carried carried = std::move(carried_.extract(conn).mapped());
  members_.at(carried.by).conns.erase(carried.number);
  gate_.ended(conn);
}

void Host::end(net::ConnId conn) {
  const Carried& carried = carried_.at(conn);
  members_.at(carried.by).line.add(carried.number, wire::RelayWhat::over);
  forget(conn);
}

Host::Members::iterator Host::close_link(Members::iterator member, bool tells) {
  if (tells) send(member->first, member->second.line.closing_frame());
  for (const auto& [number, conn] : member->second.conns) {
    carried_.erase(conn);
    gate_.ended(conn);
  }
  return members_.erase(member);
}

void Host::peer_connection_ended(NodeId peer) {
  if (const auto member = members_.find(peer); member != members_.end()) close_link(member, true);
}

void Host::access_changed() {
  std::vector<net::ConnId> revoked;
  for (const auto& [conn, carried] : carried_)
    if (!node_.access.is_known(carried.key)) revoked.push_back(conn);
  for (const net::ConnId conn : revoked) end(conn);
}

void Host::sweep() {
  std::vector<net::ConnId> forgotten;
  for (const auto& [conn, carried] : carried_)
    if (clients_.find(conn) == nullptr) forgotten.push_back(conn);
  for (const net::ConnId conn : forgotten) end(conn);
}

// A deposed leader still notifies its sessions over the links. The relaying members close them.
void Host::take_frames(Mono now) {
  if (members_.empty()) return;
  std::vector<NodeEffects::ClientFrame> own;
  for (NodeEffects::ClientFrame& f : std::exchange(node_.out.client_frames, {})) {
    if (f.conn <= kSocketConnMax || f.conn >= net::kLocalConnMin) {
      own.push_back(std::move(f));
      continue;
    }
    const auto found = carried_.find(f.conn);
    if (found == carried_.end()) continue;
    RelayLink& line = members_.at(found->second.by).line;
    line.add_frame(found->second.number, f.frame);
    if (line.waiting_bytes() > kRelayWaitingBytesMax) end(f.conn);
  }
  node_.out.client_frames = std::move(own);
  for (auto member = members_.begin(); member != members_.end();) {
    RelayLink& line = member->second.line;
    while (const std::optional<wire::PeerRelay> frame = line.next(now)) send(member->first, *frame);
    member = line.is_silent(now) ? close_link(member, true) : std::next(member);
  }
}

Mono Host::next() const {
  Mono at = Mono::never();
  for (const auto& [id, member] : members_) at = std::min(at, member.line.due());
  return at;
}

void Host::send(NodeId to, const wire::PeerRelay& frame) {
  if (node_.has(Trouble::failed)) return;
  node_.out.peer_frames.push_back({to, wire::encode_peer_relay(node_.envelope(to), frame)});
}

}  // namespace raftcs::server
