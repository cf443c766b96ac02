// crash_guard.hpp: keeps a decoupled service that runs in-process from crashing its node at every
// start. ApplyWatch does the same for inline services.
//
// A command, timer or hook in which the process exits twice in a row is refused until the code
// changes, so the replica halts and the node stays up. A digest is omitted instead.
// Starting an instance and taking a checkpoint can take long, and so kills hit them more often.
// They are refused only after four exits in a row, and only until the next restart.
//
// Threads: the service's worker thread.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "checkpoints/paths.hpp"
#include "rsm/machine.hpp"
#include "storage/call_note.hpp"

namespace raftcs::server {

struct CheckpointWatch {                    // for the thread that writes a checkpoint
  std::shared_ptr<storage::CallNote> note;  // null: a crash would not be the node's
  storage::NotedCall call;

  Status run(const std::function<Status()>& write) const;
};

class CrashGuard final : public rsm::CallRecord {
 public:
  using IsInProcess = std::function<bool(const std::string& type)>;
  CrashGuard(rsm::TypeSource& types, sys::FileSystem& fs, files::Where where,
             IsInProcess is_in_process)
      : types_(types),
        fs_(fs),
        where_(std::move(where)),
        is_in_process_(std::move(is_in_process)) {}

  // `record` learns of each call too, also of a refused one. It may be null.
  void forward_to(std::shared_ptr<rsm::CallRecord> record) { next_ = std::move(record); }
  // Call between entries, before the thread waits.
  void run_ends();

  // Requires: the last call has begun a checkpoint.
  CheckpointWatch checkpoint_watch() const { return {code_ ? checkpoint_note_ : nullptr, last_}; }

  Status begins(const rsm::CallPlace& place) override;
  raftcs_status_t ends(raftcs_status_t status, std::string* what) override;

 private:
  void identify_code(const std::string& type);
  void load();
  bool take_fatal_call(const std::string& name, std::shared_ptr<storage::CallNote>* note);
  bool is_fatal(const storage::NotedCall& call) const;
  void isolate_if_suspect(const storage::NotedCall& call);

  rsm::TypeSource& types_;
  sys::FileSystem& fs_;
  const files::Where where_;
  const IsInProcess is_in_process_;
  std::shared_ptr<rsm::CallRecord> next_;
  std::optional<rsm::TypeOrigin> code_;  // nullopt: the instance has a process of its own
  // These are opened for the first in-process instance.
  std::shared_ptr<storage::CallNote> note_, checkpoint_note_;
  storage::NotedCall last_;
  std::vector<storage::NotedCall> fatal_;
  Index last_entry_;                            // of the calls so far
  std::unique_lock<std::timed_mutex> suspect_;  // held while a call runs that has crashed once
};

}  // namespace raftcs::server
