// log_open.cpp: LogFiles::open, the way from a directory to a writable log.
//
// Order: make what a killed process left in the page cache durable and drop the cache, so
// that only what the disk has is believed (PS-02); replay; remove leftovers; begin a
// session. The session start is one durable write behind the end. It fences: a record that
// a torn write left further on names an older session and can never become valid again. It
// also proves, for later openings, that all before it was durable. Nothing that an earlier write
// has told of (Extent) goes before it.
#include <algorithm>

#include "storage/history.hpp"
#include "storage/log_files.hpp"
#include "storage/stale_feeds_mark.hpp"

namespace raftcs::storage {
namespace {

// The entry at the snapshot's end is in the log, and everything before it that is not in
// `state.base`. A snapshot that came from another node may be ahead of the log, and what it
// covers was acknowledged: then the log alone is not enough.
bool holds(const LogState& state, const raft::SnapshotMeta& covered) {
  if (covered.index <= state.base || covered.index > state.last()) return false;
  return state.entries[static_cast<size_t>(covered.index - state.base.next())].term ==
         covered.term;
}

}  // namespace

Status LogFiles::open(const std::optional<raft::SnapshotMeta>& snapshot,
                      const std::optional<SnapshotFiles::Damaged>& instead_of,
                      std::vector<std::string>* notes, raft::BootImage* image) {
  RCS_TRY(reread_segments());
  bool needs_reset = false;
  auto recovered = recover_log(fs_, directory_, incarnation_, snapshot, &needs_reset,
                               options_.image_bytes_max, options_.gives_covered);
  if (instead_of && (!recovered || needs_reset || !holds(*recovered, instead_of->meta)))
    return instead_of->status;
  RCS_TRY(recovered.status());
  LogState& state = *recovered;
  shortened_ = state.lost_end.status;
  if (!shortened_.is_ok()) {
    if (!options_.accept_shortened) return shortened_;
    RCS_TRY(options_.accept_shortened(shortened_, state.last()));
    // Once the log is repaired, no later opening can detect the loss.
    RCS_TRY(mark_stale_feeds(fs_, directory_).with_context("recording that the log is truncated"));
    // Other entries may come in the places of those that are lost, even in the same terms.
    (void)fs_.remove(join_path(directory_, kHistoryName));
  }
  RCS_TRY(adopt(state, notes));
  // The node asks for it when it takes the next snapshot, which may never fit.
  if (snapshot && is_low_on_space())
    RCS_TRY(compact(snapshot->index));
  else
    image->covered = std::move(state.covered);
  if (state.torn && shortened_.is_ok())
    notes->push_back("the last write to " + path_of(segments_.back().number) +
                     " was truncated at offset " + std::to_string(end_) + ", after entry " +
                     to_string(last_) + ": it was not finished when the machine stopped");
  if (needs_reset)
    notes->push_back("the log was replaced by the snapshot at entry " + to_string(snapshot->index));
  // The snapshot may have become durable before the term it came with (RC-01).
  const bool raise_term = snapshot && snapshot->term > hard_state_.term;
  if (raise_term) hard_state_ = {snapshot->term, NodeId()};
  RCS_TRY(begin_session(needs_reset ? snapshot : std::nullopt, raise_term));
  if (!state.tells_all) RCS_TRY(close_untold());
  image->hard_state = hard_state_;
  image->snapshot = snapshot;
  image->entries = std::move(state.entries);
  image->evicted_bytes = std::move(state.evicted_bytes);
  image->commit = state.commit;
  return Status::ok();
}

Status LogFiles::reread_segments() {
  RCS_TRY(fs_.sync_directory(directory_));
  RCS_ASSIGN(names, fs_.list(directory_));
  for (const std::string& name : names) {
    uint64_t number = 0;
    if (!parse_segment_name(name, &number)) continue;
    RCS_ASSIGN(file, fs_.open(path_of(number), sys::OpenMode::read_write));
    RCS_TRY(file->sync_data());
    RCS_TRY(file->drop_cache());
  }
  return Status::ok();
}

Status LogFiles::adopt(LogState& state, std::vector<std::string>* notes) {
  segments_ = std::move(state.segments);
  places_ = std::move(state.places);
  end_ = state.end;
  end_checksum_ = state.end_checksum;
  session_ = state.session;
  hard_state_ = state.hard_state;
  last_ = state.last();
  last_term_ = state.last_term();
  for (const uint64_t number : state.obsolete) {
    RCS_TRY(fs_.remove(path_of(number)));
    notes->push_back("removed " + path_of(number) + ", left over from a compaction");
  }
  SegmentInfo& active = segments_.back();
  RCS_ASSIGN(file, fs_.open(path_of(active.number), sys::OpenMode::read_write));
  active_ = std::move(file);
  active.file_bytes =
      std::max(active.file_bytes / kSectorBytes * kSectorBytes, align_up(end_, kSectorBytes));
  for (const SegmentInfo& prepared : state.prepared) {
    // Those that a write has told of follow each other, and have a sector: another one may go.
    const bool may_be_told = prepared.number == active.number + spares_.size() + 1 &&
                             prepared.file_bytes >= kSectorBytes;
    if (!may_be_told) {
      RCS_TRY(fs_.remove(path_of(prepared.number)));
      continue;
    }
    Spare spare;
    spare.number = prepared.number;
    RCS_ASSIGN(spare_file, fs_.open(path_of(prepared.number), sys::OpenMode::read_write));
    spare.file = std::move(spare_file);
    spare.prepared = prepared.file_bytes / kSectorBytes * kSectorBytes;
    spares_.push_back(std::move(spare));
  }
  RCS_TRY(fs_.sync_directory(directory_));
  count_bytes();
  return Status::ok();
}

// In the last segment even when that is full: a session start is one sector.
Status LogFiles::begin_session(const std::optional<raft::SnapshotMeta>& reset,
                               bool write_hard_state) {
  ++session_;
  WriteBatch batch;
  batch.reset_log = reset;
  if (write_hard_state) batch.hard_state = hard_state_;
  SegmentInfo& active = segments_.back();
  const uint64_t need = align_up(end_, kSectorBytes) + kSectorBytes + kAheadBytes;
  if (need > active.file_bytes) RCS_TRY(absorb(prepare(*active_, &active.file_bytes, need)));
  return commit(batch, true, false);
}

// An earlier release does not tell how far its files go, so a cut in what it wrote would not be
// seen. The next segment says where this one ends. Without room the next opening tries again.
Status LogFiles::close_untold() {
  const Status room = absorb(make_room_in_next(WriteBatch(), 0));
  if (room.code() == RAFTCS_ERR_NO_SPACE) return Status::ok();
  RCS_TRY(room);
  return begin_next(WriteBatch());
}

}  // namespace raftcs::storage
