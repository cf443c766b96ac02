// files_scrubbing.cpp: see files_scrubbing.hpp.
#include "server/upkeep/files_scrubbing.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

constexpr uint64_t kSliceBytes = 1 << 20;
constexpr DurationNs kScrubLaterNs =
    kNsPerSecond;  // the state has just been merged, or cannot be read

}  // namespace

void FilesScrubbing::tick(Mono now) {
  if (!node_.can_take_part() || now < at_) return;
  if (todo_.empty()) {
    pass_begun_ = now;
    for (const auto& [service, sizes] : node_.state_files)
      if (sizes.bytes > 0) todo_.push_back(service);
    place_ = {};
  }
  while (!todo_.empty() && !aparts_.begins_at(todo_.back())) {  // nothing of it was named yet
    todo_.pop_back();
    place_ = {};
  }
  if (todo_.empty()) {
    at_ = pass_begun_ + node_.options.scrub_period_ns;
    return;
  }
  place_.service = todo_.back();
  place_.at = aparts_.begins_at(place_.service);
  place_.bytes = kSliceBytes;
  at_ = Mono::never();
  node_.out.snapshot.push_back(place_);
}

std::optional<ServiceNum> FilesScrubbing::scrubbed(const FilesScrubbed& done, Mono now) {
  const auto seconds =
      static_cast<double>(done.bytes) / static_cast<double>(node_.options.scrub_bytes_per_second);
  at_ = now + std::max(done.status.is_ok() ? kNsPerMs : kScrubLaterNs,
                       static_cast<DurationNs>(seconds * kNsPerSecond));
  place_ = done.next;
  const bool is_damaged = done.status.code() == RAFTCS_ERR_CORRUPT;
  if (is_damaged || done.is_over) {
    todo_.pop_back();
    place_ = {};
  }
  if (todo_.empty()) at_ = std::max(at_, pass_begun_ + node_.options.scrub_period_ns);
  if (!is_damaged) return std::nullopt;
  node_.log_line(RAFTCS_LOG_ERROR, "damage: scrubbing found: " + done.status.text() +
                                       "; the state files come from another member");
  return done.next.service;
}

}  // namespace raftcs::server
