// divergence_record.hpp: stores a replica's AuditRecord among the files of its service.
//
// Without the record, a restart would make a diverged replica look healthy, and a healthy one that
// replays overruled replies look diverged.
//
// Threads: the service's worker thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "checkpoints/paths.hpp"
#include "server/core/audit_record.hpp"

namespace raftcs::server {

class DivergenceRecord {
 public:
  using Warn = std::function<void(const std::string& text)>;
  DivergenceRecord(sys::FileSystem& fs, files::Where where, Warn warn = {})
      : fs_(fs), where_(std::move(where)), warn_(std::move(warn)) {}

  void note(const AuditRecord& record) { unwritten_ = record; }
  // If the disk fails, a later call writes the record.
  void write();
  // Rewrites a file that is corrupt or has no checksum.
  Result<AuditRecord> recall();

 private:
  Status store(const char* name, const std::string& text, std::string_view label);

  sys::FileSystem& fs_;
  const files::Where where_;
  const Warn warn_;
  std::optional<AuditRecord> unwritten_;
};

}  // namespace raftcs::server
