// session_table.cpp: see session_table.hpp.
#include "server/sessions/session_table.hpp"

namespace raftcs::server {

std::string key_name_in(const rsm::Capabilities& capabilities) {
  for (const auto& [name, value] : capabilities)
    if (name == kKeyCapability) return value;
  return {};
}

Session* SessionTable::find(SessionNum num) {
  const auto it = sessions_.find(num);
  return it == sessions_.end() ? nullptr : &it->second;
}

Session* SessionTable::find_id(const Uuid& id) {
  const auto it = by_id_.find(id);
  return it == by_id_.end() ? nullptr : find(it->second);
}

Session* SessionTable::find_by_secret(const Uuid& proof) {
  const auto it = by_proof_.find(proof);
  return it == by_proof_.end() ? nullptr : find(it->second);
}

Session* SessionTable::on(Connection& c, wire::Channel channel) {
  const auto it = c.channels.find(channel);
  if (it != c.channels.end()) return it->second;
  wire::SessionClosed m;
  m.channel = channel;
  m.reason = node_.serving() ? wire::CloseReason::session_error : wire::CloseReason::not_leader;
  m.leader = node_.leader_hint();
  clients_.send(c, m);
  return nullptr;
}

Session& SessionTable::add(SessionNum num, const Uuid& id, const Uuid& proof, uint64_t timeout_ms) {
  Session& s = sessions_[num];
  s.num = num;
  s.id = id;
  s.proof = proof;
  s.timeout_ms = timeout_ms;
  by_id_[id] = num;
  by_proof_[proof] = num;
  return s;
}

void SessionTable::erase(Session& s) {
  by_id_.erase(s.id);
  by_proof_.erase(s.proof);
  sessions_.erase(s.num);
}

void SessionTable::restore(const std::vector<rsm::SessionInfo>& sessions) {
  for_each([](Session& s) { s.pending.clear(); });
  sessions_.clear();
  by_id_.clear();
  by_proof_.clear();
  for (const rsm::SessionInfo& info : sessions) {
    Session& s = add(info.num, info.id, info.proof, info.timeout_ms);
    s.highest_request = info.highest_request;
    s.pushes.last = info.last_push;
    s.connected = info.connected;
    s.holder = info.holder;
    s.writes_to = info.writes_to;
    s.table_services = info.table_services;
    s.is_followed = info.is_relied_on;
    s.key_name = key_name_in(info.capabilities);
    s.capabilities = info.capabilities;
  }
}

void SessionTable::bind(Connection& c, wire::Channel channel, Session& s) {
  if (auto it = c.channels.find(channel); it != c.channels.end() && it->second != &s)
    unbind(*it->second);
  if (!(s.conn == c.id && s.channel == channel)) drop_binding(s, wire::CloseReason::taken_over);
  s.bound = true;
  s.conn = c.id;
  s.channel = channel;
  s.epoch = ++epochs_;
  s.inflight = 0;
  s.order = {};
  s.collected_below = s.released_below = {};
  s.closing = false;
  c.channels[channel] = &s;
}

void SessionTable::unbind(Session& s) {
  if (!s.bound) return;
  s.bound = false;
  if (Connection* c = clients_.find(s.conn)) c->channels.erase(s.channel);
}

void SessionTable::drop_binding(Session& s, wire::CloseReason reason) {
  if (!s.bound) return;
  if (Connection* old = clients_.find(s.conn)) {
    wire::SessionClosed m;
    m.channel = s.channel;
    m.reason = reason;
    clients_.send(*old, m);
  }
  unbind(s);
}

void SessionTable::close_all(wire::CloseReason reason) {
  wire::SessionClosed m;
  m.reason = reason;
  m.leader = node_.leader_hint();
  clients_.for_each([&](Connection& c) {
    for (auto& [channel, s] : c.channels) {
      m.channel = channel;
      clients_.send(c, m);
      s->bound = false;
    }
    c.channels.clear();
  });
}

}  // namespace raftcs::server
