// loaded_code.hpp: loads the code of a table service, from a plugin's file or from this process.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "plugin/loader.hpp"
#include "server/table_workers/linked_worker.hpp"

namespace raftcs::server {

// Unlike the mark, the time of the inode's last change cannot be set back, as `cp -p` does.
struct FileStamp {
  plugin::FileMark mark;
  int64_t changed_s = 0, changed_ns = 0;
  bool operator==(const FileStamp&) const = default;
};
std::optional<FileStamp> stamp_of(const std::string& path);
Result<std::string> read_code_file(const std::string& path);
std::string digest_of_file(const std::string& path);  // empty if it cannot be read

// Its first workers, one for each role, are running by the time that it is returned. Later ones
// run the same bytes and declare the same, or do not start.
class LoadedCode : public tables::Code {
 public:
  Result<std::unique_ptr<tables::Worker>> start_worker() final;
  // A new worker declared other tables or methods, so a file that the plugin imports has changed.
  bool is_outdated() const { return is_outdated_; }

  Status load(const std::string& name);
  // The name and the bytes of its file. Embedded code has neither.
  virtual std::string file() const { return {}; }
  virtual Result<std::string> content() const { return std::string(); }

 private:
  virtual Result<std::unique_ptr<StartingWorker>> spawn() = 0;
  virtual bool is_replaced() const { return false; }

  std::atomic<bool> is_outdated_{false};
  std::mutex mutex_;
  std::vector<std::unique_ptr<StartingWorker>> spares_;
};

Result<std::shared_ptr<LoadedCode>> load_code_file(const WorkerSetup& setup,
                                                   const std::string& path, uint64_t memory_bytes);
// Runs `content` as if it were the file at `path`.
Result<std::shared_ptr<LoadedCode>> load_code_copy(const WorkerSetup& setup,
                                                   const std::string& path,
                                                   std::string_view content, uint64_t memory_bytes);
// Its workers keep their progress in files whose paths begin with `notes`.
Result<std::shared_ptr<LoadedCode>> load_embedded_code(const WorkerSetup& setup,
                                                       const raftcs_sm_type_t& type,
                                                       const std::string& version,
                                                       const std::string& build_id,
                                                       const std::string& notes);

}  // namespace raftcs::server
