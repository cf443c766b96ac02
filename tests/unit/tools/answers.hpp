// answers.hpp: sample "status" replies of a cluster, for tests of the tools that interpret them.
#pragma once

#include <string>
#include <vector>

#include "cli/cluster/node_answer.hpp"

namespace tools {

using Json = nlohmann::ordered_json;

inline std::string address(int id) { return "tcp://127.0.0.1:700" + std::to_string(id); }

// Returns `count` members. Node 1 is the leader, and is in contact with all others.
inline std::vector<NodeAnswer> healthy(int count) {
  Json members = Json::array(), peers = Json::array();
  for (int id = 1; id <= count; ++id) {
    members.push_back({{"id", id}, {"client_address", address(id)}, {"role", "voter"}});
    if (id > 1) peers.push_back({{"id", id}, {"active", true}, {"silent_ms", 0}});
  }
  std::vector<NodeAnswer> nodes;
  for (int id = 1; id <= count; ++id) {
    Json status{{"id", id},
                {"cluster", "0123456789abcdef"},
                {"term", 4},
                {"quorum", true},
                {"role", id == 1 ? "leader" : "follower"},
                {"serving", id == 1},
                {"members", members},
                {"health", "ok"},
                {"health_level", 0}};
    if (id == 1) status["peers"] = peers;
    nodes.push_back({address(id), true, "", status, false});
  }
  return nodes;
}

inline void lose(std::vector<NodeAnswer>& nodes, int id, int64_t silent_ms) {
  nodes[static_cast<size_t>(id - 1)] = {address(id), false, "no answer", Json::object(), false};
  for (Json& peer : nodes[0].status["peers"])
    if (peer["id"] == id) peer["silent_ms"] = silent_ms;
}

}  // namespace tools
