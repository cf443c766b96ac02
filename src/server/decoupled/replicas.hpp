// replicas.hpp: this member's replicas of the decoupled services (rsm/decoupled_state.hpp). Routes
// each event to the ServiceReplica that it concerns, and answers questions about all of them.
#pragma once

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "server/decoupled/replica_totals.hpp"
#include "server/decoupled/service_replica.hpp"
#include "server/decoupled/snapshot_timing.hpp"

namespace raftcs::server {

class Replicas {
 public:
  Replicas(NodeState& node, Proposals& proposals) : node_(node), context_{node, proposals} {}

  EarlyReplies& early() { return context_.early; }
  const ServiceReplica* find(ServiceNum service) const;
  const ReplicaTotals& totals() const { return totals_; }

  void applied(const ApplyDone& done);
  // Leaves the query results that the caller has to send in done.queries.
  void executed(ServiceNum service, ServiceDone& done);
  void swept(FilesSwept outcome);
  void checkpoint_written(CheckpointWritten&& written);
  void dissent_received(NodeId from, const wire::PeerDissent& dissent);
  // The verdict of upkeep/comparison.hpp on this member; service 0 clears it.
  void condemn(ServiceNum service, Index at);
  void save_lags_at(NodeId follower, const wire::PeerContact& contact, Mono now);
  void began_serving();
  void turn();
  // Queries pass through the apply thread only while it has entries that they may need to see.
  void ask_at_once();
  void tick();
  Mono next() const { return std::min(sweep_again_at_, totals_.next()); }
  bool is_any_behind() const;  // a healthy one has a large backlog, which it is working off
  Wishes with(Wishes others) const;

  // Node snapshots reference one checkpoint of each service.
  void snapshot_begins(const std::map<ServiceNum, Index>& checkpoints);
  void snapshot_written();
  bool wants_snapshot() const;
  DirectoryBacklogs directory_backlogs() const;

  // For leaders_plugins.hpp: no replica may run with another library than the leader's.
  void leader_runs(const std::string& type, const plugin::Edition& leaders);
  void hold_checkpoints(bool on);
  // The version to report to others; empty if it names no library or a replica of it is faulty.
  std::string plugin_of(const std::string& type) const;

  // For the readers of state files: transfers, backups and scrubbing.
  Result<Index> given(ServiceNum service) const;  // the service's last entry
  Index begins_at(ServiceNum service) const;      // its latest checkpoint
  // The latest checkpoints of the replicas that can take new ones, which delete all others.
  std::map<ServiceNum, Index> staying() const;
  // The latest checkpoint, if it covers `at` and can be trusted. Otherwise requests a new one.
  std::optional<Checkpoint> checkpoint_covering(ServiceNum service, Index at);
  void pin(Pin holder, std::map<ServiceNum, Index> oldest);      // replaces the holder's pins
  void hold(std::map<ServiceNum, std::set<Index>> checkpoints);  // all that are being read
  files::CheckpointId latest_id(ServiceNum service) const;
  bool may_be_merged(ServiceNum service, Index at) const;
  void set_corruption(ServiceNum service, const Status& found);  // OK: the files are intact
  void restart(ServiceNum service);

  // For incoming state files (file_transfers.hpp).
  void begin_file_fetch(ServiceNum service);
  void end_file_fetch(ServiceNum service);  // the files have arrived, or will not arrive
  void took_files(ServiceNum service, Index at, Bytes base);
  std::vector<ServiceNum> overflowing() const;
  bool has_much_waiting(ServiceNum service) const;
  void begin_later(ServiceNum service, const Checkpoint& checkpoint);  // drops the backlog before

  // For upkeep/checkpoints.hpp.
  enum class Cover : uint8_t { commands, all_entries };  // timers and session hooks too
  // Requests checkpoints up to `index`, except of replicas that are faulty or have given up on one
  // since `begun`, and of directories that take longer than `copy_ns_max`. Returns whether any is
  // still to come.
  bool checkpoint(Index index, Cover cover, Mono begun, DurationNs copy_ns_max);
  // The names of the services that have commands after these checkpoints, up to the entry `last`.
  std::vector<std::string> need_replay(const std::map<ServiceNum, Index>& checkpoints,
                                       Index last) const;
  bool may_shorten_replay() const;  // with checkpoints and a new snapshot

  // For skips.hpp.
  Status check_skip(ServiceNum service, Index entry) const;
  void propose_skip(ServiceNum service, Index entry);  // requires: serving, and check_skip()
  wire::PeerSkip::Kind fence_reads(ServiceNum service, Index entry);
  // Before query results leave: withholds those that may show a skipped command.
  void screen(std::vector<QueryDone>& queries);

  // For direct reads.
  bool has_joined() const { return context_.has_joined(); }
  const std::shared_ptr<ReadFence>& read_fence(ServiceNum service);
  void instance_released(ServiceNum service);  // a read has kept it after it was discarded

 private:
  template <class Event>
  void deliver(ServiceNum service, const Event& event) {
    const auto found = replicas_.find(service);
    if (found == replicas_.end()) return;
    event(found->second);
    advance(service, found->second);
  }
  // One of these must follow each change of a replica.
  void advance(ServiceNum service, ServiceReplica& replica);
  void update_totals(ServiceNum service, const ServiceReplica& replica);
  void restored(const std::vector<rsm::Beginning>& services, uint64_t services_made);
  void start(const rsm::Beginning& from);
  void drop(ServiceNum service);
  void sweep_dropped();
  void check_snapshot_references();
  void ask(std::vector<QueryItem> items);
  void retry_or_refuse(ServiceNum service, ServiceDone& done);
  bool was_committed_since_start(Index entry) const;  // false if that is unknown
  static Index last_change(const ServiceReplica& replica, Cover cover);

  NodeState& node_;
  ReplicaContext context_;
  std::map<ServiceNum, ServiceReplica> replicas_;
  ReplicaTotals totals_;
  std::map<ServiceNum, std::shared_ptr<ReadFence>> read_fences_;
  std::map<Pin, std::map<ServiceNum, Index>> pins_;  // also of services that have no replica now
  bool has_dropped_from_snapshot_ = false;
  ServiceNum condemned_;
  Mono sweep_again_at_ = Mono::never();  // after a deletion has failed
  // The backlogs of directories in the node's snapshot, and in the one that is being written.
  uint64_t snapshot_backlog_bytes_ = 0, next_snapshot_backlog_bytes_ = 0;
};

}  // namespace raftcs::server
