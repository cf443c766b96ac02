// sim_main.cpp: runs seeds, sums up what they exercised, and replays one.
//
//   raftcs-sim --seeds N [--from S]     runs seeds S .. S+N-1, every 50th twice
//   raftcs-sim --list FILE              runs the seeds of a file
//   raftcs-sim --seed S [--verbose]     replays one
//   ... --set FIELD=VALUE               with another profile than the seed's
//   raftcs-sim --seed S --shrink [--out FILE]   looks for less that fails with the same sentence
//   raftcs-sim --replay FILE            replays what was found
//   ... --plugin FILE.so                the same with a user's plugin in it (--help tells more)
//
// Exits 1 on the first failure, with the command that replays it, and also when a campaign
// exercised too little: a test that cannot fail proves nothing.
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <span>

#include "sim/plugin_under_test.hpp"
#include "sim/sim_cluster.hpp"
#include "sim/sim_replay.hpp"
#include "sim/sim_shrink.hpp"

using namespace raftcs::sim;

namespace {

// What a campaign of 500 seeds or more must have met. Not asked for: "a session was asked for
// twice". A leader answers a repeated create from its table, so two of a proof are in the log only
// when leadership changed between them; Sessions.SE08_SameProofGivesTheSameSession has that. Nor a
// read that waits for its leader's first commit: a whole node takes none before that (unit_raft).
// Printed only, as some ranges go without: a log that was cut through two segments, a snapshot on
// its way that went on with another leader.
constexpr const char* kSometimes[] = {
    "BUSY was answered",
    "TOO_LARGE was answered",
    "TOO_LARGE was told",
    "NO_SPACE was told",
    "a calm was watched",
    "a change of members was done",
    "a client died silently",
    "a service got a higher version",
    "a client paused",
    "a client process died and resumed",
    "a client process died with answers that it had not taken",
    "a client process died some time after it had exported",
    "a client reached only all but the leader",
    "a client reached only one node",
    "a client reached only some nodes",
    "a client reached only the leader",
    "a client reached the leader through another node",
    "a clock jumped",
    "a cluster got a witness",
    "a command was evicted",
    "a configuration in force was checked",
    "a connection to another node ended",
    "a copy of a disk lost power before a sync",
    "a copy of a witness's position rotted",
    "a crash came between work and its report",
    "a disk stalled",
    "a disk was slow",
    "a disk was wiped",
    "a drain was done",
    "a duplicate got its reply",
    "a follower was lost for good",
    "a foreign frame came",
    "a founder lost its disk",
    "a frame was corrupted",
    "a further query worker ran",
    "a held frame was released",
    "a joint configuration was in force",
    "a leader began in a joint configuration",
    "a leader took its own vote away",
    "a leader was alone with a change of members",
    "a leader was lost for good",
    "a leader's view was checked",
    "a log was truncated",
    "a majority was counted again",
    "a majority was counted while the members changed",
    "a member got its vote after a snapshot",
    "a new holder took a session",
    "a new leader was cut off",
    "a node stopped when it was told",
    "a node that joined led",
    "a node with a failed disk was asked",
    "a plugin could not begin a snapshot",
    "a plugin failed in a hook",
    "a plugin failed in a restore",
    "a plugin failed in a snapshot",
    "a plugin failed in an apply",
    "a promise to bear a loss was held against the disks",
    "a push found no room",
    "a query named the index that it is to see",
    "a query saw what was before, within an age",
    "a query was answered by a member that does not lead",
    "a query was answered within an age",
    "a read was held against its round",
    "a read was held against two configurations",
    "a reply was too large",
    "a rotten disk was healed",
    "a rotten record was written anew",
    "a search for agreement went on",
    "a session expired",
    "a session expired and was renewed",
    "a session expired in another term than it was heard in",
    "a session held too many replies",
    "a session was closed",
    "a session was resumed twice",
    "a session was taken over",
    "a snapshot came in one chunk",
    "a snapshot came in several chunks",
    "a snapshot came over a log that had gone another way",
    "a snapshot of more than ten chunks was sent",
    "a snapshot on its way was replaced by another",
    "a snapshot was asked for",
    "a snapshot's configuration was checked",
    "a stale query saw what was before",
    "a stale query was answered",
    "a stale queue was flushed",
    "a start failed",
    "a state was restored",
    "tables were dropped for a snapshot",
    "memory was short during a snapshot",
    "a table call failed",
    "a table command crashed",
    "a table command exceeded the quota",
    "a table command hung",
    "a table command refused",
    "a table command threw",
    "a table command was answered",
    "a table end hook returned",
    "a table periodic task returned",
    "a periodic task returned after a rollback",
    "the schedule of an undeclared periodic task ended",
    "a table query crashed",
    "a table query hung",
    "a table query was answered",
    "a unique index refused a command",
    "an index of pending code became ready",
    "a watcher got a changed result",
    "a watcher was cut off",
    "a change feed delivered changes",
    "a change feed grew under a quota",
    "a position in a change feed was gone",
    "a table service got other code",
    "a deployment became active",
    "a member ran its copy of the active code",
    "a table service pushed",
    "a table service's code did not load",
    "a table start hook crashed",
    "a table timer hung",
    "a table timer threw",
    "a table worker did not start",
    "a torn write was cut at a start",
    "a transaction had read writes that were discarded",
    "a transaction was rejected",
    "a transaction's pushes found no room",
    "a command was ignored with its predecessor",
    "a transaction was ignored with its predecessor",
    "a keep-alive released replies",
    "a key was revoked",
    "a transfer was done",
    "a vote was held against its disk",
    "a vote was held against two logs",
    "a vote was late or lost",
    "a witness was lost for good",
    "a witness was told an entry",
    "a write failed",
    "a wrong proof was tried",
    "all nodes lost power",
    "an acknowledgement was held against its disk",
    "an answer of an older term came",
    "an application refused",
    "an entry was larger than a segment",
    "an entry was replaced",
    "an id came with another payload",
    "an operation was cancelled",
    "durability was checked",
    "durability was checked in a joint configuration",
    "evicted was answered",
    "healed without a node that heard nothing",
    "healed without a node that paused",
    "healed without a node that was cut off",
    "healed without a node that was down",
    "healed without a node that was not heard",
    "healed without a node whose state machine stood",
    "healed without a node with a slow disk",
    "misuse was answered",
    "no space for a write",
    "partition: a bridge",
    "partition: a ring",
    "partition: cut off",
    "partition: one after another",
    "partition: one way",
    "partition: two halves",
    "results were handed over in parts",
    "scrubbing found a rotten record",
    "storage stopped in a snapshot",
    "the only copies were lost",
    "the wait of a command behind slow timers was measured",
    "the wait of a command of another service was measured",
    "the wait of a query behind slow queries was measured",
    "the wait of a timer behind slow commands was measured",
    "the wait of a timer behind slow hooks was measured",
    "two disks were lost at once",
    "two partitions at once",
    "two snapshots of an index were compared",
};

// What it must also have met if its seeds mix in the features that have ranges of their own.
constexpr const char* kSometimesMixed[] = {
    "a copy was refused",
    "a disk that was put back got its entries again",
    "a majority ran on empty disks",
    "a direct read was not current",
    "a lease outlasted an election",
    "an engine began with a checkpoint",
    "the best member was drained and restarted",
};

// What a campaign of 40 seeds or more must have met instead, if all of them have engines.
constexpr const char* kSometimesWithEngines[] = {
    "a file of a checkpoint was corrupted",
    "a snapshot waited for state files",
    "an engine began with a checkpoint",
    "an engine compacted during a checkpoint",
    "an engine pushed",
    "an engine read a corrupt file",
    "an engine wrote a checkpoint of an earlier state",
    "an engine's timer ran",
    "commands of a service apart were refused",
    "state files came from another member",
    "state files were lost",
};

// Likewise, if all of them have leases.
constexpr const char* kSometimesWithLeases[] = {
    "a lease outlasted an election",
    "a lease ran in a joint configuration",
    "a lease ran with a witness",
    "a lease was ended",
    "a lease was shortened",
    "a new leader waited for a lease",
    "a read was answered during a lease",
    "a transfer was done",
    "the holder of a lease was suspended",
};

// Likewise, if all of them have direct reads.
constexpr const char* kSometimesWithReads[] = {
    "a barrier ended elsewhere",
    "a barrier ended on a leader",
    "a barrier timed out",
    "a command's time of day was checked",
    "a direct read found its instance closed",
    "a direct read saw the time of day",
    "a direct read waited for a command",
    "a direct read was not current",
    "a direct read was under a lease",
    "a direct read was within an age",
    "an engine's timer ran for a new time of day",
    "commands of a service apart were refused",
    "the result of a direct read was discarded",
};

struct Sum {
  Report total;
  uint64_t seeds = 0, engine_seeds = 0, lease_seeds = 0, read_seeds = 0, mixed_seeds = 0;
  std::map<uint32_t, uint64_t> sizes;  // nodes at the beginning -> seeds
  uint64_t late = 0, last = 0;         // seeds: the slowest to have a leader, to end
  void add(const Profile& p, const Report& r) {
    ++seeds;
    engine_seeds += p.engines ? 1 : 0;
    lease_seeds += p.leases ? 1 : 0;
    read_seeds += p.direct_reads ? 1 : 0;
    mixed_seeds += p.seed >= kFirstMixedSeed ? 1 : 0;
    ++sizes[p.nodes];
    total.events += r.events;
    total.ops_applied += r.ops_applied;
    total.ops_unknown += r.ops_unknown;
    total.ops_not_applied += r.ops_not_applied;
    total.queries += r.queries;
    total.pushes += r.pushes;
    total.leaders += r.leaders;
    total.crashes += r.crashes;
    total.torn += r.torn;
    total.partitions += r.partitions;
    total.pauses += r.pauses;
    total.transfers += r.transfers;
    total.snapshots_installed += r.snapshots_installed;
    total.resent += r.resent;
    for (const auto& [event, times] : r.hits) total.hits[event] += times;
    total.reconnects += r.reconnects;
    if (r.leader_share >= total.leader_share) total.leader_share = r.leader_share, late = p.seed;
    if (r.end_share >= total.end_share) total.end_share = r.end_share, last = p.seed;
    total.plugin_ran += r.plugin_ran;
    total.plugin_refused += r.plugin_refused;
    total.plugin_states += r.plugin_states;
    total.plugin_restores += r.plugin_restores;
  }
  void print() const {
    std::printf("%" PRIu64 " seeds: %" PRIu64 " events, %" PRIu64 " commands applied, %" PRIu64
                " unknown, %" PRIu64 " refused, %" PRIu64 " queries, %" PRIu64 " pushes\n",
                seeds, total.events, total.ops_applied, total.ops_unknown, total.ops_not_applied,
                total.queries, total.pushes);
    std::printf("  %" PRIu64 " leaders, %" PRIu64 " crashes (%" PRIu64 " in a write), %" PRIu64
                " partitions, %" PRIu64 " pauses, %" PRIu64 " transfers, %" PRIu64
                " snapshots from peers, %" PRIu64 " resent, %" PRIu64 " connections\n",
                total.leaders, total.crashes, total.torn, total.partitions, total.pauses,
                total.transfers, total.snapshots_installed, total.resent, total.reconnects);
    std::printf("  after healing: a leader within %.0f %% of its bound (seed %" PRIu64
                "), the end within %.0f %% (seed %" PRIu64 ")\n",
                100 * total.leader_share, late, 100 * total.end_share, last);
    for (const auto& [nodes, times] : sizes)
      std::printf("  %" PRIu64 " x %u nodes\n", times, nodes);
  }
  // Quorums of even numbers and of a large one: two even sizes and seven nodes.
  bool all_sizes() const { return sizes.contains(2) && sizes.contains(4) && sizes.contains(7); }
  // Of a plugin's run. Its author is told what was not exercised, and why that may be.
  bool enough_of(const PluginUnderTest& plugin) const {
    std::printf("  the plugin: %" PRIu64 " commands ran, %" PRIu64 " of them refused; %" PRIu64
                " states of replicas compared, %" PRIu64
                " snapshots restored\n"
                "  commands came from %s\n",
                total.plugin_ran, total.plugin_refused, total.plugin_states, total.plugin_restores,
                plugin.source());
    if (total.plugin_ran == 0 || total.plugin_states == 0) {
      std::printf("FAILED: nothing of the plugin was exercised\n");
      return false;
    }
    if (total.plugin_ran == total.plugin_refused)
      std::printf("note: every command was refused; give real ones with --commands\n");
    if (seeds >= 10 && !total.hits.contains("a state was restored"))
      std::printf("note: no replica was restored from a snapshot\n");
    return true;
  }
  bool has_met(std::span<const char* const> events) const {
    bool all = true;
    for (const char* event : events) {
      if (total.hits.contains(event)) continue;
      std::printf("never happened: %s\n", event);
      all = false;
    }
    return all;
  }
  bool enough() const {
    if (seeds < 40) return true;  // a replay or a look, no campaign
    for (const auto& [event, times] : total.hits)
      std::printf("  %" PRIu64 " x %s\n", times, event.c_str());
    if (read_seeds == seeds) return has_met(kSometimesWithReads);
    if (engine_seeds == seeds) return has_met(kSometimesWithEngines);
    if (lease_seeds == seeds) return has_met(kSometimesWithLeases);
    if (seeds < 50) return true;
    bool all = seeds < 500 || has_met(kSometimes);
    if (mixed_seeds >= 500) all = has_met(kSometimesMixed) && all;
    if (!all_sizes()) std::printf("not run: clusters of 2, of 4 and of 7 nodes\n");
    if (!all || !all_sizes()) return false;
    return total.ops_applied > seeds * 50 && total.leaders > seeds && total.crashes > seeds / 4 &&
           total.torn > seeds / 20 && total.partitions > seeds / 4 &&
           total.snapshots_installed > seeds / 10 && total.resent > 0 &&
           total.queries > seeds * 10 && total.pushes > seeds && total.transfers > seeds / 10 &&
           total.pauses > seeds / 10;
  }
};

uint64_t number(const char* text) { return std::strtoull(text, nullptr, 10); }

struct Arguments {
  uint64_t from = 1, count = 1;
  double seconds = 0;
  const char* list = nullptr;
  const char* out = nullptr;
  bool verbose = false, shrink = false, help = false;
  PluginOptions plugin;
  Sets sets;

  bool read(int argc, char** argv);
};

bool Arguments::read(int argc, char** argv) {
  for (int i = 1; i < argc; ++i) {
    auto is = [&](const char* name) { return std::strcmp(argv[i], name) == 0; };
    bool more = i + 1 < argc;
    if (is("--seed") && more)
      from = number(argv[++i]), count = 1;
    else if (is("--from") && more)
      from = number(argv[++i]);
    else if (is("--seeds") && more)
      count = number(argv[++i]);
    else if (is("--seconds") && more)
      seconds = std::strtod(argv[++i], nullptr);
    else if ((is("--list") || is("--replay")) && more)
      list = argv[++i];
    else if (is("--out") && more)
      out = argv[++i];
    else if (is("--verbose"))
      verbose = true;
    else if (is("--shrink"))
      shrink = true;
    else if (is("--help") || is("-h"))
      help = true;
    else if (is("--plugin") && more)
      plugin.path = argv[++i];
    else if (is("--type") && more)
      plugin.type = argv[++i];
    else if (is("--commands") && more)
      plugin.commands = argv[++i];
    else if (is("--queries") && more)
      plugin.queries = argv[++i];
    else if (is("--capability") && more && std::strchr(argv[i + 1], '=') != nullptr) {
      read_set(argv[++i], &plugin.capabilities);
    } else if (is("--set") && more && std::strchr(argv[i + 1], '=') != nullptr) {
      read_set(argv[++i], &sets);
    } else {
      return false;
    }
  }
  Profile any;
  std::string wrong;
  if (pin(sets, &any, &wrong)) return out == nullptr || shrink;
  std::fprintf(stderr, "no field, or not a number: %s; fields:\n", wrong.c_str());
  for (const auto& [field, v] : fields_of(any)) std::fprintf(stderr, "  %s\n", field.c_str());
  return false;
}

constexpr char kHelp[] =
    R"(raftcs-sim: whole clusters and their clients in one thread, in virtual time, under faults.

usage: raftcs-sim [--seed S | --from S --seeds N | --list FILE | --replay FILE] [options]
       raftcs-sim --plugin FILE.so [--seeds N] [--commands FILE] [options]

A seed decides everything: how many nodes and clients, delays, crashes, power cuts in the middle
of a write, partitions, pauses, full and failing disks, changes of members. Equal seeds give equal
runs; every 50th seed runs twice to prove it. The first failure ends the campaign and is printed
as a sentence, with the command that replays it.

Seeds
  --seeds N            run N seeds, from 1 or from --from S
  --seed S             run one seed
  --list FILE          one seed per line, followed by fields as for --set; # begins a comment
  --replay FILE        replay the output of --shrink, which is also a list
  --seconds MAX        stop after the seed in which this time has passed
  --set FIELD=VALUE    override the seed's profile; an unknown field lists them all
  --shrink             minimize a scenario while it fails with the same message
  --out FILE           where --shrink writes the scenario it ends with
  --verbose            trace events on stderr

Your own state machine
  --plugin FILE.so     loaded as a server loads it; a service of its type is hosted by all nodes,
                       and most of what clients ask is for it
  --type ID            which of the plugin's types (the workload's, or the first)
  --commands FILE      real commands, one per line in hexadecimal; some are mutated
  --queries FILE       real queries, in the same form
  --capability N=V     a capability of the clients' sessions; may be repeated
  Instead of a file the plugin may have a workload: see raftcs_sim.h. A plugin fails when two
  instances given the same log differ in replies, pushes, digest or snapshot; when an instance
  restored from a snapshot differs from the one that wrote it; when a query changes the state;
  when a command is lost or runs twice; when it crashes, hangs, or its own check says so.

Exit codes: 0 no failure, 1 a failure, or the campaign exercised too little, 2 usage.

  raftcs-sim --plugin ./libbank.so --seeds 200
  raftcs-sim --plugin ./libbank.so --seed 17 --shrink
)";

}  // namespace

int main(int argc, char** argv) {
  Arguments a;
  if (!a.read(argc, argv)) {
    std::fprintf(stderr,
                 "usage: raftcs-sim [--seed S | --from S --seeds N | --list FILE | --replay FILE] "
                 "[--seconds MAX] [--set FIELD=VALUE]... [--plugin FILE.so [--commands FILE]] "
                 "[--shrink [--out FILE]] [--verbose]\nraftcs-sim --help tells more\n");
    return 2;
  }
  if (a.help) return std::fputs(kHelp, stdout) < 0 ? 1 : 0;
  std::unique_ptr<PluginUnderTest> plugin;
  if (!a.plugin.path.empty()) {
    auto loaded = PluginUnderTest::load(a.plugin);
    if (!loaded) {
      std::fprintf(stderr, "raftcs-sim: %s\n", loaded.status().text().c_str());
      return 2;
    }
    plugin = std::move(*loaded);
  }
  Sum sum;
  auto begin = std::chrono::steady_clock::now();
  std::vector<Listed> seeds = a.list != nullptr ? seeds_of(a.list) : std::vector<Listed>();
  if (a.list != nullptr && seeds.empty()) {
    std::fprintf(stderr, "no seeds in %s\n", a.list);
    return 2;
  }
  for (uint64_t seed = a.from; a.list == nullptr && seed < a.from + a.count; ++seed)
    seeds.push_back({seed, {}});
  for (const auto& [seed, pinned] : seeds) {
    Profile profile = profile_of(seed);
    // Ids are misused by clients' libraries that are broken, which is not the plugin's concern.
    if (plugin != nullptr) profile.hostile = false;
    // Nor is what the ledger does.
    if (plugin != nullptr) profile.plugin_faults = profile.upgrades = profile.services = false;
    if (plugin != nullptr) profile.engines = profile.direct_reads = profile.time_of_day = false;
    if (plugin != nullptr) profile.tables = 0;
    // What the plugin is compared with has the usual limits.
    if (plugin != nullptr) profile.reply_bytes = profile.push_bytes = 0;
    if (std::string wrong; !pin(pinned, &profile, &wrong) || !pin(a.sets, &profile, &wrong)) {
      std::fprintf(stderr, "seed %" PRIu64 ": no field, or not a number: %s\n", seed,
                   wrong.c_str());
      return 2;
    }
    if (a.verbose) std::fprintf(stderr, "%s\n", profile.describe().c_str());
    const std::string more = plugin == nullptr ? "" : plugin->arguments();
    const std::string replay = command_of(profile) + more;
    if (plugin != nullptr) report_crashes_of(replay);
    auto run = [&](const Profile& p, bool tell) {
      if (plugin != nullptr) plugin->finding.clear();
      return run_seed(p, tell, plugin.get());
    };
    Report report = run(profile, a.verbose);
    if (report.ok && seed % 50 == 0) {
      Report again = run(profile, false);
      if (again.trace_hash != report.trace_hash) {
        report.ok = false;
        report.failure = "two runs of the same seed differ";
      }
    }
    sum.add(profile, report);
    if (!report.ok) {
      std::printf("FAILED %s\n  %s\n  replay: %s --verbose\n", profile.describe().c_str(),
                  report.failure.c_str(), replay.c_str());
      if (a.shrink) {
        Shrunk s = shrink(profile, [&](const Profile& p) { return run(p, false); });
        std::printf("  after %" PRIu64 " runs: %s\n  %s%s --verbose\n", s.runs, s.failure.c_str(),
                    command_of(s.profile).c_str(), more.c_str());
        if (a.out != nullptr && !write_scenario(a.out, s.profile, s.failure, more))
          std::fprintf(stderr, "raftcs-sim: cannot write %s\n", a.out);
      }
      return 1;
    }
    std::chrono::duration<double> spent = std::chrono::steady_clock::now() - begin;
    if (a.seconds > 0 && spent.count() > a.seconds) break;
  }
  sum.print();
  if (plugin != nullptr) return sum.enough_of(*plugin) ? 0 : 1;
  if (!sum.enough()) {
    std::printf("FAILED: the campaign exercised too little\n");
    return 1;
  }
  return 0;
}
