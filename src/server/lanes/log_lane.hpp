// log_lane.hpp: the lane that writes the log, without its thread.
//
// Each lane is a serial worker over storage or the state machine. A real node gives each a thread
// (server.cpp); the simulator calls them in virtual time. A lane never touches another lane's data.
#pragma once

#include <functional>
#include <vector>

#include "server/core/bounds.hpp"
#include "server/core/jobs.hpp"

namespace raftcs::server {

// Group commit: consecutive appends become one write and one sync.
class LogLane {
 public:
  explicit LogLane(storage::DataDir& dir, const LaneBounds& bounds = {})
      : dir_(dir), bounds_(bounds) {}
  // Without one it looks for free space after each job, else now and then.
  void set_clock(std::function<Mono()> clock) { clock_ = std::move(clock); }
  // Runs the jobs in order. On an error the rest is not run: with NO_SPACE the jobs that did
  // not run stay in *jobs for another try; any other error is final for the node (D7).
  std::vector<LogDone> run(std::vector<LogJob>* jobs);
  // Only those that read, which run() does first.
  std::vector<LogDone> run_reads(std::vector<LogJob>* jobs);

 private:
  static void drop_replaced(std::vector<LogJob>* jobs);
  bool compact_ahead(std::vector<LogJob>* jobs, size_t from, Status* status);
  Status write_hard_state(std::vector<LogJob>* jobs, size_t from);
  Status leave_segment(uint64_t segment);
  Status space();
  storage::DataDir& dir_;
  const LaneBounds bounds_;
  std::function<Mono()> clock_;
  Status space_;
  Mono look_at_;  // for free space
};

}  // namespace raftcs::server
