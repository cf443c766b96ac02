// spare_machine.hpp: a second kind of service, which the simulator creates, drops and renames.
//
// The service is decoupled (rsm/decoupled_state.hpp). Each reply contains the service's name and
// the command's number, which exposes a replica that has the wrong name or lost its state in a
// rename. The service also writes each command into a file, and gives a wrong reply if the file
// does not hold exactly the earlier commands.
#pragma once

#include <string>

#include "raftcs_plugin.h"
#include "rsm/supervision.hpp"
#include "sim/engine_machine.hpp"

namespace raftcs::sim {

constexpr const char* kSpareType = "sim.spare";
constexpr const char* kOwnSpareType = "org.raftcs.spare";     // the same, with early replies
constexpr const char* kMemorySpareType = "sim.spare.memory";  // has no files
// Also appends a page per command, which only the query kReadAllPages reads.
constexpr const char* kGrowingSpareType = "sim.spare.growing";
constexpr const char* kReadAllPages = "all";
constexpr const char* kAlarmPending = " pending";  // ends an engine's result of that query
inline bool is_spare(const std::string& type) {
  return type == kSpareType || type == kOwnSpareType || type == kMemorySpareType ||
         type == kGrowingSpareType || is_engine(type);
}

// While true, calls into all spare services fail without side effects.
inline bool spares_fail_ = false;

// One call into a spare fails when it has done part of its work. CLOSED and CANCELLED stand for the
// death of a plugin process: all later calls into that instance fail too.
struct SpareFault {
  raftcs_status_t status = RAFTCS_OK;
  uint64_t skipped = 0;         // failure points that are passed first
  const char* event = nullptr;  // set once the fault has occurred
};
inline SpareFault spare_fault_;

// The imagined process of an instance.
struct SpareProcess {
  rsm::Supervision* supervision = nullptr;
  raftcs_status_t death = RAFTCS_OK;

  raftcs_status_t failure_point(const char* event);
  raftcs_status_t concurrent_failure_point(const char* event);
};

const raftcs_sm_type_t* spare_type(const std::string& id);
std::string spare_reply(const std::string& name, uint64_t number);

}  // namespace raftcs::sim
