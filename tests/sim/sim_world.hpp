// sim_world.hpp: the simulated world: nodes, clients, links, and the queue of what will happen.
//
// One class, cut into topic files: sim_cluster.cpp (processes, the loop), sim_lanes.cpp,
// sim_net.cpp, sim_clients.cpp, sim_loads.cpp, sim_islands.cpp, sim_hostile.cpp, sim_faults.cpp,
// sim_partitions.cpp, sim_disk_faults.cpp, sim_upgrades.cpp, sim_healing.cpp, oracles*.cpp. Only
// for these, sim_plugin.cpp (the plugin of a user), and for scenarios that script the world
// themselves.
#pragma once

#include <array>
#include <cstdio>
#include <optional>

#include "base/crc32c.hpp"
#include "raftcs.h"
#include "sim/plugin_reference.hpp"
#include "sim/session_model.hpp"
#include "sim/sim_copies.hpp"
#include "sim/sim_node.hpp"
#include "sim/sim_priorities.hpp"
#include "sim/sim_reads.hpp"
#include "sim/sim_swapped_disks.hpp"
#include "sim/sim_tables.hpp"
#include "wire/client_messages.hpp"

namespace raftcs::sim {

constexpr uint32_t kHostileWho = 900'000;
constexpr uint64_t kForeignTerm = 1'000'000;
constexpr uint64_t kMuteTimeoutMs = 2'001;
constexpr uint64_t kConnectionsPerSecond = 100;
constexpr DurationNs kOperationBoundNs = 8 * kNsPerSecond;
constexpr DurationNs kSilentServerNs = 3'500 * kNsPerMs;  // an attempt, and the pause behind it

// More than half of each voter set, counted without the core's own arithmetic.
bool majority_of(const raft::Membership& members, const std::function<bool(NodeId)>& holds);
// The member has this disk as far as the configuration says.
bool names_disk(const raft::Membership& members, NodeId id, const Uuid& disk);
std::string address_of(uint64_t id);
std::string peer_address_of(uint64_t id);

struct OpRecord {
  LedgerOp op;
  LedgerLoad load;
  bool is_query = false;
  bool stale = false;  // a query of what the member that is asked has applied
  uint64_t max_age_ms = 0;  // of what a query sees; 0: linearizable, unless it has ...
  Index min_index = {};     // ... to see this only, which somebody was told
  Mono begun, ended = Mono::never();
  int32_t outcome = RAFTCS_OUTCOME_UNKNOWN;
  uint64_t position = 0;  // command: told position; query: told count
  uint64_t known = 0;     // the highest position that anybody was told before it began
  uint64_t own = 0;       // the same for its own session, in replies and pushes
  bool plugin = false;    // for the plugin under test, with these bytes
  Bytes payload;
  std::string spare;  // for the service of this name (sim_services.cpp)
  std::string said;   // by that one
  bool named = false;  // a command that runs once, however often it is submitted
  bool again = false;  // and was submitted before
  std::string table;     // for the table service of this name, with `payload`
  Index known_index;     // the highest index that a client was told before it began
  int64_t known_ms = 0;  // and the highest now_ms

  bool is_for_ledger() const { return !plugin && spare.empty() && table.empty(); }
};

struct WorkSession {
  client::SessionHandle handle = 0;
  uint32_t who = 0;
  uint32_t next = 0;
  uint32_t last = 0;                // operations it will have begun at the end
  std::map<uint64_t, size_t> open;  // op id -> record
  uint64_t pushes = 0;
  uint64_t last_push_position = 0;
  uint64_t own_position = 0;  // the highest of its replies and pushes
  Uuid id;  // of the cluster's session it has, or had last
  bool lost = false;
  bool closing = false;
  // of a client that retires: its token, and how far it was when it was written
  Bytes token;
  Uuid token_session;
  uint64_t token_pushes = 0, token_push_position = 0;
};

struct SimClient {
  std::unique_ptr<client::Engine> engine;
  std::vector<WorkSession> sessions;
  uint64_t life = 0;     // fences what was meant for an earlier process
  bool mute = false;     // dies without a word, and its sessions must expire
  bool zombie = false;   // lives on after another process has resumed its sessions
  bool retires = false;  // has written its tokens and asks nothing more; will die
  bool chokes = false;   // takes no answers
  std::vector<client::Event> untaken;
  bool frail = false;    // has a short session timeout, and may lose its session and renew it
  bool is_scripted = false;  // it reaches all nodes, and does nothing by itself
  bool awaits_loss = false;  // its script has caused the end of its session
  CurveKey key;
  int64_t second = 0;    // of virtual time, and the connections opened in it
  uint64_t opened = 0;
  SimClock clock;
  Mono paused_until;  // global; handles nothing before
  Mono timer_at = Mono::never();
  std::set<NodeId> beyond;  // nodes out of reach, until then (sim_islands.cpp)
  Mono stranded_until;
};

// A program without an engine that says what no client should (sim_hostile.cpp).
struct Hostile {
  net::ConnId conn = 0;  // 0: none
  NodeId node;
  uint64_t life = 0;  // of the node
  Uuid proof, id;
  wire::Channel channel = 0;
  uint64_t nonce = 0, era = 0, sent = 0;
  bool bound = false;
  std::map<uint64_t, std::string> replies;  // of this session, by request id
};

// An administrative operation that was asked for and must end where it was asked (L4, L6).
struct Asked {
  NodeId node;
  uint64_t life = 0;  // of the node: with its process the answer goes
  std::string verb;
  Mono at;
};

struct Link {  // a client connection
  uint32_t client = 0;
  NodeId node;
  uint64_t life = 0;
  net::ConnId conn = 0;
  bool alive = true;
  Mono last_to_server, last_to_client;  // FIFO: nothing arrives before what was sent earlier
};

extern const char* g_check;
extern int g_check_line;
void remember_check(const char* expression, const char* file, int line);

constexpr DurationNs kFirstMomentsNs = 12 * kNsPerSecond;  // sim_founding.cpp

class Cluster {
 public:
  virtual ~Cluster() = default;
  Cluster(const Profile& profile, bool verbose, PluginUnderTest* plugin = nullptr)
      : p_(profile),
        verbose_(verbose),
        plugin_(plugin),
        reference_(plugin == nullptr ? nullptr
                                     : std::make_unique<PluginReference>(*plugin, limits_of(p_))),
        rng_(profile.seed),
        faults_(profile.seed ^ 0xfau),
        net_(profile.seed ^ 0x4e7u),
        oracle_(profile.seed ^ 0x0aacu),
        loads_(profile.seed ^ 0x10adu),
        names_(profile.seed ^ 0x9a3e5u),
        islands_(profile.seed ^ 0x151au),
        leases_(profile.seed ^ 0x1ea5eu) {}
  Report run();

 protected:
  friend class SimTables;
  friend class SimPriorities;
  friend class SimReads;
  friend class SimCopies;
  friend class SwappedDisks;
  friend class SimWatches;
  friend class SimFeed;
  friend class SimChanges;
  friend class TablePressure;
  friend class ScriptedClients;
  friend class SharedClient;
  friend class AccessChanges;
  friend class Timekeeping;

  struct Item {
    Mono at;
    uint64_t seq;
    std::function<void()> what;
    bool operator<(const Item& o) const { return at != o.at ? at > o.at : seq > o.seq; }
  };

  void at(Mono when, std::function<void()> what) {
    queue_.push_back({std::max(when, now_), ++seq_, std::move(what)});
    std::push_heap(queue_.begin(), queue_.end());
  }
  void after(DurationNs d, std::function<void()> what) { at(now_ + d, std::move(what)); }
  bool has_exact_delays_ = false;
  DurationNs delay(DurationNs mean) {
    if (has_exact_delays_) return mean;
    return static_cast<DurationNs>(net_.below(static_cast<uint64_t>(mean) * 2)) + 10'000;
  }
  void trace(uint64_t a, uint64_t b = 0) {
    uint64_t words[3] = {static_cast<uint64_t>(now_.ns), a, b};
    hash_ = crc32c(static_cast<uint32_t>(hash_), words, sizeof words) | (hash_ << 32);
  }
  void hit(const char* event) { ++report_.hits[event]; }
  // Records that this seed would have failed without the excuse. README.md lists them.
  void excuse(const char* cause) { report_.hits[std::string("excused: ") + cause] = 1; }
  void note(const std::string& line) {
    if (verbose_)
      std::fprintf(stderr, "%10.3f ms  %s\n", static_cast<double>(now_.ns) / 1e6, line.c_str());
  }
  void fail(const std::string& why) {
    if (!report_.ok) return;
    report_.ok = false;
    report_.failure = why;
    note("FAILED: " + why);
  }

  // the loop
  void begin();
  bool step();  // one thing that happens; false: there is nothing left
  void finish();

  // nodes
  void make_nodes();
  void start(SimNode& n);
  void crash(SimNode& n, bool torn);
  void lose_power(SimNode& n);
  void connections_end(SimNode& n);
  void come_back(SimNode& n);
  void not_started(SimNode& n, const Status& status);
  void with_node(SimNode& n, uint64_t life, std::function<void()> what);
  void drive(SimNode& n);
  void storage_stopped(SimNode& n);
  void somebody_restarts(SimNode& n);
  void stop_process(SimNode& n);
  void run_lanes(SimNode& n);
  void run_log_lane(SimNode& n);
  void quiet_moment(SimNode& n, uint64_t life);
  bool apply_in_loop(SimNode& n, bool is_awaited);
  void run_apply_lane(SimNode& n);
  void run_apart(SimNode& n, ServiceNum service);
  void write_checkpoint(SimNode& n, const server::WriteCheckpoint& job);
  void run_beside(SimNode& n, ServiceNum service, server::ReadBeside&& read);
  void run_snapshot_lane(SimNode& n);
  struct Stall {
    double chance = 0;
    uint64_t least_ms = 0, most_ms = 0;
  };
  DurationNs lane_time(SimNode& n, DurationNs mean, const Stall& stall);
  void report(SimNode& n, Mono* told, std::function<void()> what);
  void log_lane_done(SimNode& n, const std::vector<server::LogDone>& done);
  void check_node(SimNode& n);
  void check_log(SimNode& n, const raft::NodeStatus& s);
  void check_commit(SimNode& n, const raft::NodeStatus& s);
  void check_snapshot(SimNode& n, const raft::NodeStatus& s);
  void check_membership(SimNode& n, const raft::NodeStatus& s);
  void check_may_lead(const SimNode& n, const raft::NodeStatus& s);
  void config_committed(const raft::Entry& entry, const raft::Membership& now);
  void check_durable();
  void check_committed_there(Index index, const std::map<NodeId, Left>& left);
  void check_believed(const SimNode& n, const std::map<NodeId, Left>& left);
  void check_vote_durable(const SimNode& n, Term term, NodeId to);
  void check_ack_durable(const SimNode& n, Index match);
  void check_leader(SimNode& n, const raft::NodeStatus& s);
  void check_first_of_term(SimNode& n);
  struct LogEnd {
    uint64_t term = 0;
    Index index;
    auto operator<=>(const LogEnd&) const = default;  // the later term, then the longer log
  };
  std::optional<LogEnd> log_end(const SimNode& n, const raft::NodeStatus& s) const;
  void check_vote(SimNode& n, const raft::NodeStatus& s);
  bool has_chosen(const raft::Membership& members, Term term, NodeId voter, NodeId whom) const;
  void check_elected(const SimNode& n, const raft::NodeStatus& s);
  void check_counted(const SimNode& n, const raft::NodeStatus& s, Index before);
  void check_match(SimNode& n, const raft::NodeStatus& s);
  void note_leadership(SimNode& n, const raft::NodeStatus& s);
  void end_leadership(SimNode& n);
  void check_pace(Index index, Term term);
  void check_applied(SimNode& n, const server::ApplyDone& done);
  void check_frame(SimNode& n, const Bytes& frame);
  void check_ack(SimNode& n, Term term, const raft::AppendResponse& ack);
  void note_round_sent(const SimNode& n, Term term, uint64_t round);
  struct Answer {
    bool stale = false;  // of an older term; else a refusal
    NodeId peer;
    Index rejected;
    Index match;  // as known before it came
  };
  std::optional<Answer> note_answers(SimNode& n, const Bytes& frame);
  void check_effect(const SimNode& n, const Answer& answer);
  Mono heard_from(const raft::Membership& members, NodeId leader, NodeId peer) const;
  void note_queries(net::ConnId conn, const Bytes& frame);
  bool has_confirmed(const SimNode& leader, Mono since) const;
  void check_answers(const SimNode& n, net::ConnId conn, const Bytes& frame);
  void check_silent(const SimNode& n, const Bytes& frame);
  void note_written(SimNode& n, const raft::NodeStatus& s);
  void note_cut(SimNode& n, Index from);
  void note_chunk(SimNode& n, const server::SnapshotDone& done);
  Bytes corrupt(const Bytes& frame);
  Bytes foreign(const Bytes& frame);
  bool held_back(NodeId from, NodeId to, const Bytes& frame);
  enum class Release : uint8_t { next_leader, receiver_leads, receiver_campaigns, later };
  void release_held(Release event, NodeId receiver);
  void release_late(size_t at);
  bool late_vote(NodeId from, NodeId to, const Bytes& frame);
  void hop(SimNode& n);
  void leave_alone_with_a_change(SimNode& n);
  // The number of the cut; 0: there is nobody to be cut off from.
  uint64_t isolate(NodeId id, bool one_way);
  void swizzle();
  void cut_off(NodeId id, uint64_t owner, bool one_way);
  DurationNs partition_length();
  void mend(uint64_t owner);
  void mend_all();
  void put_peer(NodeId from, NodeId to, const Bytes& frame, Mono when, bool late = false);
  void send_peer(SimNode& from, NodeId to, const Bytes& frame);
  void send_client(SimNode& from, net::ConnId conn, const Bytes& frame);
  Mono transmitted(NodeId from, NodeId to, size_t bytes);
  bool cut(NodeId a, NodeId b) const;
  SimNode& node(NodeId id) const { return *nodes_[id.value - 1]; }

  // clients
  void make_clients();
  Mono time_of(uint32_t c) const { return clients_[c].clock.local(now_); }
  void with_client(uint32_t c, uint64_t life, std::function<void()> what);
  void drive_client(uint32_t c);
  virtual client::SessionOptions options_of(const SimClient& client) const;
  void client_pauses(uint32_t c, DurationNs pause);
  void client_taken_over(uint32_t c);
  bool write_token(uint32_t c, WorkSession& s);
  bool write_tokens(uint32_t c);
  void resume_all(uint32_t c, const client::Engine& before);
  virtual void session_lost(uint32_t c, WorkSession& s, const client::Event& e);
  void open_session(uint32_t c, WorkSession& s);
  void client_dies(uint32_t c);
  void client_chokes(uint32_t c, DurationNs wait);
  void take_untaken(uint32_t c);
  void take_event(uint32_t c, const client::Event& event);
  void client_retires(uint32_t c, DurationNs wait);
  void replace_process(uint32_t c);
  bool is_as_exported(uint32_t c) const;
  void client_mute(uint32_t c);
  void close_session(uint32_t c, WorkSession& s);
  void end_op(uint32_t c, WorkSession& s, const client::Event& e);
  void ledger_replied(OpRecord* r, const client::Event& e);
  void check_query(const OpRecord& r, Index index);
  void draw_bounds(OpRecord* r);
  void draw_load(OpRecord* r);
  uint32_t some_size(uint64_t large);
  void schedule_islands();
  bool is_walled(uint32_t c, NodeId node) const;
  void strand(uint32_t c);
  const SimNode* oldest_leader() const;
  Mono sets_out(uint32_t c, NodeId node) const;
  uint64_t key_of(uint32_t c, client::LinkId link) const {
    return static_cast<uint64_t>(c) << 48 | (clients_[c].life & 0xffff) << 32 | link;
  }
  bool lives(uint64_t key) const {
    const SimClient& c = clients_[key >> 48];
    return c.engine != nullptr && (c.life & 0xffff) == (key >> 32 & 0xffff);
  }
  void submit_more(uint32_t c, WorkSession& s);
  void submit_again(uint32_t c, OpRecord r);
  void on_event(uint32_t c, const client::Event& e);
  void open_link(uint32_t c, client::LinkId link, const std::string& endpoint);
  void send_server(client::LinkId link, uint32_t c, const Bytes& frame);
  void kill_link(uint64_t key, DurationNs notice_after);
  void tell(const std::string& who, const wire::ServerMessage& m);
  void tell(const std::string& who, const wire::ClientMessage& m);

  // the plugin under test
  std::unique_ptr<LedgerTypes> make_types();
  std::vector<server::PluginFile> plugin_files() const;
  client::Engine::Call call_of(const WorkSession& s, const OpRecord& r);
  void for_plugin(OpRecord* r);
  void plugin_replied(const OpRecord& r, const client::Event& e);
  void check_plugin(SimNode& n, const server::ApplyDone& done);
  void check_plugin_end();
  bool applied_enough(const server::Info& info);

  // services beside the ledger
  void change_services();
  void refuse_later(ServiceNum service, DurationNs ends_in);
  void services_changed(const std::string& verb, const server::AdminResult& result);
  void for_spare(OpRecord* r);
  void spare_replied(OpRecord& r, const client::Event& e);
  void check_spares();

  // replicas of decoupled services
  void begin_replicas();
  void create_replicas();
  void with_replica_fault(double chance, const std::function<void()>& calls);
  DurationNs replica_hang(double chance);
  void corrupt_state_file();
  bool corrupt_one_of(SimNode& n, const std::vector<std::string>& paths);
  void read_state_files(SimNode& n);
  void continue_backup(SimNode& n, const std::string& begun);
  void probe_replicas(SimNode& n);
  bool probe_answered(const SimNode& n, net::ConnId conn, const Bytes& frame);
  bool replicas_healthy();
  std::string unhealthy_replica();
  std::string unequal_replica();

  // services with their own directory
  std::string engine_for(uint64_t number) const;
  void check_engines(const SimNode& n);
  void corrupt_checkpoint(SimNode& n);
  std::string engine_leftover(SimNode& n);
  std::string unsettled_engine();
  void settle_engines();

  // the leader lease
  void limit_clock_rates();
  void schedule_lease_step();
  void change_lease(SimNode& leader);
  void depose(SimNode& leader);
  void suspend(SimNode& n, DurationNs length_ns);
  void hurry_successor(SimNode& waiting);
  void note_lease(SimNode& n);
  void check_leases();

  // hostile
  void make_hostile();
  void hostile_turn();
  void hostile_goes(NodeId to);
  void hostile_says(const std::vector<wire::ClientMessage>& messages);
  void hostile_receives(net::ConnId conn, const Bytes& frame);
  void hostile_hears(const wire::ServerMessage& message);
  wire::ClientMessage hostile_request();

  // members
  void make_spares();
  void schedule_change();
  SimNode* leading_node();
  static std::string addresses_of(const SimNode& n);
  std::string a_change(const raft::Membership& members);
  void change_members();
  void change_ended(const server::AdminResult& result);
  void ask(SimNode& n, const char* verb, const std::string& args);
  void operation_ended(uint64_t token, const server::AdminResult& result);
  void check_operations();
  bool files_wait_for_a_slow_call() const;
  bool operations_done();
  void note_membership(SimNode& n);
  bool counts(SimNode& n);

  // a witness
  static LogEnd end_of(const Left& left);
  void check_told(const SimNode& n, Term term, const raft::SnapshotMeta& position);
  void check_confirmed(const SimNode& n, Term term, Index index);
  void check_leads_with_confirmed(const SimNode& n, const raft::NodeStatus& s);
  void check_promise(const SimNode& n);
  const SimNode* promising_leader() const;
  bool status_allows_a_loss() const;
  bool must_bear_a_loss();
  bool loses_in_the_end();
  void lose_another();
  bool loses_the_only_copies();
  bool rot_a_copy(SimNode& n);

  // faults and the end
  struct FaultKind {
    const char* name;
    bool Profile::*on;
    void (*action)(Cluster& world, SimNode& n);  // draws what else there is to draw
  };
  static const std::vector<FaultKind>& fault_kinds();
  void schedule_faults();
  void fault(uint64_t number);
  void planted_failure();
  SimNode& any_node();
  uint32_t any_client() { return static_cast<uint32_t>(faults_.below(p_.clients)); }
  void pause(SimNode& n);
  void told_to_stop(SimNode& n);
  void stopped(SimNode& n);
  void check_stopped(SimNode& n, uint64_t life, Mono by);
  void drain(SimNode& n);
  void jump_clock(SimNode& n, DurationNs by);
  void partition(SimNode& n);
  void disk_error(SimNode& n);
  void disk_full(SimNode& n);
  void disk_slow(SimNode& n);
  void spoil_start(SimNode& n);
  void cut_power_before_syncs(SimNode& n);
  void cut_power_of_a_copy(const SimNode& n);
  void plugin_fails(SimNode& n);
  bool plugin_failed(SimNode& n, const Status& status);
  void install(SimNode& n, uint32_t version);
  void roll_out();
  void upgrade_ended(const server::AdminResult& result);
  bool waits_for_plugin(SimNode& n, const Status& status);
  void no_snapshot(SimNode& n, const Status& status);
  void wipe(SimNode& n);
  void lose_disk(SimNode& n);
  void first_moments();
  void lose_a_founder(SimNode& early);
  void down_for(SimNode& n, uint64_t least_ms, uint64_t most_ms);
  bool is_known(const SimNode& n) const;
  bool may_lose(const SimNode& n, bool everything) const;
  void lose_files();
  bool cut_the_log(SimNode& n, const storage::ScrubTarget& written);
  std::string any_file(const SimNode& n);
  bool cut_a_file(SimNode& n);
  bool remove_a_file(SimNode& n);
  void opened_after_loss(SimNode& n, const Uuid& before, const raft::BootImage& image);
  void readmit(SimNode& n);
  void opened_cut(SimNode& n, const Uuid& before);
  bool flip_something(SimNode& n);
  void rot_under();
  bool flip_durable(SimNode& n);
  void opened_rotten(SimNode& n, const Uuid& before);
  void rot_line(SimNode& n, const std::string& line);
  bool anybody_rots() const;
  void check_disks_whole();
  void look_for_healed(SimNode& n);
  void check_line(SimNode& n, const std::string& line);
  bool incarnations_bound() const;
  bool all_whole();
  void heal();
  bool can_freeze() const;
  void freeze_some();
  void freeze(SimNode& n, Frozen how);
  bool anybody_frozen() const;
  void thaw();
  void ask_more(uint32_t least, uint32_t most);

  // what must come of it (oracles_liveness.cpp)
  void expect_an_end();
  DurationNs election_max() const;
  DurationNs leader_bound() const;
  DurationNs catching_up() const;
  DurationNs sending_snapshots() const;
  DurationNs paced_reading() const;
  struct Allowance {  // of time after healing
    const char* cause;
    DurationNs ns;
  };
  std::array<Allowance, 6> allowances() const;
  DurationNs end_bound() const;
  void check_terms();
  void look_for_leader();
  std::string whom_they_follow();
  std::string describe_nodes();
  std::string who_waits();
  static bool may_lead(const SimNode& n);
  void told_too_late();
  void phase_ended();
  bool clients_done() const;
  bool replicas_equal();
  SimNode* serving_leader();
  SimNode* known_leader();
  bool is_undisturbed();
  void apply_pressure();
  void share_a_client();                           // sim_shared_client.cpp
  void check_timekeeping(const std::string& service);  // sim_time.cpp
  void change_access(const std::string& service);  // sim_access.cpp
  void stay_calm();
  double touches_per_second(const SimNode& leader);
  bool keeps_log_for_absent() const { return p_.absent_bytes != 0 || p_.engines; }
  void note_needed_logs();
  const char* cause_of_long_log(SimNode& n, const raft::NodeStatus& s);
  void check_bounds();
  void check_replay();
  void check_program_order();
  void final_checks();
  bool agree(const std::vector<LedgerOp>& a, const std::vector<LedgerOp>& b) const;
  void check_order(const Ledger& ledger);

  Profile p_;
  bool verbose_;
  PluginUnderTest* plugin_;
  std::unique_ptr<PluginReference> reference_;
  Index enough_;  // with a plugin: replicas need not stand still, but have applied this much
  Prng rng_, faults_, net_, oracle_, loads_, names_, islands_, leases_;
  Mono leases_end_at_;  // no node has had a lease beyond this
  Mono now_{1'000'000'000};
  uint64_t seq_ = 0, hash_ = 0;
  std::vector<Item> queue_;  // a heap
  Report report_;
  bool faulty_ = true;
  bool healed_ = false;
  Mono heal_at_;   // when healing began, or a minority has thawed
  Mono awake_at_;  // since then nobody who counts pauses or stalls
  Mono leader_at_ = Mono::never();  // since then all have known one
  DurationNs catching_up_ns_ = 0;   // of those who were behind when it was healed
  DurationNs paced_reading_ns_ = 0;  // likewise
  Term settled_term_;               // and this was its term
  uint64_t stops_pending_ = 0;      // nodes that were still stopping when it was healed
  std::map<uint64_t, Asked> asked_;  // token -> what has no answer yet
  bool joint_leader_crashes_ = false;  // the next one
  uint64_t next_token_ = 1000;

  std::vector<std::unique_ptr<SimNode>> nodes_;
  std::set<std::array<uint64_t, 3>> cuts_;  // from, to, whose it is: a link may be cut twice
  uint64_t next_cut_ = 0, isolation_ = 0;
  Mono lull_until_;
  bool wiping_ = false;
  std::map<std::pair<uint64_t, uint64_t>, Mono> peer_fifo_;
  std::map<std::pair<NodeId, NodeId>, Mono> link_busy_until_;
  std::map<std::pair<NodeId, uint64_t>, std::string> probed_;  // by node and service
  Mono probe_at_;
  std::set<std::tuple<Uuid, uint64_t, std::string>> instance_paths_;  // disk, boot and path
  struct Late {
    NodeId from, to;
    Bytes frame;
    Release release = Release::next_leader;
    Mono due = Mono::never();
  };
  std::vector<Late> held_, stale_;
  size_t held_kind_ = 2;
  std::map<std::pair<Uuid, uint64_t>, uint64_t> votes_;  // (disk of the voter, term) -> for whom
  struct Chosen {
    uint64_t term, voter, whom;
    Uuid disk;  // of the voter
    auto operator<=>(const Chosen&) const = default;
  };
  std::set<Chosen> chosen_;
  std::map<std::pair<uint64_t, uint64_t>, LogEnd> asked_with_;  // (candidate, term): what it said
  struct Seen {
    uint64_t hash = 0;
    LogTime time;
    Mono born;  // when its leader appended it
  };
  std::map<std::pair<uint64_t, uint64_t>, Seen> entries_;      // (index, term)
  std::map<uint64_t, uint64_t> committed_;                     // index -> term
  std::map<uint64_t, Term> committed_in_;  // index -> term of who saw that first
  struct Confirmed {
    Term term, in;  // of the entry, and of the leader that told it
  };
  std::map<std::pair<Term, Index>, Term> told_positions_;  // by the leader of a term
  std::map<Index, Confirmed> confirmed_;         // by the witness
  bool lost_in_the_end_ = false, all_is_lost_ = false;
  std::map<Index, raft::Membership> configs_;  // committed
  std::map<Index, raft::Membership> counted_by_;   // committed up to here by one that was not
  std::map<Index, raft::SnapshotMeta> snapshots_;  // the first that was seen of each index
  std::map<uint64_t, uint64_t> leader_of_term_;
  std::map<uint64_t, uint64_t> hash_at_;  // index -> state hash
  SessionModel model_{limits_of(p_)};     // of what is committed
  std::vector<raft::Entry> log_;          // the same entries, for a replay at the end
  uint64_t peer_frames_ = 0;              // sent
  uint64_t relayed_frames_ = 0;           // that clients have sent through another node
  int losses_ = 0;                        // of files, or parts of them
  int live_rots_ = 0;                     // bytes that went bad under running nodes
  std::map<std::array<uint64_t, 3>, Mono> rounds_;  // leader, term, round -> first sent
  // Leader, peer and its disk: when the last round was sent that it has answered.
  std::map<std::tuple<NodeId, NodeId, Uuid>, Mono> heard_;
  std::map<std::array<uint64_t, 3>, Mono> queries_;  // connection, channel, correlation -> arrival

  std::vector<SimClient> clients_;
  std::map<uint64_t, Link> links_;  // client << 32 | link
  std::map<net::ConnId, uint64_t> link_of_conn_;
  std::set<net::ConnId> relayed_;  // their node passes everything on to the leader
  net::ConnId next_conn_ = 0;
  Hostile hostile_;
  std::vector<OpRecord> records_;
  uint64_t told_ = 0;  // the highest position that a client was told
  Index told_index_;   // the highest index
  uint64_t next_op_ = 0;
  std::set<std::pair<uint32_t, uint64_t>> named_again_;  // commands that were submitted twice
  std::set<Uuid> resumed_in_part_;  // sessions whose process has left out a command of its token
  SimTables tables_{*this};
  SimPriorities priorities_{*this};
  SimReads direct_reads_{*this};
  SimCopies copies_{*this};
  SwappedDisks disks_{*this};
};

}  // namespace raftcs::sim
