// service_jobs.hpp: the jobs of a decoupled service's executor (lanes/service_executor.hpp), and
// their results.
//
// Each instance of the state machine has an epoch. A job with a higher epoch cancels the work that
// is in progress or queued for earlier instances.
#pragma once

#include <functional>

#include "server/core/audit_record.hpp"
#include "server/core/current_call.hpp"
#include "server/core/engine_plan.hpp"
#include "server/core/jobs.hpp"
#include "server/core/service_health.hpp"
#include "server/core/shared_instance.hpp"

namespace raftcs::server {

struct Checkpoint {
  Index at;
  Bytes base;  // empty: the service starts with its first entry
};

struct RestoreInstance {  // replaces the instance
  uint64_t epoch = 0;
  Checkpoint from;
  std::string type;
  plugin::Edition leaders;      // the leader's plugin; no version: unknown
  Index stored;                 // the last log index when the node started
  bool reloads_plugin = false;  // use the file that has replaced the loaded one, if there is one
  EnginePlan engines{};
  std::shared_ptr<CurrentCall> call{};  // where the instance notes its calls; may be null
};
struct DiscardInstance {
  uint64_t epoch = 0;
  bool is_dropped = false;  // the last job of the service: deletes its files
};
struct ApplyBacklog {
  std::vector<rsm::BacklogEntry> entries;
};
struct CheckpointRoom {  // the disk space that a directory's checkpoint needs
  uint64_t copy_bytes_min = 0, copy_bytes_max = 0;  // within these, it copies the whole directory
  uint64_t reserve_bytes = 0;                       // must stay free
};
struct TakeCheckpoint {
  Index merge_limit;  // state files of checkpoints up to here may be merged
  Status refusal{};   // an error: no thread could write it, so it fails for this reason
  std::optional<CheckpointRoom> room{};
};
struct PruneCheckpoints {  // of a directory: discards those that nobody needs
  Index keep_from;
  std::set<Index> held{};  // earlier ones that are being read
  bool operator==(const PruneCheckpoints&) const = default;
};
struct InspectFiles {};  // after a failed call on another thread: were corrupt files the cause?
struct StoreAudit {      // runs ahead of all other jobs
  AuditRecord record;
};
using ServiceJob =
    std::variant<RestoreInstance, DiscardInstance, ApplyBacklog, ApplyQueries, TakeCheckpoint,
                 ApplyFiles, StoreAudit, ApplyTryServices, PruneCheckpoints, InspectFiles>;

struct CheckpointWritten {
  ServiceNum service;
  uint64_t epoch = 0;
  Checkpoint checkpoint;
  Status status{};
  DurationNs took_ns = 0;
};
struct WriteCheckpoint {  // runs concurrently with the service's other jobs
  ServiceNum service;
  std::function<CheckpointWritten()> run;
};

// The results of consecutive jobs. All belong to one epoch, and a failure comes after the rest.
struct ServiceDone {
  uint64_t epoch = 0;                // 0: no instance took part
  std::optional<AuditRecord> audit;  // as stored; comes with a restore
  Index applied;
  std::vector<rsm::Answers> answers;
  std::vector<wire::ServiceDigest> digests;
  std::optional<WriteCheckpoint> checkpoint;
  Status checkpoint_failed;
  Wishes wishes;
  std::shared_ptr<SharedInstance> shared;  // null unless it can be read directly
  FilesState files;
  files::Lost files_lost = files::Lost::no;
  std::optional<ServiceFault> failure;  // the executor has discarded the instance

  std::vector<QueryDone> queries;
  std::vector<QueryItem> unanswered;     // there was no instance to run them
  std::vector<ReadBeside> reads_beside;  // for the query threads
  std::vector<FilesTaken> files_taken;
  std::vector<ServicesTried> services_tried;
  bool is_dropped = false;
  Status deletion;          // of a dropped service's files
  bool has_trash = false;   // in the service's directory, for the snapshot thread to delete
  bool is_suspect = false;  // the restored directory was found corrupt earlier
  uint64_t result_bytes = 0;
  DurationNs took_ns = 0;
  // Set if a signal has stopped or continued this epoch's process. The result then holds nothing
  // else.
  std::optional<bool> is_stopped;
};

}  // namespace raftcs::server
