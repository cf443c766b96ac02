// unused_plugins.cpp: see unused_plugins.hpp.
#include "server/plugins/unused_plugins.hpp"

#include <algorithm>
#include <set>

#include "plugin/builtin_types.hpp"

namespace raftcs::server {
namespace {

UnusedPlugin unused_type(const NodeState& node, const std::string& file, const std::string& type) {
  const std::string service = type.substr(type.rfind('.') + 1);
  const std::string command =
      "raftcs service create " + (node.services.contains(service) ? "NAME" : service) + " " + type;
  return {.file = file,
          .type = type,
          .service = service,
          .advice = file.empty()
                        ? "the embedded type '" + type +
                              "' has no service. Once every member has it, run: " + command
                        : "plugin file " + file +
                              " has no service. Once every member has the file, run: " + command};
}

}  // namespace

std::vector<UnusedPlugin> unused_plugins(const NodeState& node) {
  std::vector<UnusedPlugin> unused;
  std::set<std::string> taken;
  for (const auto& [name, service] : node.services) taken.insert(service.type);
  std::set<std::string> loaded;
  if (node.environment.list_plugins) {
    for (const PluginFile& plugin : node.environment.list_plugins()) {
      if (plugin.state != "refused") loaded.insert(plugin.file);
      for (const std::string& type : plugin.types) {
        if (plugin.state == "gone" || !taken.insert(type).second) continue;
        unused.push_back(unused_type(node, plugin.file, type));
        unused.back().is_shipped = plugin::is_builtin_type(type);
      }
    }
  }
  if (!node.environment.list_new_plugins) return unused;
  for (const PluginFile& plugin : node.environment.list_new_plugins()) {
    for (const std::string& type : plugin.types)
      if (taken.insert(type).second) unused.push_back(unused_type(node, plugin.file, type));
    if (plugin.error.empty() || loaded.contains(plugin.file)) continue;
    unused.push_back(
        {.file = plugin.file,
         .type = {},
         .service = plugin.file.substr(0, plugin.file.rfind('.')),
         .advice = (plugin.state == "refused" ? "plugin file " : "the new plugin file ") +
                   plugin.file + " cannot be loaded: " + plugin.error});
  }
  return unused;
}

}  // namespace raftcs::server
