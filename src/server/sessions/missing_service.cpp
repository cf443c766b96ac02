// missing_service.cpp: see missing_service.hpp.
#include "server/sessions/missing_service.hpp"

#include <algorithm>

#include "server/plugins/unused_plugins.hpp"
#include "server/sessions/pending_bootstrap.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kServicesToldMax = 10;

// A file that has just been copied is not inspected yet, so the general advice names the command
// too.
std::string advice_on_plugins(const NodeState& node, const std::string& service) {
  for (const UnusedPlugin& plugin : unused_plugins(node))
    if (plugin.service == service) return plugin.advice;
  if (!node.environment.list_new_plugins) return {};
  return "a new plugin needs: raftcs service create NAME TYPE, with the type that 'raftcs plugin "
         "list' shows";
}

}  // namespace

std::string missing_service_text(const NodeState& node, SessionTable& sessions,
                                 const std::string& name) {
  if (sessions.find_id(PendingBootstrap::session_id()) != nullptr)
    return "there is no such service yet: a new cluster is still starting its decoupled services, "
           "which needs all members; see: raftcs status, raftcs service list";
  const std::string advice = advice_on_plugins(node, name);
  if (node.services.empty())
    return "there is no service yet; " +
           (advice.empty() ? "see: raftcs service create --help" : advice);
  const bool printable =
      !name.empty() && name.size() <= 64 &&
      std::all_of(name.begin(), name.end(), [](char c) { return c > ' ' && c < 127; });
  std::string text = "no service " + (printable ? "is named '" + name + "'" : "has this name");
  size_t told = 0;
  for (const auto& [other, service] : node.services) {
    if (told == kServicesToldMax) {
      text += " ...; see: raftcs service list";
      break;
    }
    text += (told++ == 0 ? "; available services: " : ", ") + other;
  }
  return advice.empty() ? text : text + "; " + advice;
}

bool awaits_bootstrap(const NodeState& node, const std::string& service) {
  if (node.serving() || node.services_made != 0 || !node.options.auto_services ||
      !node.environment.list_plugins)
    return false;
  for (const PluginFile& plugin : node.environment.list_plugins())
    for (const std::string& type : plugin.types)
      if (plugin.file.empty() && type.substr(type.rfind('.') + 1) == service) return true;
  return false;
}

}  // namespace raftcs::server
