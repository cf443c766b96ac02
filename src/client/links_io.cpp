// links_io.cpp: frames in, and links that come and go.
//
// A message counts for a session only if the session is on that very link and channel now;
// anything else is an echo of an earlier binding and is dropped (W-C9). A frame that cannot
// be read is counted and costs the link, never the session (CLI-16): what else was in it is
// unknown, and asking again on a fresh link is the one way to be sure of every answer.
#include <algorithm>
#include <utility>

#include "client/core.hpp"

namespace raftcs::client {

Session* Core::session_on(Link& link, wire::Channel channel) {
  const SessionHandle h = link.session_of(channel);
  if (h == Link::kFree || h == Link::kAbandoned || !has(h)) return nullptr;
  Session& s = session(h);
  return s.link == &link && s.channel == channel ? &s : nullptr;
}

void Core::receive(LinkId id, const Bytes& frame, Mono now) {
  Link* link = links_.find(id);
  if (link == nullptr) return;
  wire::DecodeError error;
  wire::ServerSink inbox = std::move(inbox_);
  inbox.clear();
  if (!wire::decode_server_frame(frame, limits_, &inbox, &error)) {
    inbox_ = std::move(inbox);
    if (error.kind == wire::DecodeError::Kind::unknown_type) return;  // a newer server's
    ++malformed;
    drop_link(id, true, now);
    return;
  }
  link->heard = now;
  link->probed = false;
  for (wire::ServerMessage& m : inbox) dispatch(*link, m, now);
  inbox.clear();
  inbox_ = std::move(inbox);
  if (link->is_dead_end) drop_link(id, true, now);
}

void Core::dispatch(Link& link, wire::ServerMessage& message, Mono now) {
  if (auto* m = std::get_if<wire::Response>(&message)) {
    if (Session* s = session_on(link, m->channel)) on_response(*s, *m, now);
  } else if (auto* w = std::get_if<wire::Welcome>(&message)) {
    on_welcome(link, *w, now);
  } else if (!link.ready) {
    return;  // nothing was asked yet
  } else if (auto* e = std::get_if<wire::RequestError>(&message)) {
    if (Session* s = session_on(link, e->channel)) on_request_error(*s, *e, now);
  } else if (auto* q = std::get_if<wire::QueryResponse>(&message)) {
    on_query_response(link, *q, now);
  } else if (auto* p = std::get_if<wire::Push>(&message)) {
    if (Session* s = session_on(link, p->channel)) on_push(*s, *p);
  } else if (auto* g = std::get_if<wire::PushReset>(&message)) {
    if (Session* s = session_on(link, g->channel)) on_push_reset(*s, *g);
  } else if (auto* k = std::get_if<wire::KeepAliveReply>(&message)) {
    if (Session* s = session_on(link, k->channel)) on_keep_alive_reply(*s, *k, now);
  } else if (auto* c = std::get_if<wire::SessionCreated>(&message)) {
    if (Session* s = session_on(link, c->channel)) on_created(*s, *c, now);
  } else if (auto* d = std::get_if<wire::SessionContinued>(&message)) {
    if (Session* s = session_on(link, d->channel)) on_continued(*s, *d, now);
  } else if (auto* r = std::get_if<wire::SessionRejected>(&message)) {
    if (Session* s = session_on(link, r->channel)) {
      on_rejected(*s, *r, now);
    } else if (link.session_of(r->channel) == Link::kAbandoned) {
      link.release(r->channel, now);
    }
  } else if (auto* x = std::get_if<wire::SessionClosed>(&message)) {
    if (Session* s = session_on(link, x->channel)) {
      on_closed(*s, *x, now);
    } else if (link.session_of(x->channel) == Link::kAbandoned) {
      link.release(x->channel, now);
    }
  } else if (auto* t = std::get_if<wire::Topology>(&message)) {
    const bool is_news = link.cluster->learn(t->leader, t->members);
    if (is_news) topology_dirty_ = true;
    Queries::on_topology(link, is_news, now);
    if (t->leader.id && t->leader.id == link.welcome.node) leader_calls(link, now);
  } else if (auto* a = std::get_if<wire::AdminReply>(&message)) {
    admins_.on_reply(link, *a, now);
  } else if (auto* u = std::get_if<wire::Unsupported>(&message)) {
    admins_.on_unsupported(link, *u);
  }
}

void Core::on_query_response(Link& link, wire::QueryResponse& m, Mono now) {
  using Kind = Queries::SessionNews::Kind;
  const auto [kind, s] = queries_.on_response(link, m, now);
  if (kind == Kind::not_leader) {
    s->cluster->doubt(link.welcome.node);
    leave(*s, usable_hint(*s, m.leader, link, now), Fate::abandoned, now);
  } else if (kind == Kind::expired) {
    expired(*s, Fate::abandoned, now);
  }
}

void Core::on_welcome(Link& link, wire::Welcome& m, Mono now) {
  if (link.ready) {
    if (link.is_relayed() && !m.relayed_by) relay_ended(link, m, now);
    return;
  }
  link.answered();
  link.ready = true;
  link.handshake_at = now;
  out_.arm(link);
  link.welcome = std::move(m);
  link.usable =
      link.welcome.version >= wire::kVersionMin && link.welcome.version <= wire::kVersionMax;
  link.cluster = directory_.of(link.welcome.cluster);
  if (link.cluster->learn(link.welcome.leader, link.welcome.members)) topology_dirty_ = true;
  if (detours_.welcomed(link, now)) leave_relays(link, now);
  if (link.is_dead_end) return;
  for (size_t i = 0; i < link.channels.size(); ++i) {
    Session* s = session_on(link, static_cast<wire::Channel>(i + 1));
    if (s != nullptr && s->phase == Phase::linking) ask(*s, now);
  }
  for (const auto& s : sessions_)
    if (s && (s->phase == Phase::waiting || s->phase == Phase::linking)) race_others(*s, now);
  queries_.link_ready(link, now);
  admins_.link_ready(link, now);
}

void Core::handshake_progressed(LinkId id, Mono at) {
  Link* link = links_.find(id);
  if (link == nullptr || link->ready) return;
  link->is_accepted = true;
  link->handshake_at = std::max(link->handshake_at, at);
  link->heard = std::max(link->heard, at);
}

// A frame that takes long on its line is a sign of life: neither the server nor an answer is missed
// meanwhile.
void Core::link_moves(LinkId id, Mono now) {
  Link* link = links_.find(id);
  if (link == nullptr) return;
  link->heard = now;
  for (SessionHandle handle : link->channels) {
    if (!has(handle) || session(handle).link != link) continue;
    Session& s = session(handle);
    s.commands.line_moves(now);
    s.contact.line_moves(now);
  }
  queries_.link_moves(*link, now);
}

void Core::link_trouble(LinkId id, const std::string& text, ConnectCause cause) {
  Link* link = links_.find(id);
  if (link == nullptr || link->ready) return;
  for (size_t i = 0; i < link->channels.size(); ++i) {
    Session* s = session_on(*link, static_cast<wire::Channel>(i + 1));
    if (s == nullptr) continue;
    s->search.route.failed(text, cause);
    if (s->search.trouble() != RAFTCS_OK) continue;
    s->search.note(RAFTCS_ERR_UNREACHABLE, why_no_answer(*s));
    tell_state(*s, s->shown);
  }
  admins_.link_trouble(*link, text, cause);
}

void Core::link_refused(LinkId id) {
  Link* link = links_.find(id);
  if (link == nullptr) return;
  for (size_t i = 0; i < link->channels.size(); ++i) {
    Session* s = session_on(*link, static_cast<wire::Channel>(i + 1));
    if (s == nullptr || std::exchange(s->search.was_handshake_refused, true)) continue;
    s->search.note(RAFTCS_ERR_UNREACHABLE, why_no_answer(*s));
    tell_state(*s, s->shown);
  }
}

// The link is gone: by the transport's word, or because we declare it dead or unused.
void Core::drop_link(LinkId id, bool tell_transport, Mono now) {
  if (links_.find(id) == nullptr) return;
  if (tell_transport) out_.close(id);
  const std::unique_ptr<Link> link = links_.remove(id);
  if (tell_transport) out_.send_frames(*link);
  if (link->cluster != nullptr && link->users > 0) link->cluster->doubt(link->welcome.node);
  queries_.link_lost(*link, now);
  for (size_t i = 0; i < link->channels.size(); ++i) {
    Session* s = session_on(*link, static_cast<wire::Channel>(i + 1));
    if (s == nullptr) continue;
    if (s->bound()) {
      s->search.note(RAFTCS_ERR_UNREACHABLE, "the connection to " + link->endpoint + " is lost");
      leave(*s, {}, Fate::abandoned, now);
    } else {
      const Way detour = no_answer(*s, now);
      detach(*s, Fate::abandoned, now);
      retry(*s, detour, 0, now);
    }
  }
  admins_.link_lost(*link, now);
}

void Core::leave_relays(const Link& straight, Mono now) {
  std::vector<SessionHandle> moving;
  for (const auto& link : links_.all()) {
    if (!Detours::replaces(straight, *link)) continue;
    for (const SessionHandle h : link->channels)
      if (has(h) && session(h).link == link.get() && session(h).bound()) moving.push_back(h);
  }
  const Way way = straight.way();
  for (const SessionHandle h : moving) leave(session(h), way, Fate::abandoned, now);
}

void Core::try_straight(Link& link, Mono now) {
  const auto user = std::find_if(link.channels.begin(), link.channels.end(), [&](SessionHandle h) {
    return has(h) && session(h).link == &link;
  });
  const Session* s = user == link.channels.end() ? nullptr : &session(*user);
  if (const Link* straight = detours_.try_straight(link, s, now)) leave_relays(*straight, now);
}

// The member between greets in its own name: from now on the link is one to that member, and what
// was bound to the leader is lost, as with a connection.
void Core::relay_ended(Link& link, wire::Welcome& m, Mono now) {
  std::vector<SessionHandle> lost;
  for (size_t i = 0; i < link.channels.size(); ++i)
    if (const Session* s = session_on(link, static_cast<wire::Channel>(i + 1)))
      lost.push_back(s->handle);
  link.cluster->doubt(link.welcome.node);
  Detours::relay_ended(link);
  link.welcome = std::move(m);
  if (link.cluster->learn(link.welcome.leader, link.welcome.members)) topology_dirty_ = true;
  for (const SessionHandle h : lost) {
    Session& s = session(h);
    s.search.note(RAFTCS_ERR_UNREACHABLE, link.endpoint + " does not reach the leader any more");
    if (s.bound()) {
      leave(s, link.way(), Fate::released, now);
    } else {
      detach(s, Fate::released, now);
      retry(s, link.way(), 0, now);
    }
  }
  admins_.relay_ended(link);
}

}  // namespace raftcs::client
