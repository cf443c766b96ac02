// leaderless.cpp: see leaderless.hpp.
#include "server/members/leaderless.hpp"

#include <algorithm>
#include <string>

namespace raftcs::server {
namespace {

constexpr DurationNs kWarnAfterNs = 10 * kNsPerSecond;  // the delay doubles with each warning

}  // namespace

void Leaderless::tick(Mono now) {
  look_at_ = now + node_.options.election_timeout_ns / 2;
  if (node_.view.leader || node_.stopping || !standing_.takes_frames() || node_.self() == nullptr) {
    since_ = now;
    warn_after_ = kWarnAfterNs;
    if (!node_.has(Trouble::leaderless)) return;
    node_.set(Trouble::leaderless);
    return node_.update_health();
  }
  contacts_.look_elsewhere(now);
  for (const auto& [id, address] : contacts_.peers()) contacts_.greet(id, now);
  if (now - since_ >= std::max(warn_after_, kWarnAfterNs)) tell(now);
}

void Leaderless::tell(Mono now) {
  const DurationNs alone = now - since_;
  warn_after_ = 2 * alone;
  std::string silent;
  for (const auto& [id, address] : contacts_.peers()) {
    if (contacts_.is_heard(id, now)) continue;
    silent += (silent.empty() ? "; unreachable: " : ", ") + std::string("member ") + to_string(id) +
              " at " + address;
  }
  // Only a leader can confirm that this node has not lost its disk, and the last one left too
  // early.
  const bool unnamed = !node_.identity.joined && !eligibility_.may_vote() &&
                       !node_.has(Trouble::nameless) && !node_.raft.disk_is_named();
  const std::string text =
      "the cluster has had no leader for " + std::to_string(alone / kNsPerSecond) + " s" +
      (silent.empty() ? "; all members are reachable" : silent) +
      (unnamed ? "; this node does not vote, as no configuration names its disk yet: start the "
                 "members that are missing; if they are permanently lost: raftcs force-new-cluster"
               : "");
  node_.log_line(RAFTCS_LOG_WARNING, text);
  node_.set(Trouble::leaderless, {RAFTCS_ERR_NO_LEADER, text});
  node_.update_health();
}

}  // namespace raftcs::server
