// environment.hpp: what the threads of table services use of their node.
#pragma once

#include <functional>
#include <vector>

#include "server/core/table_jobs.hpp"
#include "server/start/plugins.hpp"

namespace raftcs::server {

struct TableEnvironment {
  const Options& options;
  sys::FileSystem& fs;
  Plugins& plugins;
  Plugins::Log log;
  std::function<void(TableDone&& done)> report;        // [their threads]
  std::function<void(TableDone&& done)> report_later;  // for the next event-loop iteration
  std::function<std::vector<PluginFile>()> list_new_plugins;
};

}  // namespace raftcs::server
