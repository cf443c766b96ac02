// admin_json.hpp: reading arguments and writing answers of administration (private).
#pragma once

#include <cmath>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "raft/types.hpp"

namespace raftcs::server {

// dump() that cannot throw: bytes that are no UTF-8 are replaced.
inline std::string text_of(const nlohmann::json& j) {
  return j.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

// The arguments of a verb, discarded when they are no JSON. Some languages write whole numbers as
// floats, 2.0: these are taken as what they are. `has_fraction`: one is no whole number.
inline nlohmann::json parse_arguments(const std::string& text, bool* has_fraction) {
  constexpr double kExactMax = 9007199254740992.0;  // 2^53, to which 2^53 + 1 is rounded
  if (text.empty()) return nlohmann::json::object();
  // Not with a parser callback, which takes quadratic time for an array of objects.
  nlohmann::json args = nlohmann::json::parse(text, nullptr, false);
  for (std::vector<nlohmann::json*> left{&args}; !left.empty();) {
    nlohmann::json& value = *left.back();
    left.pop_back();
    if (value.is_structured())
      for (nlohmann::json& item : value) left.push_back(&item);
    if (!value.is_number_float()) continue;
    const double number = value.get<double>();
    if (number >= 0 && number < kExactMax && number == std::floor(number)) {
      value = static_cast<uint64_t>(number);
    } else {
      *has_fraction = true;
    }
  }
  return args;
}

inline std::string text_arg(const nlohmann::json& args, const char* name) {
  auto it = args.find(name);
  return it != args.end() && it->is_string() ? it->get<std::string>() : std::string();
}

// 0 when it is not there or is no number that fits.
inline uint64_t number_arg(const nlohmann::json& args, const char* name) {
  auto it = args.find(name);
  return it != args.end() && it->is_number_unsigned() ? it->get<uint64_t>() : 0;
}

inline bool flag_arg(const nlohmann::json& args, const char* name) {
  auto it = args.find(name);
  return it != args.end() && it->is_boolean() && it->get<bool>();
}

inline const char* role_text(raft::Role role) {
  switch (role) {
    case raft::Role::follower:
      return "follower";
    case raft::Role::pre_candidate:
      return "pre_candidate";
    case raft::Role::candidate:
      return "candidate";
    case raft::Role::leader:
      return "leader";
  }
  return "unknown";
}

inline const char* role_text(raft::MemberRole role) {
  switch (role) {
    case raft::MemberRole::voter:
      return "voter";
    case raft::MemberRole::learner:
      return "learner";
    case raft::MemberRole::leaving:
      return "leaving";
  }
  return "unknown";
}

inline nlohmann::json member_json(const raft::Member& m) {
  return {{"id", m.id.value},
          {"peer_address", m.peer_address},
          {"client_address", m.client_address},
          {"role", role_text(m.role)},
          {"returning", m.returning},
          {"witness", m.witness},
          {"priority", m.priority},
          {"incarnation", m.incarnation.is_zero() ? std::string() : m.incarnation.hex()}};
}

}  // namespace raftcs::server
