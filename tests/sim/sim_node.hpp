// sim_node.hpp: one simulated machine: disk, process, clock, lanes.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "sim/sim_cluster.hpp"
#include "support/node_process.hpp"

namespace raftcs::sim {

using test::SeededRandom;

// A process's view of time: its own start and rate.
struct SimClock {
  int64_t offset_ns = 0;
  double rate = 1.0;
  Mono suspended_at{};             // global; the last system suspend
  DurationNs suspended_ns = 0;     // its length
  DurationNs suspended_before_ns = 0;  // of the earlier ones

  Mono with_suspends(Mono global) const {
    return Mono{offset_ns + static_cast<int64_t>(static_cast<double>(global.ns) * rate)};
  }
  Mono local(Mono global) const {
    const DurationNs last_ns = std::clamp<DurationNs>(global - suspended_at, 0, suspended_ns);
    return with_suspends(global + -(suspended_before_ns + last_ns));
  }
  Mono global(Mono local_time) const {
    if (local_time == Mono::never()) return local_time;
    const Mono at{static_cast<int64_t>(static_cast<double>(local_time.ns - offset_ns) / rate) + 1 +
                  suspended_before_ns};
    return at > suspended_at ? at + suspended_ns : at;
  }
  // Requires: the last suspend is over.
  void suspend(Mono global, DurationNs length_ns) {
    suspended_before_ns += std::exchange(suspended_ns, length_ns);
    suspended_at = global;
  }
};

// What keeps a node from the others' work while a majority has healed (sim_healing.cpp).
enum class Frozen : uint8_t { no, down, paused, slow_disk, cut, unheard, deaf, stands };

struct Left {  // of a disk, if the power went now
  Uuid disk;
  raft::BootImage image;
  Index last_index() const {
    if (!image.entries.empty()) return image.entries.back().index;
    return image.snapshot ? image.snapshot->index : Index();
  }
  bool holds(Index index, uint64_t term) const {
    if (image.snapshot && image.snapshot->index >= index) return true;
    return std::any_of(image.entries.begin(), image.entries.end(), [&](const raft::Entry& e) {
      return e.index == index && e.term.value == term;
    });
  }
};

struct SimNode : test::NodeProcess {
  NodeId id;
  SimClock clock;
  Mono clock_changed_at;       // global; it jumped, or got another rate
  int64_t wall_offset_ms = 0;  // its time of day, less `clock`

  // The process; gone while crashed.
  bool up = false;
  Uuid incarnation;   // of the directory when it was opened last
  bool witness = false;
  uint64_t life = 0;  // fences what belonged to an earlier process
  Mono started_at;    // global
  Mono paused_until;  // global; handles nothing before; never: keeps all until it thaws
  std::vector<std::function<void()>> kept;
  bool log_busy = false, apply_busy = false, snapshot_busy = false;
  Mono log_told, apply_told, snapshot_told;  // when the last result of the lane arrives
  size_t unreported_applies = 0;
  size_t unreported = 0;                     // results that are on their way to the process
  Mono stalled_until;                        // a lane stands still
  std::set<Mono> ticks;           // global, of those that are scheduled
  bool halting_disk = false;      // a power cut was armed: the next failing write is the crash

  bool broken = false;        // a write failed: it must be silent until it is restarted
  bool lacks_plugin = false;  // it stands, and somebody brings the newer file
  bool in_doubt = false;      // its state machine failed in the middle of something
  Mono no_snapshot_until;     // global; its state machine failed in one
  Mono log_needed_at;         // global; a peer last lacked entries that its snapshot covers
  Mono disk_retry_until;      // global; a snapshot did not fit on the disk
  bool wiped = false;         // out of the cluster for good
  Mono lost_at;               // global; its last data loss, or a later reply from before that
  Index lost_to;              // its disk held entries up to here when it was lost or damaged
  Term put_back_in;           // the leader of this term may forget what the node stores
  std::set<NodeId> links_to_copy;  // of this process (sim_copies.hpp)
  bool rotten = false;        // its data was damaged: as wiped, until it is a voter again
  bool is_cut = false;        // its log file has lost its end, and it was not opened since
  std::optional<Left> had;    // before it lost a part, and was not opened since
  bool rots = false;          // its disk is damaged, and it runs or will begin anew
  std::string rot_path;       // what is damaged
  bool restart_only = false;  // the next end is one of the process, not of the machine
  int failed_starts = 0;      // since it was up
  bool stopping = false;      // it was told to
  bool spoiled = false;       // its start was made to fail
  uint64_t slowness = 1;      // of its disk
  Mono slow_until;            // global; then the last write that it was slow for ends
  Frozen frozen = Frozen::no;

  // What was seen of it.
  Term seen_term;  // over restarts: leading, or in a frame that left
  Index seen_commit;
  Index seen_snapshot;  // of this process
  Index seen_durable;   // of this process
  Index seen_config;    // the configuration in force when it was looked at last
  Index seen_applied;  // by the apply lane of this process
  Index told_applied;  // to its event loop
  Term asked_term;     // it asked for votes in this term
  Term voted_term;     // its vote when it was looked at last
  NodeId voted_for;
  Uuid voted_disk;
  Term led_term;       // it led this term when it was looked at last
  bool promised = false;  // that a minority may fail, when it was looked at last as leader
  std::set<std::pair<ServiceNum, Index>> unused_fetches;  // checkpoints from other members
  Index led_last;      // and its log ended here (S4)
  Index led_config;    // and its configuration was this one
  std::map<NodeId, Index> led_match;  // and it counted this of its peers (LR-04)
  std::map<NodeId, Index> just_acked;  // by its peers, since it was looked at last
  struct LedWith {
    raft::Membership members;
    Mono until = Mono::never();  // global
  };
  std::vector<LedWith> led_with;  // its configurations as a leader, over restarts
  std::map<Index, Term> log_terms;  // of this process
  std::set<Index> configs;               // those of them that are configurations
  std::map<Index, uint64_t> segment_of;  // the durable ones
  struct Receiving {                     // a snapshot from a peer
    raft::SnapshotMeta meta;
    NodeId from;
    uint64_t life = 0;
    uint32_t chunks = 0;
  } receiving;
  bool from_snapshot = false;  // it came, and the member has had no vote since
};

std::optional<Left> left_of(const SimNode& n);

}  // namespace raftcs::sim
