// oracles_liveness.cpp: that it ends after healing, and is quiet then (L1..L9).
#include <algorithm>
#include <bit>
#include <limits>
#include <sstream>

#include "raft/membership.hpp"
#include "sim/sim_world.hpp"

namespace raftcs::sim {
namespace {

constexpr DurationNs kCalmNs = 20 * kNsPerSecond;
constexpr uint64_t kTermsAfterHealing = 2;
// The pause after a failed transfer to a higher priority, on the fastest of clocks. It doubles.
constexpr DurationNs kFirstPriorityPauseNs = 4'500 * kNsPerMs;
// A process that was resumed keeps new commands back for what its token names and nobody asks for
// again, as long as its session may be silent.
constexpr DurationNs kClaimNs = 30 * kNsPerSecond;
// A deployment waits 30 s for a member that halted before it reported its file. The leader notices
// the end within 3 s. Both are on the slowest of clocks.
constexpr DurationNs kLateMemberNs = 37 * kNsPerSecond;
constexpr uint64_t kSmallAppendBytes = 1024;
constexpr uint64_t kSmallApplyWindowBytes = 1024;  // a read of the log then holds one entry
constexpr DurationNs kReadPauseNs = 200 * kNsPerMs * 10 / 9;  // on the slowest of clocks

}  // namespace

// Healing or thawing begins now. Bounds run from when those who count are awake.
void Cluster::expect_an_end() {
  heal_at_ = awake_at_ = now_;
  for (const auto& n : nodes_)  // who counts is not known before somebody leads
    if (!n->wiped && n->frozen == Frozen::no)
      awake_at_ = std::max({awake_at_, n->paused_until, n->stalled_until});
  for (const SimClient& c : clients_) awake_at_ = std::max(awake_at_, c.paused_until);
  catching_up_ns_ = catching_up() + sending_snapshots();
  paced_reading_ns_ = paced_reading();
  leader_at_ = Mono::never();
  settled_term_ = Term();
  stops_pending_ = static_cast<uint64_t>(
      std::ranges::count_if(nodes_, [](const auto& n) { return n->up && n->stopping; }));
}

// The longest that somebody waits before it seeks election, on the slowest of clocks.
DurationNs Cluster::election_max() const {
  return 2 * static_cast<DurationNs>(p_.election_ms) * kNsPerMs * 10 / 9;
}

DurationNs Cluster::leader_bound() const {
  return 6 * election_max() + 60 * (p_.delay_mean_ns + p_.disk_mean_ns);
}

// How long it takes to send who is behind what it lacks where an append is small: then each takes
// one entry or a few, with a part of a second on its way (seed 1704136).
DurationNs Cluster::catching_up() const {
  const uint64_t per_append = p_.append_bytes > kSmallAppendBytes ? p_.append_entries : 1;
  const uint64_t in_flight =
      p_.bounds.inflight_bytes_max > 2 * kSmallAppendBytes ? p_.appends_max : 1;
  uint64_t newest = 0, oldest = std::numeric_limits<uint64_t>::max();
  for (const auto& n : nodes_) {
    if (n->witness) continue;
    const uint64_t last = n->up ? n->node->raft_status().last.value : 0;
    newest = std::max(newest, last);
    oldest = std::min(oldest, last);
  }
  const auto rounds = static_cast<DurationNs>((newest - oldest) / (in_flight * per_append));
  return rounds * (2 * p_.delay_mean_ns + p_.disk_mean_ns);
}

// Likewise where chunks are small. Who was not heard finishes the snapshot that it has begun, and
// then needs the newest one too (seed 7102563). One thread reads the chunks for all receivers, so
// each chunk also waits for a read for each other receiver (seed 507251425).
DurationNs Cluster::sending_snapshots() const {
  uint64_t bytes = 0;
  raft::SnapshotMeta newest;
  for (const auto& n : nodes_) {
    const auto meta = n->up ? n->dir->latest_snapshot() : std::nullopt;
    if (!meta) continue;
    bytes = std::max(bytes, meta->size);
    if (meta->index > newest.index) newest = *meta;
  }
  const DurationNs receivers = std::ranges::count_if(nodes_, [&](const auto& n) {
    return n->up && !n->witness && raft::find_member(newest.membership, n->id) != nullptr &&
           n->node->raft_status().last < newest.index;
  });
  const DurationNs queued_ns = std::max<DurationNs>(receivers - 1, 0) * 2 * p_.disk_mean_ns;
  const auto rounds = static_cast<DurationNs>(2 * (bytes / p_.chunk_bytes));
  return rounds * (2 * p_.delay_mean_ns + p_.disk_mean_ns + queued_ns);
}

// A member pauses between reads of its log while a decoupled service is behind. With a small
// window, each entry that the slowest member has yet to apply takes a pause (seed 841486842).
DurationNs Cluster::paced_reading() const {
  if (!p_.services || p_.bounds.apply_window_bytes >= kSmallApplyWindowBytes) return 0;
  const auto last_of = [](const auto& n) { return n->up ? n->node->raft().last_index() : Index(); };
  const SimNode& furthest = **std::ranges::max_element(nodes_, {}, last_of);
  if (!furthest.up) return 0;
  const Index newest = furthest.node->raft().last_index();
  Index oldest = newest;
  for (const raft::Member& m : furthest.node->raft().membership().members)
    if (const SimNode& n = node(m.id); n.up && !n.witness && n.frozen == Frozen::no)
      oldest = std::min(oldest, n.node->info().applied);
  return static_cast<DurationNs>(newest - oldest) * kReadPauseNs;
}

std::array<Cluster::Allowance, 6> Cluster::allowances() const {
  const DurationNs claims = resumed_in_part_.empty() ? 0 : kClaimNs;
  // Who leads on a slow disk may have to send a snapshot, chunk by chunk (seed 1004724).
  const bool slow = std::any_of(nodes_.begin(), nodes_.end(),
                                [](const auto& n) { return n->frozen == Frozen::slow_disk; });
  const auto chunks = static_cast<DurationNs>(20 + p_.ballast_bytes / p_.chunk_bytes);
  const DurationNs sending = slow ? 3 * chunks * 120 * p_.disk_mean_ns : 0;
  // Behind a wall a new client waits for each server in turn, and only one of them answers.
  const DurationNs searching = p_.walls ? (p_.nodes - 1) * kSilentServerNs : 0;
  const bool may_lack_report =
      p_.tables > 0 && p_.code_changes &&
      std::ranges::any_of(nodes_, [](const auto& n) { return n->frozen == Frozen::stands; });
  const DurationNs late_member = may_lack_report ? kLateMemberNs : 0;
  return {{{"time for reserved ids", claims},
           {"time for a slow disk", sending},
           {"time for a firewall", searching},
           {"time for small messages", catching_up_ns_},
           {"time for a missing member", late_member},
           {"time for paced reads", paced_reading_ns_}}};
}

DurationNs Cluster::end_bound() const {
  DurationNs bound_ns =
      15 * kNsPerSecond + 15 * election_max() + 300 * (p_.delay_mean_ns + p_.disk_mean_ns);
  for (const Allowance& each : allowances()) bound_ns += each.ns;
  return bound_ns;
}

// L1, at every event.
void Cluster::look_for_leader() {
  if (leader_at_ != Mono::never() || now_ < awake_at_) return;  // a disk that stands costs terms
  const DurationNs waited = now_ - awake_at_;
  if (known_leader() != nullptr) {
    leader_at_ = now_;
    // Who campaigned on a slow disk is ahead, and is heard of it later (seed 1111514).
    for (const auto& n : nodes_)
      if (n->up) settled_term_ = std::max(settled_term_, n->node->raft().term());
    const double share = static_cast<double>(waited) / static_cast<double>(leader_bound());
    report_.leader_share = std::max(report_.leader_share, share);
  } else if (waited > leader_bound()) {
    fail("no leader that all know of " + std::to_string(leader_bound() / kNsPerMs) +
         " ms after healing:" + whom_they_follow());
  }
}

std::string Cluster::whom_they_follow() {
  std::ostringstream text;
  for (auto& n : nodes_) {
    text << " node " << n->id.value;
    if (!n->up)
      text << " is down;";
    else
      text << (counts(*n) ? "" : " (does not count)") << " follows "
           << n->node->raft().leader().value << " in term " << n->node->raft().term().value
           << " with entry " << n->node->raft_status().last.value
           << (n->node->raft().disk_is_named() ? "" : ", its disk is not named")
           << " (health: " << n->node->info().health.text() << ");";
  }
  return text.str();
}

// Called from time to time after healing.
void Cluster::told_too_late() {
  check_operations();
  const DurationNs left_ns = awake_at_ + end_bound() - now_;
  for (const Allowance& each : allowances())
    if (left_ns < each.ns) excuse(each.cause);
  if (left_ns >= 0) return;
  std::ostringstream why;  // L2, L3
  why << "no end " << end_bound() / kNsPerMs << " ms after healing: clients "
      << (clients_done() ? "done" : "not done") << ", operations "
      << (operations_done() ? "done" : "not done") << ";";
  fail(why.str() + describe_nodes() + who_waits() + tables_.unfinished() +
       (probed_.empty() ? "" : unhealthy_replica()));
}

std::string Cluster::describe_nodes() {
  std::ostringstream text;
  if (!log_.empty()) text << " committed up to " << log_.back().index.value << ";";
  for (auto& n : nodes_)
    if (n->up) {
      server::Info i = n->node->info();
      text << " node " << n->id.value << (n->frozen != Frozen::no ? " (frozen)" : "") << " term "
           << i.term.value << " commit " << i.commit.value << " applied " << i.applied.value
           << (i.leads ? " leads" : "") << (n->node->serving() ? " and serves;" : ";");
      if (!i.health.is_ok()) text << " its health is: " << i.health.text() << ";";
      const auto* ledger = n->types->ledger();
      if (ledger == nullptr) text << " it has no ledger;";
      if (ledger != nullptr && ledger->alarm_ns != INT64_MAX)
        text << " it owes an alarm of " << ledger->alarm_ns / kNsPerMs << " ms at "
             << n->apply_lane->machine().time().ns / kNsPerMs << " ms;";
      if (n->rotten || n->rots || !counts(*n)) text << " it is not whole;";
      for (const raft::PeerProgress& p : n->node->raft_status().peers)
        text << " it has node " << p.id.value << " at " << p.match.value
             << (p.snapshotting ? ", with a snapshot;" : ";");
    }
  return text.str();
}

std::string Cluster::who_waits() {
  std::ostringstream text;
  for (const SimClient& c : clients_) {
    if (c.mute || c.zombie || c.engine == nullptr) continue;
    for (const WorkSession& s : c.sessions) {
      if (s.open.empty()) continue;
      const client::SessionInfo info = c.engine->info(s.handle);
      text << " session " << s.who << " (state " << static_cast<int>(info.state) << ", trouble "
           << info.trouble << ") waits for";
      for (const auto& [id, record] : s.open) {
        const OpRecord& r = records_[record];
        text << (r.is_query ? " query " : " command ") << r.op.what << " [" << r.spare << r.table
             << "]";
      }
      text << ";";
    }
  }
  return text.str();
}

// All have ended what they had to do, perhaps without some who are frozen.
void Cluster::phase_ended() {
  const double share = static_cast<double>(now_ - awake_at_) / static_cast<double>(end_bound());
  report_.end_share = std::max(report_.end_share, share);
  check_terms();
  check_bounds();
}

// L7: whatever the frozen nodes have tried, the others have not kept losing their leader.
void Cluster::check_terms() {
  if (leader_at_ == Mono::never()) return;
  // Who campaigned on a slow disk before there was a leader is heard when its vote is written: it
  // ends that leader's term, and the election after it may be split (seed 1003457). Who cannot
  // apply hands over. Who slept while it was asked to take over does so late (seed 1402745).
  const auto faulty = static_cast<uint64_t>(std::ranges::count_if(nodes_, [](const auto& n) {
    return n->frozen == Frozen::slow_disk || n->frozen == Frozen::stands;
  }));
  // An idle leader cannot know that a preferred voter's disk is slow, so each attempt to hand over
  // to that voter causes such an election (seed 1728966878).
  const bool is_slow_preferred = std::ranges::any_of(nodes_, [](const auto& n) {
    if (!n->up || n->frozen != Frozen::slow_disk) return false;
    const raft::Membership& all = n->node->raft().membership();
    const raft::Member* self = raft::find_member(all, n->id);
    return self != nullptr && std::ranges::any_of(all.members, [self](const raft::Member& each) {
             return each.priority < self->priority;
           });
  });
  const auto pauses = static_cast<uint64_t>((now_ - leader_at_) / kFirstPriorityPauseNs);
  const auto attempts = static_cast<uint64_t>(is_slow_preferred ? std::bit_width(pauses + 1) : 0);
  // Where a leader is stopped in the middle of a replacement, the one that leaves may have to lead
  // until that is committed, and then somebody else does (seed 8901018).
  // Leadership also follows the reports about code, and those may be out of date (seed 100287).
  // Each node that was still stopping may transfer leadership once (seed 234).
  const std::pair<const char*, uint64_t> more[] = {
      {"terms for a faulty member", kTermsAfterHealing * faulty},
      {"terms for a slow preferred voter", kTermsAfterHealing * attempts},
      {"terms for transfers", p_.transfers || p_.drains || p_.churn ? kTermsAfterHealing : 0},
      {"terms for deployments", p_.code_changes ? kTermsAfterHealing : 0},
      {"terms for stops", stops_pending_}};
  uint64_t last = settled_term_.value + kTermsAfterHealing;
  for (const auto& [cause, terms] : more) last += terms;
  for (const auto& n : nodes_) {
    if (!n->up) continue;
    const Term term = n->node->raft().term();
    for (const auto& [cause, terms] : more)
      if (term.value + terms > last) excuse(cause);
    if (term.value > last)
      fail("node " + to_string(n->id) + " is in term " + to_string(term) +
           " and nobody was in a later one than " + to_string(settled_term_) +
           " when a leader was known");
  }
}

bool Cluster::clients_done() const {
  for (const SimClient& c : clients_)
    for (const WorkSession& s : c.sessions)
      if (c.mute || c.zombie)
        continue;
      else if (s.closing || (!s.lost && s.next < s.last) || !s.open.empty())
        return false;
  return true;
}

bool Cluster::replicas_equal() {
  Index index;
  if (p_.churn && leading_node() == nullptr) return false;
  for (auto& n : nodes_) {
    if (n->rotten || n->rots) return false;  // it must be healed
    if (!counts(*n)) continue;
    if (!n->up) return false;
    server::Info info = n->node->info();
    if (plugin_ != nullptr) {
      if (!applied_enough(info) || n->types->ledger() == nullptr) return false;
      continue;
    }
    if (!index) index = info.applied;
    if (info.applied != index || info.commit != index) return false;
    // What a leader that is gone has committed is learnt from the next one.
    if (!log_.empty() && index < log_.back().index) return false;
    if (n->types->ledger() == nullptr) return false;
    if (n->types->ledger()->alarm_ns != INT64_MAX) return false;  // every alarm comes
    // Sessions of clients that died silently must expire within the bound.
    for (const rsm::SessionInfo& s : n->apply_lane->machine().sessions())
      if (s.timeout_ms == kMuteTimeoutMs) return false;
  }
  return true;
}

void Cluster::note_needed_logs() {
  Index lowest;
  if (const SimNode* leader = serving_leader()) {
    const raft::NodeStatus status = leader->node->raft_status();
    lowest = status.last;
    for (const raft::PeerProgress& peer : status.peers) lowest = std::min(lowest, peer.match);
  }
  for (auto& n : nodes_)
    if (n->up && lowest < n->node->raft_status().snapshot) n->log_needed_at = now_;
}

// Returns null if the node has no reason to keep its log.
const char* Cluster::cause_of_long_log(SimNode& n, const raft::NodeStatus& s) {
  // What its lanes have in hand may be the snapshot that is due, or its end.
  if (n.snapshot_busy || n.log_busy || n.apply_busy || n.unreported > 0)
    return "a long log during a snapshot";
  // A snapshot that failed is tried again after ten seconds, which may be after the end.
  if (std::max(n.no_snapshot_until, n.disk_retry_until) > now_)
    return "a long log after a failed snapshot";
  // A leader keeps what follows the snapshot that it has sent to a peer while that peer answers.
  if (std::ranges::any_of(s.peers,
                          [&](const auto& p) { return p.recently_active && p.match < s.snapshot; }))
    return "a long log for a lagging member";
  // Only the leader knows who lacks the entries. A follower learns it from the next heartbeat.
  const DurationNs news_ns =
      &n == serving_leader() ? 0 : static_cast<DurationNs>(p_.election_ms) * kNsPerMs;
  if (keeps_log_for_absent() && now_ - std::max(n.log_needed_at, n.started_at) <= news_ns)
    return "a long log for an absent member";
  return nullptr;
}

// L8, S24: when all is quiet, logs have been cut, and nobody who is frozen keeps them long. (Who
// was removed and started again may never hear what is committed, seed 1450216.)
void Cluster::check_bounds() {
  for (auto& n : nodes_) {
    if (!counts(*n) || !n->up || p_.snapshot_entries >= 100'000) continue;
    const raft::NodeStatus s = n->node->raft_status();
    const uint64_t held = s.last.value + 1 - s.first.value;
    if (held <= 2 * p_.snapshot_entries + p_.trailing_entries + 50) continue;
    if (const char* cause = cause_of_long_log(*n, s))
      excuse(cause);
    else
      fail("node " + to_string(n->id) + " keeps " + std::to_string(held) + " entries from " +
           to_string(s.first) + ", commit " + to_string(s.commit) + ", snapshot " +
           to_string(s.snapshot));
  }
}

// Whose state machine would stand leads until there is something to apply (seed 1452182).
bool Cluster::may_lead(const SimNode& n) {
  return n.frozen == Frozen::no || n.frozen == Frozen::slow_disk ||
         (n.frozen == Frozen::stands && !n.in_doubt);
}

SimNode* Cluster::serving_leader() {
  SimNode* found = nullptr;
  for (auto& n : nodes_)
    if (n->up && n->paused_until <= now_ && n->node->serving() && may_lead(*n) &&
        (found == nullptr || n->node->raft().term() > found->node->raft().term()))
      found = n.get();
  return found;
}

// Whom all who count follow. It need not serve yet: that may take the length of a snapshot, which
// it sends to who is needed for a majority.
SimNode* Cluster::known_leader() {
  SimNode* leader = nullptr;
  for (auto& n : nodes_)
    if (n->up && n->paused_until <= now_ && may_lead(*n) &&
        n->node->raft_status().role == raft::Role::leader &&
        (leader == nullptr || n->node->raft().term() > leader->node->raft().term()))
      leader = n.get();
  if (leader == nullptr) return nullptr;
  const raft::Membership& members = leader->node->raft().membership();
  for (auto& n : nodes_) {
    if (!n->up || n->paused_until > now_ || n->wiped || n->frozen != Frozen::no) continue;
    if (p_.churn && raft::find_member(members, n->id) == nullptr) continue;
    if (n->node->raft().leader() != leader->id) return nullptr;
  }
  return leader;
}

// Sessions that are there are touched eight times in the shortest of their timeouts.
double Cluster::touches_per_second(const SimNode& leader) {
  // The time is logged every five seconds, and the replicas are compared after each entry.
  const bool logs_time =
      !model_.table_services().empty() ||
      leader.apply_lane->machine().names().used_percent >= rsm::kKeysScarcePercent;
  double most = logs_time ? 0.3 : 0;
  if (tables_.has_paused_timers()) most = 1.1;  // every second while a timer is set
  if (p_.time_of_day) most = 1.1;               // or a service reads the time of day
  for (const rsm::SessionInfo& s : leader.apply_lane->machine().sessions())
    most = std::max(most, 8e3 / static_cast<double>(s.timeout_ms));
  return std::min(most, 20.0);
}

// Whether a leader serves, and no earlier fault can still take effect.
bool Cluster::is_undisturbed() {
  for (auto& n : nodes_)  // who was told to stop before the healing may do so now (seed 1457633)
    if (n->wiped || n->stopping || n->paused_until > now_) return false;
  for (auto& n : nodes_)  // whose slow write ends now hands leadership over (seed 7402173)
    if (n->slow_until + kNsPerSecond > now_) return false;
  const SimNode* leader = serving_leader();
  if (leader == nullptr) return false;
  // A leader whose decoupled service still hangs, or waits for its retry after an injected failure,
  // transfers leadership (seeds 107037 and 120641).
  const bool is_healthy = leader->node->info().health.is_ok();
  return std::ranges::none_of(leader->aparts, [&](const auto& each) {
    return each.second.slow_until > now_ || (!is_healthy && each.second.fails_until != Mono());
  });
}

// L1, L7, L9: with nothing to do the leader stays, terms stand still, and what is said is
// heartbeats and the time.
void Cluster::stay_calm() {
  if (!is_undisturbed()) return;
  SimNode* leader = serving_leader();
  hit("a calm was watched");
  Term term = leader->node->raft().term();
  Mono end = now_ + kCalmNs;
  uint64_t frames = peer_frames_, relayed = relayed_frames_, before = report_.events;
  double touched = 0;  // sessions of frail clients come and go in a calm, too
  for (Mono from = now_; now_ < end && step() && leader->node; from = now_)
    touched += touches_per_second(*leader) * static_cast<double>(now_ - from) / 1e9;
  if (!report_.ok) return;
  double seconds = static_cast<double>(kCalmNs) / 1e9;
  double beats = seconds * 1e9 / static_cast<double>(leader->options.heartbeat_ns);
  const size_t members = leader->node->raft().membership().members.size();
  double most = beats * static_cast<double>(members - 1) * 2 * 1.3;
  double touches = touched * 4 * static_cast<double>(members);
  // Who is no member asks all it knows of twice a second, also others that are none, and is told.
  // It seeks election too, if its removal may still be cut from its log (seed 1467021).
  const size_t outside = nodes_.size() - members;
  const double elections = 2.0 * 1e3 / (0.9 * p_.election_ms);
  double strangers = seconds * (4 + elections) * static_cast<double>((nodes_.size() - 1) * outside);
  // A relayed keep-alive and its answer are two frames between the nodes (seed 1877239529).
  const auto relays = static_cast<double>(2 * (relayed_frames_ - relayed));
  if (static_cast<double>(peer_frames_ - frames) > most + touches + strangers + relays + 50)
    fail("a calm cluster sent " + std::to_string(peer_frames_ - frames) + " frames in " +
         std::to_string(kCalmNs / kNsPerSecond) + " s");
  if (leader->node->raft().term() != term || serving_leader() != leader)
    fail("leadership moved in a calm");
  trace(0xca, report_.events - before);
  // What a calm brings (alarms, changes of presence) may be on its way to some replicas.
  while (now_ < end + kCalmNs && !replicas_equal() && step()) {
  }
}

}  // namespace raftcs::sim
