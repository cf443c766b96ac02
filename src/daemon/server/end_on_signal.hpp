// end_on_signal.hpp: exits immediately on a signal during node startup.
//
// Startup can be slow: it waits for the cluster that it joins, and replays the log. Nothing needs a
// graceful shutdown yet, and the disk is left as after a crash, from which every start can recover.
#pragma once

#include <thread>

namespace tools {

class EndOnSignal {
 public:
  // `signals` is a signalfd for the stop signals. While this object exists, any of them makes the
  // process exit with code 0.
  explicit EndOnSignal(int signals);
  ~EndOnSignal();
  EndOnSignal(const EndOnSignal&) = delete;
  EndOnSignal& operator=(const EndOnSignal&) = delete;

 private:
  int end_[2] = {-1, -1};
  std::thread thread_;
};

}  // namespace tools
