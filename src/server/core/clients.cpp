// clients.cpp: see clients.hpp.
#include "server/core/clients.hpp"

#include "server/core/waiting_calls.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kIdleConnectionNs = 30 * kNsPerSecond;
constexpr DurationNs kProbeAfterNs = kNsPerSecond;  // silence before a connection is probed

}  // namespace

Connection& Clients::at(net::ConnId id) {
  Connection& c = connections_[id];
  c.id = id;
  return c;
}

Connection* Clients::find(net::ConnId id) {
  const auto it = connections_.find(id);
  return it == connections_.end() ? nullptr : &it->second;
}

void Clients::mark_dirty(Connection& c) {
  if (c.dirty) return;
  c.dirty = true;
  dirty_.push_back(c.id);
}

void Clients::send(Connection& c, const wire::ServerMessage& message) {
  c.out.add(message);
  mark_dirty(c);
}

void Clients::reject(Connection& c, wire::Channel channel, uint64_t nonce,
                     wire::RejectReason reason, const std::string& text, uint64_t retry_after_ms) {
  wire::SessionRejected m;
  m.channel = channel;
  m.nonce = nonce;
  m.reason = reason;
  m.text = text;
  if (reason == wire::RejectReason::not_leader) {
    m.leader = node_.leader_hint();
    if (!m.leader.id) m.retry_after_ms = kRetrySoonMs;
  }
  if (retry_after_ms != 0) m.retry_after_ms = retry_after_ms;
  send(c, m);
}

Status Clients::too_large(const char* what, size_t bytes) const {
  return {RAFTCS_ERR_TOO_LARGE, std::string(what) + " has " + std::to_string(bytes) +
                                    " bytes, which is larger than clients accept: " +
                                    std::to_string(node_.wire_limits.payload_bytes_max)};
}

void Clients::answer(const AdminOrigin& origin, Status status, std::string json) {
  if (origin.audit != 0)
    if (std::string line = audit.end(origin.audit, status); !line.empty())
      node_.log_line(RAFTCS_LOG_INFO, std::move(line));
  if (origin.local) {
    node_.out.local_replies.push_back({origin.id, {std::move(status), std::move(json)}});
    return;
  }
  Connection* c = find(origin.conn);
  if (c == nullptr) return;
  if (status.is_ok() && json.size() > node_.wire_limits.payload_bytes_max)
    status = too_large("the answer", json.size());
  wire::AdminReply m;
  m.correlation = origin.id;
  m.status = status.code();
  m.text = status.text();
  if (status.is_ok()) m.json = std::move(json);
  if (m.status == RAFTCS_ERR_NOT_LEADER) {
    m.leader = node_.leader_hint();
    if (!m.leader.id) m.status = RAFTCS_ERR_NO_LEADER;
  }
  send(*c, m);
}

void Clients::end_calls(AnsweredBy by, const Status& status) {
  for (AnyWaitingCalls* calls : waiting)
    if (calls->by() == by || by == AnsweredBy::node) calls->end(status);
}

void Clients::announce_topology() {
  const wire::Topology topology{node_.leader_hint(), node_.member_infos()};
  for (auto& [id, c] : connections_)
    if (c.greeted) send(c, topology);
}

// The probe is a topology message, which a client accepts at any time.
void Clients::probe(net::ConnId id, Mono now) {
  Connection* c = find(id);
  if (c == nullptr || !c->greeted) return;
  if (now - c->last_frame < kProbeAfterNs || now - c->probed < kProbeAfterNs) return;
  c->probed = now;
  send(*c, wire::Topology{node_.leader_hint(), node_.member_infos()});
}

void Clients::take_frames() {
  for (const net::ConnId id : dirty_) {
    Connection* c = find(id);
    if (c == nullptr) continue;
    c->dirty = false;
    for (Bytes& frame : c->out.take()) node_.out.client_frames.push_back({id, std::move(frame)});
  }
  dirty_.clear();
}

void Clients::sweep(Mono now) {
  std::erase_if(connections_, [&](const auto& item) {
    const Connection& c = item.second;
    return c.channels.empty() && !c.dirty &&
           now - std::max(c.last_frame, c.probed) > kIdleConnectionNs;
  });
}

}  // namespace raftcs::server
