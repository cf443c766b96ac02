// usage_view.hpp: merges the members' answers to the verb "usage" (usage_poll.hpp).
#pragma once

#include <string>

#include "cli/cluster/node_answer.hpp"

namespace tools {

// Returns the lists "methods", "callers" and "workers" of all members, each with its largest first.
nlohmann::ordered_json merge_usage(const nlohmann::ordered_json& usage);

double real_field(const nlohmann::ordered_json& object, const char* name);  // 0 if it is missing
std::string percent_text(double share);
std::string method_text(const nlohmann::ordered_json& method);  // "task 'sweep'"
std::string caller_text(const nlohmann::ordered_json& caller);  // "session 12"

}  // namespace tools
