// table_threads.hpp: the threads of this node's table services.
//
// Each service has three: one drives its command worker, one its query worker, and one watches its
// plugin file and loads new code. Embedded code runs on the first two (worker_driver.hpp).
//
// Threads: the one that runs the event loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "server/core/table_jobs.hpp"
#include "server/start/plugins.hpp"

namespace raftcs::server {

class TableThreads {
 public:
  struct Environment {
    const Options& options;
    sys::FileSystem& fs;
    Plugins& plugins;
    Plugins::Log log;
    std::function<void(TableDone&& done)> report;  // [their threads]
  };

  explicit TableThreads(Environment environment);
  ~TableThreads();

  void post(TableJob&& job);
  void sweep();  // joins the threads of dropped services that have finished
  void stop();

 private:
  class Service;

  const Environment environment_;
  std::map<ServiceNum, std::unique_ptr<Service>> services_;
  std::vector<std::unique_ptr<Service>> closing_;
};

}  // namespace raftcs::server
