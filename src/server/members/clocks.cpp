// clocks.cpp: see clocks.hpp.
#include "server/members/clocks.hpp"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kClockLookNs = 5 * kNsPerSecond;
constexpr size_t kDigitsMax = 15;      // keeps differences from overflowing
constexpr int64_t kClockOffMs = 2000;  // more than the delay of a frame

std::string apart_text(int64_t ms) {
  const int64_t s = (std::abs(ms) + 500) / 1000;
  return (s < 600 ? std::to_string(s) + " s" : std::to_string(s / 60) + " min") +
         (ms > 0 ? " ahead of" : " behind");
}

}  // namespace

void Clocks::leader_changed(Mono now) {
  clocks_.clear();
  look_at_ = node_.environment.wall_ms && node_.view.leader ? now + kClockLookNs : Mono::never();
}

void Clocks::tick(Mono now) {
  look_at_ = node_.view.leader ? now + kClockLookNs : Mono::never();  // this node may have failed
  if (!node_.view.leader) return;
  if (node_.leads()) return compare();
  node_.send_contact(node_.view.leader, node_.view.leader,
                     {node_.own.peer_address, wire::ContactReason::time_of_day, Index(),
                      std::to_string(node_.environment.wall_ms())});
}

void Clocks::told(NodeId from, const wire::PeerContact& contact) {
  int64_t wall_ms = 0;
  const char* end = contact.text.data() + contact.text.size();
  const auto [read, error] = std::from_chars(contact.text.data(), end, wall_ms);
  if (!node_.leads() || !node_.environment.wall_ms || contact.text.size() > kDigitsMax ||
      error != std::errc() || read != end ||
      raft::find_member(node_.raft.membership(), from) == nullptr)
    return;
  Clock& clock = clocks_[from];
  clock.ahead_ms = wall_ms - node_.environment.wall_ms();
  clock.is_fresh = true;
}

void Clocks::compare() {
  std::erase_if(clocks_, [&](const auto& each) {
    return each.first != node_.identity.node &&
           raft::find_member(node_.raft.membership(), each.first) == nullptr;
  });
  clocks_[node_.identity.node].is_fresh = true;
  std::vector<int64_t> ahead;
  for (const auto& [id, clock] : clocks_)
    if (clock.is_fresh) ahead.push_back(clock.ahead_ms);
  std::sort(ahead.begin(), ahead.end());
  // With an even count, use the value between the middle two that is closest to the leader's clock.
  int64_t middle = ahead[ahead.size() / 2];
  if (ahead.size() % 2 == 0) middle = std::clamp<int64_t>(0, ahead[ahead.size() / 2 - 1], middle);
  for (auto& [id, clock] : clocks_) {
    if (!std::exchange(clock.is_fresh, false)) continue;
    // Require two samples in a row, because a delayed frame carries an old time.
    const int64_t off_ms = clock.ahead_ms - middle;
    const bool is_far = std::abs(off_ms) >= kClockOffMs;
    const bool is_off = std::exchange(clock.was_far, is_far) && is_far;
    clock.off_ms = is_off ? off_ms : 0;
    if (is_off == clock.is_told) continue;
    clock.is_told = is_off;
    const std::string whose = "the clock of member " + to_string(id);
    if (is_off)
      node_.log_line(RAFTCS_LOG_WARNING,
                     whose + " is " + apart_text(clock.off_ms) +
                         " those of the others. Commands are unaffected, but times in its log "
                         "lines and backups are wrong until it is set: timedatectl");
    else
      node_.log_line(RAFTCS_LOG_INFO, whose + " agrees with those of the others again");
  }
}

int64_t Clocks::ahead_ms(NodeId id) const {
  const auto found = clocks_.find(id);
  return found == clocks_.end() ? 0 : found->second.off_ms;
}

}  // namespace raftcs::server
