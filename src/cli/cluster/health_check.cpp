// health_check.cpp: see health_check.hpp.
#include "cli/cluster/health_check.hpp"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <utility>

#include "cli/cluster/cluster_view.hpp"
#include "tools/common/api.hpp"
#include "tools/common/payload.hpp"

namespace tools {

using Json = nlohmann::ordered_json;

namespace {

constexpr int64_t kCutMs = 3'000;  // a lost connection is restored sooner

Level health_of(const Json& status) {
  return static_cast<Level>(std::clamp(field_or(status, "health_level", 0), 0, 2));
}

// The services that make a member's health critical. Empty if the member itself is at fault.
std::set<std::string> only_faulty_services(const Json& status) {
  std::set<std::string> services;
  for (const Json& fault : status.value("troubles", Json::array())) {
    if (field_or(fault, "level", 0) < static_cast<int>(Level::critical)) continue;
    if (field_or<std::string>(fault, "kind", "") != "service") return {};
    const auto name = field_or<std::string>(fault, "service", "");
    services.insert(name.empty() ? "a service" : "service '" + name + "'");
  }
  return services;
}

std::string names_of(const std::vector<const NodeAnswer*>& nodes) {
  std::string names;
  for (const NodeAnswer* node : nodes)
    names += (names.empty() ? "" : ", ") + std::to_string(id_of(node->status)) + " (" +
             node->endpoint + ")";
  return names;
}

const NodeAnswer* answer_of(const std::vector<NodeAnswer>& nodes, const Json& leader, uint64_t id) {
  const auto cluster = field_or<std::string>(leader, "cluster", "");
  for (const NodeAnswer& node : nodes)
    if (node.reachable && id_of(node.status) == id &&
        field_or<std::string>(node.status, "cluster", "") == cluster)
      return &node;
  return nullptr;
}

bool votes(const Json& member) { return field_or<std::string>(member, "role", "") == "voter"; }

// The voters that follow this leader and that it can reach, by id.
std::map<uint64_t, const Json*> reachable_voters(const Json& leader) {
  std::map<uint64_t, const Json*> heard;
  if (!leader.contains("members") || !leader.contains("peers")) return heard;
  for (const Json& member : leader["members"])
    for (const Json& peer : leader["peers"])
      if (votes(member) && id_of(peer) == id_of(member) && field_or(peer, "silent_ms", 0) == 0)
        heard[id_of(member)] = &member;
  return heard;
}

// Code that waits for its majority becomes active if the last member with the old code stops.
// Superseded code does not.
bool is_superseded(const Json& code) {
  return code.value("state", "") == "superseded" &&
         code.value("running", "") != code.value("active", "");
}

// Nor does held code. It must not delay --caught-up, because a rollout replaces it by a restart.
bool is_superseded_or_stopped(const Json& code) {
  return is_superseded(code) ||
         (code.value("state", "") == "held" && code.value("running", "").empty());
}

std::string last_active_code(const std::vector<NodeAnswer>& nodes,
                             bool (*cannot_serve)(const Json& code)) {
  std::vector<const NodeAnswer*> able;  // to serve all services
  std::set<std::string> forgotten;
  for (const NodeAnswer& node : nodes) {
    if (!node.reachable || field_or<std::string>(node.status, "standing", "") != "voter") continue;
    bool is_able = !field_or(node.status, "witness", false);
    for (const Json& service : node.status.value("services", Json::array())) {
      if (!cannot_serve(service.value("code", Json::object()))) continue;
      forgotten.insert(field_or<std::string>(service, "name", ""));
      is_able = false;
    }
    if (is_able) able.push_back(&node);
  }
  if (forgotten.empty() || able.size() > 1) return {};
  return (able.empty() ? "no member" : "only member " + names_of(able)) +
         " has the active code of all services. Before a restart, see: raftcs deployment list " +
         *forgotten.begin();
}

class Judge {
 public:
  explicit Judge(const std::vector<NodeAnswer>& nodes) : nodes_(nodes) {}

  Judgement judge() {
    for (const NodeAnswer& node : nodes_) {
      if (!node.reachable) continue;
      answered_[id_of(node.status)] = &node;
      if (field_or<std::string>(node.status, "role", "") == "leader" &&
          field_or(node.status, "quorum", true) && field_or(node.status, "serving", false))
        leaders_.push_back(&node);
    }
    if (answered_.empty()) {
      say(Level::critical, has_denial(nodes_) ? kStatusDenied : "no server answers");
      return result();
    }
    one_cluster();
    one_leader();
    if (leaders_.size() == 1) members(leaders_.front()->status);
    health();
    outdated_members();
    unknown_endpoints();
    return result();
  }

 private:
  void say(Level level, std::string text) {
    std::replace_if(
        text.begin(), text.end(), [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
    found_.findings.push_back({level, std::move(text)});
  }

  // A server that was started without the member list bootstraps a separate cluster.
  void one_cluster() {
    std::map<std::string, std::vector<const NodeAnswer*>> clusters;
    for (const NodeAnswer& node : nodes_)
      if (node.reachable)
        clusters[field_or<std::string>(node.status, "cluster", "")].push_back(&node);
    if (clusters.size() < 2) return;
    std::string text = "these servers are " + std::to_string(clusters.size()) + " clusters:";
    for (const auto& [cluster, members] : clusters)
      text += (text.back() == ':' ? " " : "; ") + cluster.substr(0, 8) + " of " + names_of(members);
    say(Level::critical, text);
  }

  void one_leader() {
    if (leaders_.size() == 1 && leaders_.front()->relayed)
      say(Level::warning, "commands go to the leader through another member: member " +
                              names_of(leaders_) + " does not answer here");
    if (leaders_.size() == 1) return;
    if (leaders_.size() > 1)
      say(Level::critical,
          std::to_string(leaders_.size()) + " servers lead: " + names_of(leaders_));
    else if (const std::string unreached = unreached_leader(); !unreached.empty())
      say(Level::critical, unreached);
    else if (const NodeAnswer* halted = halted_leader())
      say(Level::critical, "member " + std::to_string(id_of(halted->status)) +
                               " leads and has a quorum, but has halted and serves nothing");
    else
      say(Level::critical, "no leader; " + std::to_string(answered_.size()) + " of " +
                               std::to_string(std::max(answered_.size(), known_members())) +
                               " members answer");
  }

  const NodeAnswer* halted_leader() const {
    for (const auto& [id, node] : answered_) {
      const Json& status = node->status;
      if (field_or<std::string>(status, "role", "") != "leader") continue;
      for (const Json& fault : status.value("troubles", Json::array()))
        if (field_or<std::string>(fault, "kind", "") == "halted" &&
            field_or(status, "quorum", false))
          return node;
    }
    return nullptr;
  }

  // Describes a leader that the other members can reach, although this client cannot.
  std::string unreached_leader() const {
    uint64_t leader = 0;
    std::string hearing;
    for (const auto& [id, node] : answered_) {
      const auto named = field_or(node->status, "leader", uint64_t{0});
      if (named == 0 || answered_.contains(named) || !field_or(node->status, "quorum", false))
        continue;
      leader = named;
      hearing += (hearing.empty() ? "" : ", ") + std::to_string(id);
    }
    if (leader == 0) return {};
    return "member " + std::to_string(leader) + " leads, as members " + hearing +
           " report, but does not answer here";
  }

  size_t known_members() const {
    size_t most = 0;
    for (const auto& [id, node] : answered_)
      if (node->status.contains("members")) most = std::max(most, node->status["members"].size());
    return most;
  }

  // Reports the members that the leader misses, and the fault tolerance that remains.
  void members(const Json& leader) {
    if (!leader.contains("members")) return;
    std::map<uint64_t, int64_t> silent_ms;
    if (leader.contains("peers"))
      for (const Json& peer : leader["peers"])
        silent_ms[id_of(peer)] = field_or(peer, "silent_ms", int64_t{0});
    size_t voters = 0, healthy = 0, reachable = 0;
    std::map<std::string, size_t> faulty_voters;  // by service
    size_t voters_with_faults = 0;
    for (const Json& member : leader["members"]) {
      const uint64_t id = id_of(member);
      const std::string name = "member " + std::to_string(id);
      members_.insert(field_or<std::string>(member, "client_address", ""));
      const auto answer = answered_.find(id);
      const int64_t silent = silent_ms[id];
      const bool is_critical =
          answer != answered_.end() && health_of(answer->second->status) == Level::critical;
      const auto faulty =
          is_critical ? only_faulty_services(answer->second->status) : std::set<std::string>();
      const bool does_its_part = silent == 0 && (!is_critical || !faulty.empty());
      if (field_or<std::string>(member, "role", "voter") == "voter") {
        ++voters;
        reachable += silent == 0 ? 1 : 0;
        healthy += does_its_part ? 1 : 0;
        voters_with_faults += does_its_part && !faulty.empty() ? 1 : 0;
        for (const std::string& service : faulty) faulty_voters[service] += does_its_part ? 1 : 0;
      }
      if (silent > 0)
        say(Level::warning,
            name + " is unreachable from the leader" +
                (silent >= 1000 ? " for " + std::to_string(silent / 1000) + " s" : std::string()));
      else if (answer == answered_.end())
        say(Level::warning, name + " does not answer clients");
    }
    if (leader.contains("clocks"))
      for (const Json& clock : leader["clocks"]) {
        const int64_t ahead_ms = field_or(clock, "ahead_ms", int64_t{0});
        say(Level::warning, "member " + std::to_string(id_of(clock)) + ": its clock is " +
                                std::to_string((std::abs(ahead_ms) + 500) / 1000) + " s " +
                                (ahead_ms > 0 ? "ahead of" : "behind") + " those of the others");
      }
    const size_t majority = voters / 2 + 1;
    const std::string count =
        std::to_string(healthy) + " of " + std::to_string(voters) + " voters are healthy";
    // With a fault on most voters, leadership may have nowhere better to go.
    const std::set<std::string> on_leader = only_faulty_services(leader);
    for (const auto& [service, faults] : faulty_voters)
      if (healthy >= majority &&
          (healthy - faults < majority ||
           (on_leader.contains(service) && healthy - voters_with_faults < majority)))
        say(Level::critical, service + " is unhealthy on " + std::to_string(faults) + " of " +
                                 std::to_string(voters) + " voters; the cluster has its quorum");
    if (healthy < majority && reachable >= majority)
      say(Level::critical, "the cluster has its quorum, but " +
                               std::to_string(reachable - healthy) + " of " +
                               std::to_string(voters) + " voters are unhealthy");
    else if (healthy < majority)
      say(Level::critical, count + ", and " + std::to_string(majority) + " are needed");
    else if (healthy == majority && healthy < voters)
      say(Level::warning, count + ": one more loss stops the cluster");
    for (const CutLink& cut : cut_links(nodes_, leader)) {
      say(Level::warning, cut.text + ": if the leader is lost, they cannot elect another together");
      found_.may_pass = true;
    }
    const std::string endurance = endurance_of(nodes_, leader);
    if (healthy == voters && !field_or(leader, "minority_may_fail", true))
      say(Level::warning, endurance);
    good_ = std::to_string(voters) + " of " + std::to_string(voters) + " voters, member " +
            std::to_string(id_of(leader)) + " leads in term " +
            std::to_string(field_or(leader, "term", uint64_t{0})) +
            (endurance.empty() ? "" : "; " + endurance);
  }

  void health() {
    for (const auto& [id, node] : answered_) {
      if (health_of(node->status) == Level::good) continue;
      const std::string member = "member " + std::to_string(id) + ": ";
      const auto worst = field_or<std::string>(node->status, "health", "is unhealthy");
      say(Level::warning, member + worst);
      // A failing timer or hook is often the reason for a full quota, which ranks higher.
      for (const Json& fault : node->status.value("troubles", Json::array())) {
        const auto text = field_or<std::string>(fault, "text", "");
        if (field_or<std::string>(fault, "kind", "") == "table_service" &&
            worst.find(text) == std::string::npos)
          say(Level::warning, member + text);
      }
    }
  }

  // A witness applies nothing, so it never halts at a level that it lacks, and nothing else shows.
  void outdated_members() {
    for (const auto& [id, node] : answered_) {
      const uint32_t level_max = field_or(node->status, "level_max", kLowestLevel);
      if (level_max < kLowestLevel)
        say(Level::warning, "member " + std::to_string(id) + " supports feature levels up to " +
                                std::to_string(level_max) + ", but " +
                                std::to_string(kLowestLevel) + " is needed: upgrade raftcs there");
    }
  }

  // Reports endpoints from the command line that do not respond and are not members.
  void unknown_endpoints() {
    for (const NodeAnswer& node : nodes_)
      if (!node.reachable && !members_.contains(node.endpoint))
        say(Level::warning, node.endpoint + " does not answer");
  }

  Judgement result() {
    std::stable_sort(found_.findings.begin(), found_.findings.end(),
                     [](const Finding& a, const Finding& b) { return a.level > b.level; });
    if (found_.findings.empty())
      found_.findings.push_back({Level::good, good_});
    else
      found_.level = found_.findings.front().level;
    found_.may_pass = found_.may_pass || found_.level == Level::critical;
    return std::move(found_);
  }

  const std::vector<NodeAnswer>& nodes_;
  std::map<uint64_t, const NodeAnswer*> answered_;
  std::vector<const NodeAnswer*> leaders_;
  std::set<std::string> members_;  // their addresses
  std::string good_;
  Judgement found_;
};

}  // namespace

std::string Judgement::line() const {
  const char* names[] = {"OK", "WARNING", "CRITICAL"};
  std::string text = names[static_cast<int>(level)];
  for (const Finding& finding : findings)
    text += (&finding == &findings.front() ? ": " : "; ") + finding.text;
  return escape_controls(text);
}

std::vector<CutLink> cut_links(const std::vector<NodeAnswer>& nodes, const Json& leader) {
  std::vector<CutLink> all;
  const auto heard = reachable_voters(leader);
  for (const auto& [from, member] : heard) {
    const NodeAnswer* node = answer_of(nodes, leader, from);
    if (node == nullptr || !node->status.contains("unconnected")) continue;
    for (const Json& line : node->status["unconnected"]) {
      const auto to = heard.find(id_of(line));
      if (to == heard.end() || field_or(line, "for_ms", int64_t{0}) < kCutMs) continue;
      const auto address = field_or<std::string>(*to->second, "peer_address", "");
      const auto why = field_or<std::string>(line, "why", "");
      all.push_back({from, to->first, address,
                     "member " + std::to_string(from) + " cannot connect to member " +
                         std::to_string(to->first) + " at " + address +
                         (why.empty() ? "" : " (" + why + ")")});
    }
  }
  return all;
}

std::string endurance_of(const std::vector<NodeAnswer>& nodes, const Json& leader) {
  if (field_or<std::string>(leader, "role", "") != "leader" || !leader.contains("members"))
    return {};
  const Json& members = leader["members"];
  const auto voters = std::count_if(members.begin(), members.end(), votes);
  const std::string none = "no other member may be lost now: ";
  const std::string last = last_active_code(nodes, is_superseded_or_stopped);
  if (!leader.contains("minority_may_fail")) return last.empty() || voters < 2 ? "" : none + last;
  if (!field_or(leader, "minority_may_fail", false))
    return voters < 5 ? none + "recent writes may have only one copy"
                      : "a member is missing or catching up: another loss may stop the cluster";
  for (const Json& member : members) {
    if (!votes(member)) continue;
    const NodeAnswer* node = answer_of(nodes, leader, id_of(member));
    const std::string name = "member " + std::to_string(id_of(member));
    if (node == nullptr)
      return "it is not known whether a member may be lost: " + name + " does not answer here";
    if (health_of(node->status) == Level::critical) return none + name + " is unhealthy";
  }
  if (!last.empty()) return none + last;
  if (const auto cut = cut_links(nodes, leader); !cut.empty()) return none + cut.front().text;
  return voters < 5 ? "any one may be lost" : "any " + std::to_string(voters / 2) + " may be lost";
}

Judgement judge(const std::vector<NodeAnswer>& nodes) { return Judge(nodes).judge(); }

std::string level_advice(const std::vector<NodeAnswer>& nodes) {
  const ClusterView view(nodes);
  if (view.leader == nullptr || !field_or(view.leader->status, "serving", false)) return {};
  const int level = field_or(view.leader->status, "level", 0);
  int supported = field_or(view.leader->status, "level_max", 0);
  for (const MemberView& member : view.members)
    supported =
        std::min(supported, member.answers() ? field_or(member.asked->status, "level_max", 0) : 0);
  // A new cluster raises its level by itself, before it creates services.
  if (supported <= level || view.leader->status.value("services", Json::array()).empty()) return {};
  return "the feature level is " + std::to_string(level) + ", and every member supports " +
         std::to_string(supported) + ". Once you need no downgrade, run: raftcs level raise";
}

// The state hash does not cover decoupled services. Describes a member on which one of them lags,
// is stalled or halted, or has diverged. Empty if there is none.
static std::string unlike_service(const std::vector<NodeAnswer>& nodes) {
  static const std::set<std::string> kinds{"service", "quarantined", "diverged"};
  for (const NodeAnswer& node : nodes) {
    if (!node.reachable) continue;
    const std::string member = "member " + std::to_string(id_of(node.status)) + ": ";
    for (const Json& fault : node.status.value("troubles", Json::array()))
      if (kinds.contains(field_or<std::string>(fault, "kind", "")))
        return member + field_or<std::string>(fault, "text", "");
    for (const Json& service : node.status.value("services", Json::array())) {
      const std::string name = member + "service '" + field_or<std::string>(service, "name", "");
      const Json code = service.value("code", Json::object());
      if (field_or(service, "behind", false)) return name + "' has not run all of its commands yet";
      if (field_or<std::string>(code, "state", "") == "loading")
        return name + "' is still loading its code";
      if (!field_or(code, "survives_restart", true))
        return name + "' would have no code after a restart. Correct its file first";
    }
  }
  return last_active_code(nodes, is_superseded);
}

std::string convergence_obstacle(const std::vector<NodeAnswer>& nodes) {
  if (std::string service = unlike_service(nodes); !service.empty()) return service;
  const std::string see = "; see: raftcs explain";
  const ClusterView view(nodes);
  for (const MemberView& member : view.members) {
    if (member.answers()) continue;
    if (member.asked != nullptr && member.asked->is_denied)
      return member.name() + ": " + kStatusDenied;
    return member.name() + " does not answer at " + member.client_address + see;
  }
  for (const NodeAnswer& node : nodes)
    if (!node.reachable) return "no server answers at " + node.endpoint + "; check the endpoints";
  if (!view.foreign.empty())
    return "the server at " + view.foreign.front()->endpoint + " is of another cluster" + see;
  if (view.leader == nullptr || !field_or(view.leader->status, "serving", false) ||
      !view.leader->status.contains("state_hash"))
    return "no leader is serving" + see;
  const Json& leader = view.leader->status;
  for (const MemberView& member : view.members) {
    if (field_or(member.asked->status, "leader", uint64_t{0}) != id_of(leader))
      return member.name() + " does not follow the leader" + see;
    if (member.witness && !field_or(leader, "minority_may_fail", true))
      return "the cluster with its witness could not yet survive the loss of a voter" + see;
  }
  return {};
}

// `is_current` gets the status of a member with data, and that of the leader.
template <class IsCurrent>
static bool all_members_are(const std::vector<NodeAnswer>& nodes, const IsCurrent& is_current) {
  if (!convergence_obstacle(nodes).empty()) return false;
  const ClusterView view(nodes);
  return std::all_of(view.members.begin(), view.members.end(), [&](const MemberView& member) {
    return member.witness || is_current(member.asked->status, view.leader->status);
  });
}

bool converged(const std::vector<NodeAnswer>& nodes) {
  return all_members_are(nodes, [](const Json& status, const Json& leader) {
    return field_or(status, "applied", uint64_t{0}) == field_or(status, "commit", uint64_t{1}) &&
           status.contains("state_hash") && status["state_hash"] == leader["state_hash"];
  });
}

bool CatchUp::is_complete(const std::vector<NodeAnswer>& nodes, int64_t now_ms) {
  constexpr int64_t kCatchUpLagMaxMs = 2000;
  const ClusterView view(nodes);
  if (view.leader == nullptr || !field_or(view.leader->status, "serving", false)) return false;
  if (!goal_ || now_ms - goal_->seen_ms > kCatchUpLagMaxMs)
    goal_ = Goal{field_or(view.leader->status, "commit", UINT64_MAX), now_ms};
  return all_members_are(nodes, [index = goal_->index](const Json& status, const Json& leader) {
    // Hashes can be compared only at equal indexes. Otherwise health reports a divergence.
    const Json own = status.value("state_hash", Json::object());
    const Json& leaders = leader["state_hash"];
    return field_or(status, "applied", uint64_t{0}) >= index &&
           (field_or(own, "index", uint64_t{0}) != field_or(leaders, "index", uint64_t{0}) ||
            own == leaders);
  });
}

}  // namespace tools
