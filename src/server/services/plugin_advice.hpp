// plugin_advice.hpp: reports plugins that need `service create`, in the log and in the status.
// A plugin that the node started with and cannot load also shows in its health.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/plugins/unused_plugins.hpp"
#include "server/services/services.hpp"
#include "server/tables/table_services.hpp"

namespace raftcs::server {

class PluginAdvice {
 public:
  PluginAdvice(NodeState& node, const Services& catalog, const TableServices& tables);

  void tick();
  Mono next() const { return look_at_; }
  nlohmann::json to_json() const;
  bool has_loaded_files() const { return has_loaded_files_; }  // once true, it stays so
  // Only the stored schemas show whether code is held. False while the log of the last process is
  // replayed, and for a while if that lacks a leader.
  bool has_awaited_replay() const;

 private:
  void check_first_files();
  std::vector<UnusedPlugin> reported() const;

  NodeState& node_;
  const Services& catalog_;
  const TableServices& tables_;
  const Index log_at_start_;
  const Mono started_at_;
  std::set<std::string> logged_;  // the advice that still holds
  bool has_loaded_files_;
  Mono look_at_;
  std::optional<Index> first_commit_;  // that the node knew, once it had a leader
};

}  // namespace raftcs::server
