// pending_bootstrap.cpp: see pending_bootstrap.hpp.
#include "server/sessions/pending_bootstrap.hpp"

#include <algorithm>
#include <sstream>

#include "rsm/sessions.hpp"

namespace raftcs::server {

Uuid PendingBootstrap::session_id() { return rsm::bootstrap_session_id(); }

// Each capability's value is "pending", followed by as many types as fit.
rsm::CreateSession PendingBootstrap::record(const std::set<std::string>& types, const Uuid& proof) {
  rsm::Capabilities lists{{"raftcs.bootstrap", "pending"}};
  for (const std::string& type : types) {
    if (lists.back().second.size() + 1 + type.size() > rsm::kCapabilityBytesMax)
      lists.emplace_back("raftcs.bootstrap." + std::to_string(lists.size()), "pending");
    lists.back().second += " " + type;
  }
  std::ranges::sort(lists);
  return {session_id(), proof, rsm::kTimeoutMsMax, std::move(lists)};
}

std::optional<PendingBootstrap> PendingBootstrap::of(SessionNum session, const Uuid& id,
                                                     const rsm::Capabilities& capabilities) {
  if (!session || id != session_id()) return std::nullopt;
  PendingBootstrap pending{session, {}};
  for (const auto& [name, list] : capabilities) {
    std::istringstream words(list);
    std::string word;
    words >> word;
    while (words >> word) pending.types.insert(word);
  }
  return pending;
}

}  // namespace raftcs::server
