// spare_machine.hpp: a service beside the ledger, that comes, goes and changes its name.
//
// It runs apart (rsm/apart.hpp). It answers each command with the name that it was told and its
// number, so that a replica which knows another name, or lost its state at a change of names, is
// found out by its replies. It also writes each command into a file, and answers wrongly when the
// file has anything else than the commands before.
#pragma once

#include <string>

#include "raftcs_plugin.h"

namespace raftcs::sim {

constexpr const char* kSpareType = "sim.spare";
constexpr const char* kOwnSpareType = "org.raftcs.spare";  // the same; its replies leave early
inline bool is_spare(const std::string& type) {
  return type == kSpareType || type == kOwnSpareType;
}

// The calls into all spares fail, and leave nothing behind.
inline bool spares_fail_ = false;

const raftcs_sm_type_t* spare_type(const std::string& id);
std::string spare_reply(const std::string& name, uint64_t number);

}  // namespace raftcs::sim
