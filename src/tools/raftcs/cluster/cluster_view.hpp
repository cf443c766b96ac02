// cluster_view.hpp: merges the servers' status reports into one cluster view.
#pragma once

#include <string>
#include <vector>

#include "raftcs/cluster/node_answer.hpp"

namespace tools {

struct MemberView {
  uint64_t id = 0;
  bool votes = false;
  bool witness = false;
  std::string client_address, peer_address;
  const NodeAnswer* asked = nullptr;  // null: not under the address that members know
  const nlohmann::ordered_json* progress = nullptr;  // as the leader has it in "peers"
  bool answers() const { return asked != nullptr && asked->reachable; }
  std::string name() const { return "member " + std::to_string(id); }
};

// Points into the answers, which have to stay.
struct ClusterView {
  explicit ClusterView(const std::vector<NodeAnswer>& nodes);

  const MemberView* find(uint64_t id) const;
  size_t count_voters(bool answering) const;
  size_t needed() const { return count_voters(false) / 2 + 1; }

  std::vector<const NodeAnswer*> here;     // answered, and of the cluster that most are of
  std::vector<const NodeAnswer*> strange;  // answered, and of another one
  const NodeAnswer* leader = nullptr;      // leads, and hears a majority
  uint64_t named = 0;                      // as leader, by those that hear it; 0: nobody
  std::vector<MemberView> members;         // by the newest configuration that was told
};

}  // namespace tools
