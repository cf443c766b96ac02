// unreachable_members.cpp: see unreachable_members.hpp.
#include "server/members/unreachable_members.hpp"

#include <algorithm>

#include "raft/membership.hpp"
#include "raft/quorum.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kLookNs = 250 * kNsPerMs;
constexpr int kLostElectionTimeouts = 2;  // a slow disk can cause a single timeout

std::string seconds_text(DurationNs ns) {
  const int64_t tenths = ns / (kNsPerSecond / 10);
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
}

}  // namespace

void UnreachableMembers::began(Mono now) {
  leads_since_ = now;
  look_at_ = now + kLookNs;
  lost_.clear();
}

// A leader that steps down for lack of a quorum has not logged the missing members yet.
void UnreachableMembers::lost(Mono now) {
  // Raft counts from a member's last acknowledgement, and other frames may have followed that.
  const Mono as_of = node_.view.leader ? now : now + node_.options.election_timeout_ns / 2;
  if (node_.can_take_part() && !node_.stopping && voters_to_spare(as_of) < 0) {
    std::string missing;
    for (const raft::Member& m : node_.raft.membership().members)
      if (silent_ns(m.id, as_of) > 0) missing += (missing.empty() ? "" : ", ") + to_string(m.id);
    node_.log_line(
        RAFTCS_LOG_WARNING,
        "this node stepped down as leader: it cannot reach a majority. Missing: " + missing);
  }
  leads_since_ = look_at_ = Mono::never();
  lost_.clear();
}

DurationNs UnreachableMembers::silent_ns(NodeId id, Mono now) const {
  if (leads_since_ == Mono::never() || id == node_.identity.node) return 0;
  const DurationNs silent = now - std::max(leads_since_, contacts_.heard_at(id));
  return silent < node_.options.election_timeout_ns ? 0 : silent;
}

int UnreachableMembers::voters_to_spare(Mono now) const {
  const raft::VoterSets sets = raft::voter_sets(node_.raft.membership());
  auto spare_of = [&](const std::vector<NodeId>& voters) {
    const auto up = std::count_if(voters.begin(), voters.end(),
                                  [&](NodeId id) { return silent_ns(id, now) == 0; });
    return static_cast<int>(up) - static_cast<int>(voters.size() / 2 + 1);
  };
  int spare = spare_of(sets.incoming);
  const bool has_witness = raft::find_witness(node_.raft.membership()) != nullptr;
  if (has_witness && node_.leads() && !node_.raft.status().minority_may_fail)
    spare = std::min(spare, 0);  // new entries may have only one copy
  return sets.joint ? std::min(spare, spare_of(sets.outgoing)) : spare;
}

std::string UnreachableMembers::spare_text(Mono now) const {
  const int spare = voters_to_spare(now);
  if (spare < 0) return "a majority of the voters is missing: nothing can be committed";
  if (spare == 0) return "one more voter lost, and nothing can be committed";
  return std::to_string(spare) + " more may be lost";
}

void UnreachableMembers::tick(Mono now) {
  look_at_ = node_.stopping ? Mono::never() : now + kLookNs;  // others may be stopping too
  if (node_.stopping) return;
  const raft::Membership& membership = node_.raft.membership();
  std::erase_if(lost_, [&](const auto& each) {
    return raft::find_member(membership, each.first) == nullptr;
  });
  for (const raft::Member& m : membership.members) {
    const DurationNs silent = silent_ns(m.id, now);
    const auto told = lost_.find(m.id);
    if (told == lost_.end() &&
        silent >= kLostElectionTimeouts * node_.options.election_timeout_ns) {
      lost_[m.id] = Mono{now.ns - silent};
      node_.log_line(RAFTCS_LOG_WARNING, "member " + to_string(m.id) +
                                             " is lost: unreachable for " + seconds_text(silent) +
                                             "; " + spare_text(now));
    } else if (told != lost_.end() && silent == 0) {
      const DurationNs away = now - told->second;
      lost_.erase(told);
      node_.log_line(RAFTCS_LOG_INFO, "member " + to_string(m.id) + " is back after " +
                                          seconds_text(away) + "; " + spare_text(now));
    }
  }
}

}  // namespace raftcs::server
