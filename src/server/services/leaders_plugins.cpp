// leaders_plugins.cpp: see leaders_plugins.hpp.
//
// Until the leader replies, local replicas take no checkpoint, because their state may be wrong. A
// leader on an older release replies without library information.
#include "server/services/leaders_plugins.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kAskLeaderAgainNs = kNsPerSecond;

}  // namespace

void LeadersPlugins::look() {
  ++round_;
  unanswered_ = 0;
  again_at_ = Mono::never();
  if (!node_.view.leader) return;  // what was held is held on
  if (!node_.leads())
    for (const std::string& type : types_to_compare()) ask(type);
  replicas_.hold_saves(unanswered_ != 0);
}

// Also those of services that wait for a plugin: it may come with any library.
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

void LeadersPlugins::ask(const std::string& type) {
  ++unanswered_;
  offers_.ask_one(node_.view.leader, type, node_.options.election_timeout_ns,
                  [this, type, round = round_](const MemberOffers& offers, Mono at) {
                    if (round != round_) return;
                    if (offers.empty() || !offers.front().told) {  // or it is no member yet
                      again_at_ = at + kAskLeaderAgainNs;
                      return;
                    }
                    const MemberOffer& leaders = offers.front();
                    if (!leaders.plugin.empty())
                      replicas_.leader_runs(type, {leaders.plugin, leaders.max});
                    if (--unanswered_ == 0) replicas_.hold_saves(false);
                  });
}

}  // namespace raftcs::server
