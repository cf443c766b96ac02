// gateway.cpp: see gateway.hpp.
#include "server/gateway.hpp"

#include <algorithm>

#include "rsm/hash.hpp"
#include "server/tables/tool_access.hpp"
#include "server/tables/user_access.hpp"
#include "wire/command_name.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kAdminCallsPerTurn = 64;

bool is_urgent(const Bytes& frame) {
  using enum wire::MessageType;
  const uint32_t type = wire::peek_client_type(frame);
  for (wire::MessageType urgent : {hello, keep_alive, admin, topology_request})
    if (type == static_cast<uint32_t>(urgent)) return true;
  return false;
}

}  // namespace

// Of a key that was taken back nothing is heard any more: its client tries to connect anew, and is
// told why that fails.
void Gateway::frame(net::ConnId conn, const CurveKey& key, const Bytes& frame, Mono now) {
  if (!node_.access.is_known(key)) return;
  if (clients_.count() >= node_.options.bounds.connections_max && clients_.find(conn) == nullptr) {
    ++node_.counters.connections_refused;
    return;
  }
  Connection& c = clients_.at(conn);
  c.key = key;
  c.last_frame = now;
  if (is_urgent(frame)) return serve(c, frame, now);
  rest_.emplace_back(conn, frame);
}

// Requests, queries, sessions that come and go, in their order.
void Gateway::serve_rest(Mono now) {
  admin_calls_ = 0;
  for (const auto& [conn, frame] : std::exchange(rest_, {}))
    if (Connection* c = clients_.find(conn)) serve(*c, frame, now);
}

void Gateway::serve(Connection& c, const Bytes& frame, Mono now) {
  c.last_frame = now;
  decoded_.clear();
  wire::DecodeError error;
  if (!wire::decode_client_frame(frame, node_.wire_limits, &decoded_, &error)) {
    ++node_.counters.malformed_client;
    if (error.kind == wire::DecodeError::Kind::unknown_type ||
        error.kind == wire::DecodeError::Kind::version)
      clients_.send(c, wire::Unsupported{error.version, error.type});
    return;
  }
  for (wire::ClientMessage& message : decoded_)
    std::visit([&](auto& m) { on(c, std::move(m), now); }, message);
}

void Gateway::moves(net::ConnId conn, Mono now) {
  Connection* c = clients_.find(conn);
  if (c == nullptr) return;
  c->last_frame = now;
  for (auto& [channel, session] : c->channels) sessions_.liveness.heard(*session, now);
}

void Gateway::gone(net::ConnId conn) {
  if (clients_.find(conn) != nullptr) ++node_.counters.dropped_frames;
  ended(conn);
}

void Gateway::ended(net::ConnId conn) {
  Connection* c = clients_.find(conn);
  if (c == nullptr) return;
  while (!c->channels.empty()) sessions_.table.unbind(*c->channels.begin()->second);
  clients_.forget(conn);
}

void Gateway::access_changed() {
  std::vector<net::ConnId> gone_ones;
  clients_.for_each([&](const Connection& c) {
    if (!node_.access.is_known(c.key)) gone_ones.push_back(c.id);
  });
  for (const net::ConnId conn : gone_ones) gone(conn);
}

// --- messages -----------------------------------------------------------------------------------

void Gateway::greet(Connection& c) { welcome(c, wire::kVersionMax); }

void Gateway::on(Connection& c, wire::Hello&& m, Mono) {
  uint32_t high = std::min(m.version_max, wire::kVersionMax);
  welcome(c, high >= std::max(m.version_min, wire::kVersionMin) ? high : 0);
  c.foreign = !m.cluster.is_zero() && m.cluster != node_.cluster_for_clients;
}

void Gateway::welcome(Connection& c, uint32_t version) {
  wire::Welcome w;
  w.version = version;
  w.version_min = wire::kVersionMin;
  w.version_max = wire::kVersionMax;
  w.cluster = node_.cluster_for_clients;
  w.node = node_.identity.node;
  w.leader = node_.leader_hint();
  w.members = node_.member_infos();
  w.payload_bytes_max = node_.options.payload_bytes_max;
  w.requests_max = node_.options.requests_per_session_max;
  w.session_timeout_ms_min = node_.options.session_timeout_ms_min;
  w.session_timeout_ms_max = node_.options.session_timeout_ms_max;
  w.relayed_by = c.relayed_by;
  c.greeted = true;
  clients_.send(c, w);
}

void Gateway::on(Connection& c, wire::CreateSession&& m, Mono now) {
  sessions_.opening.create(c, std::move(m), now);
}

void Gateway::on(Connection& c, wire::ContinueSession&& m, Mono now) {
  sessions_.opening.continue_session(c, m, now);
}

void Gateway::on(Connection& c, wire::KeepAlive&& m, Mono now) {
  Session* s = sessions_.table.on(c, m.channel);
  if (s == nullptr) return;
  sessions_.liveness.heard(*s, now);
  if (!sessions_.opening.is_taking_over(s->num)) s->collected_below = m.lowest_pending;
  const bool is_followed = m.lowest_pending && !sessions_.renewal.is_harmless(*s);
  // Only a leader that knows itself followed vouches for the session (KAL-13).
  if (node_.raft.has_quorum_contact(now))
    clients_.send(c, wire::KeepAliveReply{m.channel, m.timestamp, is_followed});
}

// A name belongs to whose key it came with, as a session does.
std::shared_ptr<rsm::CommandName> Gateway::take_name(const Connection& c,
                                                     std::string* service) const {
  const wire::NamedService named = wire::split_name(*service);
  if (!named.has_name) return nullptr;
  auto name = std::make_shared<rsm::CommandName>();
  name->owner = Bytes::copy(node_.access.name_of(c.key));
  // Until the stage `done`, the next leader may be a member that knows no client's name.
  if (!name->owner.empty())
    name->scope =
        node_.options.security.allows_keyless ? rsm::KeyScope::securing : rsm::KeyScope::secured;
  name->name = Bytes::copy(named.name);
  name->same = named.same;
  name->keep_ms = node_.options.name_keep_ms;
  service->resize(named.service_bytes);
  return name;
}

void Gateway::on(Connection& c, wire::Request&& m, Mono now) {
  Session* s = sessions_.table.on(c, m.channel);
  if (s == nullptr) return;
  sessions_.liveness.heard(*s, now);
  const auto name = take_name(c, &m.service);
  const auto deny = [&](const Status& why) { commands_.refuse(c, *s, m, why); };
  Bytes user;
  if (wire::has_user(m.service)) {
    Result<Bytes> vouched = take_vouched_user(&m.service);
    if (!vouched) return deny(vouched.status());
    user = std::move(*vouched);
    if (name != nullptr && names_user(user)) name->user = rsm::hash64(0, user.data(), user.size());
  }
  if (tables::is_tool_call(m.payload.view())) {
    const Status why = authorize_call(node_, c.key, config::Role::write, m.service, m.payload);
    if (!why.is_ok()) return deny(why);
  } else if (!node_.access.has(c.key, config::Role::write, m.service)) {
    // Idempotency keys outlive the session and are limited, so a reader may store none.
    const bool may_subscribe = !name && node_.access.has(c.key, config::Role::read, m.service);
    const std::optional<bool> subscribes = commands_.is_subscription(m);
    if (may_subscribe && !subscribes.has_value())
      return commands_.refuse(c, *s, m, Refusal::starting_service);
    if (!may_subscribe || !*subscribes) {
      const bool needs_read = !name && subscribes.value_or(false);
      const config::Role role = needs_read ? config::Role::read : config::Role::write;
      return deny(node_.access.to_use(c.key, role, m.service));
    }
  }
  commands_.submit(c, *s, m, name, user, now);
}

void Gateway::on(Connection& c, wire::Query&& m, Mono now) {
  if (auto it = c.channels.find(m.channel); it != c.channels.end())
    sessions_.liveness.heard(*it->second, now);
  const Result<Bytes> user = take_vouched_user(&m.service);
  const Status allowed =
      user ? authorize_call(node_, c.key, config::Role::read, m.service, m.payload) : user.status();
  if (!allowed.is_ok()) {
    wire::QueryResponse refusal;
    refusal.channel = m.channel;
    refusal.correlation = m.correlation;
    refusal.status = allowed.code();
    refusal.result = Bytes::copy(allowed.text());
    return clients_.send(c, refusal);
  }
  queries_.route(c, m, *user, now);
}

void Gateway::on(Connection& c, wire::PushAck&& m, Mono now) {
  Session* s = sessions_.table.on(c, m.channel);
  if (s == nullptr) return;
  sessions_.liveness.heard(*s, now);
  sessions_.pushes.acked(*s, m.up_to, now);
}

void Gateway::on(Connection& c, wire::CloseSession&& m, Mono now) {
  Session* s = sessions_.table.on(c, m.channel);
  if (s == nullptr || std::exchange(s->closing, true)) return;
  sessions_.pushes.write_acks(now);  // behind the close they would find the session gone
  sessions_.proposals.add(rsm::CloseSession{s->num});
}

void Gateway::on(Connection& c, wire::Admin&& m, Mono now) {
  const AdminOrigin origin{false, c.id, m.correlation};
  if (++admin_calls_ > kAdminCallsPerTurn) {
    ++node_.counters.admin_busy;
    return clients_.answer(origin, {RAFTCS_ERR_BUSY, "too many administration calls at once"});
  }
  admin_(origin, m.verb, m.args, now);
}

void Gateway::on(Connection& c, wire::TopologyRequest&&, Mono) {
  clients_.send(c, wire::Topology{node_.leader_hint(), node_.member_infos()});
}

}  // namespace raftcs::server
