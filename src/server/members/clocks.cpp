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
constexpr DurationNs kAwaitMajorityNs = 2 * kClockLookNs;  // the first reports may be lost
constexpr size_t kMajorityClocksMin = 3;
constexpr size_t kDigitsMax = 15;  // keeps differences from overflowing
constexpr Index kOwnTime{0}, kMajorityTime{1};

std::string clock_offset_text(int64_t ms) {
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
  if (node_.environment.wall_ms && node_.leads() && lacks_majority_time())
    node_.edit(Owner<Clocks>()).majority_clock.await(now + kAwaitMajorityNs);
}

bool Clocks::lacks_majority_time() const {
  return members() >= kMajorityClocksMin && !node_.majority_clock.wall_ms(node_.now);
}

void Clocks::tick(Mono now) {
  look_at_ = node_.view.leader ? now + kClockLookNs : Mono::never();  // this node may have failed
  if (!node_.view.leader) return;
  if (node_.leads()) return compare();
  send_majority_time(node_.view.leader);
  send_time(node_.view.leader, kOwnTime, node_.environment.wall_ms());
}

void Clocks::send_time(NodeId to, Index kind, int64_t wall_ms) {
  node_.send_contact(
      to, to,
      {node_.own.peer_address, wire::ContactReason::time_of_day, kind, std::to_string(wall_ms)});
}

void Clocks::send_majority_time(NodeId to) {
  if (const std::optional<int64_t> majority_ms = node_.majority_clock.wall_ms(node_.now))
    send_time(to, kMajorityTime, *majority_ms);
}

void Clocks::told(NodeId from, const wire::PeerContact& contact) {
  int64_t wall_ms = 0;
  const char* end = contact.text.data() + contact.text.size();
  const auto [read, error] = std::from_chars(contact.text.data(), end, wall_ms);
  if (!node_.environment.wall_ms || contact.text.size() > kDigitsMax || error != std::errc() ||
      read != end)
    return;
  MajorityClock& majority = node_.edit(Owner<Clocks>()).majority_clock;
  // A new member has no configuration yet that lists its leader.
  if (contact.index == kMajorityTime && from == node_.view.leader) majority.set(wall_ms, node_.now);
  if (!node_.leads() || raft::find_member(node_.raft.membership(), from) == nullptr) return;
  if (contact.index == kMajorityTime && lacks_majority_time()) majority.set(wall_ms, node_.now);
  if (contact.index != kOwnTime) return;
  record(from, wall_ms);
  if (lacks_majority_time()) update_majority_clock(members());  // more reports may be on their way
  send_majority_time(from);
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
  const int64_t median_ms = update_majority_clock(std::min(members(), kMajorityClocksMin));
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
          whose + " is " + clock_offset_text(clock.off_ms) +
              " those of the others. While it leads, methods that read its clock get a wrong time, "
              "and timers for a time of day can run " +
              (clock.off_ms > 0 ? "early unless it has learned the majority's time" : "late") +
              ". Times in its log lines and backups are wrong too. Set it: timedatectl" +
              (node_.majority_clock.wall_ms(node_.now) || id == node_.identity.node
                   ? ""
                   : ". No majority of the clocks agrees, so this leader's clock may be the wrong "
                     "one instead"));
    else
      node_.log_line(RAFTCS_LOG_INFO, whose + " agrees with those of the others again");
  }
}

// Returns the median of the clocks, in the unit of Clock::epoch_ms. It becomes the majority's time
// if most clocks agree with it, of at least `clocks_min`.
//
// Without agreement the last result stands, as when a wrong clock leads and the third one is down.
// Two of three that agree do replace it, or an error of the monotonic clock would last.
int64_t Clocks::update_majority_clock(size_t clocks_min) {
  MajorityClock& majority = node_.edit(Owner<Clocks>()).majority_clock;
  const int64_t own_ms = node_.environment.wall_ms(), mono_ms = node_.now.ns / kNsPerMs;
  record(node_.identity.node, own_ms);
  std::vector<int64_t> epochs_ms;
  for (const auto& [id, clock] : clocks_)
    if (clock.is_fresh) epochs_ms.push_back(clock.epoch_ms);
  std::ranges::sort(epochs_ms);
  // With an even count, the last majority decides between the middle two, or else the leader.
  const int64_t median_ms =
      std::clamp(majority.wall_ms(node_.now).value_or(own_ms) - mono_ms,
                 epochs_ms[(epochs_ms.size() - 1) / 2], epochs_ms[epochs_ms.size() / 2]);
  const auto agreeing = static_cast<size_t>(std::ranges::count_if(
      epochs_ms, [&](int64_t each_ms) { return std::abs(each_ms - median_ms) < kClockOffMs; }));
  if (2 * agreeing <= std::max(epochs_ms.size(), clocks_min)) return median_ms;
  if (members() < kMajorityClocksMin)
    majority.forget();
  else
    majority.set(median_ms + mono_ms, node_.now);
  return median_ms;
}

int64_t Clocks::ahead_ms(NodeId id) const {
  const auto found = clocks_.find(id);
  return found == clocks_.end() ? 0 : found->second.off_ms;
}

}  // namespace raftcs::server
