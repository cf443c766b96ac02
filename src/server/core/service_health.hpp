// service_health.hpp: the phase and the health of one service's replica on this member.
#pragma once

#include <cstdint>

#include "base/result.hpp"
#include "base/strong_id.hpp"

namespace raftcs::server {

enum class ReplicaPhase : uint8_t { restoring, running, fetching_files, halted, diverged };
constexpr const char* kReplicaPhaseNames[] = {"restoring", "running", "fetching_files", "halted",
                                              "diverged"};

enum class FaultCode : uint8_t {
  call_failed,      // the state machine returned an error or threw
  process_crashed,  // see rsm::ProcessExit
  process_killed,
  plugin_unavailable,  // no plugin file here can run the service
  stalled,             // a call has not returned for a long time
  disk_error,
  files_missing,
  files_corrupt,
  files_in_transfer,
  diverged,
  engine_mismatch,    // see engine_plan.hpp
  checkpoint_failed,  // repeatedly; the replica still serves
  engine_corrupt,     // a storage engine says so; the replica serves unless it has halted
  // All further ones are warnings.
  deployment_refused,  // the previous code of a table service still runs
  timer_failing,       // or a session hook; it is retried
  deployment_held,     // until an admin accepts it
  deployment_pending,  // the file lacks its majority
  duplicate_plugin,
  code_not_kept,
  import_unfinished,
  timers_paused,
  timers_late,
  index_failed,     // the active code declares it
  code_superseded,  // this member lacks the active code, and has older code
  code_inactive,    // it lacks the active code, and has code that may become active
  late_error,       // its code has failed outside of a call
  code_revived,     // a restore or an import has adopted superseded code
  files_differ,     // and the service is unprotected
  index_missing,    // this member's code declares it, and the leader's does not
  task_waiting,     // it is due, and the active code cannot take its call
  calls_delayed,    // they keep waiting for a busy worker
  worker_killed,    // repeatedly, at its memory limit or by a signal from outside
  checkpoint_slow,
  backlog_unwritten,  // so it stays in memory
  no_hard_links,      // so no checkpoint of its directory can be received
};
constexpr const char* kFaultCodeNames[] = {"call_failed",
                                           "process_crashed",
                                           "process_killed",
                                           "plugin_unavailable",
                                           "stalled",
                                           "disk_error",
                                           "files_missing",
                                           "files_corrupt",
                                           "files_in_transfer",
                                           "diverged",
                                           "engine_mismatch",
                                           "checkpoint_failed",
                                           "engine_corrupt",
                                           "deployment_refused",
                                           "timer_failing",
                                           "deployment_held",
                                           "deployment_pending",
                                           "duplicate_plugin",
                                           "code_not_kept",
                                           "import_unfinished",
                                           "timers_paused",
                                           "timers_late",
                                           "index_failed",
                                           "code_superseded",
                                           "code_inactive",
                                           "late_error",
                                           "code_revived",
                                           "files_differ",
                                           "index_missing",
                                           "task_waiting",
                                           "calls_delayed",
                                           "worker_killed",
                                           "checkpoint_slow",
                                           "backlog_unwritten",
                                           "no_hard_links"};

inline const char* text_of(ReplicaPhase phase) {
  return kReplicaPhaseNames[static_cast<size_t>(phase)];
}
inline const char* text_of(FaultCode code) { return kFaultCodeNames[static_cast<size_t>(code)]; }

struct ServiceCall {
  enum class Kind : uint8_t { other, command, timer, session_hook, query, digest };
  Kind kind = Kind::other;
  Index entry{};
};

struct ServiceFault {
  FaultCode code = FaultCode::call_failed;
  Status status;
  Index entry{};       // 0: it is not about a log entry
  ServiceCall call{};  // the call that failed or has not returned

  // The service is still available, so a rolling restart may continue.
  bool is_warning() const {
    return code >= FaultCode::deployment_refused ||
           (code == FaultCode::stalled && call.kind == ServiceCall::Kind::query);
  }
  // Only these warnings are a reason to give up leadership.
  bool lacks_active_code() const {
    return code == FaultCode::code_superseded || code == FaultCode::code_inactive;
  }
  bool needs_files() const {
    return code == FaultCode::files_missing || code == FaultCode::files_corrupt ||
           code == FaultCode::files_in_transfer;
  }
};

}  // namespace raftcs::server
