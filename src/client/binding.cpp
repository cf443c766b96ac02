// binding.cpp: a bound session's other traffic: server-initiated requests and keep-alives.
#include "client/core.hpp"

namespace raftcs::client {

void Core::on_push(Session& s, wire::Push& m) {
  if (!s.bound() || s.closing) return;
  s.rely_on();
  Event& e = out_.emit(s, EventKind::push);  // before it counts as received
  if (s.pushes.take(m.id.value)) {
    s.progressed = true;
    ++s.counters.pushes;
    e.op_id = m.id.value;
    e.life = s.who.life;
    e.index = m.index.value;
    s.own_writes().saw(m.index);
    e.data = std::move(m.payload);
  } else {
    out_.retract_event();
  }
  if (s.pushes.is_due()) out_.mark(s);
}

// Another holder of the session acknowledged pushes that this client never received. The gap is
// reported to the application.
void Core::on_push_reset(Session& s, const wire::PushReset& m) {
  const uint64_t first = s.pushes.received() + 1;
  if (!s.bound() || s.closing || m.last.value < first) return;
  Bytes data =
      Bytes::copy("{\"first\":" + std::to_string(first) + ",\"last\":" + to_string(m.last) + "}");
  Event& e = out_.emit(s, EventKind::pushes_gone);
  e.op_id = first;
  e.index = m.last.value;
  e.data = std::move(data);
  s.pushes.skip_to(m.last.value);
  s.own_writes().open_gap();
}

void Core::ack(Session& s, uint32_t life, PushId up_to) {
  if (life == s.who.life && s.pushes.acknowledge(up_to.value)) out_.mark(s);
}

// Requires: bound. Rebinds, so that the server resends the pushes after the last one received.
void Core::fetch_dropped(Session& s, Mono now) {
  const Way here = s.link->way();
  leave(s, here, Fate::abandoned, now);
}

void Core::flush_ack(Session& s, Mono now) {
  const auto up_to = s.pushes.take_due();
  if (!up_to) return;
  out_.send(*s.link, wire::PushAck{s.channel, *up_to});
  s.sent_other_than_command(now);
}

// Requires: bound.
void Core::look_at_keep_alive(Session& s, Mono now) {
  if (s.contact.keep_alive_at(s.commands.answered_at()) > now) return;
  if (!s.contact.awaits_echo()) {
    const RequestId lowest(s.commands.has_sent() ? s.commands.lowest_pending() : 0);
    out_.send(*s.link, wire::KeepAlive{s.channel, s.contact.ask(now), lowest});
    out_.expect(*s.link, now);
    return;
  }
  s.search.note(RAFTCS_ERR_UNREACHABLE, s.search.route.last + " does not answer keep-alives");
  s.cluster->doubt(s.link->welcome.node);
  leave(s, {}, Fate::abandoned, now);
}

void Core::on_keep_alive_reply(Session& s, const wire::KeepAliveReply& m, Mono now) {
  if (!s.bound() || !s.contact.is_echo(m.timestamp)) return;
  s.link->answered();
  if (m.is_followed) s.rely_on();
  s.contact.ask_no_more();
  s.contact.heard(now);
  const int64_t rtt_us = (now.ns - static_cast<int64_t>(m.timestamp)) / 1'000;
  s.counters.rtt_us = rtt_us;
  smooth(&s.counters.rtt_smoothed_us, rtt_us);
}

}  // namespace raftcs::client
