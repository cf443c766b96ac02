// history.hpp: notes the result of each of the last entries, for the next start.
//
// After a restart a node replays all entries since the last snapshot. A replaced plugin may then
// produce other results than clients received. So the running hash after each entry is kept in a
// fixed-capacity file. It is written without a sync, before the results are sent. So it survives a
// process crash; hashes lost in a power failure are not compared.
//
// Threads: the apply thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/types.hpp"
#include "sys/file_system.hpp"

namespace raftcs::storage {

constexpr char kHistoryName[] = "history";

struct Moment {  // the state after an entry
  Index index;
  Term term;
  uint64_t hash = 0;  // of all operations and results since the first entry
  struct Digest {
    uint64_t value = 0, kind = 0;
  };
  std::optional<Digest> digest;  // of the services' states; comparable only if `kind` is equal
};

class History {
 public:
  // Reads what the last process left. Requires: the directory is locked by the caller.
  History(sys::FileSystem& fs, const std::string& directory, uint64_t entries_max);

  enum class Past { unknown, same, changed };
  // Compares the entry's result with that in the last process. An unknown entry is queued for
  // save().
  Past compare(const Moment& now);
  // Writes the queued records. Results must not be sent before this call.
  void save();

 private:
  uint64_t place_of(Index index) const { return index.value % entries_max_; }
  void write(size_t from, size_t count);

  const uint64_t entries_max_;
  std::unique_ptr<sys::File> file_;  // null if the file could not be opened
  // The last process's records, by slot; cleared once replay passes them.
  std::vector<Moment> known_;
  Index last_known_;
  std::vector<Moment> fresh_;
};

}  // namespace raftcs::storage
