// code_loaders.hpp: runs the CodeWatcher of each table service, while it may have work.
//
// One thread watches the plugins directory for all services. Loading can hang, so a service gets a
// thread of its own after a change or a job, until it has settled. If that thread cannot start, the
// shared one does its work.
//
// Threads: any.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/lanes/worker.hpp"
#include "server/table_workers/code_watcher.hpp"

namespace raftcs::server {

class CodeLoaders {
 public:
  using Job = std::function<void(CodeWatcher& watcher)>;

  explicit CodeLoaders(const TableEnvironment& environment);
  ~CodeLoaders();

  // Runs the job, if any, and then polls the watcher. It is forgotten once it is cancelled.
  void post(std::shared_ptr<CodeWatcher> watcher, Job job = nullptr);
  void stop();  // runs the posted jobs first

 private:
  class Loader;
  using Request = std::pair<std::shared_ptr<CodeWatcher>, Job>;
  struct Directory {  // all that a settled watcher depends on
    std::map<std::string, std::optional<FileStamp>> files;
    std::vector<std::pair<std::string, std::vector<std::string>>> offers;  // a file and its types
    bool operator==(const Directory&) const = default;
  };

  void dispatch(std::vector<Request>* requests);
  bool watch();
  bool has_directory_changed();

  const TableEnvironment& environment_;
  // Only the shared thread uses these.
  std::map<const CodeWatcher*, std::unique_ptr<Loader>> loaders_;
  Directory directory_;
  Mono watch_at_;
  Worker<Request> thread_;
};

}  // namespace raftcs::server
