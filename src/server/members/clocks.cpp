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
constexpr size_t kMajorityClocksMin = 3;
constexpr size_t kDigitsMax = 15;  // keeps differences from overflowing
constexpr Index kOwnTime{0}, kMajorityTime{1};

std::string apart_text(int64_t ms) {
  const int64_t s = (std::abs(ms) + 500) / 1000;
  return (s < 600 ? std::to_string(s) + " s" : std::to_string(s / 60) + " min") +
         (ms > 0 ? " ahead of" : " behind");
}

}  // namespace

void Clocks::leader_changed(Mono now) {
  clocks_.clear();
  look_at_ = node_.environment.wall_ms && node_.view.leader ? now + kClockLookNs : Mono::never();
  // In a rolling restart, a member may lead moments after its start.
  if (look_at_ != Mono::never() && node_.view.leader != node_.identity.node) look_at_ = now;
}

void Clocks::tick(Mono now) {
  look_at_ = node_.view.leader ? now + kClockLookNs : Mono::never();  // this node may have failed
  if (!node_.view.leader) return;
  if (node_.leads()) return compare();
  send_time(node_.view.leader, kOwnTime, node_.environment.wall_ms());
}

void Clocks::send_time(NodeId to, Index kind, int64_t wall_ms) {
  node_.send_contact(
      to, to,
      {node_.own.peer_address, wire::ContactReason::time_of_day, kind, std::to_string(wall_ms)});
}

void Clocks::told(NodeId from, const wire::PeerContact& contact) {
  int64_t wall_ms = 0;
  const char* end = contact.text.data() + contact.text.size();
  const auto [read, error] = std::from_chars(contact.text.data(), end, wall_ms);
  if (!node_.environment.wall_ms || contact.text.size() > kDigitsMax || error != std::errc() ||
      read != end || raft::find_member(node_.raft.membership(), from) == nullptr)
    return;
  if (contact.index == kMajorityTime && from == node_.view.leader)
    node_.edit(Owner<Clocks>()).majority_clock.set(wall_ms, node_.now);
  if (contact.index != kOwnTime || !node_.leads()) return;
  record(from, wall_ms);
  if (const std::optional<int64_t> majority_ms = node_.majority_clock.wall_ms(node_.now))
    send_time(from, kMajorityTime, *majority_ms);
}

void Clocks::record(NodeId id, int64_t wall_ms) {
  Clock& clock = clocks_[id];
  clock.epoch_ms = wall_ms - node_.now.ns / kNsPerMs;
  clock.is_fresh = true;
}

void Clocks::compare() {
  std::erase_if(clocks_, [&](const auto& each) {
    return each.first != node_.identity.node &&
           raft::find_member(node_.raft.membership(), each.first) == nullptr;
  });
  record(node_.identity.node, node_.environment.wall_ms());
  std::vector<int64_t> epochs_ms;
  for (const auto& [id, clock] : clocks_)
    if (clock.is_fresh) epochs_ms.push_back(clock.epoch_ms);
  std::ranges::sort(epochs_ms);
  // With an even count, use the value between the middle two that is closest to the leader's clock.
  const int64_t median_ms =
      std::clamp(clocks_[node_.identity.node].epoch_ms, epochs_ms[(epochs_ms.size() - 1) / 2],
                 epochs_ms[epochs_ms.size() / 2]);
  update_majority_clock(epochs_ms, median_ms);
  for (auto& [id, clock] : clocks_) {
    if (!std::exchange(clock.is_fresh, false)) continue;
    // Require two samples in a row, because a delayed frame carries an old time.
    const int64_t off_ms = clock.epoch_ms - median_ms;
    const bool is_far = std::abs(off_ms) >= kClockOffMs;
    const bool is_off = std::exchange(clock.was_far, is_far) && is_far;
    clock.off_ms = is_off ? off_ms : 0;
    if (is_off == clock.is_told) continue;
    clock.is_told = is_off;
    const std::string whose = "the clock of member " + to_string(id);
    if (is_off)
      node_.log_line(
          RAFTCS_LOG_WARNING,
          whose + " is " + apart_text(clock.off_ms) +
              " those of the others. While it leads, methods that read its clock get a wrong time, "
              "and timers for a time of day can run " +
              (clock.off_ms > 0 ? "early unless it has learned the majority's time" : "late") +
              ". Times in its log lines and backups are wrong too. Set it: timedatectl");
    else
      node_.log_line(RAFTCS_LOG_INFO, whose + " agrees with those of the others again");
  }
}

// Without agreement the last result stands, as when a wrong clock leads and the third one is down.
// Two of three that agree do replace it, or an error of the monotonic clock would last.
void Clocks::update_majority_clock(const std::vector<int64_t>& epochs_ms, int64_t median_ms) {
  const size_t members = node_.raft.membership().members.size();
  const auto agreeing = static_cast<size_t>(std::ranges::count_if(
      epochs_ms, [&](int64_t each_ms) { return std::abs(each_ms - median_ms) < kClockOffMs; }));
  if (2 * agreeing <= std::max(epochs_ms.size(), std::min(members, kMajorityClocksMin))) return;
  MajorityClock& clock = node_.edit(Owner<Clocks>()).majority_clock;
  if (members < kMajorityClocksMin)
    clock.forget();
  else
    clock.set(median_ms + node_.now.ns / kNsPerMs, node_.now);
}

int64_t Clocks::ahead_ms(NodeId id) const {
  const auto found = clocks_.find(id);
  return found == clocks_.end() ? 0 : found->second.off_ms;
}

}  // namespace raftcs::server
