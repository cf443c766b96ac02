// sql_replicas.hpp: asks every member about its replicas of the SQL services. Needs no leader.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cli/context.hpp"

namespace tools {

struct SqlReplica {  // see the verb sql_replicas
  std::string engine, phase, fault, fault_text;
  uint64_t fault_index = 0, checkpoint_index = 0, replay_index = 0;
  struct Change {
    uint64_t index = 0;
    std::string engine;
    bool is_applied = false, is_confirmed = false;
  } change;
};

struct SqlMember {
  uint64_t id = 0;
  std::string address;
  bool is_voter = false;
  std::string error;  // set if the member did not answer
  std::string plugin;
  uint64_t applied = 0;
  std::map<std::string, SqlReplica> replicas;

  void refresh(const Context& context);
  std::string label() const { return "member " + std::to_string(id); }
};

std::vector<SqlMember> sql_members(const Context& context);  // without witnesses

}  // namespace tools
