// sweeper.hpp: a thread that expires a cache, because the host never calls an idle service.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <stop_token>
#include <system_error>
#include <thread>

namespace sql {

class Sweeper {
 public:
  using Clock = std::chrono::steady_clock;
  using Sweep = std::function<Clock::time_point()>;  // returns the time of the next one

  // Does nothing if the thread runs already. If it cannot start, the next call tries again.
  void start(const Sweep& sweep) {
    if (thread_.joinable()) return;
    try {
      thread_ = std::jthread([sweep](const std::stop_token& stop) {
        std::mutex mutex;
        std::condition_variable_any stopped;
        for (std::unique_lock lock(mutex); !stop.stop_requested();)
          stopped.wait_until(lock, stop, sweep(), [] { return false; });
      });
    } catch (const std::system_error&) {
      return;
    }
  }

 private:
  std::jthread thread_;
};

}  // namespace sql
