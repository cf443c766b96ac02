// code_record.hpp: records in the data directory which code ran each part of the log.
//
// Replies reveal only some changes of behaviour: a command may return nothing. So the next start
// compares the code itself, and upkeep/code_changes.hpp reports a replay under other code. The
// format is in docs/internals/storage-format.md.
//
// Threads: any.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "rsm/machine.hpp"
#include "server/core/effects.hpp"
#include "sys/file_system.hpp"

namespace raftcs::server {

struct TypeCode {
  std::string type;
  std::string path;  // of the plugin file or the executable
  rsm::TypeOrigin origin;
  uint32_t apply_version_max = 0;
};

class CodeRecord {
 public:
  using Warn = std::function<void(const std::string& line)>;
  // `log_end`: the last entry that an earlier process may have run.
  CodeRecord(sys::FileSystem& fs, const std::string& directory, Index log_end, Warn warn);

  void runs(const std::vector<TypeCode>& loaded);  // at the start, and whenever that may change
  void stopped();                                  // the process ends without a crash
  std::vector<ChangedCode> changes() const;

 private:
  struct Run {  // of consecutive processes with the same code
    uint64_t code = 0;
    uint64_t apply_version_max = 0;
    Index after;  // it lasts until the next run begins
    bool is_stopped = false;
  };
  using Runs = std::map<std::string, std::vector<Run>>;  // by type, oldest first

  Status read();
  void write();
  uint64_t hash_code(const TypeCode& code);

  sys::FileSystem& fs_;
  const std::string path_;
  const Index log_end_;
  const Warn warn_;
  mutable std::mutex mutex_;  // of what follows
  Runs runs_;
  std::map<std::string, uint64_t> marks_;  // of the types that this process has loaded
};

}  // namespace raftcs::server
