// await_cluster.cpp: see await_cluster.hpp.
#include "cli/await_cluster.hpp"

#include <chrono>
#include <cstdio>
#include <thread>

#include "cli/process/interrupt.hpp"
#include "tools/common/api.hpp"
#include "tools/common/payload.hpp"

namespace tools {

void await_cluster(const std::function<void()>& start, double limit_s) {
  constexpr std::chrono::milliseconds kPause(500);
  const int64_t end_ms = limit_s > 0 ? mono_ms() + static_cast<int64_t>(limit_s * 1000) : INT64_MAX;
  exit_on_interrupts();
  for (bool is_first = true;; is_first = false) {
    try {
      return start();
    } catch (const Denied&) {
      throw;
    } catch (const HandshakeRefused&) {
      throw;
    } catch (const Failure& failure) {
      const bool may_pass = failure.exit_code() == kUnavailable || failure.exit_code() == kUnknown;
      if (!may_pass || mono_ms() >= end_ms) throw;
      if (is_first)
        std::fprintf(stderr, "raftcs: waiting for the cluster: %s\n",
                     escape_controls(failure.what()).c_str());
    }
    std::this_thread::sleep_for(kPause);
  }
}

}  // namespace tools
