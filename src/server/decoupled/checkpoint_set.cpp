// checkpoint_set.cpp: see checkpoint_set.hpp.
#include "server/decoupled/checkpoint_set.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/mutant.hpp"

namespace raftcs::server {
namespace {

// An idle service is checkpointed if that shrinks the node's snapshots or frees disk space.
constexpr DurationNs kIdleServiceNs = 10 * kNsPerSecond;
constexpr DurationNs kIdleTimesCheckpoint = 100;  // bounds the share of time spent on it
constexpr uint64_t kIdleWorthBytes = 64 << 10;
constexpr uint64_t kShrunkBytesMin = 16 << 20, kShrunkShare = 16;
constexpr size_t kLayersPerSnapshot = 64;                // each holds a descriptor
constexpr DurationNs kCheckpointRetryNs = kNsPerSecond;  // doubles with each failure
constexpr uint32_t kRetryDoublingsMax = 4;
constexpr uint32_t kCheckpointKillsMax = 20;  // then the checkpoint may be the cause, by its memory

// A directory's checkpoint makes the engine flush, so it waits for more backlog than others do:
// most of what Bounds::backlog_memory_bytes keeps off the disk.
constexpr uint64_t kDirectoryWorks = 3;        // times Bounds::apart_work_bytes
constexpr uint64_t kCheapCopyBytes = 4 << 20;  // an engine that links still copies its metadata
constexpr uint64_t kIdleCopyPerBacklog = 16;
constexpr DurationNs kCopyNsPerByte = 5;  // assumed until this process has timed a checkpoint
constexpr DurationNs kSpaceShortIntervalNs = kNsPerSecond;
constexpr DurationNs kSlowCheckpointNs = 60 * kNsPerSecond, kSlowTimesCheckpoint = 4;

// A checkpoint costs as much as its size, so it waits for up to four times as much backlog. The
// backlog is in memory, so it exceeds the checkpoint by at most 48 MiB.
uint64_t backlog_worth(uint64_t checkpoint_bytes) {
  return checkpoint_bytes + (std::min<uint64_t>(3 * (checkpoint_bytes >> 20), 48) << 20);
}

}  // namespace

CheckpointSet::CheckpointSet(const Options& options, Checkpoint first)
    : options_(&options), pins_{{Pin::node_snapshot, first.at}} {
  set_latest(std::move(first));
  replay_.saved_in(took_ns_ = kCopyNsPerByte * static_cast<DurationNs>(copied_bytes()));
}

void CheckpointSet::set_latest(Checkpoint checkpoint) {
  if (copied_bytes() > 0) superseded_.push_back({latest_.at, copied_bytes()});
  latest_ = std::move(checkpoint);
  directory_ = directory_of(latest_.base);
  if (directory_) note_kind(directory_->id.kind());
}

void CheckpointSet::pin(Pin holder, Index at) {
  pins_[holder] = at;
  if (holder == Pin::next_snapshot && replaced_ == Replaced::yes)
    replaced_ = Replaced::until_next_snapshot;
}

void CheckpointSet::snapshot_written() {
  if (replaced_ == Replaced::until_next_snapshot) replaced_ = Replaced::no;
  if (const auto next = pins_.extract(Pin::next_snapshot))
    pin(Pin::node_snapshot, std::max(in_snapshot(), next.mapped()));
  while (!superseded_.empty() && superseded_.front().at < in_snapshot()) superseded_.pop_front();
}

uint64_t CheckpointSet::superseded_bytes() const {
  uint64_t bytes = 0;
  for (const Layer& each : superseded_) bytes += each.bytes;
  return bytes;
}

Index CheckpointSet::merge_limit() const {
  Index limit = latest_.at;
  for (const auto& [holder, at] : pins_)
    if (holder != Pin::node_snapshot || !RCS_MUTANT("PS-16-named")) limit = std::min(limit, at);
  return limit;
}

uint64_t CheckpointSet::layer_bytes_through(Index at) const {
  uint64_t bytes = 0;
  for (const Layer& layer : layers_) bytes += layer.at <= at ? layer.bytes : 0;
  return bytes;
}

void CheckpointSet::set_files(const files::Sizes& sizes) {
  files_ = sizes;
  peak_bytes_ = std::max(peak_bytes_, sizes.bytes);
}

bool CheckpointSet::has_shrunk() const {
  return files_.bytes + std::max(kShrunkBytesMin, peak_bytes_ / kShrunkShare) <= peak_bytes_;
}

bool CheckpointSet::wants_snapshot(bool is_space_short) const {
  const Index pinned = in_snapshot();
  if ((pinned && pinned < oldest_) || pinned < shrunk_at_) return true;
  // Otherwise the snapshot's cost decides (decoupled/snapshot_timing.hpp).
  const bool needs_space = is_space_short || failure_.code() == RAFTCS_ERR_NO_SPACE;
  if (directory_) return (needs_space && has_superseded()) || replaced_ != Replaced::no;
  if (layers_.size() > kLayersPerSnapshot &&
      layers_[layers_.size() - kLayersPerSnapshot].at > pinned)
    return true;
  const uint64_t bytes = layer_bytes_through(latest_.at) - layer_bytes_through(pinned);
  return bytes > (is_space_short ? kIdleWorthBytes : options_->bounds.changed_bytes);
}

void CheckpointSet::add_entry(uint64_t bytes) {
  ++entries_;
  entry_bytes_ += bytes;
}

Mono CheckpointSet::due_at(const Backlog& backlog, bool is_space_short) const {
  if (pending_) return Mono::never();
  if (failures_ == 1) return failed_at_;
  if (failures_ > 1) {
    const uint32_t doublings = is_requested_ ? 0 : std::min(failures_ - 2, kRetryDoublingsMax);
    return std::max(rested_at_, failed_at_ + (kCheckpointRetryNs << doublings));
  }
  if (has_directory()) return directory_due_at(backlog, is_space_short);
  if (entry_bytes_ > std::max<uint64_t>(options_->bounds.apart_work_bytes,
                                        backlog_worth(latest_.base.size())) ||
      files_.changed_bytes > options_->bounds.changed_bytes ||
      (is_requested_ && backlog.applied() > latest_.at))
    return {};
  const Index limit = merge_limit();
  if (is_space_short && has_files() && limit > merged_) return {};
  if (shrunk_at_ > merged_ && limit >= shrunk_at_) return {};
  if (entries_ >= options_->snapshot_entries || replay_.is_above(options_->snapshot_work_ns))
    return rested_at_;
  if (has_shrunk()) return begun_at_ + kIdleServiceNs;
  const bool may_shrink = entries_ > 0 && backlog.last_command() > latest_.at &&
                          backlog.bytes() + latest_.base.size() > kIdleWorthBytes;
  if (!may_shrink && layer_bytes_through(limit) <= kIdleWorthBytes) return Mono::never();
  return idle_due_at(backlog);
}

uint64_t CheckpointSet::directory_due_bytes() const {
  return std::max(kDirectoryWorks * options_->bounds.apart_work_bytes, copied_bytes());
}

// The cost is what the engine copies. It has written the linked files anyway.
Mono CheckpointSet::directory_due_at(const Backlog& backlog, bool is_space_short) const {
  if (backlog.applied() <= latest_.at) return Mono::never();
  const Bounds& bounds = options_->bounds;
  // Each entry takes memory, and so do payloads that could not be written.
  const bool lacks_memory =
      backlog.size() > bounds.backlog_entries_min ||
      backlog.resident_bytes() >
          kDirectoryWorks * std::max(bounds.backlog_memory_bytes, bounds.apart_work_bytes);
  if (is_requested_ || lacks_memory || backlog.bytes() > directory_due_bytes()) return {};
  const uint64_t costly_bytes = copied_bytes() - std::min(copied_bytes(), kCheapCopyBytes);
  if ((entries_ >= options_->snapshot_entries && backlog.bytes() >= costly_bytes) ||
      replay_.is_above(options_->snapshot_work_ns))
    return rested_at_;
  if (backlog.last_command() <= latest_.at) return Mono::never();
  // The latest checkpoint keeps the files that the engine has replaced since.
  if (is_space_short && costly_bytes == 0)
    return std::max(rested_at_, begun_at_ + kSpaceShortIntervalNs);
  if (backlog.bytes() <= std::max(kIdleWorthBytes, costly_bytes / kIdleCopyPerBacklog))
    return Mono::never();
  return idle_due_at(backlog);
}

Mono CheckpointSet::idle_due_at(const Backlog& backlog) const {
  return std::max(backlog.last_command_at() + kIdleServiceNs,
                  begun_at_ + std::max(kIdleServiceNs, kIdleTimesCheckpoint * took_ns_));
}

// An engine that has linked nothing copies what its directory has grown, too. A cheap checkpoint
// may use the reserve, because it releases the files that the engine has replaced.
std::optional<CheckpointRoom> CheckpointSet::room(const Backlog& backlog) const {
  const bool copies_all = !directory_ || directory_->copied_bytes >= directory_->bytes;
  const uint64_t bytes_max = copied_bytes() + (copies_all ? backlog.bytes() : 0);
  if (!has_directory() || bytes_max <= kCheapCopyBytes) return std::nullopt;
  return CheckpointRoom{copied_bytes(), bytes_max, options_->disk_reserve_bytes};
}

DurationNs CheckpointSet::slow_ns() const {
  return std::max(kSlowCheckpointNs, kSlowTimesCheckpoint * took_ns_);
}

Mono CheckpointSet::slow_at() const {
  return has_directory() && pending_ && !pending_->written ? begun_at_ + slow_ns() : Mono::never();
}

TakeCheckpoint CheckpointSet::begin(const Backlog& backlog, Mono now) {
  RCS_CHECK(!pending_);
  begun_at_ = now;
  pending_ = Pending{merge_limit(), files_.changed_bytes, replay_.take(), entries_, has_shrunk()};
  return {pending_->merge_limit, {}, room(backlog)};
}

void CheckpointSet::captured(DurationNs pause_ns, Mono now) {
  pause_ns_ = pause_ns;
  rested_at_ = now + kWorkPerSave * pause_ns;
}

void CheckpointSet::written(Checkpoint checkpoint, DurationNs took_ns) {
  RCS_CHECK(checkpoint.at >= latest_.at);
  pending_.value().written = std::move(checkpoint);
  replay_.saved_in(took_ns_ = pause_ns_ + took_ns);
  failures_ = kills_ = 0;
  failure_ = Status::ok();
}

const Checkpoint* CheckpointSet::uncommitted() const {
  return pending_ && pending_->written ? &*pending_->written : nullptr;
}

DurationNs CheckpointSet::commit() {
  Pending done = std::exchange(pending_, std::nullopt).value();
  if (done.written.value().at > latest_.at) {
    set_latest(std::move(*done.written));
    if (done.changed_bytes > 0) layers_.push_back({latest_.at, done.changed_bytes});
  }
  if (done.has_shrunk) {
    shrunk_at_ = latest_.at;
    peak_bytes_ = files_.bytes;
  }
  merged_ = std::max(merged_, done.merge_limit);
  while (!layers_.empty() && layers_.front().at <= merged_) layers_.pop_front();
  entries_ -= done.entries;
  entry_bytes_ = 0;
  is_requested_ = false;
  return done.replay_ns;
}

// A single failure may be transient, so only the second in a row is reported.
void CheckpointSet::failed(const Status& why, Mono now) {
  abandon();
  is_requested_ = false;
  failed_at_ = now;
  if (++failures_ > 1) failure_ = why;
}

void CheckpointSet::process_killed() {
  if (failures_ == 0 || ++kills_ >= kCheckpointKillsMax) return;
  failures_ = 0;
  failure_ = Status::ok();
}

bool CheckpointSet::adopt(Checkpoint checkpoint, bool has_arrived) {
  RCS_CHECK(!pending_);
  if (has_arrived) {
    oldest_ = checkpoint.at;
    layers_.clear();
  }
  const bool replaces = has_arrived && checkpoint.at == latest_.at &&
                        manifest_of(checkpoint.base) != manifest_of(latest_.base);
  if (replaces) replaced_ = Replaced::yes;
  if (checkpoint.at > latest_.at)
    entries_ = entry_bytes_ = 0;  // the rest of the backlog is bounded by the other member
  if (checkpoint.at > latest_.at || replaces) set_latest(std::move(checkpoint));
  return replaces;
}

}  // namespace raftcs::server
