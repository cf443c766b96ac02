// opening.cpp: session creation, resumption and takeover.
//
// Create goes through the log and is answered when applied; continue is answered from the mirror
// (SES-08). A process that resumed from a token takes the session over: that goes through the log
// too, because every later leader must know who holds it (decision 0021).
//
// Invariants:
//  - A session is bound to at most one channel; the previous holder receives taken_over.
//  - A delayed message cannot reclaim a session, whether from an older holder (which is rejected)
//    or an earlier attempt by the same holder (its nonce is lower than the bound one).
//  - Only a leader in contact with a majority binds: a stale one would keep the client waiting.
#include "server/sessions/opening.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

constexpr uint64_t kOpeningRetryMs = 20;  // another member will lead soon
constexpr uint64_t kContinueRetryMs = 50;
constexpr uint64_t kRetryLimitMs = 1'000;  // sessions must end before there is room
constexpr DurationNs kLogFullAfterNs = 500 * kNsPerMs;
constexpr net::ConnId kNoConn = UINT64_MAX;
constexpr uint64_t kDefaultSessionTimeoutMs = 10'000;

bool is_name_char(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == '-' || c == '.';
}

// Requires: sorted.
bool good_capabilities(const std::vector<std::pair<std::string, std::string>>& capabilities) {
  if (capabilities.empty()) return false;
  const auto twice = std::adjacent_find(capabilities.begin(), capabilities.end(),
                                        [](auto& a, auto& b) { return a.first == b.first; });
  if (twice != capabilities.end()) return false;
  for (const auto& [name, value] : capabilities) {
    if (name.empty() || value.empty() || name.size() > wire::kCapabilityBytesMax ||
        value.size() > wire::kCapabilityBytesMax)
      return false;
    if (!std::all_of(name.begin(), name.end(), is_name_char)) return false;
    if (value.find('\0') != std::string::npos) return false;
  }
  return true;
}

}  // namespace

void Opening::reject_taken(Connection& c, wire::Channel channel, uint64_t nonce, HolderId holder) {
  wire::SessionRejected m;
  m.channel = channel;
  m.nonce = nonce;
  m.reason = wire::RejectReason::taken_over;
  m.text = "a newer client or connection attempt owns the session";
  m.holder = holder;
  clients_.send(c, m);
}

// A session belongs to the name of the key that opened it: a token alone, stolen, is not enough.
bool Opening::is_owner(Connection& c, wire::Channel channel, uint64_t nonce, Session& s) {
  if (!revocation_.admit_binding(s, c.key)) {
    clients_.reject(c, channel, nonce, wire::RejectReason::session_expired,
                    "the session has ended, because its key has lost a permission");
    return false;
  }
  const std::string& name = node_.access.name_of(c.key);
  if (name.empty() || s.key_name.empty() || name == s.key_name) return true;
  clients_.reject(
      c, channel, nonce, wire::RejectReason::wrong_proof,
      "the session belongs to the key '" + s.key_name + "', and this one is '" + name + "'");
  return false;
}

void Opening::bind(Connection& c, const Asked& asked, Session& s, PushId received, Mono now) {
  s.nonce = asked.nonce;
  sessions_.bind(c, asked.channel, s);
  pushes_.begin(s, received);
  // The connection may have been forgotten while it was idle. Its client has sent its hello before,
  // and expects topology updates.
  if (!std::exchange(c.greeted, true))
    clients_.send(c, wire::Topology{node_.leader_hint(), node_.member_infos()});
  liveness_.heard(s, now);
  pushes_.fetch(s);
}

void Opening::ended(const rsm::SessionEnded& ended) {
  Session* s = sessions_.find(ended.num);
  if (s == nullptr) return;
  const bool expired = ended.reason == RAFTCS_SESSION_END_EXPIRED;
  if (expired) ++node_.counters.sessions_expired;
  sessions_.drop_binding(*s, expired ? wire::CloseReason::expired : wire::CloseReason::closed);
  refuse_takeover(*s, wire::RejectReason::session_expired, "the session has ended");
  admission_.forget(Admission::asker(s->num));
  sessions_.erase(*s);
}

// --- create -------------------------------------------------------------------------------

// In a one-node cluster, this text is the only explanation that a client gets.
std::string Opening::why_not_serving() const {
  const Status& stands = node_.standstill();
  return stands.is_ok() ? "this server is not the leader"
                        : "this server has halted: " + stands.text();
}

// Members report only that space is low. That their logs are full shows in entries that wait.
bool Opening::is_log_full(Mono now) const {
  return !creates_.empty() && now - creates_progress_at_ >= kLogFullAfterNs &&
         !node_.majority_has_space(now);
}

// After this reason, a client sends its queries without a session.
void Opening::reject_log_full(const Asked& asked) {
  if (Connection* c = clients_.find(asked.conn))
    clients_.reject(*c, asked.channel, asked.nonce, wire::RejectReason::limit,
                    "the disks of the cluster are full, so no session can be opened; queries are "
                    "answered. Free some space where 'health' of 'raftcs status' says so",
                    kRetryLimitMs);
}

void Opening::create(Connection& c, wire::CreateSession&& m, Mono now) {
  using wire::RejectReason;
  if (c.foreign)
    return clients_.reject(c, m.channel, m.nonce, RejectReason::wrong_cluster,
                           "this server belongs to cluster " + node_.identity.cluster.hex());
  if (!node_.serving())
    return clients_.reject(c, m.channel, m.nonce, RejectReason::not_leader, why_not_serving());
  if (const Status allowed = node_.access.to_open(c.key); !allowed.is_ok())
    return clients_.reject(c, m.channel, m.nonce, RejectReason::invalid, allowed.text());
  if (node_.stopping || (node_.drain == Drain::on && handover_.has_willing_successor()))
    return clients_.reject(c, m.channel, m.nonce, RejectReason::draining,
                           "the server is transferring leadership; retry shortly", kOpeningRetryMs);
  // A service is notified only of sessions that start after its creation.
  if (!node_.first_services.empty())
    return clients_.reject(c, m.channel, m.nonce, RejectReason::overloaded,
                           node_.has(Trouble::bootstrap)
                               ? node_.why(Trouble::bootstrap).text()
                               : "a new cluster is creating its first services",
                           kOpeningRetryMs);
  if (m.nonce == 0 || m.proof.is_zero())
    return clients_.reject(c, m.channel, m.nonce, RejectReason::invalid,
                           "nonce and proof must not be zero");
  std::sort(m.capabilities.begin(), m.capabilities.end());
  if (!good_capabilities(m.capabilities))
    return clients_.reject(
        c, m.channel, m.nonce, RejectReason::invalid,
        "capabilities need at least one name=value, each name once; names are letters, "
        "digits, '_', '-', '.'; both have 1 to 255 bytes");
  if (const std::string& name = node_.access.name_of(c.key); !name.empty()) {
    std::erase_if(m.capabilities, [](const auto& each) { return each.first == kKeyCapability; });
    m.capabilities.emplace_back(kKeyCapability, name);
    std::sort(m.capabilities.begin(), m.capabilities.end());
  }
  if (Session* known = sessions_.find_by_secret(m.proof)) return create_known(c, m, *known, now);
  if (const Status allowed = revocation_.admit_opening(m.capabilities, c.key); !allowed.is_ok())
    return clients_.reject(c, m.channel, m.nonce, RejectReason::invalid, allowed.text());
  if (is_log_full(now)) return reject_log_full({c.id, m.channel, m.nonce});
  if (auto pending = creates_.find(m.proof); pending != creates_.end()) {
    if (m.nonce >= pending->second.nonce) pending->second = {c.id, m.channel, m.nonce};
    return;
  }
  if (sessions_.size() + creates_.size() >= node_.options.sessions_max) {
    ++node_.counters.sessions_limit;
    return clients_.reject(c, m.channel, m.nonce, RejectReason::limit,
                           "the cluster has as many sessions as limits.sessions allows",
                           kRetryLimitMs);
  }
  const Decision admitted = admission_.session(creates_.size(), now);
  if (!admitted.accepted())
    return clients_.reject(c, m.channel, m.nonce, RejectReason::overloaded,
                           admitted.verdict == Verdict::rate
                               ? "more sessions are opened than limits.sessions_per_second"
                               : "the cluster is overloaded: no new sessions at the moment",
                           admitted.retry_after_ms);
  rsm::CreateSession op;
  op.id = node_.environment.random->uuid();
  op.proof = m.proof;
  uint64_t wished = m.timeout_ms == 0 ? kDefaultSessionTimeoutMs : m.timeout_ms;
  op.timeout_ms = std::clamp(wished, node_.options.session_timeout_ms_min,
                             node_.options.session_timeout_ms_max);
  op.capabilities = std::move(m.capabilities);
  if (creates_.empty()) creates_progress_at_ = now;
  creates_[m.proof] = {c.id, m.channel, m.nonce};
  proposals_.add(std::move(op));
}

// Handles a retry after a lost reply (SES-16), or a delayed duplicate of a request whose sender has
// since moved on.
void Opening::create_known(Connection& c, const wire::CreateSession& m, Session& s, Mono now) {
  if (!node_.raft.has_quorum_contact(now))
    return clients_.reject(c, m.channel, m.nonce, wire::RejectReason::not_leader,
                           "leadership is in doubt");
  if (!is_owner(c, m.channel, m.nonce, s)) return;
  if (s.holder || m.nonce < s.nonce) return reject_taken(c, m.channel, m.nonce, s.holder);
  bind(c, {c.id, m.channel, m.nonce}, s, PushId(), now);
  clients_.send(c, wire::SessionCreated{m.channel, m.nonce, s.id, s.timeout_ms});
}

void Opening::started(const rsm::SessionStarted& started, Mono now) {
  creates_progress_at_ = now;
  auto pending = creates_.find(started.proof);
  std::optional<Asked> waiting;
  if (pending != creates_.end()) {
    waiting = pending->second;
    creates_.erase(pending);
  }
  Connection* conn = waiting ? clients_.find(waiting->conn) : nullptr;
  if (!started.num) {
    if (conn != nullptr)
      clients_.reject(*conn, waiting->channel, waiting->nonce, wire::RejectReason::limit,
                      started.refused);
    return;
  }
  Session& s = sessions_.add(started.num, started.id, started.proof, started.timeout_ms);
  s.key_name = key_name_in(started.capabilities);
  s.capabilities = started.capabilities;
  if (waiting) s.opened_here_in = node_.view.term;
  liveness_.started(s, now);
  if (conn == nullptr) return;
  bind(*conn, *waiting, s, PushId(), now);
  clients_.send(*conn, wire::SessionCreated{waiting->channel, waiting->nonce, s.id, s.timeout_ms});
}

// --- continue -----------------------------------------------------------------------------

void Opening::continue_session(Connection& c, const wire::ContinueSession& m, Mono now) {
  using wire::RejectReason;
  if (c.foreign)
    return clients_.reject(c, m.channel, m.nonce, RejectReason::wrong_cluster,
                           "this server belongs to cluster " + node_.identity.cluster.hex());
  if (!node_.serving())
    return clients_.reject(c, m.channel, m.nonce, RejectReason::not_leader, why_not_serving());
  if (m.nonce == 0)
    return clients_.reject(c, m.channel, m.nonce, RejectReason::invalid, "nonce must not be zero");
  // A leader that was partitioned or suspended may not know what a newer leader has done.
  if (!node_.raft.has_quorum_contact(now))
    return clients_.reject(c, m.channel, m.nonce, RejectReason::not_leader,
                           "leadership is in doubt");
  go_on(c, m, false, now);
}

// `sure` means that everything committed when the request arrived has been applied here.
void Opening::go_on(Connection& c, const wire::ContinueSession& m, bool sure, Mono now) {
  using wire::RejectReason;
  Session* found = sessions_.find_id(m.session);
  if (found == nullptr && !sure) return ask_first(c, m);
  if (found == nullptr)
    return clients_.reject(c, m.channel, m.nonce, RejectReason::session_expired,
                           "the cluster has no such session");
  Session& s = *found;
  if (s.proof != m.proof)
    return clients_.reject(c, m.channel, m.nonce, RejectReason::wrong_proof,
                           "the proof is not this session's");
  if (!is_owner(c, m.channel, m.nonce, s)) return;
  // If the server trusted this value, it would skip pushes that the client never received, and
  // acknowledge them in the log.
  if (m.received_push > s.pushes.last && !sure) return ask_first(c, m);
  if (m.received_push > s.pushes.last)
    return clients_.reject(c, m.channel, m.nonce, RejectReason::invalid,
                           "received_push is " + std::to_string(m.received_push.value) +
                               ", but the last push sent is " +
                               std::to_string(s.pushes.last.value));
  if (m.holder != s.holder) return take_over(c, m, s);
  if (m.nonce < s.nonce) return reject_taken(c, m.channel, m.nonce, s.holder);
  bind(c, {c.id, m.channel, m.nonce}, s, m.received_push, now);
  clients_.send(c, wire::SessionContinued{m.channel, m.nonce, s.timeout_ms, s.highest_request});
}

// --- taking over --------------------------------------------------------------------------

void Opening::take_over(Connection& c, const wire::ContinueSession& m, Session& s) {
  auto pending = takeovers_.find(s.num);
  const HolderId newest = pending != takeovers_.end() ? pending->second.holder : s.holder;
  const bool again = pending != takeovers_.end() && m.holder == newest;
  if (!again && !supersedes(m.holder, newest)) return reject_taken(c, m.channel, m.nonce, newest);
  if (again && m.nonce < pending->second.by.nonce)
    return reject_taken(c, m.channel, m.nonce, newest);
  // The takeover must follow a command that has passed a lower id, or that id could still run.
  if (!again && s.waits_for && s.last_after_gap > s.highest_request) {
    liveness_.heard(s, node_.now);
    return clients_.reject(c, m.channel, m.nonce, wire::RejectReason::overloaded,
                           "commands of the session's previous process are still running");
  }
  if (!again) {
    refuse_takeover(s, wire::RejectReason::taken_over, "a newer client is taking over the session");
    proposals_.add(rsm::TakeOver{s.num, m.holder});
  }
  takeovers_[s.num] = {{c.id, m.channel, m.nonce}, m.holder, m.received_push};
}

void Opening::taken(const rsm::TakenOver& taken, Mono now) {
  Session* found = sessions_.find(taken.session);
  if (found == nullptr) return;
  Session& s = *found;
  if (s.holder != taken.holder) {
    sessions_.drop_binding(s, wire::CloseReason::taken_over);
    s.nonce = 0;
    s.holder = taken.holder;
  }
  auto pending = takeovers_.find(s.num);
  // A takeover that waits for a later entry is answered when that entry is applied.
  if (pending == takeovers_.end() || supersedes(pending->second.holder, s.holder)) return;
  const Takeover waiting = pending->second;
  takeovers_.erase(pending);
  Connection* conn = clients_.find(waiting.by.conn);
  if (conn == nullptr) return;
  if (waiting.holder != s.holder)
    return reject_taken(*conn, waiting.by.channel, waiting.by.nonce, s.holder);
  if (!is_owner(*conn, waiting.by.channel, waiting.by.nonce, s)) return;
  bind(*conn, waiting.by, s, waiting.received_push, now);
  clients_.send(*conn, wire::SessionContinued{waiting.by.channel, waiting.by.nonce, s.timeout_ms,
                                              s.highest_request});
}

void Opening::refuse_takeover(Session& s, wire::RejectReason reason, const char* text) {
  auto it = takeovers_.find(s.num);
  if (it == takeovers_.end()) return;
  const Takeover waiting = it->second;
  takeovers_.erase(it);
  Connection* conn = clients_.find(waiting.by.conn);
  if (conn == nullptr) return;
  if (reason == wire::RejectReason::taken_over)
    return reject_taken(*conn, waiting.by.channel, waiting.by.nonce, s.holder);
  clients_.reject(*conn, waiting.by.channel, waiting.by.nonce, reason, text);
}

void Opening::refuse_takeovers() {
  for (const auto& [num, waiting] : std::exchange(takeovers_, {})) {
    Connection* conn = clients_.find(waiting.by.conn);
    if (conn != nullptr)
      clients_.reject(*conn, waiting.by.channel, waiting.by.nonce, wire::RejectReason::not_leader,
                      "leadership was lost");
  }
}

void Opening::refuse_creates() {
  for (const auto& [proof, create] : std::exchange(creates_, {}))
    if (Connection* c = clients_.find(create.conn))
      clients_.reject(*c, create.channel, create.nonce, wire::RejectReason::not_leader,
                      "leadership was lost");
}

// --- sessions that are continued and not known here ----------------------------------------------
//
// Such a request is denied only after a read round. A leader that was partitioned or suspended does
// not know the sessions that another leader has opened since, and a client treats a denial as final
// (RD-02). Contact with a majority is not enough, because responses that queued in a suspended
// node's sockets look fresh. Each request is answered once, unless its connection is gone.

void Opening::ask_first(Connection& c, const wire::ContinueSession& m) {
  if (unknown_.size() >= node_.options.bounds.continues_max)
    return clients_.reject(c, m.channel, m.nonce, wire::RejectReason::overloaded,
                           "too many sessions are being resumed", kContinueRetryMs);
  unknown_.push_back({c.id, m});
}

void Opening::decide(Mono now) {
  if (is_log_full(now))  // they stay proposed, and the client's next attempt finds its session
    for (auto& [proof, asked] : creates_) reject_log_full(std::exchange(asked, {kNoConn}));
  std::erase_if(ready_, [&](auto& item) {
    if (item.first > node_.applied) return false;
    for (const Continue& p : item.second) {
      Connection* conn = clients_.find(p.conn);
      if (conn != nullptr) go_on(*conn, p.message, true, now);
    }
    return true;
  });
}

void Opening::refuse(Continues&& continues) {
  for (const Continue& p : continues) {
    Connection* conn = clients_.find(p.conn);
    if (conn == nullptr) continue;
    clients_.reject(*conn, p.message.channel, p.message.nonce, wire::RejectReason::not_leader,
                    "leadership was lost");
  }
}

void Opening::round_begins(uint64_t token) {
  if (!unknown_.empty()) waiting_[token] = std::exchange(unknown_, {});
}

void Opening::round_ready(uint64_t token, Index index) {
  if (auto continues = waiting_.extract(token))
    ready_.emplace_back(index, std::move(continues.mapped()));
}

void Opening::round_failed(uint64_t token) {
  if (auto continues = waiting_.extract(token)) refuse(std::move(continues.mapped()));
}

void Opening::refuse_continues() {
  refuse(std::exchange(unknown_, {}));
  for (auto& [index, continues] : std::exchange(ready_, {})) refuse(std::move(continues));
}

void Opening::refuse_rounds() {
  for (auto& [token, continues] : std::exchange(waiting_, {})) refuse(std::move(continues));
}

}  // namespace raftcs::server
