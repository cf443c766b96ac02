// command_window.hpp: how many commands the gateway has in flight to one table service.
//
// Up to release 0.6, a command that was sent runs even after its request has timed out. So the
// service gets only what it can finish soon, and the rest waits in the gateway, where it can still
// be refused.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace gateway {

class CommandWindow {
 public:
  explicit CommandWindow(std::chrono::nanoseconds wanted_latency)
      : wanted_latency_(wanted_latency) {}

  bool has_room() const { return in_flight_ < size_; }
  void sent() { ++in_flight_; }
  // Only a window that is in use grows, so a quiet hour does not admit a burst.
  void ended(std::chrono::nanoseconds latency) {
    if (latency > wanted_latency_)
      size_ = std::max<size_t>(size_ / 2, 1);
    else if (2 * in_flight_ >= size_)
      size_ = std::min(size_ + 1, kSizeMax);
    --in_flight_;
  }

 private:
  static constexpr size_t kSizeFirst = 4, kSizeMax = 1024;

  const std::chrono::nanoseconds wanted_latency_;
  size_t size_ = kSizeFirst, in_flight_ = 0;
};

}  // namespace gateway
