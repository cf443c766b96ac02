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
  std::string path;  // the plugin file or the executable
  rsm::TypeOrigin origin;
  uint32_t apply_version_max = 0;
};

class CodeRecord {
 public:
  using Warn = std::function<void(const std::string& line)>;
  // `log_end`: the last entry that an earlier process may have run.
  CodeRecord(sys::FileSystem& fs, const std::string& directory, Index log_end, Warn warn);

  void runs(const std::vector<TypeCode>& loaded);  // call at startup and after loading files
  void stopped();                                  // call on a clean shutdown
  std::vector<ChangedCode> changes() const;

 private:
  struct Run {  // consecutive processes that ran the same code
    uint64_t code = 0;
    uint64_t apply_version_max = 0;
    Index after;  // the run covers later entries, until the next run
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
  mutable std::mutex mutex_;  // guards the members below
  Runs runs_;
  std::map<std::string, uint64_t> marks_;  // file marks of the types that this process has loaded
};

}  // namespace raftcs::server
