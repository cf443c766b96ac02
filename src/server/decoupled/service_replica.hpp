// service_replica.hpp: the lifecycle of one decoupled service on this member. The state diagram is
// in docs/internals/architecture.md.
//
// There is one way to recover: discard the instance, restore the latest checkpoint and replay the
// backlog. A checkpoint therefore includes only commands whose replies are in the log. Any other
// command can still be skipped.
//
// Threads: none. Jobs for the executor and proposals are effects of the node.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/core/read_fence.hpp"
#include "server/decoupled/checkpoint_lags.hpp"
#include "server/decoupled/checkpoint_set.hpp"
#include "server/decoupled/early_replies.hpp"
#include "server/decoupled/reply_ledger.hpp"
#include "server/decoupled/throttle.hpp"

namespace raftcs::server {

struct ReplicaContext {  // shared by all replicas of the node
  NodeState& node;
  Proposals& proposals;
  EarlyReplies early{node, proposals};
  CheckpointLags lags{node};
  const Index log_at_start = node.raft.last_index();
  std::map<std::string, plugin::Edition> leaders_plugins{};  // by type
  bool holds_checkpoints = false;  // until the leader's libraries are known
  uint64_t epoch = 0;
  std::map<ServiceNum, std::set<Index>> held{};  // checkpoints that members and clients read

  const rsm::ServiceInfo& info(ServiceNum service) const;
  PluginFile plugin_file(const std::string& type) const;
  bool has_joined() const;  // see LoggedReplies
};

class ServiceReplica {
 public:
  // Removes the entries of a dropped service from NodeState.
  static void unpublish(NodeState& node, ServiceNum service);

  // Every event must be followed by advance().
  ServiceReplica(ReplicaContext& context, const rsm::Beginning& from);
  void reset(const rsm::Beginning& from);  // the node has restored a snapshot
  void committed(std::vector<rsm::BacklogEntry> entries);
  void logged(const rsm::AnswersTaken& taken);
  void executed(ServiceDone& done);
  void failed(ServiceFault failure);
  void checkpoint_written(CheckpointWritten&& written);
  void restart();  // no effect while files are fetched

  void begin_fetch();
  void adopt(Checkpoint checkpoint, bool has_arrived);  // of the member that sends the files
  void end_fetch();
  // Another reader than the instance has found the state files corrupt; OK: they are intact.
  void set_corruption(Status found) { corruption_ = std::move(found); }
  void backlog_written(const Status& status) { backlog_failure_ = status; }
  void set_stopped(bool is_stopped) { instance_.is_stopped = is_stopped; }  // by a signal

  void dissent_received(NodeId from, const wire::PeerDissent& dissent);
  // A majority has another digest of the state at this index; 0: it has not.
  void set_condemned(Index at);

  void began_serving();
  void followers_caught_up() { follower_throttle_.saved(); }
  Status check_skip(Index entry) const;
  void propose_skip(Index entry);
  void skip_ended();

  // Takes the steps that are due, and publishes the replica's health.
  void advance();
  void propose_replies();  // proposes the replies that were held back
  bool has_unproposed() const { return instance_.has_unproposed; }
  Mono next() const { return next_; }

  ReplicaPhase phase() const { return static_cast<ReplicaPhase>(phase_.index()); }
  bool has_instance() const;
  // Why the replica cannot serve, without advice.
  std::optional<ServiceFault> fault() const;
  bool is_engine_corrupt() const { return !engine_marker_.empty(); }
  uint64_t epoch() const { return epoch_; }
  const std::string& type() const { return type_; }
  bool uses_engine() const {
    return context_.info(service_).has(rsm::ServiceCapabilities::kEngine);
  }
  const Backlog& backlog() const { return backlog_; }
  const ReplyLedger& replies() const { return replies_; }
  LoggedReplies logged_replies() const;
  const std::shared_ptr<SharedInstance>& shared() const { return instance_.shared; }  // may be null
  const CheckpointSet& checkpoints() const { return checkpoints_; }
  CheckpointSet& checkpoints() { return checkpoints_; }
  // The backlog is large, and no checkpoint of this replica will shorten it.
  bool overflows() const;
  bool is_behind() const;  // it is healthy, and works off a large backlog
  Wishes wishes() const;
  DurationNs busy_ns() const { return busy_ns_; }

  // replica_engine.cpp
  const std::vector<rsm::EngineChange>& engines() const { return engines_; }
  Index engine_changed_at() const { return engines_.empty() ? Index() : engines_.back().at; }
  bool is_changing_engine() const { return engine_changed_at() > replies_.answered(); }
  Index checkpoint_to_fetch() const;  // the oldest one from which this member can continue
  bool engine_needs_snapshot() const;

 private:
  struct Restoring {
    Index until;  // applying this entry ends the phase
    Mono since;
    std::optional<ServiceFault> fault{};  // after a halt: reported until the replay passes it
    uint32_t crashes = 0, kills = 0;      // of the plugin process, without reaching `until`
  };
  struct Running {};
  struct FetchingFiles {};
  struct Halted {
    ServiceFault fault;
    Mono retry_at;
  };
  struct Diverged {  // keeps executing, because a vote may still clear it
    bool has_instance;
  };
  // In the order of ReplicaPhase.
  using Phase = std::variant<Restoring, Running, FetchingFiles, Halted, Diverged>;

  // service_replica.cpp
  void enter(Phase next_phase);
  void check_invariants() const;
  void discard_instance();
  void restore(Restoring restoring, bool reloads_plugin);
  void add_to_backlog(const std::vector<rsm::BacklogEntry>& entries);
  void post(ServiceJob&& job) { node_.out.apart.push_back({service_, std::move(job)}); }
  bool may_propose() const;
  Mono advance_checkpoints();
  void checkpoint_failed(const Status& why);
  void drop_backlog(bool replaces = false);
  void tend_directory();
  void limit_backlog_memory();
  bool backlog_exceeds(uint64_t times) const;
  uint64_t lag_bytes() const;
  Mono publish_backpressure();
  void publish_stop();

  // replica_engine.cpp
  EnginePlan engine_plan() const;
  void request_engine_checkpoint();
  void pass_engine_barrier();
  bool awaits_engine() const;

  // replica_health.cpp
  void judge();
  Mono send_dissent();
  void offer_digests();
  void pass_trial();
  Mono stalls_at() const;
  void check_heartbeats();
  ServiceFault divergence() const;
  std::optional<ServiceFault> serving_fault() const;
  std::string corruption_advice() const;
  std::string advice(const ServiceFault& found) const;
  void publish_health();
  std::string label() const { return "service '" + context_.info(service_).name + "'"; }

  ReplicaContext& context_;
  NodeState& node_;
  const ServiceNum service_;
  const std::string type_;

  Phase phase_;
  CheckpointSet checkpoints_;
  Backlog backlog_;
  ReplyLedger replies_;
  std::vector<rsm::EngineChange> engines_;
  Status corruption_;
  std::string engine_marker_;  // see FilesState
  Status hard_links_;          // see FilesState
  Status backlog_failure_;     // of the last write to its files, while the backlog needs them
  PruneCheckpoints pruned_;    // the last such job
  uint64_t backlog_memory_bytes_ = 0;  // of the last ApplyBacklogLimit
  Index condemned_at_;
  Index executed_to_;  // by any instance
  uint64_t pending_skips_ = 0;
  Throttle throttle_, follower_throttle_;
  Mono dissent_at_, next_;
  DurationNs busy_ns_ = 0;

  uint64_t epoch_ = 0;
  struct Instance {  // discarded with it
    std::shared_ptr<CurrentCall> call = std::make_shared<CurrentCall>();
    Mono progress_at;
    uint64_t heartbeats = 0;  // of its plugin, as last seen
    Wishes wishes;
    std::shared_ptr<SharedInstance> shared;
    Index barrier;  // it receives only the entries before this engine change; 0: all
    std::deque<wire::ServiceDigest> digests;  // of states that are not settled yet
    uint64_t plugin_on_trial = 0;             // its file, until a reply has matched the log
    bool has_unproposed = false;
    bool is_stopped = false;
  } instance_;
};

}  // namespace raftcs::server
