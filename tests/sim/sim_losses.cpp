// sim_losses.cpp: a disk loses the end of a file, whole files or everything, at any moment.
//
// What must hold (decisions 0010, 0036, 0047, 0053): as long as at most a minority has lost data at
// a time, no acknowledged entry is lost, and the cluster serves again. A loss is over when the
// member votes again with its current disk, and then another may follow. The simulator does not
// wait until all disks hold everything, so the other copies of an entry may be few and on members
// that are down.
//
// After a loss, the oracles treat the member as if it had no disk: it must not lead, and its
// earlier writes prove nothing. A member that reopens its directory with the same incarnation must
// have lost nothing, which opened_after_loss checks against a copy made before the loss.
//
// These cases are not simulated, because they wait for an operator: overlapping losses that affect
// more than a minority, and a loss while a majority needs members that have no entries, or whose
// incarnation is not recorded yet. These cannot prove that they have lost nothing.
#include <algorithm>

#include "raft/membership.hpp"
#include "sim/sim_world.hpp"
#include "storage/record.hpp"

namespace raftcs::sim {
namespace {

constexpr int kLossesMax = 4;
constexpr DurationNs kReadmitAgainNs = 2 * kNsPerSecond;

// The first leader's first entry records the incarnations of a majority.
bool was_founded(const SimNode& n) {
  if (n.up) return n.node->raft_status().durable > Index(1);
  const std::optional<Left> left = left_of(n);
  return left && (left->image.snapshot ||
                  (!left->image.entries.empty() && left->image.entries.back().index > Index(1)));
}

// Returns the last configuration in the node's log, committed or not.
raft::Membership membership_of(const SimNode& n) {
  if (n.up) return n.node->raft().membership();
  raft::Membership membership;
  const std::optional<Left> left = left_of(n);
  if (left && left->image.snapshot) membership = left->image.snapshot->membership;
  if (left)
    for (const raft::Entry& e : left->image.entries)
      if (e.type == raft::EntryType::config) membership = *raft::decode_membership(e.payload);
  return membership;
}

}  // namespace

// A bootstrapped member votes, unless the configuration that prevails records incarnations and this
// member's is not among them (seed 7005776).
bool Cluster::is_known(const SimNode& n) const {
  return was_founded(n) && std::all_of(nodes_.begin(), nodes_.end(), [&](const auto& each) {
           const raft::Membership membership = membership_of(*each);
           const raft::Member* member = raft::find_member(membership, n.id);
           return member == nullptr || !names_disks(membership) ||
                  member->incarnation == n.incarnation;
         });
}

bool Cluster::may_lose(const SimNode& n, bool everything) const {
  if (!n.up || n.broken || n.paused_until > now_ || n.dir->healing() != nullptr) return false;
  // A new cluster creates its services only when all members have reported.
  if (everything && !p_.readmits && !model_.has_service("ledger")) return false;
  if (p_.witness != 0) return status_allows_a_loss();
  const auto lost = std::count_if(nodes_.begin(), nodes_.end(),
                                  [](const auto& each) { return each->wiped || each->rots; });
  if (2 * (static_cast<size_t>(lost) + 1) >= nodes_.size()) return false;
  const auto empty = std::count_if(nodes_.begin(), nodes_.end(), [&](const auto& each) {
    return each.get() == &n || each->wiped || !is_known(*each);
  });
  // If half of the members are empty, no majority can prove that it lost nothing (seed 80370).
  return 2 * static_cast<size_t>(empty) < nodes_.size();
}

// Corrupts or removes files on one node after another, until the fault phase ends.
void Cluster::lose_files() {
  if (!faulty_ || !report_.ok || losses_ >= kLossesMax) return;
  // Few seeds corrupt a cluster with a witness, so half of them begin with the witness.
  const bool picks_witness = p_.witness != 0 && losses_ == 0 && p_.seed % 2 == 1;
  SimNode& n = *nodes_[picks_witness ? p_.witness - 1 : faults_.below(p_.nodes)];
  // A repaired member counts as a voter once the new configuration is written, but that
  // configuration can be lost until it is committed (seed 92000322).
  const bool waits = losses_ > 0 && n.up && !n.node->raft_status().membership_settled;
  if (waits || !may_lose(n, false)) {
    after(100 * kNsPerMs, [this] { lose_files(); });
    return;
  }
  const Index durable = n.node->raft_status().durable;
  const storage::ScrubTarget written =
      n.witness ? storage::ScrubTarget() : n.dir->segments().back();
  crash(n, false);
  n.had = left_of(n);
  const uint64_t kind = faults_.below(8);
  const bool lost = n.witness   ? rot_a_copy(n)
                    : kind == 0 ? flip_something(n)
                    : kind <= 3 ? cut_the_log(n, written)
                    : kind <= 5 ? cut_a_file(n)
                                : remove_a_file(n);
  after(static_cast<DurationNs>(faults_.between(500, 6'000)) * kNsPerMs, [this] { lose_files(); });
  if (!lost) return n.had.reset();
  ++losses_;
  n.lost_to = std::max(n.lost_to, durable);
  n.lost_at = now_;
  n.wiped = n.rotten = true;
  n.seen_term = Term();
}

// Truncates at any length, even an earlier length of the file, where the remainder looks complete.
bool Cluster::cut_the_log(SimNode& n, const storage::ScrubTarget& written) {
  const std::string path =
      storage::join_path(n.options.data_dir, storage::segment_name(written.segment));
  const uint64_t any = faults_.below(written.end);
  const uint64_t size = faults_.chance(0.5) ? any : any / kSimSectorBytes * kSimSectorBytes;
  n.is_cut = n.disk.cut(path, size);
  note("node " + to_string(n.id) + " loses the end of " + path + " from " + std::to_string(size) +
       " on, and had written up to " + std::to_string(written.end));
  if (n.is_cut) hit("a log file lost its end");
  return n.is_cut;
}

std::string Cluster::any_file(const SimNode& n) {
  std::vector<std::string> paths;
  for (const std::string& path : n.disk.files())
    if (path.find("/damaged/") == std::string::npos) paths.push_back(path);
  return paths.empty() ? std::string() : paths[faults_.below(paths.size())];
}

bool Cluster::cut_a_file(SimNode& n) {
  const std::string path = any_file(n);
  if (path.empty()) return false;
  const uint64_t size = faults_.below(n.disk.contents(path)->size() + 1);
  if (!n.disk.cut(path, size)) return false;
  hit("some file lost its end");
  note("node " + to_string(n.id) + " loses the end of " + path + " from " + std::to_string(size));
  return true;
}

bool Cluster::remove_a_file(SimNode& n) {
  const std::string path = any_file(n);
  if (path.empty() || !n.disk.lose(path)) return false;
  hit("a whole file was lost");
  note("node " + to_string(n.id) + " loses " + path);
  return true;
}

// The rest of a truncated log is readable and would allow a vote, so the incarnation must change.
void Cluster::opened_cut(SimNode& n, const Uuid& before) {
  if (n.is_cut && n.incarnation == before)
    fail("node " + to_string(n.id) + " takes a log that has lost its end for whole");
  n.is_cut = false;
}

// Requires: the node has started. If it kept its incarnation, it must have all its earlier data.
void Cluster::opened_after_loss(SimNode& n, const Uuid& before, const raft::BootImage& image) {
  const std::optional<Left> had = std::exchange(n.had, std::nullopt);
  if (!had || n.incarnation != before) return;
  const Left now{n.incarnation, image};
  const raft::HardState& vote = had->image.hard_state;
  const bool voted = image.hard_state.term > vote.term ||
                     (image.hard_state.term == vote.term && image.hard_state.vote == vote.vote);
  const raft::SnapshotMeta* covered = had->image.snapshot ? &*had->image.snapshot : nullptr;
  // A snapshot can be ahead of a slow log. Only what the node knew to be durable was promised.
  const bool has_covered = covered == nullptr || now.holds(covered->index, covered->term.value) ||
                           (covered->index > n.lost_to && now.last_index() >= n.lost_to);
  const bool all =
      voted && has_covered &&
      std::all_of(had->image.entries.begin(), had->image.entries.end(),
                  [&](const raft::Entry& e) { return now.holds(e.index, e.term.value); });
  if (!all) return fail("node " + to_string(n.id) + " takes what its disk has left for whole");
  hit("what a disk lost was not needed");
  n.wiped = n.rotten = false;
}

// --- everything ---------------------------------------------------------------------------------

void Cluster::wipe(SimNode& n) {
  if (!faulty_ || !report_.ok) return;
  if (!may_lose(n, true)) {
    after(100 * kNsPerMs, [this, &n] { wipe(n); });
    return;
  }
  hit("a disk was wiped");
  lose_disk(n);
  if (p_.witness != 0 && p_.nodes == 5 && faults_.chance(0.8)) lose_another();
  if (n.rotten) readmit(n);
}

void Cluster::lose_disk(SimNode& n) {
  note("node " + to_string(n.id) + " loses its disk");
  n.lost_to = std::max(n.lost_to, n.node->raft_status().durable);
  n.lost_at = now_;
  crash(n, false);
  n.disk.wipe();
  n.wiped = true;
  n.rotten = p_.readmits;
  n.seen_term = Term();
}

// Acts as an operator who repeats `raftcs member replace ID ID` until it succeeds.
void Cluster::readmit(SimNode& n) {
  after(kReadmitAgainNs, [this, &n] {
    if (!report_.ok) return;
    if (!n.wiped) {
      wiping_ = false;  // another may follow
      return;
    }
    const std::string id = to_string(n.id);
    SimNode* lead = leading_node();
    if (n.up && lead != nullptr && lead->paused_until <= now_) {
      // A witness is removed before its replacement is added, and a request may stop in between.
      const bool is_there = raft::find_member(lead->node->raft().membership(), n.id) != nullptr;
      ask(*lead, "member_change",
          "{\"changes\":[{\"do\":" +
              (is_there ? "\"replace\",\"id\":" + id + ",\"with\":" + id + "}"
                        : "\"add\",\"id\":" + id + addresses_of(n)) +
              "],\"wait\":true,\"timeout_ms\":3000}");
    }
    readmit(n);
  });
}

}  // namespace raftcs::sim
