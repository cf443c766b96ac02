// plugin_advice.cpp: see plugin_advice.hpp.
#include "server/services/plugin_advice.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace raftcs::server {
namespace {

constexpr DurationNs kAdvicePauseNs = kNsPerSecond;
constexpr DurationNs kLeaderAwaitedNs = 10 * kNsPerSecond;

}  // namespace

PluginAdvice::PluginAdvice(NodeState& node, const Services& catalog, const TableServices& tables)
    : node_(node),
      catalog_(catalog),
      tables_(tables),
      log_at_start_(node.raft.last_index()),
      started_at_(node.now),
      has_loaded_files_(!node.environment.list_new_plugins),
      look_at_(node.environment.list_new_plugins ? node.now : Mono::never()) {}

// Nothing is reported while the node may lack services that the log has, or that a new cluster is
// about to create. Only the leader knows when a cluster without services has finished that.
std::vector<UnusedPlugin> PluginAdvice::reported() const {
  const bool may_get_first = node_.options.auto_services && node_.services_made == 0;
  const bool has_replayed = first_commit_ && node_.applied >= *first_commit_;
  if (!has_replayed || node_.is_restoring() || catalog_.is_bootstrapping() ||
      (may_get_first && !node_.serving()))
    return {};
  std::vector<UnusedPlugin> unused = unused_plugins(node_);
  std::erase_if(unused, [](const UnusedPlugin& plugin) { return plugin.is_shipped; });
  return unused;
}

bool PluginAdvice::has_awaited_replay() const {
  return node_.identity.witness ||
         node_.applied >= std::min(log_at_start_, node_.raft.last_index()) ||
         (!first_commit_ && !node_.view.leader && node_.now - started_at_ >= kLeaderAwaitedNs);
}

void PluginAdvice::check_first_files() {
  Status status;
  has_loaded_files_ = true;
  for (const PluginFile& plugin : node_.environment.list_new_plugins()) {
    if (plugin.state != "refused") continue;
    has_loaded_files_ = false;
    if (tables_.watches(plugin.file)) continue;  // its service reports that
    status = {RAFTCS_ERR_PLUGIN_LOAD, "plugin file " + plugin.file + " cannot be loaded: " +
                                          plugin.error + ". Correct or remove it"};
  }
  node_.set(Trouble::plugin_file, status);
  node_.update_health();
}

void PluginAdvice::tick() {
  if (!has_loaded_files_) check_first_files();
  look_at_ = node_.now + kAdvicePauseNs;
  if (!node_.view.leader) return;
  if (!first_commit_) first_commit_ = node_.raft.commit_index();
  std::set<std::string> present;
  for (const UnusedPlugin& plugin : reported()) {
    if (!logged_.contains(plugin.advice))
      node_.log_line(plugin.type.empty() ? RAFTCS_LOG_WARNING : RAFTCS_LOG_INFO, plugin.advice);
    present.insert(plugin.advice);
  }
  logged_ = std::move(present);
}

nlohmann::json PluginAdvice::to_json() const {
  nlohmann::json all = nlohmann::json::array();
  for (const UnusedPlugin& plugin : reported())
    all.push_back({{"file", plugin.file}, {"type", plugin.type}, {"advice", plugin.advice}});
  return all;
}

}  // namespace raftcs::server
