// loaded_code.hpp: loads the code of a table service, from a plugin's file or from this process.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "plugin/loader.hpp"
#include "server/table_workers/linked_worker.hpp"

namespace raftcs::server {

// Its first workers, one for each role, are running by the time that it is returned. Later ones
// run the same bytes, whatever has happened to the file.
class LoadedCode : public tables::Code {
 public:
  Result<std::unique_ptr<tables::Worker>> start_worker() final;
  // A new worker declared other tables, so a file that the plugin imports has changed.
  bool is_outdated() const { return is_outdated_; }

  Status load(const std::string& name);

 private:
  virtual Result<std::unique_ptr<StartingWorker>> spawn() = 0;
  virtual bool is_replaced() const { return false; }

  std::atomic<bool> is_outdated_{false};
  std::mutex mutex_;
  std::vector<std::unique_ptr<StartingWorker>> spares_;
};

Result<std::shared_ptr<LoadedCode>> load_code_file(const WorkerSetup& setup,
                                                   const std::string& path, uint64_t memory_bytes);
// Its workers keep their progress in files whose paths begin with `notes`.
Result<std::shared_ptr<LoadedCode>> load_embedded_code(const WorkerSetup& setup,
                                                       const raftcs_sm_type_t& type,
                                                       const std::string& version,
                                                       const std::string& notes);

}  // namespace raftcs::server
