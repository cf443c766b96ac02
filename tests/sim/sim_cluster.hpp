// sim_cluster.hpp: whole nodes and whole clients in one thread, in virtual time.
//
// Everything but libzmq and dlopen is the real code: server::Node with its lanes, storage on
// a simulated disk, frames through the real codec, client::Engine. The seed decides all:
// delays, faults, crashes. A failing seed replays exactly (sim_main --seed N --verbose).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "client/engine.hpp"
#include "server/lanes/apply_lane.hpp"
#include "server/lanes/log_lane.hpp"
#include "server/lanes/snapshot_lane.hpp"
#include "server/node.hpp"
#include "server/start/bootstrap.hpp"
#include "sim/ledger_machine.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::sim {

// What overloads a table service after healing (sim_table_pressure.cpp).
enum class Pressure : uint8_t {
  none, commands, queries, timers, hooks, arguments, waiting, replies, keys, pushes, spike,
  access,        // sim_access.cpp
  shared_client,  // sim_shared_client.cpp; never drawn, because it needs ordinary limits
  // sim_time.cpp; never drawn, because they need clocks without drift
  quiet_time, wrong_clock, distant_reads
};
constexpr uint32_t kTinyReplyBytes = 300, kTinyInflightBytes = 5000;

// What a seed runs; drawn from the seed by profile_of().
struct Profile {
  uint64_t seed = 1;
  uint32_t nodes = 3;
  uint32_t witness = 0;   // the id of the one that votes and keeps no data; 0: none
  uint32_t clients = 2;   // engines
  uint32_t sessions = 2;  // per engine
  uint32_t ops = 60;      // per session
  uint32_t window = 2;    // outstanding per session
  DurationNs fault_phase_ns = 20 * kNsPerSecond;
  DurationNs delay_mean_ns = 2 * kNsPerMs;
  DurationNs disk_mean_ns = 1 * kNsPerMs;
  uint64_t fault_gap_ms = 500;  // between two faults, on average
  double loss = 0;  // of peer frames
  double duplicate = 0;
  bool reorder = false;  // peer frames do not keep their order
  bool crashes = false;
  bool torn_writes = false;  // crashes hit in the middle of a write
  bool partitions = false;
  bool pauses = false;
  bool skewed_clocks = false;  // rates 0.9 .. 1.1
  bool client_cuts = false;
  bool transfers = false;
  bool leases = false;       // sim_leases.cpp; excludes clock_jumps and skewed_clocks
  bool stops = false;        // nodes are told to stop, and are started again
  bool drains = false;       // nodes are told to hand over leadership, and not any more
  bool asked_snapshots = false;
  bool clock_jumps = false;  // a node's clock is ahead all at once
  bool disk_errors = false;  // a call of a disk fails once
  bool disk_full = false;    // for a while
  bool bad_starts = false;   // starts meet what may befall this seed's disks
  bool upgrades = false;     // newer plugins are rolled out, and the ledger's version is raised
  bool services = false;     // others than the ledger come, go and are renamed
  bool plugin_faults = false;     // calls into one node's state machine fail
  bool ordered_metadata = false;  // of what names and removes files a crash leaves a prefix
  bool slow_disks = false;
  bool corruption = false;     // of peer frames
  bool foreigners = false;     // frames of another cluster arrive
  bool holds = false;          // messages of one kind are kept, and come when they hurt
  bool vote_storms = false;    // votes, and requests for them, are late by elections or lost
  bool leader_hops = false;    // whoever begins to lead is soon cut off for a while
  bool stale_queues = false;   // what was sent into a cut arrives when it is mended
  bool power_cuts = false;     // all nodes at once
  bool wipes = false;          // one node comes back with an empty disk
  bool early_wipe = false;     // and does so in the cluster's first moments
  bool readmits = false;       // and is admitted again
  bool rollbacks = false;      // a follower comes back with an earlier state of its disk
  bool empty_disks = false;    // all members but one run on empty disks for a while
  bool copies = false;         // a further process runs on a copy of a member's disk
  bool bit_rot = false;        // a byte of one node's log is wrong when it starts
  bool live_rot = false;       // or of a log or snapshot, while it runs: scrubbing finds it
  bool churn = false;          // members are added, promoted, removed, replaced
  uint32_t spares = 0;         // nodes that wait to be added
  bool late_witness = false;   // one of these is a witness
  bool client_deaths = false;  // processes that come back with their tokens
  bool silent_deaths = false;  // and such that do not
  bool closes = false;         // of sessions, before their time
  bool takeovers = false;      // tokens resumed while the process that wrote them lives on
  bool client_pauses = false;
  bool client_skew = false;    // clocks of clients run at 0.7 .. 1.3
  bool frail = false;          // one client has a short session timeout and renews its session
  bool hostile = false;        // somebody misuses ids, proofs and channels
  uint64_t frail_timeout_ms = 2000;
  uint64_t batch_bytes = 1 << 20, append_bytes = 1 << 20;
  uint32_t batch_commands = 4096;
  uint32_t requests_max = 1024;
  uint32_t election_ms = 500;
  uint32_t spare_ms = 5;
  uint32_t appends_max = 64;           // unanswered by a peer
  uint32_t append_entries = 16'384;    // in one of them
  uint64_t disk_reserve = 0;           // with less space commands are refused
  uint64_t chunk_bytes = 256 << 10;    // of a snapshot on its way
  uint64_t absent_bytes = 0;           // 0: the setting is not given
  uint64_t trailing_entries = 8;       // that stay behind a snapshot
  uint64_t snapshot_entries = 100'000;
  uint64_t segment_bytes = 64 << 10;
  std::set<uint64_t> skip;  // numbers of faults that are left out
  bool planted = false;     // for the test of shrinking: see planted_failure()
  bool payloads = false;        // commands, replies, pushes and results of all sizes
  bool stale_queries = false;   // half of the queries
  bool own_writes = false;      // those must see what their session was told
  bool nearest_reads = false;   // queries go to any member that is near
  bool bounded_reads = false;   // some need not be linearizable, but have bounds
  bool client_islands = false;  // clients reach some of the nodes only, for a while
  bool walls = false;           // half of the clients ever reach one node only
  // Limits, where they are not the usual ones.
  uint64_t payload_max = 0;         // of a command
  bool uneven_limits = false;       // that one on nodes with an odd id only
  uint64_t reply_bytes = 0;         // that a session holds
  uint64_t push_bytes = 0;          // likewise
  uint64_t inflight_bytes = 0;      // let in and unanswered, and uncommitted
  uint64_t snapshot_log_bytes = 0;  // after which a snapshot is written
  uint64_t ballast_bytes = 0;       // of a snapshot
  uint64_t result_bytes = 32 << 20;    // after which a run of the apply lane ends
  uint64_t piece_bytes = 0;            // at once, of a snapshot between machine and server; 0: many
  uint64_t pushes_max = 10'000;        // that a session holds
  bool quiet_work = false;             // the log lane prepares files in quiet moments
  // Decoupled services (sim_replicas.cpp).
  bool replicas = false;        // one of each kind lives throughout, and must be healthy at the end
  bool replica_faults = false;  // calls and checkpoints fail or hang half-way
  bool corrupt_files = false;   // state files of a minority
  bool scrubbing = false;
  bool engines = false;  // most of them, and of `services`, have their own directory
  bool direct_reads = false;  // of engines (sim_reads.cpp)
  bool time_of_day = false;   // with those; excludes all faults of clocks, and leases
  uint64_t link_bytes_per_second = 0;  // between the last node and each other one; 0: no limit
  // Who should lead (sim_priorities.cpp).
  bool priorities = false;    // they change, and the best member must lead in the end
  bool slow_starts = false;   // of the programs of table services
  // Table services (sim_tables.cpp). Without any, the other fields have no effect.
  uint32_t tables = 0;         // how many, up to 2
  bool hooks = false;          // their code has session hooks
  bool method_faults = false;  // methods are slow, throw, crash or hang
  bool worker_faults = false;  // workers fail to start
  bool code_changes = false;
  bool field_drops = false;
  bool feed = false;
  bool imports = false;
  bool indexes = false;  // and watches
  bool tiny_limits = false;  // of the reply cache, idempotency keys and pushes
  uint32_t pressure = 0;     // a Pressure
  uint32_t quota_bytes = 0;  // of all tables, a multiple of 512; 0: none
  // Writing a snapshot is often slow, and takes so much memory that applying must wait.
  bool has_costly_snapshots() const { return seed % 4 == 1; }

  // What no setting names (sim_bounds.cpp).
  server::Bounds bounds;
  server::LaneBounds lane_bounds;
  storage::Bounds storage_bounds;
  std::string describe() const;
};
constexpr uint64_t kFirstReplicaSeed = 50'000'000;  // a million seeds with Profile::replicas
constexpr uint64_t kFirstEngineSeed = 51'000'000;   // a million seeds with Profile::engines
constexpr uint64_t kFirstPrioritySeed = 52'000'000;  // a million seeds with Profile::priorities
constexpr uint64_t kFirstLeaseSeed = 53'000'000;    // a million seeds with Profile::leases
constexpr uint64_t kFirstReadSeed = 54'000'000;     // a million seeds with Profile::direct_reads
constexpr uint64_t kFirstOwnWritesSeed = 56'000'000;  // a million seeds with Profile::own_writes
constexpr uint64_t kFirstMixedSeed = 1'000'000'000;  // ordinary seeds with all of these features
Profile profile_of(uint64_t seed);

// A bound that is drawn, as a field of the profile.
struct BoundField {
  const char* name;
  uint64_t (*get)(const Profile& profile);
  void (*set)(Profile* profile, uint64_t value);
  uint64_t least, most;  // where it is drawn small
};
const std::vector<BoundField>& bound_fields();
bool is_bound(const std::string& name);
void draw_bounds(Profile* profile);
rsm::Limits limits_of(const Profile& profile);
// Sets one field by its name, as printed by describe_fields(); false: no such field.
bool set_field(Profile* profile, const std::string& name, const std::string& value);
// Every field as name=value.
std::vector<std::pair<std::string, std::string>> fields_of(const Profile& profile);

struct Report {
  bool ok = true;
  std::string failure;
  uint64_t trace_hash = 0;  // of everything that happened: equal for equal seeds
  uint64_t events = 0, ops_applied = 0, ops_unknown = 0, ops_not_applied = 0, queries = 0,
           pushes = 0;
  uint64_t leaders = 0, crashes = 0, torn = 0, partitions = 0, snapshots_installed = 0, resent = 0;
  std::map<std::string, uint64_t> hits;  // named events, see sim_main.cpp
  // After healing, as shares of what is allowed: until all knew a leader, until all had ended.
  double leader_share = 0, end_share = 0;
  uint64_t truncations = 0, reconnects = 0, transfers = 0, pauses = 0;
  uint64_t faults = 0;  // that have a number; those that are left out too
  // With a plugin: its commands, those it refused, states of replicas compared, restores tried.
  uint64_t plugin_ran = 0, plugin_refused = 0, plugin_states = 0, plugin_restores = 0;
};

class PluginUnderTest;
// With a plugin the clients' work is mostly for a service of its type (plugin_under_test.hpp).
Report run_seed(const Profile& profile, bool verbose, PluginUnderTest* plugin = nullptr);

}  // namespace raftcs::sim
