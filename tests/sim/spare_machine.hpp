// spare_machine.hpp: a service beside the ledger, that comes, goes and changes its name.
//
// It runs apart (rsm/decoupled_state.hpp). It answers each command with the name that it was told
// and its number, so that a replica which knows another name, or lost its state at a change of
// names, is found out by its replies. It also writes each command into a file, and answers wrongly
// when the file has anything else than the commands before.
#pragma once

#include <string>

#include "raftcs_plugin.h"

namespace raftcs::sim {

constexpr const char* kSpareType = "sim.spare";
constexpr const char* kOwnSpareType = "org.raftcs.spare";     // the same; its replies leave early
constexpr const char* kMemorySpareType = "sim.spare.memory";  // has no files
// Also appends a page per command, which only the query kReadAllPages reads.
constexpr const char* kGrowingSpareType = "sim.spare.growing";
constexpr const char* kReadAllPages = "all";
inline bool is_spare(const std::string& type) {
  return type == kSpareType || type == kOwnSpareType || type == kMemorySpareType ||
         type == kGrowingSpareType;
}

// The calls into all spares fail, and leave nothing behind.
inline bool spares_fail_ = false;

// One call into a spare fails when it has done part of its work. CLOSED and CANCELLED stand for the
// death of a plugin process: all later calls into that instance fail too.
struct SpareFault {
  raftcs_status_t status = RAFTCS_OK;
  uint64_t skipped = 0;         // failure points that are passed first
  const char* event = nullptr;  // set when it has struck
};
inline SpareFault spare_fault_;

const raftcs_sm_type_t* spare_type(const std::string& id);
std::string spare_reply(const std::string& name, uint64_t number);

}  // namespace raftcs::sim
