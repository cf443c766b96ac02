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
#include <string>
#include <thread>
#include <vector>

#include "raftcs.hpp"

namespace tools {

class Lookout {
 public:
  // Requires: the client outlives it.
  Lookout(raftcs::Client& client, std::vector<std::string> endpoints);
  ~Lookout();
  Lookout(const Lookout&) = delete;
  Lookout& operator=(const Lookout&) = delete;

  // Stops the monitor. Throws Failure(kUnavailable) with the reason if it has closed the client.
  void check_hope();

 private:
  void end();
  void run();
  bool wait(int64_t ms);
  // A sentence for each address that does not answer.
  std::vector<std::string> find_silent(int64_t each_ms);

  raftcs::Client& client_;
  const std::vector<std::string> endpoints_;
  std::mutex lock_;
  std::condition_variable changed_;
  bool ending_ = false;
  std::string unresolvable_reason_;
  std::thread thread_;
};

}  // namespace tools
