// log_replay.cpp: see log_replay.hpp for the rules.
#include "storage/log_replay.hpp"

#include <algorithm>

#include "base/mutant.hpp"

namespace raftcs::storage {

Status LogReplay::corrupt(uint64_t number, uint64_t offset, const std::string& what) const {
  return {RAFTCS_ERR_CORRUPT, join_path(directory_, segment_name(number)) + " at offset " +
                                  std::to_string(offset) + ": " + what +
                                  " (the last good entry is " + to_string(state_.last()) + ")"};
}

Status LogReplay::add(const SegmentScan& scan) {
  if (scan.damaged) {
    if (scan.begun) RCS_TRY(replay(scan));  // so that the last good entry is known
    return corrupt(scan.number, scan.end,
                   "a record is corrupt, and a later durable write begins at offset " +
                       std::to_string(scan.proof_offset));
  }
  if (!scan.begun) {
    add_prepared(scan.number, scan.file_bytes);
    return Status::ok();
  }
  if (!state_.prepared.empty())
    return corrupt(state_.prepared.front().number, 0,
                   "the segment holds no log, but " + segment_name(scan.number) + " after it does");
  RCS_TRY(replay(scan));
  state_.segments.back().end = scan.end;
  state_.segments.back().end_checksum = scan.end_checksum;
  state_.end = scan.end;
  state_.end_checksum = scan.end_checksum;
  state_.session = scan.session;
  state_.torn = scan.torn;
  state_.extent = scan.extent;
  state_.tells_all = scan.tells_all;
  return Status::ok();
}

Status LogReplay::replay(const SegmentScan& scan) {
  RCS_TRY(begin_segment(scan));
  for (const ScannedRecord& record : scan.records) RCS_TRY(apply(scan, record));
  return Status::ok();
}

Status LogReplay::begin_segment(const SegmentScan& scan) {
  const RecordHeader& head = scan.records.front().header;
  const bool follows = !state_.segments.empty() && state_.segments.back().number + 1 == scan.number;
  if (follows) {
    const uint64_t before = state_.segments.back().number;
    if (head.a != state_.end || head.b != state_.end_checksum)
      return corrupt(before, std::min(state_.end, head.a),
                     "the segment was closed at offset " + std::to_string(head.a) +
                         ", but its records end at " + std::to_string(state_.end));
    if (scan.start.last != state_.last() || scan.start.hard_state != state_.hard_state)
      return corrupt(scan.number, 0, "the segment does not continue the one before");
  } else {
    for (const SegmentInfo& left : state_.segments) state_.obsolete.push_back(left.number);
    state_.segments.clear();
    keep_entries(0);
    state_.places.clear();
    state_.base = scan.start.last;
    state_.base_term = scan.start.last_term;
    state_.hard_state = scan.start.hard_state;
  }
  state_.segments.push_back({scan.number, scan.file_bytes, Index(0), 0, 0});
  return Status::ok();
}

Status LogReplay::apply(const SegmentScan& scan, const ScannedRecord& record) {
  const RecordHeader& h = record.header;
  switch (h.kind) {
    case RecordKind::write:
    case RecordKind::segment:
      return Status::ok();
    case RecordKind::hard_state: {
      if (Term(h.b) < state_.hard_state.term)
        return corrupt(scan.number, record.offset, "the term goes back to " + std::to_string(h.b));
      state_.hard_state = {Term(h.b), NodeId(h.c)};
      state_.commit = std::max(state_.commit, Index(h.a));
      if (read_bytes_ > bytes_max_) evict_committed();
      return Status::ok();
    }
    case RecordKind::reset:
      reset(Index(h.a), Term(h.b));
      return Status::ok();
    case RecordKind::truncate:
      truncate(Index(h.a));
      return Status::ok();
    case RecordKind::entry:
      return apply_entry(scan, record);
  }
  return corrupt(scan.number, record.offset, "a record of unknown kind");
}

Status LogReplay::apply_entry(const SegmentScan& scan, const ScannedRecord& record) {
  const RecordHeader& h = record.header;
  if (Index(h.a) != state_.last().next())
    return corrupt(scan.number, record.offset,
                   "entry " + std::to_string(h.a) + " does not follow its predecessor");
  if (h.detail < 1 || h.detail > 3)
    return {RAFTCS_ERR_VERSION_MISMATCH, join_path(directory_, segment_name(scan.number)) +
                                             " at offset " + std::to_string(record.offset) +
                                             ": entry " + std::to_string(h.a) +
                                             " has unknown type " + std::to_string(h.detail)};
  raft::Entry entry;
  entry.index = Index(h.a);
  entry.term = Term(h.b);
  entry.time = LogTime{static_cast<int64_t>(h.c)};
  entry.type = static_cast<raft::EntryType>(h.detail);
  entry.payload = Bytes::copy(record.payload.data(), record.payload.size());
  read_bytes_ += entry.payload.size();
  state_.entries.push_back(std::move(entry));
  state_.places.add(Index(h.a),
                    {scan.number, record.offset, record.offset + record_bytes(h.length)});
  state_.segments.back().live_last = Index(h.a);
  return Status::ok();
}

// A log can be much larger than the memory. The node reads these payloads again as it applies them.
void LogReplay::evict_committed() {
  for (size_t i = state_.evicted_bytes.size(); i < state_.entries.size(); ++i) {
    raft::Entry& entry = state_.entries[i];
    if (entry.index > state_.commit) return;
    state_.evicted_bytes.push_back(static_cast<uint32_t>(entry.payload.size()));
    if (entry.type != raft::EntryType::config) entry.payload = {};
  }
}

void LogReplay::keep_covered(size_t count) {
  raft::CoveredLog& covered = state_.covered;
  covered.entries.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    raft::Entry& entry = covered.entries.emplace_back(state_.entries[i]);
    covered.payload_bytes.push_back(i < state_.evicted_bytes.size()
                                        ? state_.evicted_bytes[i]
                                        : static_cast<uint32_t>(entry.payload.size()));
    if (entry.type != raft::EntryType::config) entry.payload = {};
  }
}

void LogReplay::keep_entries(size_t count) {
  state_.entries.resize(count);
  state_.evicted_bytes.resize(std::min(count, state_.evicted_bytes.size()));
}

void LogReplay::truncate(Index from) {
  if (from > state_.last()) return;
  state_.places.forget_from(from);
  if (from > state_.base) {
    keep_entries(static_cast<size_t>(from - state_.base.next()));
  } else {
    // The entries below were in a segment that has been compacted away.
    keep_entries(0);
    state_.base = from.prev();
    state_.base_term = Term(0);
  }
  for (SegmentInfo& s : state_.segments) s.live_last = std::min(s.live_last, from.prev());
}

void LogReplay::reset(Index index, Term term) {
  keep_entries(0);
  state_.places.clear();
  state_.base = index;
  state_.base_term = term;
  state_.commit = index;
  for (SegmentInfo& s : state_.segments) s.live_last = Index(0);
}

// What a write has told is there until a later one tells otherwise: nothing shortens, renames or
// removes it. Each write begins within what the one before told. So whatever is cut off a log that
// was used, something that was told is missing.
LostEnd LogReplay::compare_with_extent() const {
  if (RCS_MUTANT("PS-14")) return {};
  const SegmentInfo& last = state_.segments.back();
  const Extent& told = state_.extent;
  if (last.file_bytes < told.file_bytes)
    return lost_end(last.number, last.file_bytes,
                    "the file ends here, but had " + std::to_string(told.file_bytes) + " bytes");
  for (uint64_t n = last.number + 1; n <= told.last_segment; ++n) {
    const size_t at = static_cast<size_t>(n - last.number - 1);
    if (at >= state_.prepared.size() || state_.prepared[at].number != n)
      return lost_end(n, 0, "the file is gone");
    if (state_.prepared[at].file_bytes < kSectorBytes)
      return lost_end(
          n, state_.prepared[at].file_bytes,
          "the file ends here, but had " + std::to_string(kSectorBytes) + " bytes at least");
  }
  return {};
}

LostEnd LogReplay::lost_end(uint64_t segment, uint64_t file_bytes, const std::string& what) const {
  return {segment, file_bytes, corrupt(segment, file_bytes, what)};
}

Result<LogState> LogReplay::finish(const std::optional<raft::SnapshotMeta>& snapshot,
                                   bool* needs_reset, bool gives_covered) {
  *needs_reset = false;
  if (state_.segments.empty())
    return {RAFTCS_ERR_CORRUPT, "the directory " + directory_ +
                                    " holds no log: its segments, with term and vote, are gone"};
  state_.lost_end = compare_with_extent();
  const Index covered = snapshot ? snapshot->index : Index(0);
  if (state_.base > covered)
    return {RAFTCS_ERR_CORRUPT,
            join_path(directory_, segment_name(state_.segments.front().number)) +
                ": the log begins after entry " + to_string(state_.base) + ", but the snapshot " +
                (snapshot ? "covers only entries up to " + to_string(covered) : "is missing")};
  if (!state_.entries.empty() && state_.last_term() > state_.hard_state.term)
    return {RAFTCS_ERR_CORRUPT, "the log in " + directory_ + " has term " +
                                    to_string(state_.last_term()) + ", but the stored term is " +
                                    to_string(state_.hard_state.term)};
  if (snapshot) {
    const bool short_of = state_.last() < covered;
    Term at_covered;
    if (!short_of)
      at_covered = covered == state_.base
                       ? state_.base_term
                       : state_.entries[static_cast<size_t>(covered - state_.base.next())].term;
    *needs_reset = short_of || (at_covered && at_covered != snapshot->term);
    if (*needs_reset) {
      reset(snapshot->index, snapshot->term);
    } else {
      const auto drop = static_cast<ptrdiff_t>(covered - state_.base);
      if (gives_covered) keep_covered(static_cast<size_t>(drop));
      state_.entries.erase(state_.entries.begin(), state_.entries.begin() + drop);
      if (gives_covered) state_.entries.shrink_to_fit();
      std::vector<uint32_t>& evicted = state_.evicted_bytes;
      evicted.erase(evicted.begin(), evicted.begin() + std::min(drop, std::ssize(evicted)));
      state_.base = covered;
      state_.base_term = snapshot->term;
    }
  }
  return std::move(state_);
}

Result<LogState> recover_log(sys::FileSystem& fs, const std::string& directory,
                             const Uuid& incarnation,
                             const std::optional<raft::SnapshotMeta>& snapshot, bool* needs_reset,
                             uint64_t bytes_max, bool gives_covered) {
  RCS_ASSIGN(names, fs.list(directory));
  LogReplay replay(directory, bytes_max);
  for (const std::string& name : names) {
    uint64_t number = 0;
    if (!parse_segment_name(name, &number)) continue;
    const std::string path = join_path(directory, name);
    RCS_ASSIGN(file, fs.open(path, sys::OpenMode::read));
    if (replay.is_behind_end()) {  // many may follow, and all are as large as a full one
      RCS_ASSIGN(begun, is_begun(*file, number, incarnation));
      RCS_ASSIGN(file_bytes, file->size());
      if (!begun) {
        replay.add_prepared(number, file_bytes);
        continue;
      }
    }
    auto scan = scan_segment(*file, number, incarnation, replay.session());
    if (!scan) return scan.status().with_context(path);
    RCS_TRY(replay.add(*scan));
  }
  return replay.finish(snapshot, needs_reset, gives_covered);
}

}  // namespace raftcs::storage
