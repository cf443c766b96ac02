// table_threads.hpp: the threads of this node's table services.
//
// Each service has one for each of its workers, and one that watches its plugin file and loads new
// code. Embedded code runs on the former (worker_driver.hpp). A thread that cannot start is a fault
// of its service, and is tried again.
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
    std::function<void(TableDone&& done)> report;        // [their threads]
    std::function<void(TableDone&& done)> report_later;  // for the next event-loop iteration
    std::function<std::vector<PluginFile>()> list_new_plugins;
  };

  explicit TableThreads(Environment environment);
  ~TableThreads();

  void post(TableJob&& job);
  void sweep();  // joins the finished threads of dropped services, and retries failed starts
  void stop();

 private:
  class Service;
  void start_loaders();

  const Environment environment_;
  std::map<ServiceNum, std::unique_ptr<Service>> services_;
  std::vector<std::unique_ptr<Service>> closing_;
  Mono retry_at_ = Mono::never();  // for the services without a thread that loads their code
};

}  // namespace raftcs::server
