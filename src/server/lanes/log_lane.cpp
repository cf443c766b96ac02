// log_lane.cpp: see log_lane.hpp.
#include "server/lanes/log_lane.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace raftcs::server {
namespace {

constexpr DurationNs kSpaceLookNs = 100 * kNsPerMs;

size_t payload_bytes(const storage::WriteBatch& batch) {
  size_t n = 0;
  for (const auto& e : batch.append) n += e.payload.size();
  return n;
}

// A later batch may join an earlier one when it only appends (and perhaps renews the hard
// state): the joint write is still one atomic step in the same order.
bool can_join(const LogJob& next) {
  return next.write_seq != 0 && !next.batch.truncate_from && !next.batch.reset_log &&
         !next.compact_to;  // what is asked of the lane besides has no write
}

void join(storage::WriteBatch* into, storage::WriteBatch&& next) {
  if (next.hard_state) into->hard_state = next.hard_state;
  if (next.commit) into->commit = next.commit;
  into->append.insert(into->append.end(), std::make_move_iterator(next.append.begin()),
                      std::make_move_iterator(next.append.end()));
}

}  // namespace

std::vector<LogDone> LogLane::run_reads(std::vector<LogJob>* jobs) {
  std::vector<LogDone> done;
  for (const LogJob& job : *jobs) {
    if (!job.read) continue;
    done.emplace_back().read = {*job.read, dir_.read(job.read->entries.from, job.read->entries.to)};
  }
  std::erase_if(*jobs, [](const LogJob& job) { return job.read.has_value(); });
  return done;
}

std::vector<LogDone> LogLane::run(std::vector<LogJob>* jobs) {
  std::vector<LogDone> done = run_reads(jobs);
  size_t at = 0;
  while (at < jobs->size()) {
    LogJob job = (*jobs)[at];  // entries share their payloads: a retry needs the originals
    size_t next = at + 1;
    size_t bytes = payload_bytes(job.batch);
    while (job.write_seq != 0 && !job.compact_to && next < jobs->size() &&
           can_join((*jobs)[next]) && bytes < bounds_.merged_bytes) {
      LogJob more = (*jobs)[next++];
      bytes += payload_bytes(more.batch);
      join(&job.batch, std::move(more.batch));
      job.write_seq = more.write_seq;
    }
    LogDone result;
    result.write_seq = job.write_seq;
    if (job.write_seq != 0) result.status = dir_.write(job.batch);
    if (result.status.code() == RAFTCS_ERR_NO_SPACE && compact_ahead(jobs, at, &result.status))
      result.status = dir_.write(job.batch);
    if (result.status.is_ok() && job.leave) result.status = leave_segment(*job.ask_about);
    if (result.status.is_ok() && job.compact_to) result.status = dir_.compact(*job.compact_to);
    if (result.status.is_ok() && job.list_segments) result.listed = dir_.segments();
    if (job.ask_about) {
      result.asked_about = job.ask_about;
      result.open_segment = dir_.segments().back().segment;
    }
    result.first_segment = dir_.first_segment();
    if (result.status.code() == RAFTCS_ERR_NO_SPACE) {
      Status ahead = write_hard_state(jobs, at);
      if (ahead.is_ok())
        for (const LogJob& covered : *jobs)
          result.hard_seq = std::max(result.hard_seq, covered.write_seq);
      if (!ahead.is_ok() && ahead.code() != RAFTCS_ERR_NO_SPACE) result.status = ahead;
    }
    result.space = space();
    if (job.measures_space) result.free_bytes = dir_.free_bytes();
    result.log_file_bytes = dir_.log_file_bytes();
    bool failed = !result.status.is_ok();
    done.push_back(std::move(result));
    if (failed) break;
    at = next;
  }
  jobs->erase(jobs->begin(), jobs->begin() + static_cast<ptrdiff_t>(at));
  if (!jobs->empty()) drop_replaced(jobs);
  return done;
}

// That it is full is told at once, and that there is room again.
Status LogLane::space() {
  const Mono now = clock_ ? clock_() : Mono();
  if (clock_ && space_.is_ok() && now < look_at_) return space_;
  look_at_ = now + kSpaceLookNs;
  space_ = dir_.space();
  return space_;
}

// Jobs wait for as long as the disk is full, and over many changes of leader. What a later one has
// replaced was never committed: it is not written first.
void LogLane::drop_replaced(std::vector<LogJob>* jobs) {
  std::optional<Index> from;
  for (auto job = jobs->rbegin(); job != jobs->rend(); ++job) {
    storage::WriteBatch& batch = job->batch;
    if (from)
      std::erase_if(batch.append, [&](const raft::Entry& entry) { return entry.index >= *from; });
    if (batch.truncate_from)
      from = std::min(from.value_or(*batch.truncate_from), *batch.truncate_from);
  }
}

// With the disk full it is tried again by who asked; writes must not wait behind it.
Status LogLane::leave_segment(uint64_t segment) {
  Status status = dir_.leave_segment(segment);
  return status.code() == RAFTCS_ERR_NO_SPACE ? Status::ok() : status;
}

// What the newest snapshot has replaced may be what fills the disk: it does not wait behind the
// entries that do not fit. It cuts nothing that a published snapshot does not cover.
bool LogLane::compact_ahead(std::vector<LogJob>* jobs, size_t from, Status* status) {
  Index up_to;
  for (size_t i = from; i < jobs->size(); ++i)
    if (auto asked = std::exchange((*jobs)[i].compact_to, std::nullopt))
      up_to = std::max(up_to, *asked);
  if (!up_to) return false;
  if (Status compacted = dir_.compact(up_to); !compacted.is_ok()) *status = compacted;
  return status->code() == RAFTCS_ERR_NO_SPACE;
}

// Term and vote do not wait behind entries that do not fit: storage keeps room for them. The
// newest of the jobs' hard states is written alone, and the jobs need not write it again.
Status LogLane::write_hard_state(std::vector<LogJob>* jobs, size_t from) {
  storage::WriteBatch only;
  for (size_t i = from; i < jobs->size(); ++i)
    if ((*jobs)[i].batch.hard_state) only.hard_state = (*jobs)[i].batch.hard_state;
  if (!only.hard_state) return Status::ok();
  RCS_TRY(dir_.write(only));
  for (size_t i = from; i < jobs->size(); ++i) (*jobs)[i].batch.hard_state.reset();
  return Status::ok();
}

}  // namespace raftcs::server
