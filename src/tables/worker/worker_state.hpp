// worker_state.hpp: the lifecycle of one worker, as the event loop sees it.
//
//   stopped ──▶ changing ──▶ idle ◀──▶ busy ──crash or deadline──▶ stopped
//                 │  ▲                 │  ▲
//        no start ▼  │ after a delay   │  │ a client's call, which tries a start at once
//                failed ◀──no start────┘  │
//                   └─────────────────────┘
//
// Other code takes an idle or failed worker to `changing` too, and no code from there to `stopped`.
// A worker has one job at a time, and each job has one result. No I/O, clock or thread.
#pragma once

#include <memory>
#include <string>

#include "tables/worker/worker.hpp"

namespace raftcs::tables {

class WorkerState {
 public:
  enum class Phase : uint8_t { stopped, changing, idle, busy, failed };

  // Returns true if the caller must post a job without calls, which starts a worker of `wanted` in
  // the place of the present one. Null only stops that.
  bool change_to(const std::shared_ptr<Code>& wanted, Mono now);
  void begin_batch(Mono now);
  void job_done(const BatchResult& result, Mono now);

  Phase phase() const { return phase_; }
  bool is_starting(
      const std::shared_ptr<Code>& wanted) const {  // or is about to, for the first time
    return wanted != nullptr &&
           (wanted != code_ || (phase_ == Phase::changing && start_failure_.empty()));
  }
  Mono since() const { return since_; }  // when the phase began
  Mono retry_at() const { return phase_ == Phase::failed ? since_ + retry_ns_ : Mono::never(); }
  const std::string& start_failure() const { return start_failure_; }  // until a start succeeds

 private:
  void enter(Phase phase, Mono now);

  Phase phase_ = Phase::stopped;
  Mono since_;
  std::shared_ptr<Code> code_;
  DurationNs retry_ns_ = 0;
  std::string start_failure_;
};

}  // namespace raftcs::tables
