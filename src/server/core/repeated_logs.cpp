// repeated_logs.cpp: see repeated_logs.hpp.
#include "server/core/repeated_logs.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

constexpr DurationNs kRepeatPauseNs = 10 * kNsPerSecond;  // the first pause; later ones grow
constexpr int kRepeatPauseGrows = 6;
constexpr DurationNs kRepeatPauseMaxNs = 3'600 * kNsPerSecond;
constexpr DurationNs kForgottenNs = 600 * kNsPerSecond;  // an event is new after this much quiet
constexpr size_t kToldMax = 64;  // remote peers can cause any number of distinct keys

}  // namespace

std::string Repeats::tell(const std::string& what, const std::string& line, Mono now) {
  auto found = told_.find(what);
  if (found != told_.end() && now - found->second.last >= kForgottenNs) {
    told_.erase(found);
    found = told_.end();
  }
  if (found == told_.end()) {
    if (!has_room(now)) return {};
    told_[what] = {now, now, kRepeatPauseNs};
    return line;
  }
  Told& told = found->second;
  told.last = now;
  ++told.since;
  if (now - told.at < told.pause) return {};
  const std::string count = std::to_string(told.since);
  const std::string seconds = std::to_string((now - told.at) / kNsPerSecond);
  told = {now, now, std::min(kRepeatPauseGrows * told.pause, kRepeatPauseMaxNs)};
  return line + " (" + count + " times in " + seconds + " s)";
}

bool Repeats::has_room(Mono now) {
  if (told_.size() < kToldMax) return true;
  std::erase_if(told_, [&](const auto& each) { return now - each.second.last >= kRepeatPauseNs; });
  return told_.size() < kToldMax;
}

}  // namespace raftcs::server
