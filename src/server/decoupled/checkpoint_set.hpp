// checkpoint_set.hpp: the checkpoints of one replica: which one a restart uses, when the next one
// is due, and which older ones are pinned.
//
// The state files hold a layer for each checkpoint. Merging a layer destroys all earlier
// checkpoints, and only merge_limit() permits that. The checkpoints of a directory are independent,
// so each is deleted as soon as nobody needs it.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <optional>

#include "server/core/options.hpp"
#include "server/core/replay_time.hpp"
#include "server/core/service_jobs.hpp"
#include "server/core/state_files.hpp"
#include "server/decoupled/backlog.hpp"

namespace raftcs::server {

enum class Pin : uint8_t {
  node_snapshot,  // the snapshot on the disk references it; always present
  next_snapshot,  // the snapshot that is being written
  transfer,       // another member reads it
  backup,         // a client reads it
};

class CheckpointSet {
 public:
  // `first` is in the node's snapshot, or empty.
  CheckpointSet(const Options& options, Checkpoint first);

  const Checkpoint& latest() const { return latest_; }
  // Of the latest checkpoint, if that is a directory.
  const std::optional<plugin::DirectoryReference>& directory() const { return directory_; }
  // The service has its own directory, though perhaps no checkpoint of it yet.
  bool has_directory() const { return kind_ == files::CheckpointKind::directory; }
  files::CheckpointKind kind() const { return kind_; }
  // A service may migrate to its own directory, but never back.
  void note_kind(files::CheckpointKind kind) { kind_ = std::max(kind_, kind); }
  void pin(Pin holder, Index at);
  void unpin(Pin holder) { pins_.erase(holder); }
  void snapshot_written();
  Index in_snapshot() const { return pins_.at(Pin::node_snapshot); }
  Index merge_limit() const;
  // Only a new node snapshot releases layers, or makes the snapshot usable again.
  bool wants_snapshot(bool is_space_short) const;
  // Of a directory: a new node snapshot would release checkpoints, with so many bytes of copies.
  bool has_superseded() const { return directory_ && in_snapshot() < latest_.at; }
  uint64_t superseded_bytes() const;

  // What makes the next checkpoint due.
  void add_entry(uint64_t bytes);
  void add_work(DurationNs took_ns) { replay_.add(took_ns); }
  void set_files(const files::Sizes& sizes);
  void request() { is_requested_ = true; }
  uint64_t entry_bytes() const { return entry_bytes_; }
  bool has_files() const { return files_.bytes > 0; }
  Mono due_at(const Backlog& backlog, bool is_space_short) const;
  DurationNs took_ns() const { return took_ns_; }  // the last one; after a start, an estimate
  uint64_t directory_due_bytes() const;  // the backlog at which a directory's checkpoint is due

  // One at a time: begin(), captured(), written(), commit(); or abandon() at any point.
  TakeCheckpoint begin(const Backlog& backlog, Mono now);
  void captured(DurationNs pause_ns, Mono now);  // commands waited this long for it
  void written(Checkpoint checkpoint, DurationNs took_ns);
  DurationNs commit();  // returns the replay time that it saves
  void abandon() { pending_.reset(); }
  void failed(const Status& why, Mono now);  // abandons it, and schedules a retry
  void process_killed();                     // an external kill excuses a few failures
  // Not OK: the last two attempts have failed.
  const Status& failure() const { return failure_; }
  bool has_failed_since(Mono at) const { return !failure_.is_ok() && failed_at_ >= at; }
  bool is_in_progress() const { return pending_.has_value(); }
  const Checkpoint* uncommitted() const;
  // A directory's checkpoint has no time limit, but is reported once it has run for slow_ns().
  DurationNs slow_ns() const;
  Mono slow_at() const;

  // From another member. With `has_arrived`, its files have replaced all earlier checkpoints.
  // Returns whether it replaces another directory at the same index.
  bool adopt(Checkpoint checkpoint, bool has_arrived);

 private:
  struct Pending {
    Index merge_limit;
    uint64_t changed_bytes = 0;
    DurationNs replay_ns = 0;
    uint64_t entries = 0;  // later ones count towards the next checkpoint
    bool has_shrunk = false;
    std::optional<Checkpoint> written{};
  };
  struct Layer {
    Index at;
    uint64_t bytes = 0;
  };
  uint64_t layer_bytes_through(Index at) const;
  bool has_shrunk() const;
  Mono directory_due_at(const Backlog& backlog, bool is_space_short) const;
  std::optional<CheckpointRoom> room(const Backlog& backlog) const;
  Mono idle_due_at(const Backlog& backlog) const;
  uint64_t copied_bytes() const { return directory_ ? directory_->copied_bytes : 0; }
  void set_latest(Checkpoint checkpoint);

  const Options* options_;
  Checkpoint latest_;
  std::optional<plugin::DirectoryReference> directory_;
  files::CheckpointKind kind_ = files::CheckpointKind::pages;
  std::deque<Layer> superseded_;  // earlier directories, with their copied bytes
  // Whether the node's snapshot references a directory that was replaced at the same index.
  enum class Replaced : uint8_t { no, yes, until_next_snapshot } replaced_ = Replaced::no;
  Index oldest_;  // earlier checkpoints were replaced by another member's
  std::map<Pin, Index> pins_;
  std::optional<Pending> pending_;
  std::deque<Layer> layers_;  // written by this process and not merged
  Index merged_;
  uint64_t entries_ = 0, entry_bytes_ = 0;  // since the last checkpoint
  files::Sizes files_;
  // Truncation, as by VACUUM, frees disk space only after a checkpoint, a snapshot and a merge.
  uint64_t peak_bytes_ = 0;  // of the files, since `shrunk_at_`
  Index shrunk_at_;          // the last checkpoint with much smaller files
  ReplayTime replay_;
  bool is_requested_ = false;
  Mono begun_at_, rested_at_, failed_at_;
  DurationNs pause_ns_ = 0, took_ns_ = 0;
  uint32_t failures_ = 0, kills_ = 0;  // in a row
  Status failure_;
};

}  // namespace raftcs::server
