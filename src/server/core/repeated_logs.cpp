// repeated_logs.cpp: see repeated_logs.hpp.
#include "server/core/repeated_logs.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

constexpr DurationNs kRepeatPauseNs = 10 * kNsPerSecond;  // the first pause; later ones grow
constexpr int kRepeatPauseGrows = 6;
constexpr DurationNs kRepeatPauseMaxNs = 3'600 * kNsPerSecond;
constexpr DurationNs kForgottenNs = 600 * kNsPerSecond;  // an event is new after this much quiet
constexpr size_t kLoggedKeysMax = 64;  // remote peers can cause any number of distinct keys

}  // namespace

std::string Repeats::tell(const std::string& what, const std::string& line, Mono now) {
  auto found = logged_.find(what);
  if (found != logged_.end() && now - found->second.last >= kForgottenNs) {
    logged_.erase(found);
    found = logged_.end();
  }
  if (found == logged_.end()) {
    if (!has_room(now)) return {};
    logged_[what] = {now, now, kRepeatPauseNs};
    return line;
  }
  Logged& logged = found->second;
  logged.last = now;
  ++logged.since;
  if (now - logged.at < logged.pause) return {};
  const std::string count = std::to_string(logged.since);
  const std::string seconds = std::to_string((now - logged.at) / kNsPerSecond);
  logged = {now, now, std::min(kRepeatPauseGrows * logged.pause, kRepeatPauseMaxNs)};
  return line + " (" + count + " times in " + seconds + " s)";
}

bool Repeats::has_room(Mono now) {
  if (logged_.size() < kLoggedKeysMax) return true;
  std::erase_if(logged_,
                [&](const auto& each) { return now - each.second.last >= kRepeatPauseNs; });
  return logged_.size() < kLoggedKeysMax;
}

}  // namespace raftcs::server
