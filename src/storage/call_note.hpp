// call_note.hpp: notes which call into a state machine is running, for the next start.
//
// A plugin that crashes the process would do so again at each start, on one node after another. So
// each call is recorded in a file before it begins. There is no sync: the file survives a process
// crash, and a power failure is not the plugin's fault. The file also counts the crashes in the
// same call of the same plugin file.
//
// This is best effort: after a read or write error there is no record.
//
// Threads: the apply thread.
#pragma once

#include <memory>
#include <string>

#include "base/strong_id.hpp"
#include "sys/file_system.hpp"

namespace raftcs::storage {

constexpr char kCallNoteName[] = "running";

struct NotedCall {
  std::string function;
  Index entry;  // 0: it belonged to none
  std::string service, type, file, version;
  uint64_t plugin_mark = 0;  // of the plugin's file

  bool same_place(const NotedCall& other) const {
    return function == other.function && entry == other.entry && service == other.service;
  }
};

class CallNote {
 public:
  // Reads what the last process left. Requires: the directory is locked by the caller.
  CallNote(sys::FileSystem& fs, const std::string& directory);

  // In which call that process ended, and how many in a row did so there; ends() == 0: in none.
  const NotedCall& ended_in() const { return ended_in_; }
  uint32_t ends() const { return ends_; }

  void begins(const NotedCall& call);
  // No call is under way. Cheap when that is known already.
  void idle();

 private:
  void write(bool under_way);

  const uint64_t boot_;
  std::unique_ptr<sys::File> file_;  // null: it cannot be opened
  NotedCall ended_in_;
  uint32_t ends_ = 0;
  NotedCall now_;
  bool under_way_ = false;
};

}  // namespace raftcs::storage
