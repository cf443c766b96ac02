// call_note.hpp: notes which call into a state machine is running, for the next start.
//
// A plugin that crashes the process would do so again at each start, on one node after another. So
// each call is recorded in a file before it begins. There is no sync: the file survives a process
// crash, and a power failure is not the plugin's fault. The file also counts the crashes in the
// same call of the same plugin file.
//
// This is best effort: after a read or write error there is no record.
//
// Threads: the one that makes the calls.
#pragma once

#include <memory>
#include <string>

#include "base/strong_id.hpp"
#include "sys/file_system.hpp"

namespace raftcs::storage {

constexpr char kCallNoteName[] = "running", kSnapshotNoteName[] = "checkpointing";

struct NotedCall {
  std::string function;
  Index entry;  // 0: the call belongs to no entry
  std::string service, type, file, version;
  uint64_t plugin_mark = 0;  // identifies the plugin file

  bool same_place(const NotedCall& other) const {
    return function == other.function && entry == other.entry && service == other.service;
  }
};

class CallNote {
 public:
  // Reads what the last process left. Requires: the directory is locked by the caller.
  CallNote(sys::FileSystem& fs, const std::string& path);

  // The call in which that process died, and how many consecutive processes died there (0: none).
  const NotedCall& ended_in() const { return ended_in_; }
  uint32_t ends() const { return ends_; }

  void begins(const NotedCall& call);
  // Records that no call is in progress. Cheap if that is already recorded.
  void idle();

 private:
  void write(bool under_way);

  const uint64_t boot_;
  std::unique_ptr<sys::File> file_;  // null if the file could not be opened
  NotedCall ended_in_;
  uint32_t ends_ = 0;
  NotedCall now_;
  bool is_in_call_ = false;
};

}  // namespace raftcs::storage
