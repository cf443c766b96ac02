// leaders_plugins.cpp: see leaders_plugins.hpp.
//
// Each member polls the voters for each service, a follower after it has asked the leader. Until
// then its replicas take no checkpoint, because their state may be wrong. Before its first verdict
// a leader also admits no command that uses a library, and does not name its own, which would
// halt followers.
//
// A poll is an offers frame whose type is "library SERVICE VERSION TYPE". The answer has the
// plugin's version and a VoteKind in `min`.
#include "server/services/leaders_plugins.hpp"

#include <algorithm>
#include <sstream>

#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kAskLeaderAgainNs = kNsPerSecond;
constexpr char kLibraryQuestion[] = "library";
enum VoteKind : uint32_t { kVoteInstalled = 1, kVoteWritten = 2 };

bool has_commands(const ServiceReplica* replica) {
  return replica && (replica->backlog().last_command() || replica->checkpoints().latest().at);
}

}  // namespace

void LeadersPlugins::look() {
  ++round_;
  comparisons_.clear();
  again_at_ = Mono::never();
  if (!node_.view.leader) return;  // an existing hold on checkpoints stays in force
  const std::set<std::string> types = types_to_compare();
  for (const std::string& type : types) comparisons_[type] = {};
  for (const std::string& type : types)
    node_.leads() ? begin_polls(type, own_plugin(type)) : ask_leader(type);
  update_hold();
}

// Includes the types of services whose plugin is missing, because it may arrive with any library.
std::set<std::string> LeadersPlugins::types_to_compare() const {
  std::set<std::string> types;
  if (!node_.environment.list_plugins) return types;
  for (const auto& [name, service] : node_.services) types.insert(service.type);
  for (const PluginFile& file : node_.environment.list_plugins())
    for (const std::string& type : file.types)
      if (plugin::names_library(file.version))
        types.insert(type);
      else
        types.erase(type);
  return types;
}

// A leader that has a verdict from its time as a follower need not wait.
void LeadersPlugins::update_hold() {
  replicas_.hold_checkpoints(std::ranges::any_of(comparisons_, [this](const auto& each) {
    return !node_.leads() || is_unconfirmed(each.first);
  }));
}

bool LeadersPlugins::is_unconfirmed(const std::string& type) const {
  const auto comparison = comparisons_.find(type);
  return comparison != comparisons_.end() && !comparison->second.leaders.version.empty() &&
         std::ranges::any_of(comparison->second.polls,
                             [this](const auto& each) { return !verdicts_.contains(each.first); });
}

// --- asking -------------------------------------------------------------------------------------

void LeadersPlugins::ask_leader(const std::string& type) {
  offers_.ask_one(node_.view.leader, type, node_.options.election_timeout_ns,
                  [this, type, round = round_](const MemberOffers& offers, Mono at) {
                    if (round != round_) return;
                    // Or the leader is not a known member yet.
                    if (offers.empty() || !offers.front().told)
                      again_at_ = at + kAskLeaderAgainNs;
                    else
                      begin_polls(type, {offers.front().plugin, offers.front().max});
                  });
}

// Learners have no vote: a new member may have replayed commands before it could ask.
std::vector<NodeId> LeadersPlugins::voters() const {
  std::vector<NodeId> ids;
  for (const raft::Member& member : node_.raft.membership().members)
    if (member.role == raft::MemberRole::voter && !member.witness) ids.push_back(member.id);
  return ids;
}

void LeadersPlugins::begin_polls(const std::string& type, const plugin::Edition& leaders) {
  Comparison& comparison = comparisons_.at(type);
  comparison.leaders = leaders;
  const bool has_library = !leaders.version.empty() || !own_plugin(type).version.empty();
  for (const auto& [name, service] : node_.services) {
    if (service.type != type || !has_library) continue;
    Poll& poll = comparison.polls.emplace(service.num, Poll{service}).first->second;
    const std::string question = std::string(kLibraryQuestion) + " " + to_string(service.num) +
                                 " " + std::to_string(service.apply_version) + " " + type;
    for (const NodeId voter : voters()) {
      if (voter == node_.identity.node) {
        poll.votes.push_back(own_vote(service.num, type, service.apply_version));
      } else {
        ++poll.awaited;
        ask_voter(voter, service, question);
      }
    }
  }
  count(type);
}

void LeadersPlugins::ask_voter(NodeId voter, const rsm::ServiceInfo& service,
                               const std::string& question) {
  const auto answered = [this, service, round = round_](const MemberOffers& offers, Mono at) {
    const auto comparison = comparisons_.find(service.type);
    if (round != round_ || comparison == comparisons_.end()) return;
    const MemberOffer offer = offers.empty() ? MemberOffer() : offers.front();
    Poll& poll = comparison->second.polls.at(service.num);
    if (offer.told) {
      poll.votes.push_back({{offer.plugin, offer.max}, offer.min == kVoteWritten});
    } else if (needs_more_votes(poll)) {
      again_at_ = at;
      return;
    }
    --poll.awaited;
    count(service.type);
  };
  offers_.ask_one(voter, question, node_.options.election_timeout_ns, answered);
}

// --- deciding -----------------------------------------------------------------------------------

// A leader must not guess the library of existing data because the answers are late. The majority
// that elected it can answer, except for a witness.
bool LeadersPlugins::needs_more_votes(const Poll& poll) const {
  const size_t witnesses = raft::find_witness(node_.raft.membership()) != nullptr;
  return node_.leads() && has_commands(replicas_.find(poll.service.num)) &&
         std::ranges::none_of(poll.votes, &EngineVote::has_written) &&
         poll.votes.size() + witnesses <= (voters().size() + witnesses) / 2;
}

void LeadersPlugins::count(const std::string& type) {
  for (auto& [service, poll] : comparisons_.at(type).polls) {
    poll.is_decided = poll.is_decided || is_decided(poll);
    if (!poll.is_decided) return;
  }
  conclude(type, comparisons_.extract(type).mapped());
  update_hold();
}

// A majority need not wait for a member that is down, unless only that one may know the library.
bool LeadersPlugins::is_decided(const Poll& poll) const {
  const EngineTally tally = count_engine_votes(poll.votes, poll.service.apply_version);
  return poll.awaited == 0 ||
         (tally.votes > voters().size() / 2 &&
          (tally.winner.has_written || !has_commands(replicas_.find(poll.service.num))));
}

std::optional<EngineVote> LeadersPlugins::overruling(const Poll& poll,
                                                     const plugin::Edition& leaders) const {
  const uint32_t version = poll.service.apply_version;
  const EngineTally tally = count_engine_votes(poll.votes, version);
  const ServiceReplica* replica = replicas_.find(poll.service.num);
  if (tally.votes == 0 || (replica && replica->engine_changed_at())) return std::nullopt;
  const std::string library = library_of(leaders, version);
  if (!library.empty() &&
      !plugin::libraries_differ(library, library_of(tally.winner.plugin, version)))
    return std::nullopt;
  if (tally.winner.has_written) return tally.winner;

  // No member knows of any data. The leader yields to the majority's plugin, unless it has already
  // named its own or another service needs it. The followers learn this from the leader.
  const auto verdict = verdicts_.find(poll.service.num);
  if (!node_.leads() || (verdict != verdicts_.end() && !verdict->second.overruling))
    return std::nullopt;
  for (const auto& [name, other] : node_.services)
    if (other.type == poll.service.type &&
        own_vote(other.num, other.type, other.apply_version).has_written)
      return std::nullopt;
  return tally.winner;
}

void LeadersPlugins::conclude(const std::string& type, const Comparison& comparison) {
  std::erase_if(verdicts_, [&](const auto& each) {
    return each.second.type == type && !comparison.polls.contains(each.first);
  });
  bool is_overruled = false;
  std::vector<ServiceNum> to_restart;
  for (const auto& [service, poll] : comparison.polls) {
    const std::optional<EngineVote> winner = overruling(poll, comparison.leaders);
    const plugin::Edition writer = winner ? winner->plugin : plugin::Edition();
    Verdict& verdict = verdicts_[service];
    const std::string before = verdict.overruling ? verdict.expected.version : "";
    verdict = {type, winner ? writer : comparison.leaders, winner};
    is_overruled = is_overruled || winner;
    if (writer.version == before) continue;
    replicas_.leader_runs(writer_key(service), writer);
    const ServiceReplica* replica = replicas_.find(service);
    const uint32_t version = poll.service.apply_version;
    if ((replica && replica->phase() == ReplicaPhase::halted) ||
        plugin::libraries_differ(library_of(own_plugin(type), version),
                                 library_of(writer, version)))
      to_restart.push_back(service);
  }
  if (is_overruled)
    again_at_ = node_.now + kAskLeaderAgainNs;  // members may get other plugin files
  else if (!node_.leads() && !comparison.leaders.version.empty())
    return replicas_.leader_runs(type, comparison.leaders);
  for (const ServiceNum service : to_restart) replicas_.restart(service);
}

// --- answering ----------------------------------------------------------------------------------

plugin::Edition LeadersPlugins::own_plugin(const std::string& type) const {
  if (node_.environment.list_plugins)
    for (const PluginFile& file : node_.environment.list_plugins())
      if (std::ranges::count(file.types, type) > 0)
        return {plugin::names_library(file.version) ? file.version : "", UINT32_MAX};
  return {};
}

EngineVote LeadersPlugins::own_vote(ServiceNum service, const std::string& type,
                                    uint32_t apply_version) const {
  const plugin::Edition own = own_plugin(type);
  const ServiceReplica* replica = replicas_.find(service);
  const auto verdict = verdicts_.find(service);
  if (verdict != verdicts_.end() && has_commands(replica)) {
    const std::string expected = library_of(verdict->second.expected, apply_version);
    if (!expected.empty() && replica->phase() == ReplicaPhase::running &&
        !plugin::libraries_differ(expected, library_of(own, apply_version)))
      return {own, true};
  }
  const auto record = node_.options.known_libraries.find(service);
  if (record != node_.options.known_libraries.end() &&
      !library_of(record->second, apply_version).empty())
    return {record->second, true};
  return {own, false};
}

std::optional<wire::TypeOffer> LeadersPlugins::vote_on(const std::string& question) const {
  std::istringstream in(question);
  std::string word, type;
  ServiceNum service;
  uint32_t apply_version = 0;
  if (!(in >> word >> service.value >> apply_version >> type) || word != kLibraryQuestion)
    return std::nullopt;
  const EngineVote vote = own_vote(service, type, apply_version);
  return wire::TypeOffer{question, vote.has_written ? kVoteWritten : kVoteInstalled,
                         vote.plugin.apply_version_max, false, vote.plugin.version};
}

std::optional<std::string> LeadersPlugins::plugin_of(const std::string& type) const {
  if (!node_.leads()) return replicas_.plugin_of(type);
  // A new leader may not know all services yet. One that is stuck must still answer.
  const bool is_starting = (!node_.view.leader_ready || node_.applied < node_.view.serve_after) &&
                           node_.standstill().is_ok() && !own_plugin(type).version.empty();
  if (is_starting || is_unconfirmed(type)) return std::nullopt;
  for (const auto& [service, verdict] : verdicts_)
    if (verdict.type == type && verdict.overruling)
      return verdict.overruling->has_written ? "" : verdict.expected.version;
  return replicas_.plugin_of(type);
}

}  // namespace raftcs::server
