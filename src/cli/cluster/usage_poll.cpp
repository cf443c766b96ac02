// usage_poll.cpp: see usage_poll.hpp.
#include "cli/cluster/usage_poll.hpp"

#include <map>
#include <memory>

#include "cli/cluster/cluster_view.hpp"

namespace tools {

Json ask_usage(Session& session, const std::vector<NodeAnswer>& nodes, int64_t timeout_ms,
               const std::string& service) {
  const auto answers = std::make_shared<std::map<uint64_t, Json>>();  // some may come too late
  const std::string arguments =
      Json{{"name", service}}.dump(-1, ' ', false, Json::error_handler_t::replace);
  std::map<uint64_t, std::string> endpoints;
  for (const ClusterView view(nodes); const NodeAnswer* node : view.here)
    if (!field_or(node->status, "witness", false))
      endpoints[id_of(node->status)] = node->relayed ? "" : node->endpoint;
  for (const auto& [id, endpoint] : endpoints) {
    const auto take = [answers, member = id](const raftcs::Event& event) {
      (*answers)[member] = event.ok() ? Json::parse(event.data(), nullptr, false) : Json();
    };
    session.client().admin("usage", arguments, endpoint, take, {raftcs::Milliseconds{timeout_ms}});
  }
  const int64_t deadline = mono_ms() + timeout_ms + 200;
  while (answers->size() < endpoints.size() && mono_ms() < deadline)
    session.client().pump().run_once(raftcs::Milliseconds{200});
  Json all = Json::array();
  for (const auto& [member, services] : *answers) {
    if (!services.is_array()) continue;
    for (const Json& each : services)
      if (each.is_object()) all.emplace_back(each)["member"] = member;
  }
  return all;
}

}  // namespace tools
