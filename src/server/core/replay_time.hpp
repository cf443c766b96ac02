// replay_time.hpp: estimates the replay time of a restart, and decides when it justifies saving the
// state.
//
// Entry and byte counts are poor predictors: one command may take a second, and each entry of a
// decoupled service waits for another process.
#pragma once

#include <algorithm>
#include <utility>

#include "base/time.hpp"

namespace raftcs::server {

constexpr int kWorkPerSave = 10;  // so a large state is not saved all the time

class ReplayTime {
 public:
  void add(DurationNs work_ns) { work_ns_ += work_ns; }
  bool is_above(DurationNs limit_ns) const {
    return work_ns_ > std::max(limit_ns, kWorkPerSave * save_ns_);
  }
  DurationNs take() { return std::exchange(work_ns_, 0); }  // call when a save begins
  void saved_in(DurationNs took_ns) { save_ns_ = took_ns; }

 private:
  DurationNs work_ns_ = 0;
  DurationNs save_ns_ = 0;  // the duration of the last save
};

}  // namespace raftcs::server
