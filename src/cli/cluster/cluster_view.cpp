// cluster_view.cpp: see cluster_view.hpp.
#include "cli/cluster/cluster_view.hpp"

#include <algorithm>
#include <map>

namespace tools {

using Json = nlohmann::ordered_json;

namespace {

const Json& list_of(const Json& object, const char* name) {
  static const Json none = Json::array();
  const auto found = object.find(name);
  return found != object.end() && found->is_array() ? *found : none;
}

}  // namespace

ClusterView::ClusterView(const std::vector<NodeAnswer>& nodes) {
  std::map<std::string, std::vector<const NodeAnswer*>> clusters;
  for (const NodeAnswer& node : nodes)
    if (node.reachable)
      clusters[field_or<std::string>(node.status, "cluster", "")].push_back(&node);
  for (auto& [cluster, answered] : clusters)
    if (answered.size() > here.size()) here = answered;
  for (auto& [cluster, answered] : clusters)
    if (answered.front() != here.front())
      foreign.insert(foreign.end(), answered.begin(), answered.end());

  const Json* newest = nullptr;
  for (const NodeAnswer* node : here) {
    const Json& status = node->status;
    const bool leads = field_or<std::string>(status, "role", "") == "leader";
    if (leads && field_or(status, "quorum", true)) leader = node;
    if (!leads && field_or(status, "quorum", true))
      named = std::max(named, field_or(status, "leader", uint64_t{0}));
    const auto commit = [](const Json& of) { return field_or(of, "commit", uint64_t{0}); };
    if (newest == nullptr || commit(status) > commit(*newest)) newest = &status;
  }
  if (leader != nullptr) {
    newest = &leader->status;
    named = id_of(*newest);
  }
  if (newest == nullptr) return;
  for (const Json& each : list_of(*newest, "members")) {
    MemberView member;
    member.id = id_of(each);
    member.votes = field_or<std::string>(each, "role", "voter") == "voter";
    member.witness = field_or(each, "witness", false);
    member.client_address = field_or<std::string>(each, "client_address", "");
    member.peer_address = field_or<std::string>(each, "peer_address", "");
    for (const NodeAnswer& node : nodes)
      if (!node.reachable && node.endpoint == member.client_address) member.asked = &node;
    for (const NodeAnswer* node : here)
      if (id_of(node->status) == member.id) member.asked = node;
    if (leader != nullptr)
      for (const Json& peer : list_of(leader->status, "peers"))
        if (id_of(peer) == member.id) member.progress = &peer;
    members.push_back(std::move(member));
  }
}

const MemberView* ClusterView::find(uint64_t id) const {
  const auto found = std::find_if(members.begin(), members.end(),
                                  [&](const MemberView& each) { return each.id == id; });
  return found == members.end() ? nullptr : &*found;
}

size_t ClusterView::count_voters(bool answering) const {
  return static_cast<size_t>(std::count_if(
      members.begin(), members.end(),
      [&](const MemberView& each) { return each.votes && (!answering || each.answers()); }));
}

}  // namespace tools
