// comparison.cpp: detects divergence between replicas (RC-08).
//
// Every state machine keeps a running hash of its entries and replies. Once a second, if anything
// was applied, the leader sends its applied index. Each member returns its hash there (ApplyHash:
// the apply thread keeps recent hashes) and its services' digests at the last mark (bounds.hpp);
// decoupled services have their own marks. A reply may arrive after the next request. A member that
// disagrees with the majority of voters is reported cluster-wide and quarantined: it serves no
// clients, and transfers leadership if elected. If only one decoupled service has diverged, only
// its replica is taken out of service. Without a majority, no member is known to be correct, and
// all that disagree are reported.
//
// Invariants:
//  - Only state is suspect, never the log: a quarantined member still stores, acknowledges and
//    votes, so no committed entry is lost and quorum is kept. It also campaigns, after all others,
//    because it may be the only running member with a complete log.
//  - The leader checks itself like any other member.
//  - Hashes are cumulative: a mismatch persists at every later index until the node is re-seeded or
//    gets a snapshot from the majority. So a lost check only delays detection by a second.
//  - A verdict on this node is recorded, and after a restart only a reseed ends it. Equal hashes
//    then prove nothing, because the digests that showed the divergence are gone.
#include "server/upkeep/comparison.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kCheckNs = 1 * kNsPerSecond;

std::string names_of(const std::vector<NodeId>& ids) {
  std::string text;
  for (NodeId id : ids) text += (text.empty() ? "" : ", ") + to_string(id);
  return text;
}

// A report of faults can hide a trial for good. A member that refuses leadership or loads code
// reports its trial when that ends.
bool may_be_on_trial(const raft::Handicap& reported) {
  return reported.is_on_trial || reported.unserved > 0;
}

}  // namespace

void Comparison::send(NodeId to, const wire::PeerCheck& check) {
  node_.out.peer_frames.push_back({to, wire::encode_peer_check(node_.envelope(to), check)});
}

void Comparison::resume_quarantine() {
  if (!inherited_ || inherited_->service) return;  // ServiceReplica handles a single service
  quarantine(inherited_->index);
  node_.log_line(RAFTCS_LOG_ERROR, node_.why(Trouble::quarantined).text());
  eligibility_.update();
}

void Comparison::record(const std::optional<storage::Divergence>& divergence) {
  if (divergence ? recorded_ && recorded_->service == divergence->service : !recorded_) return;
  recorded_ = divergence;
  node_.out.snapshot.emplace_back(MarkDivergence{divergence});
}

void Comparison::marked(const Status& status) {
  if (status.is_ok()) return;
  node_.log_line(RAFTCS_LOG_ERROR, "cannot record whether this node has diverged: " +
                                       status.text() + ". Reseed it when you restart it");
}

void Comparison::lost() {
  check_.reset();
  equal_.reset();
  stop();
}

void Comparison::forget() {
  verdict_ = {};
  asked_ = {};
  inherited_.reset();
  record(std::nullopt);
  node_.edit(Owner<Comparison>()).out_of_service.clear();
  condemn_service({}, {});
  node_.set(Trouble::quarantined);
  node_.set(Trouble::diverged);
  eligibility_.update();
}

void Comparison::began(Mono now) {
  check_.reset();
  late_checks_.clear();
  complete_ = false;
  check_at_ = now + kCheckNs;
}

// Requires: serving.
void Comparison::tick(Mono now) {
  check_at_ = now + kCheckNs;
  if (check_) {
    if (auto verdict = check_->judge(true, verdict_)) conclude(std::move(*verdict), now);
    late_checks_.push_back(std::move(*check_));
    if (late_checks_.size() > node_.options.bounds.late_checks) late_checks_.pop_front();
    check_.reset();
  }
  if (!node_.serving() || node_.raft.membership().members.size() < 2) return;
  report_equal();
  if (complete_ && node_.applied == checked_ && !is_awaited()) return;
  complete_ = false;
  checked_ = node_.applied;
  check_.emplace(node_.applied, node_.raft.membership());
  asked_ = {node_.identity.node, node_.applied};
  wire::PeerCheck ask;
  ask.replica.index = node_.applied;
  for (const raft::Member& m : node_.raft.membership().members)
    if (m.id != node_.identity.node && !m.witness) send(m.id, ask);
}

void Comparison::take(const wire::PeerEnvelope& e, const wire::PeerCheck& c, Mono now) {
  switch (c.kind) {
    case wire::CheckKind::ask:
      // Ignore a new leader, which may turn out to have another history. It will ask again.
      if (now - node_.view.leader_since < node_.options.election_timeout_ns) return;
      // Keep a request that waits for its entry, or a lagging member would never answer any.
      if (e.from == node_.view.leader && (asked_.first != e.from || !asked_.second))
        asked_ = {e.from, c.replica.index};
      return;
    case wire::CheckKind::answer:
      return answered(e.from, c.replica, now);
    case wire::CheckKind::verdict:
      if (e.from != node_.view.leader) return;
      if (c.replica.hash != 0) {
        are_equal(c.replica);
        // The others' agreement does not clear this node, whose reply may have been lost.
        if (node_.has(Trouble::quarantined)) return;
      }
      return take_verdict({c.replica.index, c.decided, c.wrong, c.service}, now);
  }
}

// Call this after handing over committed entries, so that the job follows the entry it asks about.
void Comparison::queue_hash_request() {
  if (!asked_.second || node_.raft.commit_index() < asked_.second) return;
  if (!node_.standstill().is_ok()) return void(asked_ = {});  // else requests would pile up
  node_.out.apply.push_back(ApplyHash{asked_.first, asked_.second});
  asked_ = {};
}

void Comparison::hash_found(const HashFound& found, Mono now) {
  if (!node_.can_take_part()) return;
  if (found.asker != node_.identity.node && node_.has(Trouble::contradicted)) return;
  answered_ = found.replica;
  wire::PeerCheck answer;
  answer.kind = wire::CheckKind::answer;
  answer.replica = found.replica;
  std::vector<wire::ServiceDigest>& offered = answer.replica.aparts;
  const size_t room = wire::kServiceDigestsMax - offered.size();
  for (const auto& [service, digests] : node_.digests) {
    const size_t count = std::min(digests.size(), room / node_.digests.size());
    offered.insert(offered.end(), digests.end() - static_cast<ptrdiff_t>(count), digests.end());
  }
  if (found.asker == node_.identity.node) return answered(found.asker, answer.replica, now);
  send(found.asker, answer);
}

void Comparison::answered(NodeId from, const wire::ReplicaHash& hash, Mono now) {
  if (!node_.serving()) return;
  if (!check_ || !check_->add(from, hash)) return answered_late(from, hash, now);
  if (auto verdict = check_->judge(false, verdict_)) conclude(std::move(*verdict), now);
  if (!check_ || !check_->complete()) return;
  check_.reset();
  complete_ = true;
}

// Handles a reply from a member whose apply thread lags by more than a second. An old mismatch
// still holds, but an old match proves nothing new and clears no member.
void Comparison::answered_late(NodeId from, const wire::ReplicaHash& hash, Mono now) {
  const auto found = std::find_if(late_checks_.begin(), late_checks_.end(),
                                  [&](ReplicaCheck& check) { return check.add(from, hash); });
  if (found == late_checks_.end()) return;
  std::optional<CheckVerdict> late = found->judge(true, verdict_);
  const auto names = [&](const CheckVerdict& v) {
    return std::find(v.wrong.begin(), v.wrong.end(), from) != v.wrong.end();
  };
  if (!late || !names(*late) || names(verdict_)) return;
  if (verdict_.decided && !verdict_.wrong.empty()) {
    if (!late->decided) return;
    late->wrong = verdict_.wrong;
    late->add(from, verdict_.service);
  }
  conclude(std::move(*late), now);
}

// Runs on the leader. A verdict of agreement is broadcast only if it follows a mismatch.
void Comparison::conclude(CheckVerdict verdict, Mono now) {
  // A member that had diverged and has not replied still counts as diverged.
  for (NodeId id : verdict_.decided ? verdict_.wrong : std::vector<NodeId>()) {
    const bool silent = check_ && check_->asks(id) && !check_->answered(id);
    if (silent && verdict.decided && !verdict.condemns(id)) verdict.add(id, verdict_.service);
  }
  std::sort(verdict.wrong.begin(), verdict.wrong.end());
  if (verdict.wrong.empty() && verdict_.wrong.empty()) {
    verdict_ = verdict;
    if (check_) equal_ = check_->majority();
    return report_equal();
  }
  equal_.reset();
  wire::PeerCheck told;
  told.kind = wire::CheckKind::verdict;
  told.replica.index = verdict.index;
  told.decided = verdict.decided;
  told.wrong = verdict.wrong;
  told.service = verdict.service;
  for (const raft::Member& m : node_.raft.membership().members)
    if (m.id != node_.identity.node) send(m.id, told);
  take_verdict(verdict, now);
}

// Returns whether a check is needed even though nothing was applied: a plugin file is on trial, a
// decoupled replica may reach its mark at any time, or a diverged member may have restarted.
bool Comparison::is_awaited() const {
  if (verdict_.decided && !verdict_.wrong.empty()) return true;
  const CallWatch* calls = node_.environment.calls;
  return !node_.digests.empty() || (calls != nullptr && calls->any_on_trial()) ||
         std::ranges::any_of(node_.handicaps, [this](const auto& each) {
           return may_be_on_trial(node_.handicap_of(each.first, node_.now));
         });
}

// Reports agreement to this node and to the members that may have a plugin file on trial.
void Comparison::report_equal() {
  if (!equal_) return;
  are_equal(*equal_);
  wire::PeerCheck told;
  told.kind = wire::CheckKind::verdict;
  told.replica = *equal_;
  for (const auto& [member, report] : node_.handicaps)
    if (!node_.handicap_of(member, node_.now).is_none()) send(member, told);
}

void Comparison::are_equal(const wire::ReplicaHash& states) {
  CallWatch* const calls = node_.environment.calls;
  if (calls == nullptr || !calls->any_on_trial()) return;
  if (answered_.index == states.index && answered_.hash == states.hash)
    calls->agreed_at(states.index);
}

std::string Comparison::in_service(const CheckVerdict& verdict) const {
  for (const auto& [name, info] : node_.services)
    if (info.num == verdict.service) return " in service '" + name + "'";
  return {};
}

void Comparison::take_verdict(const CheckVerdict& verdict, Mono now) {
  const bool news = verdict.wrong != verdict_.wrong || verdict.decided != verdict_.decided;
  verdict_ = verdict;
  std::set<NodeId>& out_of_service = node_.edit(Owner<Comparison>()).out_of_service;
  out_of_service.clear();
  if (verdict.decided) out_of_service.insert(verdict.wrong.begin(), verdict.wrong.end());
  const std::string at = " at index " + to_string(verdict.index) + in_service(verdict);
  if (news && verdict.wrong.empty())
    node_.log_line(RAFTCS_LOG_INFO, "the states of the replicas agree again" + at);
  else if (news && verdict.decided)
    node_.log_line(RAFTCS_LOG_ERROR,
                   "the state of node " + names_of(verdict.wrong) +
                       " has diverged from the majority's" + at +
                       ": a plugin is not deterministic, its versions differ, or memory is bad; "
                       "the diverged replica is out of service until it is re-seeded");
  else if (news)
    node_.log_line(RAFTCS_LOG_ERROR, "the states of nodes " + names_of(verdict.wrong) + " differ" +
                                         at +
                                         " and no majority of the voters agrees: the correct state "
                                         "is unknown, so all keep serving");
  report_undecided_divergence(verdict);
  const bool is_named = verdict.condemns(node_.identity.node);
  const bool may_clear = answered_.index == verdict.index && verdict.decided;
  if (is_named && verdict.service) {
    condemn_service(verdict.service, verdict.index);
    if (news) handover_.step_down(now);
  } else if (!is_named && may_clear) {
    condemn_service({}, {});
  }
  const bool stays = !may_clear || (inherited_ && !inherited_->service);
  const bool me = (is_named && !verdict.service) || (stays && node_.has(Trouble::quarantined));
  // The leader keeps naming a member until it replies, even one that has been reseeded.
  if (is_named && answered_.index >= verdict.index) {
    const bool is_whole = me || (inherited_ && inherited_->service != verdict.service.value);
    record({{verdict.index, is_whole ? std::nullopt : std::optional(verdict.service.value)}});
  } else if (!is_named && may_clear) {
    record(inherited_);
  }
  if (me == node_.has(Trouble::quarantined)) return;
  node_.set(Trouble::quarantined);
  if (me) quarantine(verdict.index);
  eligibility_.update();
  node_.update_health();
  if (!me) return;
  handover_.step_down(now);
  transfer_.look_again(now);  // in case it must lead again
}

void Comparison::quarantine(Index at) {
  node_.set(Trouble::quarantined,
            {RAFTCS_ERR_CORRUPT,
             "the state of this node has diverged from the majority's at index " + to_string(at) +
                 "; it votes and stores entries, but serves no clients and leads only if no "
                 "other member can. Compare 'raftcs plugin list --here' of the nodes, then "
                 "'raftcs member reseed " +
                 to_string(node_.identity.node) +
                 "' and restart it, or start it once with storage.reseed=true, to get its "
                 "data from the others"});
}

// Reports divergence without a majority. This is the worst case: replies depend on the member.
void Comparison::report_undecided_divergence(const CheckVerdict& verdict) {
  const bool differ = !verdict.decided && !verdict.wrong.empty();
  if (differ == node_.has(Trouble::diverged)) return;
  node_.set(Trouble::diverged);
  if (differ)
    node_.set(Trouble::diverged,
              {RAFTCS_ERR_CORRUPT,
               "the states of members " + names_of(verdict.wrong) + " differ" +
                   in_service(verdict) + " at entry " + to_string(verdict.index) +
                   " or before, and no majority agrees: replies depend on which member gives them. "
                   "A plugin is not deterministic, or its files differ. Stop the writers; compare "
                   "'raftcs plugin list --here' of all members; raftcs-plugin-check finds the "
                   "command. Then choose a member whose state is right, and 'raftcs member reseed' "
                   "the others one after the other"});
  node_.update_health();
}

nlohmann::json Comparison::to_json() const {
  nlohmann::json wrong = nlohmann::json::array();
  for (NodeId id : verdict_.wrong) wrong.push_back(id.value);
  return {{"index", verdict_.index.value},
          {"wrong", wrong},
          {"majority", verdict_.decided},
          {"quarantined", node_.has(Trouble::quarantined)}};
}

}  // namespace raftcs::server
