// node_harness.hpp: real server::Node values in virtual time, for unit tests.
//
// Nodes with their lanes on disks in memory; no thread, socket or clock. Time passes only in
// run() and run_until(): lanes finish at once (unless held), a frame between nodes takes a
// millisecond, a client's frame takes no time. For faults by chance see tests/sim; this is for
// tests that want one exact situation. The state machine is the simulator's ledger.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/start/bootstrap.hpp"
#include "support/node_process.hpp"

namespace raftcs::test {

constexpr DurationNs kMs = kNsPerMs;

class NodeHarness {
 public:
  using Adjust = std::function<void(server::Options&)>;
  using Types = std::vector<const raftcs_sm_type_t*>;
  // Types with "apart" in their names run in processes of their own.
  // Nodes 1..count, started. `adjust` changes the options of each; `types` are offered beside the
  // ledger.
  explicit NodeHarness(uint64_t count = 1, const Adjust& adjust = nullptr, Types types = {});
  ~NodeHarness();

  // --- time -----------------------------------------------------------------------------
  Mono now() const { return now_; }
  void run(DurationNs time);
  // True as soon as `condition` holds; false when it does not within `time`.
  bool run_until(const std::function<bool()>& condition, DurationNs time);
  // The node that serves clients and is followed by a majority; 0: none in ten seconds.
  uint64_t wait_for_leader();
  // Carries out what was decided, without any time passing.
  void settle();

  // --- nodes ------------------------------------------------------------------------------
  uint64_t size() const { return machines_.size(); }
  server::Node& node(uint64_t id) { return *at(id).node; }
  sim::SimDisk& disk(uint64_t id) { return at(id).disk; }
  const sim::Ledger& ledger(uint64_t id) { return *at(id).types->ledger(); }
  void lie(uint64_t id, uint64_t by) { at(id).types->lie(by); }  // its replies are wrong
  sim::LedgerFaults& faults(uint64_t id) { return at(id).types->faults(); }
  bool up(uint64_t id) { return at(id).node != nullptr; }
  void kill(uint64_t id);  // the process ends; the disk keeps what was written
  void start(uint64_t id);
  server::Options& options(uint64_t id) { return at(id).options; }  // for the next start
  void wipe(uint64_t id);  // the disk is empty then; requires: killed
  // At their next start all nodes are at other addresses, new ones for each `n`, and know those of
  // the others. Requires: all are killed.
  void move_all(uint64_t n);
  // A further process runs on a copy of the node's disk, at other addresses. Returns the number by
  // which the harness knows it.
  uint64_t start_copy(uint64_t id);
  // One more node, with an empty log, that waits to be added.
  uint64_t start_joiner(bool witness = false);
  // The highest version in its file of the ledger's plugin, which is loaded when it starts.
  void install(uint64_t id, uint32_t version);
  void isolate(uint64_t id, bool on = true);   // no frame to or from other nodes
  void hold_log(uint64_t id, bool on = true);  // the lane stands: jobs gather
  void slow_log(uint64_t id, DurationNs takes) {
    at(id).log_takes = takes;
  }  // each run of the lane
  // Each job of the snapshot lane, which also reads state files for other members, takes so long.
  void slow_snapshots(uint64_t id, DurationNs job_ns) { at(id).snapshot_job_ns = job_ns; }
  // Frames to this node queue on one link.
  void limit_bandwidth(uint64_t id, uint64_t bytes_per_second) {
    at(id).link_bytes_per_second = bytes_per_second;
  }
  // Frames to and from this node take so much longer.
  void set_distance(uint64_t id, DurationNs one_way_ns) { at(id).distance_ns = one_way_ns; }
  void hold_apply(uint64_t id, bool on = true);
  // The dry run of new decoupled services does not finish.
  void hold_dry_runs(uint64_t id, bool on = true) { at(id).hold_dry_runs = on; }
  // Each entry takes its services apart so long.
  void slow_aparts(uint64_t id, DurationNs takes) { at(id).apart_takes = takes; }
  // What its lanes report of each run of state machines, and of each save. No time passes.
  void report_times(uint64_t id, DurationNs run_ns, DurationNs save_ns) {
    at(id).run_ns = run_ns;
    at(id).save_ns = save_ns;
  }
  // The test runs these itself, and reports to Node::table_done().
  std::vector<server::TableJob> take_table_jobs(uint64_t id) {
    return std::exchange(at(id).table_jobs, {});
  }
  bool awaits_applied(uint64_t id) { return at(id).awaits_applied; }  // as it said last
  size_t held_apply_jobs(uint64_t id) { return at(id).apply_jobs.size(); }
  uint64_t peer_frames(uint64_t id) { return at(id).peer_frames; }  // that it has sent, to anybody
  uint64_t peer_bytes(uint64_t id) { return at(id).peer_bytes; }    // likewise
  bool stopped(uint64_t id) { return at(id).stopped; }              // begin_stop is done
  const std::vector<std::string>& lines(uint64_t id) { return at(id).lines; }
  // A local admin call; its answer, waiting five seconds at most.
  server::AdminResult admin(uint64_t id, const std::string& verb, const std::string& args = {});

  // --- clients (TestClient is more convenient) ---------------------------------------------
  net::ConnId connect(uint64_t id);
  void send(uint64_t id, net::ConnId conn, const Bytes& frame);
  std::map<uint64_t, int64_t> wall_ahead_ms;  // by node: its time of day
  std::map<uint64_t, std::string> plugins;    // likewise: the version of its plugin, from now on
  bool declares_libraries = false;            // new services record that they use such a library
  std::map<uint64_t, uint64_t> memory_limits;  // by node, in bytes; without one it is unknown
  std::map<uint64_t, sys::MemoryUsage> memory_usages;  // by node; without one it is unknown
  std::function<void(server::NodeEnvironment&)> adjust_environment;  // of nodes that start
  // If set, decides whether a frame between nodes is lost.
  std::function<bool(uint64_t from, std::string_view frame)> loses;
  // If set, runs when lanes have reported and the iteration is not over, as input can arrive.
  std::function<void(uint64_t id)> after_lanes;
  uint64_t at_work = 0;                       // the node whose services apart ran last
  server::CallWatch* calls = nullptr;         // of nodes that start; null: each has its own
  std::map<net::ConnId, CurveKey> keys;       // that connections come with, if any
  std::vector<wire::ServerMessage> take(net::ConnId conn);
  // Rising over all clients: a server takes a lower one of a session for a late attempt.
  uint64_t next_nonce() { return ++nonces_; }

 private:
  struct Machine : NodeProcess {
    std::map<NodeId, std::string> routes;  // where it sends to whom
    Mono log_retry_at, apply_retry_at;
    DurationNs log_takes = 0, apart_takes = 0, run_ns = 0, save_ns = 0;
    DurationNs snapshot_job_ns = 0, distance_ns = 0;
    Mono snapshot_job_ends_at = Mono::never();
    bool log_works = false;  // until log_retry_at
    bool hold_log = false, hold_apply = false, isolated = false, stopped = false;
    bool awaits_applied = false, hold_dry_runs = false, has_failed_jump = false;
    uint64_t peer_frames = 0, peer_bytes = 0;
    uint64_t link_bytes_per_second = 0;
    Mono link_busy_until;
    std::vector<std::string> lines;
    std::map<uint64_t, server::AdminResult> admin_replies;
  };
  struct PeerFrame {
    Mono at;
    uint64_t from = 0, to = 0;
    Bytes frame;
  };

  Machine& at(uint64_t id) { return *machines_.at(id - 1); }
  uint64_t listener(const std::string& peer_address) const;  // 0: nobody is there
  bool drive(uint64_t id);                                   // true when something was done
  bool run_lanes(Machine& m);
  bool run_aparts(Machine& m);
  void take_effects(uint64_t id);
  void deliver_due();
  Mono next_event();

  Mono now_{kNsPerSecond};
  const Types more_types_;
  std::vector<std::unique_ptr<Machine>> machines_;
  std::deque<PeerFrame> wire_;
  std::map<net::ConnId, std::vector<wire::ServerMessage>> inboxes_;
  net::ConnId conns_ = 0;
  uint64_t nonces_ = 0;
  uint64_t admin_tokens_ = 0;
};

// A client that says exactly what it is told to, and remembers all it is answered.
class TestClient {
 public:
  TestClient(NodeHarness& cluster, uint64_t node)
      : cluster_(cluster), node_(node), conn_(cluster.connect(node)) {}

  void send(const wire::ClientMessage& message);
  void send(const std::vector<wire::ClientMessage>& messages);  // in one frame while types agree
  // Opens a session and waits for it; the proof is made of `secret`.
  bool create(wire::Channel channel, uint64_t secret, uint64_t timeout_ms = 10'000);
  void ask_create(wire::Channel channel, uint64_t secret, uint64_t timeout_ms = 10'000);
  bool resume(wire::Channel channel, const Uuid& session, uint64_t secret);
  void command(wire::Channel channel, uint64_t id, size_t bytes = 16);

  // All answers of a type so far, oldest first.
  template <class M>
  std::vector<M> all() {
    collect();
    std::vector<M> found;
    for (const wire::ServerMessage& m : received_)
      if (const M* one = std::get_if<M>(&m)) found.push_back(*one);
    return found;
  }
  template <class M>
  std::optional<M> last() {
    std::vector<M> found = all<M>();
    return found.empty() ? std::optional<M>() : std::optional<M>(found.back());
  }
  void clear() {
    collect();
    received_.clear();
  }
  Uuid session(wire::Channel channel) const;  // zero: none was opened there
  net::ConnId conn() const { return conn_; }
  static Uuid proof_of(uint64_t secret);

 private:
  void collect();

  NodeHarness& cluster_;
  uint64_t node_;
  net::ConnId conn_;
  std::map<wire::Channel, Uuid> sessions_;
  std::vector<wire::ServerMessage> received_;
};

}  // namespace raftcs::test
