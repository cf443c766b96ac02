// watch.cpp: see watch.hpp.
#include "client/watch.hpp"

#include <algorithm>

#include "base/mutant.hpp"

namespace raftcs::client {
namespace {

constexpr auto kWatchWaitNs = static_cast<DurationNs>(wire::kWatchWaitMaxMs) * kNsPerMs;
constexpr DurationNs kWatchPauseNs = kNsPerSecond;  // so that a loop over errors does not spin
// A member that a majority has not confirmed for this long must ask again, so it cannot lag far.
constexpr uint64_t kWatchAgeMaxMs = 3000;

}  // namespace

// The wait spans queries, so that a program with short timeouts also learns that it is cut off.
// The time between them is no fault of the cluster.
Mono Watch::begin(Mono deadline, Mono now) {
  deadline_ = deadline;
  if (answer_ == Answer::unasked) {
    answer_ = Answer::awaited;
    due_at_ = digest_ == wire::kNoWatchResult ? paused_until_ : now + kWatchWaitNs;
  }
  if (answer_ == Answer::awaited) due_at_ = std::max(due_at_, now);
  return std::min(deadline,
                  std::max(due_at_ + patience_ns_, now + std::min(patience_ns_, kWatchPauseNs)));
}

Mono Watch::confirmed(Mono now) {
  answer_ = Answer::awaited;
  due_at_ = now + kWatchWaitNs;
  return begin(deadline_, now);
}

void Watch::delivered(const wire::QueryResponse& response) {
  answer_ = Answer::unasked;
  digest_ = response.digest;
  index_ = response.index;
}

void Watch::refused(Mono now) {
  answer_ = Answer::unasked;
  forget_result();
  paused_until_ = now + kWatchPauseNs;
}

bool Watch::is_cut_off(Mono now) {
  if (now > due_at_) answer_ = Answer::missed;
  if (now < due_at_ + patience_ns_) return false;
  answer_ = Answer::unasked;
  forget_result();
  return true;
}

// The first result has the consistency that the caller has asked for.
void Watch::complete(wire::Query* query, uint32_t session, const Uuid& cluster, Mono now) {
  if (cluster != cluster_) index_ = {};
  cluster_ = cluster;
  query->watch = {
      .id = uint64_t{session} << 32 | (number_ & UINT32_MAX),
      .digest = digest_,
      .wait_ms = static_cast<uint64_t>(std::max<DurationNs>(due_at_ - now, 0) / kNsPerMs),
      .repeats = repeats_};
  if (!index_) return;
  query->min_index = RCS_MUTANT("T24") ? Index(1) : index_;
  query->max_age_ms = kWatchAgeMaxMs;
}

}  // namespace raftcs::client
