// log_replay.hpp: from scanned segments to the log they describe.
//
// Replays the records of all segments in order: entries, truncations, resets, hard state.
// What does not fit together is damage and refused with file, offset and index; what a
// crash can leave behind is not (catalogue RC-01, RC-02, PS-06, PS-08, PS-09):
//  - segments must be numbered without a gap, and each names the exact end of the one
//    before. Only segments below a gap may be left over, when a compaction's removals were
//    not all durable: the log is then the run above the gap;
//  - an entry follows its predecessor; removing entries takes a truncate record;
//  - the log must reach down to the snapshot, and its terms must not exceed the hard state.
// A log whose files went further once is given all the same, and `lost_end` says so.
// Used by opening and by the tools; changes nothing.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "storage/entry_offsets.hpp"
#include "storage/segment_scan.hpp"

namespace raftcs::storage {

struct SegmentInfo {
  uint64_t number = 0;
  uint64_t file_bytes = 0;
  Index live_last;  // highest entry in it that is still part of the log; 0: none
  uint64_t end = 0;           // closed: behind its last record ...
  uint32_t end_checksum = 0;  // ... and that record's checksum
};

// A file that went further once, or is gone.
struct LostEnd {
  uint64_t segment = 0;     // 0: none
  uint64_t file_bytes = 0;  // that are left
  Status status;            // CORRUPT, with a sentence
};

struct LogState {
  std::vector<SegmentInfo> segments;  // begun, in order; the last one is written to
  std::vector<uint64_t> obsolete;     // begun, but left over below a gap
  std::vector<SegmentInfo> prepared;  // not begun
  raft::HardState hard_state;
  Index commit;    // known to be committed
  Index base;      // the index before the first entry
  Term base_term;  // 0: unknown
  std::vector<raft::Entry> entries;
  std::vector<uint32_t> evicted_bytes;  // as in raft::BootImage
  raft::CoveredLog covered;             // likewise, if it was asked for
  EntryPlaces places;  // of these, and perhaps of earlier ones
  uint64_t end = 0;  // of the last begun segment
  uint32_t end_checksum = 0;
  uint32_t session = 0;
  bool torn = false;
  Extent extent;          // told by the last write
  bool tells_all = true;  // and by all of the last begun segment
  LostEnd lost_end;

  Index last() const { return base + entries.size(); }
  Term last_term() const { return entries.empty() ? base_term : entries.back().term; }
};

class LogReplay {
 public:
  explicit LogReplay(std::string directory, uint64_t bytes_max = UINT64_MAX)
      : directory_(std::move(directory)), bytes_max_(bytes_max) {}

  uint32_t session() const { return state_.session; }
  bool is_behind_end() const { return !state_.prepared.empty(); }
  // Segments in ascending order of their numbers. An error names file and offset.
  Status add(const SegmentScan& scan);
  // One that holds no log.
  void add_prepared(uint64_t number, uint64_t file_bytes) {
    state_.prepared.push_back({number, file_bytes, Index(0), 0, 0});
  }
  // After the last one. Trims what the snapshot covers; *needs_reset when the log as it
  // lies on disk must be declared void (behind the snapshot, or in conflict with it).
  Result<LogState> finish(const std::optional<raft::SnapshotMeta>& snapshot, bool* needs_reset,
                          bool gives_covered = false);

 private:
  Status replay(const SegmentScan& scan);
  Status begin_segment(const SegmentScan& scan);
  Status apply(const SegmentScan& scan, const ScannedRecord& record);
  Status apply_entry(const SegmentScan& scan, const ScannedRecord& record);
  void evict_committed();
  void keep_covered(size_t count);
  void keep_entries(size_t count);
  void truncate(Index from);
  void reset(Index index, Term term);
  LostEnd compare_with_extent() const;
  LostEnd lost_end(uint64_t segment, uint64_t file_bytes, const std::string& what) const;
  Status corrupt(uint64_t number, uint64_t offset, const std::string& what) const;

  std::string directory_;
  const uint64_t bytes_max_;
  uint64_t read_bytes_ = 0;
  LogState state_;
};

// Reads and replays all segments of a directory.
Result<LogState> recover_log(sys::FileSystem& fs, const std::string& directory,
                             const Uuid& incarnation,
                             const std::optional<raft::SnapshotMeta>& snapshot, bool* needs_reset,
                             uint64_t bytes_max, bool gives_covered = false);

}  // namespace raftcs::storage
