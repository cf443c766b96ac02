// explanation_common.hpp: what the explanations share (private to explanation_*.cpp).
#pragma once

#include <algorithm>
#include <sstream>
#include <string>

#include "cli/cluster/cluster_view.hpp"
#include "cli/explain/explanation.hpp"
#include "cli/explain/remedies.hpp"

namespace tools {

// Joins the parts into one line. Text from servers may contain any characters.
template <class... Parts>
std::string say(const Parts&... parts) {
  std::ostringstream text;
  (text << ... << parts);
  std::string out = text.str();
  std::replace_if(
      out.begin(), out.end(), [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  return out;
}

inline uint64_t number(const nlohmann::ordered_json& status, const char* name) {
  return field_or(status, name, uint64_t{0});
}

std::string seconds_text(uint64_t ms);
// Formats an endpoint as the arguments of nc: "HOST PORT".
std::string host_and_port(const std::string& endpoint);

// Returns the same server's answer to the first poll.
const NodeAnswer* find_before(const Facts& facts, const NodeAnswer& node);
// Returns how fast a field of the server's status grew between the two polls.
uint64_t per_second(const Facts& facts, const NodeAnswer& node, const char* name);

Explanation explain_silence(const Facts& facts);  // for when no server answers
void add_foreign_servers(Explanation& e, const ClusterView& view);
// Adds the health conditions that the member reports, from this severity on.
void add_reported_faults(Explanation& e, const ClusterView& view, const MemberView& member,
                         int level_min);

// Returns "member 3 gets the state files of service shop: 1.2 of 5.0 GB", or an empty string if the
// member is receiving no files.
std::string incoming_files_text(const ClusterView& view, const MemberView& member);
void add_merges(Explanation& e, const MemberView& member);  // reports its state-file merges

}  // namespace tools
