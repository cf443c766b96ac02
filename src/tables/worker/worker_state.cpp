// worker_state.cpp: see worker_state.hpp.
#include "tables/worker/worker_state.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/mutant.hpp"

namespace raftcs::tables {
namespace {

constexpr DurationNs kStartRetryFirstNs = 500 * kNsPerMs, kStartRetryMaxNs = 8 * kNsPerSecond;

}  // namespace

void WorkerState::enter(Phase phase, Mono now) {
  phase_ = phase;
  since_ = now;
  RCS_CHECK(phase == Phase::changing || (code_ == nullptr) == (phase == Phase::stopped));
}

bool WorkerState::change_to(const std::shared_ptr<Code>& wanted, Mono now) {
  if (phase_ == Phase::changing || phase_ == Phase::busy) return false;
  if (wanted == code_ && now < retry_at()) return false;
  if (wanted != code_) {
    code_ = wanted;
    retry_ns_ = 0;
    start_failure_.clear();
  }
  enter(Phase::changing, now);
  return true;
}

void WorkerState::begin_batch(Mono now) {
  RCS_CHECK(phase_ == Phase::idle || phase_ == Phase::failed);
  enter(Phase::busy, now);
}

void WorkerState::job_done(const BatchResult& result, Mono now) {
  RCS_CHECK(phase_ == Phase::changing || phase_ == Phase::busy);
  if (result.loss == BatchResult::Loss::no_start && code_ != nullptr) {
    retry_ns_ = std::clamp(2 * retry_ns_, kStartRetryFirstNs, kStartRetryMaxNs);
    if (RCS_MUTANT("T12")) retry_ns_ = 3600 * kNsPerSecond;
    start_failure_ = result.reason;
    enter(Phase::failed, now);
    return;
  }
  retry_ns_ = 0;
  start_failure_.clear();
  if (result.loss != BatchResult::Loss::none) code_ = nullptr;
  enter(code_ == nullptr ? Phase::stopped : Phase::idle, now);
}

}  // namespace raftcs::tables
