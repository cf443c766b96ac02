// explanation_member.cpp: why does a member not catch up?
#include "cli/explain/explanation_common.hpp"

namespace tools {

using Json = nlohmann::ordered_json;

namespace {

constexpr uint32_t kSnapshotsMany = 3;  // one is usual, a second may come while it is sent
constexpr uint64_t kSlowTimes = 5;      // a disk is slow if it takes this many times the leader's
constexpr uint64_t kSlowUs = 10'000;
constexpr uint64_t kLagNone = 16;  // entries that may simply be in flight

// Adds the member's replication progress as the leader sees it.
void add_progress(Explanation& e, const Facts& facts, const ClusterView& view,
                  const MemberView& member) {
  const Json& leader = view.leader->status;
  const Json& progress = *member.progress;
  const uint64_t last = number(leader, "last_index");
  // A new leader does not know its followers' match indexes yet.
  const uint64_t reported = number(progress, "match");
  const uint64_t own = member.answers() ? number(member.asked->status, "commit") : 0;
  const uint64_t match = std::min(last, reported > 0 ? reported : own);
  const uint64_t growth = per_second(facts, *view.leader, "last_index");
  uint64_t gain = 0;
  if (const NodeAnswer* before = find_before(facts, *view.leader); before && facts.seconds > 0)
    if (const auto peers = before->status.find("peers"); peers != before->status.end())
      for (const Json& peer : *peers)
        if (id_of(peer) == member.id && number(peer, "match") < match)
          gain = static_cast<uint64_t>(static_cast<double>(match - number(peer, "match")) /
                                       facts.seconds);
  const auto snapshots = number(progress, "snapshots");
  if (field_or(progress, "snapshotting", false))
    e.facts.push_back(say("it is being sent a snapshot, ", std::max<uint64_t>(snapshots, 1),
                          snapshots > 1 ? " so far by this leader" : " so far"));
  if (snapshots >= kSnapshotsMany) {
    e.facts.push_back(say("the log goes back to entry ", number(leader, "first_index"),
                          " only, so the member needs one snapshot after another: retain more of "
                          "the log (snapshot.trailing_entries)"));
    suggest(e,
            say("raftcs-server --set snapshot.trailing_entries=",
                std::max<uint64_t>(100'000, 60 * growth), " ..."),
            "each member, one after the other");
  }
  const uint64_t store_us = number(progress, "store_us"), own_us = number(leader, "store_us");
  if (own_us > 0 && store_us >= std::max(kSlowTimes * own_us, kSlowUs)) {
    e.facts.push_back(say("it takes ", store_us / 1'000, " ms to store an entry, and the leader ",
                          own_us / 1'000, ".", own_us / 100 % 10, " ms"));
    add_merges(e, member);
    suggest(e, "iostat -x 1 5", member.name());
  }
  if (last - match <= kLagNone) return;
  e.facts.push_back(say("it lacks ", last - match, " of ", last, " entries; it gets ", gain,
                        " a second while the log grows by ", growth));
  if (gain > growth)
    e.facts.push_back(say("at that rate it will catch up in ",
                          (last - match) / std::max<uint64_t>(gain - growth, 1) + 1, " s"));
}

void add_applying(Explanation& e, const Facts& facts, const ClusterView& view,
                  const MemberView& member) {
  const Json& status = member.asked->status;
  const uint64_t commit = std::max(number(status, "commit"), number(status, "applied"));
  const uint64_t waiting = commit - number(status, "applied");
  if (waiting <= kLagNone) return;
  e.facts.push_back(say("it has stored more than it has applied: ", waiting,
                        " entries wait for its state machines, which apply ",
                        per_second(facts, *member.asked, "applied"), " a second"));
  suggest(e, command_at(view, "top"));
}

// A cluster that was bootstrapped again while this member was down lacks the member's entries. The
// member may not have noticed that. But a serving leader never has less than a follower knew to be
// committed earlier.
bool has_what_others_lack(const Facts& facts, const ClusterView& view, const MemberView& member) {
  if (!member.answers()) return false;
  for (const NodeFault& fault : faults_of(*member.asked))
    if (fault.kind == "contradicted") return true;
  const NodeAnswer* before = find_before(facts, *member.asked);
  return before != nullptr && view.leader != nullptr &&
         field_or(view.leader->status, "serving", false) &&
         number(before->status, "commit") > number(view.leader->status, "commit");
}

// Suggests only steps that cannot destroy the only copy of the data.
Explanation explain_only_copy(const ClusterView& view, const MemberView& member) {
  Explanation e;
  e.answer = say(member.name(), " has committed entries that the others never had");
  for (const NodeFault& fault : faults_of(*member.asked))
    if (fault.kind == "contradicted") e.facts.push_back(say(member.name(), ": ", fault.text));
  if (e.facts.empty())
    e.facts.push_back(
        say("it knows entry ", number(member.asked->status, "commit"),
            " to be committed, and the leader, member ", id_of(view.leader->status), ", has ",
            number(view.leader->status, "commit"),
            " only: the others were bootstrapped again without its data. To keep that data stop "
            "them, make this member a new cluster, and let them join it with empty directories"));
  suggest(e, "raftcs force-new-cluster --data DIR", member.name());
  return e;
}

// Why the leader cannot reach the member, as far as this client can tell.
void add_reason_for_silence(Explanation& e, const ClusterView& view, const MemberView& member) {
  if (!member.answers()) {
    if (member.asked != nullptr) {
      e.facts.push_back(
          say("it does not answer here either: ", cause_of(*member.asked, Others::answer)));
      suggest_for_silence(e, *member.asked, Others::answer, member.name());
    }
    return suggest(e, "systemctl start raftcs-server", member.name());
  }
  const std::vector<NodeFault> faults = faults_of(*member.asked);
  const bool is_refused = std::any_of(faults.begin(), faults.end(),
                                      [](const auto& each) { return each.kind == "standing"; });
  if (is_refused) {
    e.facts.push_back("it is running, but the others reject its messages");
    return add_reported_faults(e, view, member, 1);
  }
  e.facts.push_back(
      say("it is running, so check the network path from the leader to ", member.peer_address));
  add_reported_faults(e, view, member, 1);
  suggest(e, "nc -vz " + host_and_port(member.peer_address),
          say("member ", id_of(view.leader->status)));
}

}  // namespace

Explanation why_member_lags(const Facts& facts, uint64_t id) {
  const ClusterView view(facts.nodes);
  if (view.here.empty()) return explain_silence(facts);
  Explanation e;
  for (const NodeAnswer* node : view.foreign) {
    if (id_of(node->status) != id) continue;
    e.answer = say("member ", id, " is in another cluster");
    add_foreign_servers(e, view);
    return e;
  }
  const MemberView* member = view.find(id);
  if (member == nullptr) {
    e.answer = say("no member has the id ", id);
    for (const MemberView& each : view.members)
      e.facts.push_back(say(each.name(), " is at ", each.client_address));
    suggest(e, command_at(view, "member list"));
    return e;
  }
  if (has_what_others_lack(facts, view, *member)) return explain_only_copy(view, *member);
  if (view.leader == nullptr) {
    e = why_no_leader(facts);
    e.answer = say(member->name(), " receives no new entries: ", e.answer);
    return e;
  }
  const std::string files = incoming_files_text(view, *member);
  if (id == id_of(view.leader->status)) {
    add_applying(e, facts, view, *member);
    add_reported_faults(e, view, *member, 1);
    e.is_healthy = e.facts.empty() && files.empty();
    e.answer = say(member->name(), e.is_healthy ? " leads: the others catch up with it"
                                                : " leads, but is lagging or unhealthy");
    if (!files.empty()) e.answer = files;
    return e;
  }
  const uint64_t silent_ms =
      member->progress == nullptr
          ? 0
          : field_or(*member->progress, "silent_ms",
                     field_or(*member->progress, "active", true) ? uint64_t{0} : uint64_t{1});
  if (silent_ms > 0) {
    e.facts.push_back(say("the leader, member ", id_of(view.leader->status),
                          ", has had no contact with it for ", seconds_text(silent_ms)));
    add_reason_for_silence(e, view, *member);
  }
  add_reported_faults(e, view, *member, 1);
  // The leader's progress for an unreachable member is stale, or predates its leadership.
  if (member->progress != nullptr && silent_ms == 0 && !member->witness)
    add_progress(e, facts, view, *member);
  if (member->answers() && !member->witness) add_applying(e, facts, view, *member);
  e.is_healthy = e.facts.empty() && files.empty();
  if (silent_ms > 0)
    e.answer = say(member->name(), " is unreachable");
  else if (!files.empty())
    e.answer = files;
  else if (!e.is_healthy)
    e.answer = say(member->name(), member->witness ? " is unhealthy" : " is lagging or unhealthy");
  else if (member->witness)
    e.answer = say(member->name(), " is a witness: it votes, and has no data to catch up with");
  else
    e.answer = say(member->name(), " has caught up: it has the log up to entry ",
                   number(view.leader->status, "last_index"));
  return e;
}

}  // namespace tools
