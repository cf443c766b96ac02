// log_files.hpp: the segmented log as the log lane writes it.
//
// One write() is one contiguous range of bytes and one fdatasync, whatever is in it: hard
// state, reset, truncation, entries (group commit). It lies within one segment, begins at
// a sector of its own and goes only where zeros (or an older life of a recycled file) have
// been made durable before: overwriting costs half of what growing does, and a full disk
// is found while preparing, before anything of the write exists (PS-13).
//
// Invariants
//  I1 everything before end_ in the active segment, and all earlier segments, is durable;
//  I2 [end_, prepared) of the active segment is allocated and holds no valid record;
//  I3 the next segment's file has its final, durable name before its first write;
//  I4 each write tells how far the files go (Extent), and the next one begins within that: behind
//     it in the same file, or in the next file, which it has named. What was told stays until a
//     later write, durable, tells otherwise. So a file that was cut is always found at opening;
//  I5 segments are removed from the lowest upwards, and only what a durable snapshot
//     covers; numbers are never used again, so recycled contents are never valid (PS-07).
//
// Threads: the log lane only; bytes() from anywhere.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <vector>

#include "storage/data_dir.hpp"
#include "storage/log_replay.hpp"
#include "storage/poison.hpp"
#include "storage/snapshot_files.hpp"

namespace raftcs::storage {

constexpr uint64_t kVoteReserveBytes =
    32 << 10;  // left by appends for hard state when the disk is full
// Left behind each write, within what it tells: for a write that names the next segment, and for
// the start of the next session (I4).
constexpr uint64_t kAheadBytes = 2 * kSectorBytes;

class LogFiles {
 public:
  LogFiles(sys::FileSystem& fs, std::string directory, const Options& options,
           const Uuid& incarnation, Poison& poison);
  ~LogFiles();

  // The first segment of a new directory, under `path`; a write with the session 1.
  static Status create_first(sys::FileSystem& fs, const std::string& path, const Uuid& incarnation);

  // Recovers, cleans up, and begins a session: one durable write. `instead_of`: a later snapshot
  // that is damaged; the log must hold everything that it covers, else its status is given.
  Status open(const std::optional<raft::SnapshotMeta>& snapshot,
              const std::optional<SnapshotFiles::Damaged>& instead_of,
              std::vector<std::string>* notes, raft::BootImage* image);
  const Status& shortened() const { return shortened_; }  // see DataDir::shortened
  Status write(const WriteBatch& batch);
  EntriesRead read(Index from, Index to) const {
    return places_.read(fs_, directory_, incarnation_, from, to);
  }
  Status compact(Index up_to);
  bool prepare_ahead();
  bool is_prepared() const;
  std::vector<ScrubTarget> segments() const;
  uint64_t first_segment() const { return segments_.front().number; }
  Status leave(uint64_t number);  // see DataDir::leave_segment
  uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  Status space() const;  // see DataDir::space

 private:
  struct Spare {
    uint64_t number = 0;
    std::unique_ptr<sys::File> file;
    uint64_t prepared = 0;
  };

  std::string path_of(uint64_t number) const { return join_path(directory_, segment_name(number)); }
  Status reread_segments();
  Status adopt(LogState& state, std::vector<std::string>* notes);
  Status begin_session(const std::optional<raft::SnapshotMeta>& reset, bool write_hard_state);
  Status close_untold();
  Status check(const WriteBatch& batch) const;
  Status check_space(const WriteBatch& batch, bool grows) const;
  // Encodes the batch at the end, or as the start of the first spare, and makes it durable.
  Status commit(const WriteBatch& batch, bool begins_session, bool roll);
  // Begins the first spare, which has room, after a write that names it.
  Status begin_next(const WriteBatch& batch);
  Extent extent() const;
  void account(const WriteBatch& batch, uint64_t entries_at);
  // Makes room for the batch; *roll says whether it begins the next segment. NO_SPACE
  // leaves everything as it was.
  Status make_room(const WriteBatch& batch, bool* roll);
  Status make_room_in_next(const WriteBatch& batch, uint64_t reserve);
  Status prepare(sys::File& file, uint64_t* prepared, uint64_t up_to);
  Status prepare_for_write(sys::File& file, uint64_t* prepared, uint64_t up_to);
  Status extend(sys::File& file, uint64_t* prepared, uint64_t up_to);
  Status add_spare();
  Status retire(uint64_t number, uint64_t file_bytes);
  // Then a segment does more good as space than as a spare.
  bool is_low_on_space() const { return !space().is_ok(); }
  Status absorb(Status status);  // poisons unless it is OK or NO_SPACE
  void count_bytes();

  sys::FileSystem& fs_;
  const std::string directory_;
  const Options options_;
  const Uuid incarnation_;
  Poison& poison_;
  const bool overwrites_in_place_;

  std::vector<SegmentInfo> segments_;  // file_bytes of the last one: its prepared length
  EntryPlaces places_;
  std::unique_ptr<sys::File> active_;
  std::deque<Spare> spares_;
  uint32_t filled_ = 0;  // segments since some were retired: as many will be needed until the next
  std::vector<uint64_t> damaged_;  // segments that were left
  uint64_t end_ = 0;
  uint32_t end_checksum_ = 0;
  uint64_t told_segment_ = 0;  // the last one that a durable write has named
  uint32_t session_ = 0;
  bool wrote_ = false;  // since the session began
  Status shortened_;
  raft::HardState hard_state_;
  Index last_;
  Term last_term_;
  std::vector<uint8_t> buffer_;  // reused by WriteEncoder
  uint32_t idle_to_skip_ = 0, idle_skipped_ = 0;  // moments not used while the disk is full
  std::atomic<uint64_t> bytes_{0};
};

}  // namespace raftcs::storage
