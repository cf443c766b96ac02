// telling.cpp: what callers are told of a session: its state, the search for a server, topology.
//
// A state event carries the state as a number, why the session is not connected as a status with a
// sentence, and the particulars as JSON (CLI-02, CLI-13). Attempts are told when they are a power
// of two, so that a cluster that is away for days fills no queue.
#include "client/core.hpp"
#include "client/json.hpp"

namespace raftcs::client {
namespace {

const char* name_of(SessionState state) {
  switch (state) {
    case SessionState::disconnected:
      return "disconnected";
    case SessionState::connecting_new:
      return "connecting_new";
    case SessionState::connecting_existing:
      return "connecting_existing";
    case SessionState::connected:
      return "connected";
  }
  return "";
}

const std::string kDeadlineHasPassed = "the deadline has passed; ";

}  // namespace

void Core::set_state(Session& s, SessionState state) {
  if (s.shown != state) tell_state(s, state);
}

Event& Core::tell_state(Session& s, SessionState state) {
  const bool connected = state == SessionState::connected;
  const bool none = state == SessionState::disconnected;
  std::string json = "{\"state\":\"" + std::string(name_of(state)) + "\",\"endpoint\":";
  append_json_text(&json, none ? std::string() : s.search.route.last);
  json += ",\"attempt\":" + std::to_string(s.search.attempt());
  json += ",\"session\":\"" + (s.who.is_created() ? s.who.id.hex() : std::string()) + "\"";
  if (connected) json += ",\"session_timeout_ms\":" + std::to_string(s.contact.timeout_ms);
  if (connected && s.link->is_relayed())
    json += ",\"relayed_by\":" + to_string(s.link->welcome.relayed_by);
  if (s.search.was_handshake_refused) json += ",\"refused\":true";
  json += s.contact.has_warned() ? ",\"at_risk\":true}" : ",\"at_risk\":false}";
  Bytes data = Bytes::adopt(std::move(json));
  Event& e = connected || none
                 ? out_.emit(s, EventKind::state)
                 : out_.emit(s, EventKind::state, s.search.trouble(), s.search.trouble_text());
  e.app_code = static_cast<int32_t>(state);
  e.data = std::move(data);
  s.shown = state;
  return e;
}

// Most of the session's time is over since the cluster was last heard of (KAL-08).
void Core::warn(Session& s) {
  s.contact.warn();
  Event& e = tell_state(s, s.shown);
  if (e.status != RAFTCS_OK) return;
  e.status = RAFTCS_ERR_UNREACHABLE;
  e.text = s.search.route.last + " has not answered for most of the session's timeout";
}

void Core::tell_topology() {
  topology_dirty_ = false;
  for (auto& s : sessions_) {
    if (!s || !s->bound() || s->cluster == nullptr) continue;
    if (s->topology_told == s->cluster->version) continue;
    Bytes data = s->cluster->json();
    out_.emit(*s, EventKind::topology).data = std::move(data);
    s->topology_told = s->cluster->version;
  }
}

// Why an operation has no answer yet.
std::string Core::late_text(const Session& s) const {
  std::string text = kDeadlineHasPassed;
  if (s.bound()) return text + "no answer came from " + s.search.route.last;
  if (s.phase == Phase::idle) return text + "the client was never opened";
  if (s.search.trouble() != RAFTCS_OK) return text + s.search.trouble_text();
  return text + "no session with the cluster was established in time";
}

std::string Core::late_text(const Session& s, const PendingCall& c) const {
  if (!c.last_refusal.empty())
    return kDeadlineHasPassed + ("the last answer was: " + c.last_refusal.str());
  return c.admin ? kDeadlineHasPassed + Admins::why_no_answer(c) : late_text(s);
}

}  // namespace raftcs::client
