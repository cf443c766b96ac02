// tool_audit.hpp: writes the calls that bypass a service's methods to the audit log.
//
// Threads: none.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/core/clients.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::server {

class ToolAudit {
 public:
  ToolAudit(NodeState& node, Audit& audit) : node_(node), audit_(audit) {}

  // `replies` were applied together with the command.
  void answered(const std::string& service, const tables::Request& request,
                const std::vector<rsm::Reply>& replies);
  // Logs a query if it begins an export or a scan, or if its caller begins to follow a feed.
  void queried(const std::string& service, const std::string& caller, std::string_view call,
               const tables::CallResult& result);
  void session_ended(SessionNum session) { last_lines_.erase(session); }
  void lost_leadership() { last_lines_.clear(); }

 private:
  bool is_new_follower(const std::string& service, const std::string& caller);

  NodeState& node_;
  Audit& audit_;
  std::map<SessionNum, std::string> last_lines_;  // an import is many commands, and one line
  std::map<std::pair<std::string, std::string>, Mono> followers_;  // their last reads of a feed
};

}  // namespace raftcs::server
