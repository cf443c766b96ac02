// node_state.cpp: see node_state.hpp.
#include "server/core/node_state.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/mutant.hpp"
#include "raft/quorum.hpp"
#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kCommitNoticeDelayNs = 3 * kNsPerMs;
constexpr int kPatienceElectionTimeouts = 2;  // wait for other members before using the witness

raft::Options raft_options(const Options& o, const storage::Identity& identity,
                           const NodeEnvironment& environment) {
  raft::Options r;
  r.id = identity.node;
  r.incarnation = identity.incarnation;
  r.joined = identity.joined;
  r.witness = identity.witness;
  r.witness_patience_ns = kPatienceElectionTimeouts * o.election_timeout_ns;
  r.heartbeat_ns = o.heartbeat_ns;
  r.election_timeout_ns = o.election_timeout_ns;
  r.append_bytes_max = o.append_bytes_max;
  r.append_entries_max = o.bounds.append_entries_max;
  r.uncommitted_bytes_max = o.uncommitted_bytes_max;
  r.trailing_entries = o.trailing_entries;
  r.trailing_bytes = o.bounds.trailing_bytes;
  r.held_bytes = o.bounds.held_bytes;
  r.memory_bytes = o.bounds.log_memory_bytes;
  r.inflight_appends_max = o.bounds.inflight_appends_max;
  r.inflight_bytes_max = o.bounds.inflight_bytes_max;
  r.snapshot_chunk_bytes = o.bounds.snapshot_chunk_bytes;
  r.cut_through = environment.last_skipped;
  r.commit_notice_delay_ns = kCommitNoticeDelayNs;
  r.spare_interval_ns = o.spare_interval_ns;
  uint64_t a, b;
  std::memcpy(&a, identity.incarnation.bytes.data(), 8);
  std::memcpy(&b, identity.incarnation.bytes.data() + 8, 8);
  r.seed = a ^ b ^ identity.node.value;
  return r;
}

wire::Limits wire_limits_for(const Options& o) {
  wire::Limits limits;
  limits.frame_bytes_max = o.frame_bytes_max;
  limits.payload_bytes_max = std::max<uint64_t>(o.payload_bytes_max, limits.payload_bytes_max);
  return limits;
}

}  // namespace

// Every client must be able to receive the largest reply of a state machine.
static_assert(rsm::kAnswerBytesMax <= wire::Limits().payload_bytes_max);

NodeState::NodeState(const Options& o, const storage::Identity& i, const raft::BootImage& image,
                     const NodeEnvironment& e, Mono at)
    : options(o),
      identity(i),
      environment(e),
      wire_limits(wire_limits_for(o)),
      start_id(e.random->uuid()),
      raft(raft_options(o, i, e), image, at),
      now_(at) {
  fields_.own = {o.peer_advertise, o.client_advertise};
  fields_.serving_since = fields_.attentive_since = at;
  set(Trouble::lost_end, environment.lost_end);
  if (image.snapshot) fields_.snapshot_index = image.snapshot->index;
}

// --- role and state -----------------------------------------------------------------------------

bool NodeState::may_read_as_follower() const {
  return can_take_part() && !leads() && view.leader && self() != nullptr && standstill().is_ok() &&
         !has(Trouble::quarantined) && !has(Trouble::contradicted) && !has(Trouble::slow_snapshot);
}

bool NodeState::is_established_leader() const {
  return can_take_part() && view.leader_ready && applied >= view.serve_after &&
         !has(Trouble::halted) && !has(Trouble::quarantined) && raft.role() == raft::Role::leader &&
         raft.term() == view.term;
}

const Status& NodeState::standstill() const {
  return has(Trouble::halted) ? why(Trouble::halted) : why(Trouble::stalled);
}

bool NodeState::is_unfit_to_lead() const {
  return is_restoring() || !standstill().is_ok() || has(Trouble::quarantined) ||
         has(Trouble::old_members);
}

bool NodeState::has_diverged_replica(ServiceNum service) const {
  const auto fault = service_faults.find(service);
  return has(Trouble::quarantined) ||
         (fault != service_faults.end() && fault->second.code == FaultCode::diverged);
}

const raft::Member* NodeState::self() const {
  return raft::find_member(raft.membership(), identity.node);
}

bool NodeState::is_at_unrecorded_address() const {
  const raft::Member* member = self();
  return member != nullptr && member->peer_address != own.peer_address;
}

// --- health and reporting -----------------------------------------------------------------------

const ServiceFault* NodeState::fault_or_warning(ServiceNum service) const {
  for (const auto* all : {&service_faults_, &service_warnings_})
    if (const auto found = all->find(service); found != all->end()) return &found->second;
  return nullptr;
}

uint64_t NodeState::unserved_services() const {
  uint64_t count = service_faults_.size() + awaiting_code.size();
  for (const auto& [service, warning] : service_warnings_) count += warning.lacks_active_code();
  return count;
}

bool NodeState::change_service_fault(ServiceNum service, const std::optional<ServiceFault>& fault) {
  const ServiceFault* before = fault_or_warning(service);
  const bool is_same = before != nullptr ? fault && before->code == fault->code &&
                                               before->status.text() == fault->status.text()
                                         : !fault;
  service_faults_.erase(service);
  service_warnings_.erase(service);
  if (fault) (fault->is_warning() ? service_warnings_ : service_faults_)[service] = *fault;
  if (is_same) return false;
  const auto summary = [](const std::map<ServiceNum, ServiceFault>& all) {
    Status first = all.empty() ? Status::ok() : all.begin()->second.status;
    if (all.size() <= 1) return first;
    return first.with_context(std::to_string(all.size()) +
                              " services are unhealthy, see 'raftcs explain'");
  };
  set(Trouble::service, summary(service_faults_));
  set(Trouble::table_service, summary(service_warnings_));
  update_health();
  return true;
}

void NodeState::set_warning(Trouble trouble, const Status& warning, const char* cleared) {
  if (warning.text() == why(trouble).text()) return;
  set(trouble, warning);
  if (warning.is_ok())
    log_line(RAFTCS_LOG_INFO, cleared);
  else
    log_line(RAFTCS_LOG_WARNING, warning.text());
  update_health();
}

void NodeState::update_health() {
  const Status* worst = &troubles_.front();
  for (const Status& trouble : troubles_)
    if (!trouble.is_ok()) worst = &trouble;
  if (worst->code() == health.code() && worst->text() == health.text()) return;
  health_ = *worst;
  publish_state();
}

void NodeState::publish_state() {
  out.states.push_back(text_of({{"id", identity.node.value},
                                {"role", role_text(view.role)},
                                {"term", view.term.value},
                                {"leader", view.leader.value},
                                {"serving", serving()},
                                {"health", health.is_ok() ? "ok" : health.text()}}));
}

void NodeState::log_line(int level, std::string text) {
  out.lines.push_back({level, std::move(text)});
}

std::vector<NodeId> NodeState::peers_with_state() const {
  std::vector<NodeId> peers;
  for (const raft::Member& m : raft.membership().members)
    if (m.id != identity.node && !m.witness) peers.push_back(m.id);
  return peers;
}

void NodeState::send_contact(NodeId link, NodeId to, const wire::PeerContact& contact) {
  if (has(Trouble::failed)) return;  // S21
  out.peer_frames.push_back({link, wire::encode_peer_contact(envelope(to), contact)});
}

// --- the cluster --------------------------------------------------------------------------------

std::set<NodeId> NodeState::members_up() const {
  std::set<NodeId> up{identity.node};
  for (const raft::PeerProgress& p : raft.status().peers)
    if (p.recently_active) up.insert(p.id);
  return up;
}

wire::LeaderHint NodeState::leader_hint() const {
  if (!view.leader || has(Trouble::failed)) return {};
  if (view.leader == identity.node) {
    if (!serving() || stopping) return {};  // the client retries soon
    return {view.leader, own.client_address};
  }
  const raft::Member* leader = raft::find_member(view.members, view.leader);
  return leader ? wire::LeaderHint{view.leader, leader->client_address} : wire::LeaderHint();
}

std::vector<wire::MemberInfo> NodeState::member_infos() const {
  std::vector<wire::MemberInfo> infos;
  // This may be a copy, whose clients must not find the original cluster (MB-14). One that
  // announces the original's address never gets a message.
  const bool may_be_copy = is_at_unrecorded_address() || !fields_.has_heard_a_peer;
  if (is_duplicate() || (!view.leader && may_be_copy && !RCS_MUTANT("MB-14"))) return infos;
  for (const raft::Member& m : view.members.members) {
    if (m.witness) continue;  // a witness serves no clients
    infos.push_back({m.id, m.id == identity.node ? own.client_address : m.client_address,
                     m.role == raft::MemberRole::voter});
  }
  return infos;
}

bool NodeState::has_space(NodeId id, Mono at) const {
  if (id == identity.node) return !has(Trouble::no_space);
  const auto told = little_space.find(id);
  return told == little_space.end() || at - told->second > kReportLifetimeNs;
}

raft::Handicap NodeState::handicap_of(NodeId id, Mono at) const {
  const auto report = handicaps.find(id);
  if (report == handicaps.end() || at - report->second.received_at > kReportLifetimeNs) return {};
  return report->second.handicap;
}

bool NodeState::majority_has_space(Mono at) const {
  if (!has(Trouble::no_space) && little_space.empty()) return true;
  return raft::has_quorum(raft::voter_sets(raft.membership()),
                          [&](NodeId id) { return has_space(id, at); });
}

}  // namespace raftcs::server
