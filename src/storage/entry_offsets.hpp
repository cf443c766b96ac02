// entry_offsets.hpp: the file offsets of log entries, for reading them back.
//
// Threads: the log thread only.
#pragma once

#include <deque>
#include <string>

#include "storage/data_dir.hpp"

namespace raftcs::storage {

class EntryPlaces {
 public:
  struct Place {
    uint64_t segment = 0;
    uint64_t offset = 0;  // the start of the entry's record
    uint64_t end = 0;
  };

  // If `index` does not follow the last entry, all earlier offsets are discarded.
  void add(Index index, const Place& place);
  void forget_from(Index index);
  void forget_before(uint64_t segment);
  void clear() { places_.clear(); }
  // Whether an entry after `index` is stored in `segment` or an earlier one.
  bool has_entry_after(Index index, uint64_t segment) const;

  // Returns all entries of [from, to], verified, or none.
  EntriesRead read(sys::FileSystem& fs, const std::string& directory, const Uuid& incarnation,
                   Index from, Index to) const;

 private:
  const Place& at(Index index) const { return places_[static_cast<size_t>(index - first_)]; }
  Index last_in_one_read(Index from, Index to) const;

  Index first_;
  std::deque<Place> places_;
};

}  // namespace raftcs::storage
