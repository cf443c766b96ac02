// files_scrubbing.cpp: see files_scrubbing.hpp.
#include "server/scrubbing/files_scrubbing.hpp"

#include <algorithm>
#include <utility>

#include "server/core/state_files.hpp"

namespace raftcs::server {
namespace {

constexpr uint64_t kSliceBytes = 1 << 20;
constexpr DurationNs kScrubLaterNs = kNsPerSecond;  // delay after a merge or a read error

}  // namespace

Mono FilesScrubbing::next() const {
  if (!node_.can_take_part() || rechecks_ > 0 || at_ == Mono::never()) return Mono::never();
  return corrupt_.empty() ? at_ : std::min(at_, recheck_at_);
}

void FilesScrubbing::recheck(Mono now) {
  recheck_at_ = now + kScrubLaterNs;
  for (auto it = corrupt_.begin(); it != corrupt_.end();) {
    FilesScrub place = (it++)->second;
    place.id = replicas_.latest_id(place.service);
    place.bytes = 1;
    if (place.id.index != 0) {
      ++rechecks_;
      node_.out.snapshot.push_back(place);
    } else {
      repaired(place.service);  // the service was dropped
    }
  }
}

void FilesScrubbing::repaired(ServiceNum service) {
  corrupt_.erase(service);
  findings_.files_repaired(service);
}

// A layer with a corrupt trailer looks unfinished, so its checkpoint is simply not found. That also
// happens for a moment when a checkpoint is replaced, but not twice for the current one.
bool FilesScrubbing::is_missing(const FilesScrubbed& done) {
  const FilesScrub before = std::exchange(not_found_, {});
  const FilesScrub& slice = done.next;
  if (done.status.code() != RAFTCS_ERR_NOT_FOUND || node_.is_restoring() ||
      !replicas_.staying().contains(slice.service))
    return false;
  not_found_ = slice;
  if (before.service != slice.service || before.id != slice.id) return false;
  const Index at(slice.id.index);
  const auto current = replicas_.checkpoint_covering(slice.service, at);
  return current && current->at == at && references_files(current->base);
}

void FilesScrubbing::tick(Mono now) {
  if (now < next()) return;
  if (!corrupt_.empty() && now >= recheck_at_) return recheck(now);
  if (todo_.empty()) {
    pass_begun_ = now;
    for (const auto& [service, sizes] : node_.state_files)
      if (sizes.bytes > 0) todo_.push_back(service);
    place_ = {};
  }
  while (!todo_.empty() && !replicas_.begins_at(todo_.back())) {  // it has no checkpoint yet
    todo_.pop_back();
    place_ = {};
  }
  if (todo_.empty()) {
    at_ = pass_begun_ + node_.options.scrub_period_ns;
    return;
  }
  place_.service = todo_.back();
  place_.id = replicas_.latest_id(place_.service);
  place_.bytes = kSliceBytes;
  at_ = Mono::never();
  node_.out.snapshot.push_back(place_);
}

std::optional<ServiceNum> FilesScrubbing::scrubbed(const FilesScrubbed& done, Mono now) {
  if (rechecks_ > 0) {
    --rechecks_;
    recheck_at_ = now + kScrubLaterNs;
    if (done.status.is_ok()) repaired(done.next.service);
    return std::nullopt;
  }
  const auto seconds =
      static_cast<double>(done.bytes) / static_cast<double>(node_.options.scrub_bytes_per_second);
  at_ = now + std::max(done.status.is_ok() ? kNsPerMs : kScrubLaterNs,
                       static_cast<DurationNs>(seconds * kNsPerSecond));
  place_ = done.next;
  const bool is_damaged = is_missing(done) || done.status.code() == RAFTCS_ERR_CORRUPT;
  if (is_damaged || done.is_over) {
    todo_.pop_back();
    place_ = {};
  }
  if (todo_.empty()) at_ = std::max(at_, pass_begun_ + node_.options.scrub_period_ns);
  // Without other members, no repair clears what a backup has reported.
  if (done.is_over && node_.is_alone()) replicas_.set_corruption(done.next.service, Status::ok());
  if (!is_damaged) return std::nullopt;
  corrupt_[done.next.service] = done.next;
  findings_.files_corrupt(done.next.service, done.status.text());
  return done.next.service;
}

}  // namespace raftcs::server
