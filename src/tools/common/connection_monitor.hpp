// connection_monitor.hpp: reports unreachable servers while a command waits for the cluster.
//
// Timeouts are long to allow for elections, but a mistyped address should show quickly. After a
// second each address is probed, and those that do not respond are reported once on stderr. If no
// host name resolves, the client is closed, which cancels its waits.
//
// Threads: the constructor starts one.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "raftcs.hpp"
#include "tools/common/no_answer.hpp"

namespace tools {

class ConnectionMonitor {
 public:
  // Requires: the client outlives the monitor.
  ConnectionMonitor(raftcs::Client& client, std::vector<std::string> endpoints);
  ~ConnectionMonitor();
  ConnectionMonitor(const ConnectionMonitor&) = delete;
  ConnectionMonitor& operator=(const ConnectionMonitor&) = delete;

  // Stops the monitor. Throws Failure(kUnavailable) if it has closed the client.
  void throw_if_unresolvable();

 private:
  void stop();
  // Returns false as soon as the monitor is stopped.
  bool sleep_unless_stopped(int64_t duration_ms);
  bool is_stopped();

  // These run on the monitor's thread.
  void monitor();
  bool close_if_unresolvable();
  void warn_of_unreachable();
  // Returns the endpoints that do not answer, or none if the cluster is merely distant.
  std::vector<NoAnswer> probe_endpoints(int64_t timeout_ms);

  raftcs::Client& client_;
  const std::vector<std::string> endpoints_;
  std::mutex mutex_;
  std::condition_variable stopped_;
  bool is_stopped_ = false;
  std::optional<std::string> why_closed_;  // read only after the thread has ended
  std::thread thread_;
};

}  // namespace tools
