// node_answer.hpp: what an endpoint answered to the verb "status", and reading such answers.
#pragma once

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "tools/common/no_answer.hpp"

namespace tools {

struct NodeAnswer {
  std::string endpoint;
  bool reachable = false;
  std::string error;  // of its own address
  nlohmann::ordered_json status = nlohmann::ordered_json::object();
  bool relayed = false;                 // reachable, but only through another member
  bool is_denied = false;               // it runs, but does not show its status to this key
  bool is_connecting = false;           // it has not answered yet, but its handshake progresses
  std::optional<NoAnswer> no_answer{};  // if `error` is a timeout with a known cause
};

constexpr const char* kStatusDenied =
    "this key may not see the status: give it the role read or admin in security.allow";

inline bool has_denial(const std::vector<NodeAnswer>& nodes) {
  return std::ranges::any_of(nodes, &NodeAnswer::is_denied);
}

// The field, or `otherwise` where an older server does not have it or it is of another type.
template <class T>
T field_or(const nlohmann::ordered_json& object, const char* name, T otherwise) {
  const auto found = object.find(name);
  if (found == object.end()) return otherwise;
  if constexpr (std::is_same_v<T, bool>) return found->is_boolean() ? found->get<T>() : otherwise;
  if constexpr (std::is_same_v<T, std::string>)
    return found->is_string() ? found->get<T>() : otherwise;
  if constexpr (std::is_integral_v<T> && !std::is_same_v<T, bool>)
    return found->is_number() ? found->get<T>() : otherwise;
}

inline uint64_t id_of(const nlohmann::ordered_json& object) {
  return field_or(object, "id", uint64_t{0});
}

}  // namespace tools
