// cluster_view.hpp: merges the servers' status reports into one cluster view.
#pragma once

#include <string>
#include <vector>

#include "cli/cluster/node_answer.hpp"

namespace tools {

struct MemberView {
  uint64_t id = 0;
  bool votes = false;
  bool witness = false;
  std::string client_address, peer_address;
  const NodeAnswer* asked = nullptr;  // null: no query went to the member's configured address
  const nlohmann::ordered_json* progress = nullptr;  // its entry in the leader's "peers"
  bool answers() const { return asked != nullptr && asked->reachable; }
  std::string name() const { return "member " + std::to_string(id); }
};

// Points into the answers, which must outlive it.
struct ClusterView {
  explicit ClusterView(const std::vector<NodeAnswer>& nodes);

  const MemberView* find(uint64_t id) const;
  size_t count_voters(bool answering) const;
  size_t needed() const { return count_voters(false) / 2 + 1; }

  std::vector<const NodeAnswer*> here;     // responders in the most common cluster
  std::vector<const NodeAnswer*> foreign;  // responders in another cluster
  const NodeAnswer* leader = nullptr;      // the leader, if it reaches a majority
  uint64_t named = 0;                      // the leader that followers report; 0: none
  std::vector<MemberView> members;         // from the newest reported configuration
};

}  // namespace tools
