// backups.hpp: serves the latest snapshot, in chunks, and the log after it to a client
// (docs/operate/backup.md).
//
//   backup       starts a backup: returns its file header and a description
//   backup_read  one chunk of its body; with "attach", ties the reader to this connection
//   log_read     committed entries after an index, as a chunk of archived log
//   log_timestamp       the leader logs its wall clock, which dates the entries after a backup
//   service_files       a service's state files, covering all commands so far; or the index
//                       of a checkpoint in progress, to pass when retrying
//   service_files_read  one chunk of those files, concatenated
//
// While a client reads the log, compaction retains its unread entries, up to a limit.
//
// The snapshot thread builds the replies for snapshots and files (backup/backup_sender.hpp); the
// core only forwards them.
//
// Threads: none.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>

#include "server/core/waiting_calls.hpp"
#include "server/decoupled/replicas.hpp"
#include "storage/archive_format.hpp"

namespace raftcs::server {

class Backups {
 public:
  Backups(NodeState& node, Clients& clients);

  void begin(const AdminOrigin& origin, const nlohmann::json& args, const Replicas& replicas);
  void read(const AdminOrigin& origin, const nlohmann::json& args);
  void read_log(const AdminOrigin& origin, const nlohmann::json& args, Mono now);
  void log_timestamp(const AdminOrigin& origin, Mono now);
  void list_files(const AdminOrigin& origin, const nlohmann::json& args, Replicas& replicas);
  void read_files(const AdminOrigin& origin, const nlohmann::json& args);
  void forget_silent_reader(Mono now);  // call before log compaction
  void was_read(BackupPart&& part);
  void log_was_read(const LogWasRead& done, Mono now);
  void tick(Mono now);  // releases the state files of readers whose connection has closed
  Mono next() const { return attached_.empty() ? Mono::never() : probe_at_; }

 private:
  struct LogRequest {
    int64_t wall_ms = 0;               // the caller's
    std::optional<uint64_t> offset{};  // nothing: the caller needs the whole part in one reply
  };

  void ask(const AdminOrigin& origin, const nlohmann::json& args, BackupRead job);
  void give_log(const AdminOrigin& origin, Index after, const LogRequest& request,
                std::vector<raft::Entry> entries, Mono now);

  NodeState& node_;
  Clients& clients_;
  WaitingCalls<> reads_;
  WaitingCalls<LogRequest> log_reads_;
  struct Attached {
    net::ConnId conn = 0;
    int misses = 0;  // probes that found the connection closed
  };
  std::map<uint64_t, Attached> attached_;  // by reader
  Mono probe_at_;
  Mono log_read_at_ = Mono::never();
};

}  // namespace raftcs::server
