// remedies.hpp: the faults that a node reports, and the command that remedies each.
#pragma once

#include <string>
#include <vector>

#include "raftcs/cluster/cluster_view.hpp"
#include "raftcs/explain/explanation.hpp"

namespace tools {

struct NodeFault {
  std::string kind;  // as in the metric raftcs_trouble; empty: an older server does not say
  int level = 0;     // 2: the node does not do its part
  std::string text;
  std::string code{};  // of a service's fault; empty: an older server does not say
};
// The worst first.
std::vector<NodeFault> faults_of(const NodeAnswer& node);

// "raftcs -e ADDRESS REST", where ADDRESS is one that has answered.
std::string command_at(const ClusterView& view, const std::string& rest);

// Sets the command and where to give it, unless there is one already: the first cause counts.
void suggest(Explanation& explanation, const std::string& command, const std::string& where = {});
void suggest_for(Explanation& explanation, const NodeFault& trouble, const ClusterView& view,
                 uint64_t member);

// Why an endpoint did not answer, without the text about the deadline, and the remedy. Keys are
// suspected only if no other server answers.
enum class Others { silent, answer };
std::string cause_of(const NodeAnswer& silent, Others others);
void suggest_for_silence(Explanation& explanation, const NodeAnswer& silent, Others others,
                         const std::string& where);

}  // namespace tools
