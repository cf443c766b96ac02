// divergence_record.hpp: stores a replica's AuditRecord among the files of its service.
//
// Without the record, a restart would make a diverged replica look healthy, and a healthy one that
// replays overruled replies look diverged.
//
// Threads: the service's worker thread.
#pragma once

#include <optional>

#include "files/paths.hpp"
#include "server/core/audit_record.hpp"

namespace raftcs::server {

class DivergenceRecord {
 public:
  DivergenceRecord(sys::FileSystem& fs, files::Where where) : fs_(fs), where_(std::move(where)) {}

  void note(const AuditRecord& record) { unwritten_ = record; }
  // If the disk fails, a later call writes the record.
  void write();
  Result<AuditRecord> recall() const;

 private:
  Status store(const char* name, const std::string& text);
  Result<std::optional<std::string>> load(const char* name) const;

  sys::FileSystem& fs_;
  const files::Where where_;
  std::optional<AuditRecord> unwritten_;
};

}  // namespace raftcs::server
