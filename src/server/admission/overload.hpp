// overload.hpp: finds the services whose calls keep failing for lack of time.
//
// Refusals alone are no sign of that, because they also pace a batch job that completes.
//
// A value. Threads: none.
#pragma once

#include <algorithm>
#include <map>
#include <vector>

#include "base/strong_id.hpp"
#include "base/time.hpp"

namespace raftcs::server {

class Overload {
 public:
  void call_was_late(ServiceNum service, Mono now) {
    spells_.try_emplace(service, Spell{.first = now}).first->second.last = now;
    review_at_ = std::min(review_at_, now + kNsPerSecond);
  }

  // Returns the services whose overload lasts.
  std::vector<ServiceNum> review(Mono now) {
    std::erase_if(spells_, [now](const auto& each) { return now - each.second.last >= kQuietNs; });
    std::vector<ServiceNum> lasting;
    for (const auto& [service, spell] : spells_)
      if (spell.last - spell.first >= kLastingNs) lasting.push_back(service);
    review_at_ = spells_.empty() ? Mono::never() : now + kNsPerSecond;
    return lasting;
  }
  Mono next() const { return review_at_; }

 private:
  static constexpr DurationNs kLastingNs = 10 * kNsPerSecond, kQuietNs = 5 * kNsPerSecond;

  struct Spell {
    Mono first{}, last{};
  };
  std::map<ServiceNum, Spell> spells_;
  Mono review_at_ = Mono::never();
};

}  // namespace raftcs::server
