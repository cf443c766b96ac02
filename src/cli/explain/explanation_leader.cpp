// explanation_leader.cpp: why is there no leader? Also diagnoses the cluster if no question is
// given.
#include "cli/cluster/health_check.hpp"
#include "cli/explain/explanation_common.hpp"

namespace tools {

using Json = nlohmann::ordered_json;

namespace {

void add_silent_voters(Explanation& e, const ClusterView& view) {
  for (const MemberView& member : view.members) {
    if (!member.votes || member.answers()) continue;
    if (member.asked == nullptr) {
      e.facts.push_back(say(member.name(), " at ", member.client_address, " does not answer"));
      suggest(e, "systemctl start raftcs-server", member.name());
    } else {
      e.facts.push_back(say(member.name(), ": ", cause_of(*member.asked, Others::answer)));
      suggest_for_silence(e, *member.asked, Others::answer, member.name());
    }
  }
}

// Enough voters are up but none leads: they cannot reach each other, or may not vote.
void add_failed_elections(Explanation& e, const Facts& facts, const ClusterView& view) {
  for (const NodeAnswer* node : view.here)
    if (const uint64_t terms = per_second(facts, *node, "term"); terms > 0)
      e.facts.push_back(say("member ", id_of(node->status), " is in term ",
                            number(node->status, "term"), ", and ", terms,
                            " more each second: elections without a winner"));
  const MemberView* silent = nullptr;
  for (const MemberView& member : view.members)
    if (member.votes && silent == nullptr && member.answers()) silent = &member;
  if (silent == nullptr) return;
  e.facts.push_back(
      "the voters are running: check that they can reach one another's peer addresses");
  suggest(e, "nc -vz " + host_and_port(silent->peer_address), "each other member");
}

// Returns the last term and index, by which voters compare logs.
std::pair<uint64_t, uint64_t> end_of_log(const MemberView& member) {
  return {number(member.asked->status, "last_term"), number(member.asked->status, "last_index")};
}

// The witness does not vote for a member that lacks entries that it has acknowledged. Returns false
// if that is not the cause.
bool add_missing_writes(Explanation& e, const ClusterView& view) {
  const MemberView *witness = nullptr, *best = nullptr;
  for (const MemberView& member : view.members) {
    if (!member.votes || !member.answers()) continue;
    if (member.witness)
      witness = &member;
    else if (best == nullptr || end_of_log(member) > end_of_log(*best))
      best = &member;
  }
  const bool is_needed = view.count_voters(true) == view.needed();
  if (witness == nullptr || best == nullptr || !is_needed) return false;
  if (end_of_log(*best) >= end_of_log(*witness)) return false;
  e.answer = say("there is no leader: ", best->name(),
                 " lacks acknowledged writes, so the witness does not vote for it");
  e.facts.push_back(say("the witness has confirmed entry ", end_of_log(*witness).second,
                        ", and the log of ", best->name(), " ends at ", end_of_log(*best).second));
  add_silent_voters(e, view);
  e.facts.push_back(
      "a member that is down has these writes. If it is permanently lost, raftcs force-new-cluster "
      "continues without them");
  return true;
}

// Returns false unless a member reports that it waits for others before it votes.
bool add_waiting_members(Explanation& e, const ClusterView& view) {
  const size_t facts_before = e.facts.size();
  for (const MemberView& member : view.members) {
    if (!member.answers()) continue;
    for (const NodeFault& fault : faults_of(*member.asked))
      if (fault.kind == "bootstrap" || fault.kind == "lost_entries")
        e.facts.push_back(say(member.name(), ": ", fault.text));
  }
  if (e.facts.size() == facts_before) return false;
  e.answer = "there is no leader: members that lack data wait for others";
  add_silent_voters(e, view);
  return true;
}

size_t count_lost_voters(const ClusterView& view) {
  return static_cast<size_t>(std::ranges::count_if(view.members, [](const MemberView& member) {
    return member.votes && member.answers() && has_lost_data(*member.asked);
  }));
}

// The members' own texts are left out, because they advise a replacement, which needs a leader.
Explanation explain_lost_majority(const ClusterView& view) {
  Explanation e;
  e.answer = say("there is no leader: ", count_lost_voters(view), " of ", view.count_voters(false),
                 " voters have lost their data, and the rest are no majority");
  const MemberView* best = nullptr;
  for (const MemberView& member : view.members) {
    if (!member.answers()) continue;
    if (has_lost_data(*member.asked))
      e.facts.push_back(say(
          member.name(),
          " runs without its data. If its old directory is intact, start it with that instead"));
    else if (!member.witness && (best == nullptr || end_of_log(member) > end_of_log(*best)))
      best = &member;
  }
  add_silent_voters(e, view);  // one of them may have a newer log
  if (best == nullptr) {
    e.facts.push_back(
        "no member that answers has the data. If all copies are lost, restore a backup");
    return e;
  }
  e.facts.push_back(
      say(best->name(),
          " has the newest log of the members that answer. If the disks are lost, stop all "
          "members, make it a new cluster, and start it without --cluster. Start the others with "
          "empty directories and --join, and run 'raftcs member add' and then "
          "'raftcs member promote' for each. Writes that only they had are lost"));
  suggest(e, "raftcs force-new-cluster --data DIR", best->name());
  return e;
}

// Such a server names no members, so no other question can be answered with it.
Explanation explain_duplicates(const ClusterView& view) {
  Explanation e;
  for (const auto* nodes : {&view.here, &view.foreign})
    for (const NodeAnswer* node : *nodes)
      for (const NodeFault& fault : faults_of(*node))
        if (fault.kind == "copy" || fault.kind == "second_cluster")
          e.facts.push_back(say(node->endpoint, ": ", fault.text));
  e.is_healthy = e.facts.empty();
  e.answer = "a server is out of service, because it duplicates a member of a running cluster";
  return e;
}

// Relaying is not a fault: the cluster serves, but more slowly.
void add_relay_note(Explanation& e, const NodeAnswer& leader) {
  e.answer += ", and commands from here reach it through another member";
  e.facts.push_back(say(cause_of(leader, Others::answer)));
  e.facts.push_back(
      "relaying adds latency: check the address (--client-advertise) and the firewall");
  suggest(e, "nc -vz " + host_and_port(leader.endpoint));
}

}  // namespace

Explanation why_no_leader(const Facts& facts) {
  const ClusterView view(facts.nodes);
  if (view.here.empty()) return explain_silence(facts);
  if (Explanation duplicate = explain_duplicates(view); !duplicate.is_healthy) return duplicate;
  Explanation e;
  const size_t voters = view.count_voters(false), answering = view.count_voters(true);
  const std::string count =
      say(answering, " of ", voters, " voters answer here, and ", view.needed(), " are needed");
  if (view.leader != nullptr) {
    const Json& status = view.leader->status;
    const uint64_t id = id_of(status);
    if (field_or(status, "serving", true)) {
      e.is_healthy = view.foreign.empty();
      e.answer = say("there is a leader: member ", id, " leads in term ", number(status, "term"),
                     " and serves");
      if (const std::string endurance = endurance_of(facts.nodes, status); !endurance.empty())
        e.answer += status.contains("minority_may_fail")
                        ? say("; ", voters - 1, " voters keep the data, and ", endurance)
                        : "; " + endurance;
      if (!e.is_healthy) e.answer = "these servers are not one cluster; " + e.answer;
      add_foreign_servers(e, view);
      if (view.leader->relayed) add_relay_note(e, *view.leader);
      return e;
    }
    e.answer =
        say("member ", id, " leads in term ", number(status, "term"), ", but does not serve yet");
    e.facts.push_back(say("it has applied ", number(status, "applied"), " of ",
                          number(status, "commit"), " entries, ",
                          per_second(facts, *view.leader, "applied"), " in the last second"));
    if (const MemberView* leader = view.find(id)) add_reported_faults(e, view, *leader, 1);
    suggest(e, command_at(view, "status"));
    return e;
  }
  if (view.named != 0) {
    const MemberView* leader = view.find(view.named);
    const std::string address = leader == nullptr ? std::string() : leader->client_address;
    const auto hearing = std::count_if(view.here.begin(), view.here.end(), [&](auto* node) {
      return number(node->status, "leader") == view.named;
    });
    e.answer =
        say("there is a leader, member ", view.named, ", but it cannot be reached from here");
    e.facts.push_back(
        say(hearing, " of ", view.here.size(), " members that answer here follow it"));
    e.facts.push_back(leader != nullptr && leader->asked != nullptr
                          ? say(cause_of(*leader->asked, Others::answer))
                          : say(address, " does not answer"));
    e.facts.push_back(
        "clients connect to that address: check it (--client-advertise) and the firewall");
    suggest(e, "nc -vz " + host_and_port(address));
    return e;
  }
  const size_t lost = count_lost_voters(view);
  if (lost > 0 && voters - lost < view.needed()) return explain_lost_majority(view);
  const bool has_majority = answering - lost >= view.needed();
  e.answer = "there is no leader: " + count;
  if (lost > 0) e.answer += say(", but ", lost, " cannot vote after a loss of data");
  add_foreign_servers(e, view);
  if (add_waiting_members(e, view)) return e;
  if (has_majority && add_missing_writes(e, view)) return e;
  if (!has_majority) add_silent_voters(e, view);
  for (const MemberView& member : view.members) add_reported_faults(e, view, member, 1);
  if (has_majority) add_failed_elections(e, facts, view);
  return e;
}

namespace {

// Diverged replicas may give wrong answers, which is worse than none.
Explanation explain_divergence(const ClusterView& view) {
  Explanation e;
  for (const MemberView& member : view.members) {
    if (!member.answers()) continue;
    for (const NodeFault& fault : faults_of(*member.asked)) {
      if (fault.kind != "diverged" || !e.facts.empty()) continue;
      e.answer = "the members have different data, and none is known to be right";
      e.facts.push_back(say(fault.text));
      suggest_for(e, fault, view, member.id);
    }
  }
  e.is_healthy = e.facts.empty();
  return e;
}

Explanation explain_cut_links(const Facts& facts, const ClusterView& view) {
  Explanation e;
  const std::vector<CutLink> all =
      view.leader == nullptr ? std::vector<CutLink>() : cut_links(facts.nodes, view.leader->status);
  e.is_healthy = all.empty();
  if (e.is_healthy) return e;
  e.answer = "the cluster serves, but if its leader is lost, the others may not elect another";
  for (const CutLink& cut : all) e.facts.push_back(say(cut.text));
  suggest(e, "nc -vz " + host_and_port(all.front().peer_address), say("member ", all.front().from));
  return e;
}

}  // namespace

Explanation what_is_wrong(const Facts& facts) {
  Explanation e = explain_divergence(ClusterView(facts.nodes));
  if (!e.is_healthy) return e;
  e = why_no_leader(facts);
  if (!e.is_healthy) return e;
  const Explanation leads = e;
  if (e = why_session_waits(facts); !e.is_healthy) return e;
  const std::vector<std::string> left_open = e.facts;
  const ClusterView view(facts.nodes);
  for (const MemberView& member : view.members) {
    const Explanation one = why_member_lags(facts, member.id);
    if (one.is_healthy) continue;
    if (e.is_healthy) e = Explanation();
    e.answer += (e.answer.empty() ? "" : "; ") + one.answer;
    for (const std::string& fact : one.facts)
      e.facts.push_back(fact.starts_with("member ") ? fact : say(member.name(), ": ", fact));
    suggest(e, one.command, one.where);
  }
  if (!e.is_healthy) return e;
  if (e = explain_cut_links(facts, view); !e.is_healthy) return e;
  e = leads;
  if (e.facts.empty()) e.answer = "nothing is wrong: " + leads.answer;
  e.facts.insert(e.facts.end(), left_open.begin(), left_open.end());
  return e;
}

}  // namespace tools
