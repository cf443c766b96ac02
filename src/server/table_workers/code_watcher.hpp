// code_watcher.hpp: finds the code of a table service, loads it again whenever its file changes,
// and keeps the copy of the active one.
//
// Threads: one at a time (code_loaders.hpp).
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "server/table_workers/environment.hpp"
#include "server/table_workers/kept_code.hpp"
#include "server/table_workers/loaded_code.hpp"

namespace raftcs::server {

class CodeWatcher {
 public:
  using Report = std::function<void(CodeEvent&& event)>;

  // Embedded workers keep their progress in files whose paths begin with `notes`.
  CodeWatcher(const TableEnvironment& environment, ServiceNum service, WorkerSetup setup,
              std::string notes, Report report);

  void open();
  void poll();
  // poll() has nothing to do until the plugins directory changes, or a worker does not start.
  bool is_settled() const {
    return is_embedded_ || (seen_ == tried_ && retry_at_ == Mono::never());
  }
  bool is_cancelled() const { return *setup_.is_cancelled; }  // [any thread]
  void keep(const KeepCode& request);
  void drop();  // the service was dropped

  // [any thread] Neither waits for code to load. See CheckCode.
  void request_check(uint64_t check);
  void answer_check();  // does nothing until the present file has been tried

 private:
  struct Check {
    uint64_t requested = 0;  // 0: none is unanswered
    std::string file;        // the subject of the last CodeLoaded
    std::optional<FileStamp> stamp;
  };

  std::string path_of(const std::string& file) const;
  std::optional<FileStamp> stamp_of_file(const std::string& file) const;
  std::optional<FileStamp> stamp() const { return stamp_of_file(file_); }
  void publish_tried();
  bool change_to(const std::string& file);
  bool change_to_deployed_file(const std::string& file);
  bool is_leftover(const std::string& file) const;
  void report_files();
  void reload(bool has_changed);
  Result<std::shared_ptr<LoadedCode>> load();
  Status missing() const;
  Result<std::shared_ptr<LoadedCode>> find_active(const KeepCode& request);

  const TableEnvironment& environment_;
  const WorkerSetup setup_;
  const std::string notes_;
  const Report report_;
  KeptCode kept_;

  bool is_embedded_ = false;
  std::string file_;         // that is watched
  std::string active_file_;  // from which the active code came; it wins over other files
  CodeFiles reported_;
  Mono list_others_at_;
  std::optional<FileStamp> seen_, tried_;
  plugin::FileMark responsive_;  // the last version that has loaded, or failed quickly
  std::weak_ptr<LoadedCode> code_;
  DurationNs retry_ns_ = 0;
  Mono retry_at_;

  std::mutex check_mutex_;
  Check check_;
};

}  // namespace raftcs::server
