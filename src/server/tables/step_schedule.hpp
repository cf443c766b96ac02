// step_schedule.hpp: which table services the event loop steps, so that idle ones cost it nothing.
//
//   asleep ──an event, or its alarm──▶ woken ──an iteration begins──▶ stepped ──idle──▶ asleep
//
// An event also takes a stepped service back to `woken`. So each event is followed by one whole
// iteration, even if it arrives in the middle of another. No I/O, clock or thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/check.hpp"
#include "base/strong_id.hpp"
#include "base/time.hpp"

namespace raftcs::server {

class StepSchedule {
 public:
  enum class State : uint8_t { woken, stepped };

  void wake(ServiceNum service) {
    if (awake_.insert_or_assign(service, State::woken).second) cancel_alarm(service);
  }
  void remove(ServiceNum service) {
    awake_.erase(service);
    cancel_alarm(service);
  }

  // `idle_until` gives the time of a service's next step, or nothing if it must stay awake.
  template <class IdleUntil>
  void begin_iteration(Mono now, const IdleUntil& idle_until) {
    while (next_alarm() <= now) wake(alarms_.begin()->second);
    for (auto at = awake_.begin(); at != awake_.end();) {
      const bool has_news = std::exchange(at->second, State::stepped) == State::woken;
      const Mono until = has_news ? now : idle_until(at->first).value_or(now);
      if (until <= now) {
        ++at;
        continue;
      }
      asleep_.emplace(at->first, until);
      alarms_.emplace(until, at->first);
      at = awake_.erase(at);
    }
    RCS_CHECK(alarms_.size() == asleep_.size());
  }

  const std::map<ServiceNum, State>& awake() const { return awake_; }
  size_t size() const { return awake_.size() + asleep_.size(); }
  Mono next_alarm() const { return alarms_.empty() ? Mono::never() : alarms_.begin()->first; }

 private:
  void cancel_alarm(ServiceNum service) {
    if (const auto sleeper = asleep_.extract(service)) alarms_.erase({sleeper.mapped(), service});
  }

  std::map<ServiceNum, State> awake_;
  std::map<ServiceNum, Mono> asleep_;
  std::set<std::pair<Mono, ServiceNum>> alarms_;  // the same, by time
};

}  // namespace raftcs::server
