// remedies.hpp: the faults that a node reports, and the command that remedies each.
#pragma once

#include <string>
#include <vector>

#include "cli/cluster/cluster_view.hpp"
#include "cli/explain/explanation.hpp"

namespace tools {

struct NodeFault {
  std::string kind;  // the label in the metric raftcs_trouble
  int level = 0;     // the severity; 2 means that the node cannot do its job
  std::string text;
  std::string code{};  // identifies a service's fault
  bool is_out_of_memory = false;
  std::string service{};  // that has the fault, if any
  bool is_of_index = false;
  bool is_resource_limit = false;
  std::string cause{};  // tells faults of one kind apart
};
// Returns the node's faults, most severe first.
std::vector<NodeFault> faults_of(const NodeAnswer& node);

// Whether the node has lost its data, so that it cannot vote until a leader readmits it.
bool has_lost_data(const NodeAnswer& node);

// Returns "raftcs -e ADDRESS REST", where ADDRESS belongs to a server that answered.
std::string command_at(const ClusterView& view, const std::string& rest);

// Sets the suggested command and where to run it. The first suggestion wins.
void suggest(Explanation& explanation, const std::string& command, const std::string& where = {});
void suggest_for(Explanation& explanation, const NodeFault& fault, const ClusterView& view,
                 uint64_t member);

// Why an endpoint did not answer, and the remedy. Keys are suspected only if no other server
// answers.
enum class Others { silent, answer };
std::string cause_of(const NodeAnswer& silent, Others others);
void suggest_for_silence(Explanation& explanation, const NodeAnswer& silent, Others others,
                         const std::string& where);

}  // namespace tools
