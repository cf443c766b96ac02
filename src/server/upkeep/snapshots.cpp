// snapshots.cpp: see snapshots.hpp.
#include "server/upkeep/snapshots.hpp"

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kRetryNs = 10 * kNsPerSecond;
constexpr size_t kSnapshotsWaitingMax = 256;

// The interval grows in proportion to the snapshot, so the cost of each write stays the same.
uint64_t grown(uint64_t interval, uint64_t snapshot_bytes, const Bounds& bounds) {
  const double factor =
      static_cast<double>(snapshot_bytes) / static_cast<double>(bounds.usual_snapshot_bytes);
  return factor <= 1 ? interval : static_cast<uint64_t>(static_cast<double>(interval) * factor);
}

}  // namespace

Snapshots::Snapshots(NodeState& node, Clients& clients, Mono now)
    : node_(node),
      clients_(clients),
      not_before_(now),
      asked_(clients, AnsweredBy::apply_lane, kSnapshotsWaitingMax,
             "too many snapshot requests are in progress") {}

uint64_t Snapshots::log_bytes_since() const {
  const uint64_t bytes = node_.raft.log_bytes();
  return bytes - std::min(bytes, log_bytes_before_);
}

uint64_t Snapshots::entries_due() const {
  const Options& o = node_.options;
  return grown(o.snapshot_entries, o.snapshot_entries_grow ? bytes_ : 0, o.bounds);
}

uint64_t Snapshots::log_bytes_due() const {
  const Options& o = node_.options;
  return grown(o.snapshot_log_bytes, o.snapshot_log_bytes_grow ? bytes_ : 0, o.bounds);
}

void Snapshots::handed_to_apply_thread(const std::vector<raft::Entry>& entries) {
  for (const raft::Entry& entry : entries) {
    if (entry.type != raft::EntryType::config) continue;
    if (auto membership = raft::decode_membership(entry.payload))
      membership_ = std::move(*membership);
  }
}

void Snapshots::take_if_due(bool mends, Mono now, const DirectoryBacklogs& directories) {
  if (is_running() || !node_.can_take_part() || node_.has(Trouble::halted)) return;
  const SnapshotTiming timing{node_.options.bounds, directories, bytes_, log_bytes_since()};
  mends = mends || timing.follows_checkpoint() ||
          node_.replay.is_above(timing.work_due_ns(node_.options.snapshot_work_ns));
  if (node_.applied < node_.snapshot_index || (!mends && node_.applied == node_.snapshot_index))
    return;
  if (node_.applied > node_.raft.commit_index()) return;  // Raft has yet to see the restored one
  if (now < not_before_) return;
  if (!mends && !is_refused_ && asked_.empty() &&
      log_bytes_since() < timing.log_bytes_due(log_bytes_due())) {
    if (node_.applied - node_.snapshot_index < timing.entries_due(entries_due())) return;
    if (now < rested_at_) return void(again_at_ = rested_at_);
  }
  stage_ = Stage::beginning;
  node_.edit(Owner<Snapshots>()).replay.take();
  node_.out.apply.push_back(
      ApplyBeginSnapshot{RCS_MUTANT("SN-04") ? node_.raft.membership() : membership_});
}

bool Snapshots::take_now(Mono now) {
  if (is_running()) return false;
  not_before_ = now;
  take_if_due(true, now);
  return is_running();
}

void Snapshots::begun(ApplyDone& done, Mono now) {
  if (!done.snapshot) return;
  stage_ = Stage::writing;
  pause_ns_ = done.snapshot_pause_ns;
  rested_at_ = now + kWorkPerSave * pause_ns_;
  node_.out.snapshot.push_back(SnapshotWrite{std::move(done.snapshot), done.snapshot_meta});
}

void Snapshots::written(const SnapshotWritten& done, Mono now) {
  stage_ = Stage::none;
  const bool taken = done.status.is_ok();
  // A snapshot from the leader that covers more is no failure, so there is no retry delay. In that
  // case the apply thread cancels a local snapshot that it has not started yet.
  const bool overtaken = !taken && (done.status.code() == RAFTCS_ERR_CANCELLED ||
                                    done.meta.index < node_.snapshot_index);
  not_before_ = now + (taken || overtaken ? 0 : kRetryNs);
  again_at_ = taken || overtaken ? Mono::never() : not_before_;
  if (taken) {
    node_.edit(Owner<Snapshots>()).snapshot_index = std::max(node_.snapshot_index, done.meta.index);
    node_.edit(Owner<Snapshots>()).replay.saved_in(pause_ns_ + done.took_ns);
    node_.raft.snapshot_taken(done.meta, now);
    log_bytes_before_ = node_.raft.log_bytes();
    bytes_ = done.meta.size;
  } else if (!overtaken) {
    node_.log_line(RAFTCS_LOG_WARNING, "no snapshot was taken: " + done.status.text());
  }
  const std::string json = "{\"index\":" + to_string(done.meta.index) +
                           ",\"size\":" + std::to_string(done.meta.size) + "}";
  const bool is_insistent = is_refused_ || !asked_.empty();  // a retry, or an operator's request
  asked_.answer_all(done.status, json);
  if (!done.storage.is_ok()) return;
  const bool long_log = node_.applied - node_.snapshot_index > 2 * entries_due() ||
                        log_bytes_since() > 2 * log_bytes_due();
  is_refused_ = !overtaken && done.status.code() == RAFTCS_ERR_PLUGIN_FAILED;
  node_.set(Trouble::no_snapshot,
            taken || overtaken || !(long_log || (is_refused_ && is_insistent))
                ? Status::ok()
                : done.status.with_context("no snapshot can be taken, so the log grows"));
  node_.update_health();
}

void Snapshots::restored(Index index) {
  node_.edit(Owner<Snapshots>()).snapshot_index = std::max(node_.snapshot_index, index);
}

void Snapshots::received(const raft::SnapshotMeta& snapshot) {
  bytes_ = snapshot.size;
  node_.edit(Owner<Snapshots>()).replay.take();
  node_.edit(Owner<Snapshots>()).snapshot_index = std::max(node_.snapshot_index, snapshot.index);
  is_refused_ = false;
  node_.set(Trouble::no_snapshot);
  node_.update_health();
}

void Snapshots::asked(const AdminOrigin& origin, Mono now) {
  if (!node_.can_take_part()) return clients_.answer(origin, node_.why(Trouble::failed));
  if (const Status& stands = node_.standstill(); !stands.is_ok())
    return clients_.answer(origin, stands);
  if (node_.applied <= node_.snapshot_index)
    return clients_.answer(origin, Status::ok(),
                           "{\"index\":" + to_string(node_.snapshot_index) +
                               ",\"note\":\"nothing was applied since the last snapshot\"}");
  if (asked_.add(origin) != 0) not_before_ = now;
}

}  // namespace raftcs::server
