// backups.hpp: the newest snapshot is read by a client, part by part, and the log behind it
// (docs/operate/backup.md).
//
//   backup       begins: answers with the head of the backup's file, and what it is of
//   backup_read  one part of its body
//   log_read     committed entries that follow one, as a part of an archived log
//   log_timestamp       the leader logs its wall clock, which dates the entries after a backup
//   service_files       the state files of one service, with all commands until now; or the entry
//                       of a state that is being saved: it is asked for with that
//   service_files_read  one part of them, as they follow one another
//
// While somebody reads the log, snapshots leave what it has yet to read, within bounds.
//
// The snapshot lane makes the answers about snapshots and files (lanes/backup_sender.hpp): the core
// only passes them on.
//
// Threads: none.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "server/core/waiting_calls.hpp"
#include "server/services/replicas.hpp"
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
  void forget_silent_reader(Mono now);  // before the log is cut
  void was_read(BackupPart&& part);
  void log_was_read(const LogWasRead& done, Mono now);

 private:
  void ask(const AdminOrigin& origin, const nlohmann::json& args, BackupRead job);
  void give_log(const AdminOrigin& origin, Index after, const storage::ArchivePart& part, Mono now);

  NodeState& node_;
  Clients& clients_;
  WaitingCalls<> reads_;
  WaitingCalls<int64_t> log_reads_;  // each with its time of day
  Mono log_read_at_ = Mono::never();
};

}  // namespace raftcs::server
