// difference_note.hpp: the answer at which this member's copy of a service was found to differ.
//
// A copy that begins again runs its work since its last save. Snapshots have that work, but not its
// answers, so without this note a wrong copy would look sound after a restart. The note stays for
// as long as that entry is run again.
//
// Threads: the service's lane.
#pragma once

#include <optional>

#include "files/where.hpp"
#include "rsm/machine.hpp"

namespace raftcs::server {

class DifferenceNote {
 public:
  DifferenceNote(sys::FileSystem& fs, files::Where where) : fs_(fs), where_(std::move(where)) {}

  void note(const rsm::AnswersTaken& logs) { unwritten_ = logs; }
  // What the disk does not take is written at a later call.
  void write();
  // What a copy that begins at this entry must answer. A note that its state covers is removed.
  Result<std::optional<rsm::AnswersTaken>> recall(Index begins_at);

 private:
  Result<std::optional<rsm::AnswersTaken>> read() const;

  sys::FileSystem& fs_;
  const files::Where where_;
  std::optional<rsm::AnswersTaken> unwritten_;
};

}  // namespace raftcs::server
