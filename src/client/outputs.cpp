// outputs.cpp: see outputs.hpp.
#include "client/outputs.hpp"

#include <algorithm>

namespace raftcs::client {

Event& Outputs::emit(const Session& s, EventKind kind) {
  Event& e = effects_.events.emplace_back();
  e.session = s.handle;
  e.kind = kind;
  return e;
}

Event& Outputs::emit(const Session& s, EventKind kind, raftcs_status_t status, std::string text) {
  Event& e = emit(s, kind);
  e.status = status;
  e.text = std::move(text);
  return e;
}

Event& Outputs::complete(Session& s, const PendingCall& c, raftcs_status_t status, int32_t outcome,
                         std::string text) {
  const EventKind kind = c.admin ? EventKind::admin_reply : EventKind::query_reply;
  Event& e = emit(s, kind, status, std::move(text));
  --s.counters.outstanding;
  ++s.counters.completed;
  e.outcome = outcome;
  e.tag = c.tag;
  e.op_id = c.op_id;
  return e;
}

Link* Outputs::acquire(const Way& way, const Session& s, Mono now) {
  Link* link = links_.find(way, s.options.credentials);
  if (link == nullptr) {
    link = links_.add(way, s.options.credentials);
    link->idle_since = link->heard = now;
    effects_.open.push_back({link->id, way.address, s.options.credentials});
    wire::Hello hello;
    hello.client_name = s.options.name;
    hello.for_leader = way.is_relayed;
    send(*link, std::move(hello));
    link->silence_ns = std::max(kLinkSilenceNs, s.options.connect_timeout_ns);
    expect(*link, now);
  }
  ++link->users;
  return link;
}

void Outputs::unuse(Link& link, Mono now) {
  if (--link.users == 0) {
    link.idle_since = now;
    arm(link);
  }
}

void Outputs::send_frames(Link& link) {
  for (Bytes& frame : link.frames.take()) effects_.send.push_back({link.id, std::move(frame)});
}

void Outputs::drop_all_links() {
  effects_.close.reserve(effects_.close.size() + links_.all().size());
  for (const auto& link : links_.all()) effects_.close.push_back(link->id);
  effects_.open.clear();
  effects_.send.clear();
  links_.clear();
  dirty_links_.clear();
  dirty_.clear();
  timers_ = {};
}

Effects Outputs::take() {
  for (LinkId id : dirty_links_) {
    Link* link = links_.find(id);
    if (link == nullptr) continue;
    link->dirty = false;
    send_frames(*link);
  }
  dirty_links_.clear();
  return std::move(effects_);  // the move leaves its lists empty
}

}  // namespace raftcs::client
