// restore.cpp: see restore.hpp.
#include "server/backup/restore.hpp"

#include <algorithm>
#include <optional>

#include "raft/membership.hpp"
#include "server/backup/archive.hpp"
#include "server/backup/index_jump.hpp"
#include "server/backup/prefilled_directory.hpp"
#include "server/backup/recovery.hpp"
#include "server/core/library_record.hpp"
#include "server/core/open_access.hpp"
#include "storage/identity_file.hpp"
#include "storage/record.hpp"
#include "storage/secured_mark.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kCopiedAtOnceBytes = 1 << 20;
constexpr size_t kHeadBytesMax = 9 << 20;

// A backup file, or an archive, whose log continues after its backups.
struct Source {
  std::optional<Archive> archive;
  Archive::Plan plan;

  bool is_secured() const {
    return archive ? archive->is_secured() : plan.backup.file.origin.is_secured;
  }
};

Result<Source> open_source(sys::FileSystem& fs, const Options& options,
                           std::vector<std::string>* notes) {
  Source source;
  if (fs.list(options.restore)) {
    RCS_ASSIGN(archive, Archive::open(fs, options.restore));
    RCS_ASSIGN(plan, archive.plan(options.restore_until, notes));
    source.plan = std::move(plan);
    source.archive.emplace(std::move(archive));
    return source;
  }
  RCS_ASSIGN(there, fs.exists(options.restore));
  if (there && !options.restore_until.is_none())
    return {RAFTCS_ERR_INVALID_ARGUMENT, options.restore +
                                             " is a single backup: server.restore_until needs an "
                                             "archive directory of 'raftcs backup --follow'"};
  RCS_ASSIGN(backup, check_backup(fs, options.restore));
  source.plan.backup = std::move(backup);
  source.plan.last = source.plan.backup.file.snapshot.meta.index;
  source.plan.wall_ms = source.plan.backup.file.origin.wall_ms;
  return source;
}

// Returns false only if the directory was evidently restored from another source. An archive's
// backups change over time, so only its cluster id is compared.
bool is_from(sys::FileSystem& fs, const Bytes& head, const std::string& path) {
  if (fs.list(path)) {
    const auto archive = Archive::open(fs, path);
    const auto cluster = archive ? archive->cluster() : Result<Uuid>(archive.status());
    return !cluster || *cluster == storage::cluster_of_backup_head(head);
  }
  const auto backup = storage::open_backup(fs, path);
  return !backup || backup->head() == head;
}

// Handles a directory that was already restored while server.restore is still set.
Status go_on(sys::FileSystem& fs, const Options& options, std::vector<std::string>* notes) {
  RCS_ASSIGN(head, storage::read_small_file(fs, storage::join_path(options.data_dir, kRestoredName),
                                            kHeadBytesMax));
  if (head.view() == options.restore) {
    notes->push_back(
        "server.restore was not used, because this node has joined its running cluster instead. "
        "Remove the setting; or to restore, stop that cluster and empty the data directory");
    return Status::ok();
  }
  if (!is_from(fs, head, options.restore))
    return {RAFTCS_ERR_BAD_STATE, "the data directory '" + options.data_dir +
                                      "' was restored from another backup than " + options.restore +
                                      ": nothing was changed. Remove server.restore to keep its "
                                      "data, or give an empty directory"};
  notes->push_back("server.restore completed at an earlier start; remove the setting");
  return Status::ok();
}

Result<raft::SnapshotMeta> copy_snapshot(storage::DataDir& dir, storage::SnapshotFile& from,
                                         const raft::Member& self) {
  raft::SnapshotMeta meta = from.meta;
  meta.membership = {};
  meta.membership.members.push_back(self);
  RCS_ASSIGN(writer, dir.begin_snapshot(meta));
  std::vector<uint8_t> buffer(kCopiedAtOnceBytes);
  for (uint64_t at = 0; at < from.meta.size;) {
    const auto n = static_cast<size_t>(std::min<uint64_t>(buffer.size(), from.meta.size - at));
    RCS_TRY(storage::read_snapshot_body(from, at, buffer.data(), n));
    RCS_TRY(writer->write(buffer.data(), n));
    at += n;
  }
  RCS_ASSIGN(written, writer->publish());
  if (written.checksum != from.meta.checksum) return storage::damaged_body(from);
  return written;
}

Status copy_files(sys::FileSystem& fs, const std::string& directory, CheckedBackup& backup) {
  for (const ServiceFiles& each : backup.files)
    RCS_TRY(files::store_of(each.list.kind(), fs, files_of(directory, each.service))
                ->restore(each.at.value, stream_of(backup, each)));
  for (const storage::BackedUpLibrary& each : backup.file.files.libraries)
    RCS_TRY(write_library_record(fs, files_of(directory, ServiceNum(each.service)),
                                 {each.plugin_version, each.apply_version}));
  return Status::ok();
}

// Returns the number of sessions that were ended.
Result<size_t> fill_directory(sys::FileSystem& fs, const Options& options, Source& source,
                              const storage::Identity& identity) {
  storage::Options storage_options;
  storage_options.segment_bytes = options.segment_bytes;
  storage_options.bounds = options.storage_bounds;
  RCS_ASSIGN(dir, storage::DataDir::open(fs, options.data_dir, storage_options, nullptr));
  raft::Member self;
  self.id = identity.node;
  self.incarnation = identity.incarnation;
  self.peer_address = options.peer_advertise;
  self.client_address = options.client_advertise;
  const auto keep_priority = [&self](const raft::Membership& former) {
    if (const raft::Member* same = raft::find_member(former, self.id))
      self.priority = same->priority;
  };
  keep_priority(source.plan.backup.file.snapshot.meta.membership);
  RCS_ASSIGN(snapshot, copy_snapshot(*dir, source.plan.backup.file.snapshot, self));
  RCS_TRY(copy_files(fs, options.data_dir, source.plan.backup));
  storage::WriteBatch begin;
  begin.reset_log = snapshot;
  RCS_TRY(dir->write(begin));
  OpenSessions sessions;
  RCS_ASSIGN(reader, dir->open_snapshot(snapshot.index));
  RCS_TRY(sessions.begin(*reader));
  Recovery closing;
  closing.identity = identity;
  closing.last = snapshot.index;
  Term term = snapshot.term;
  LogTime time = snapshot.time;
  const auto take = [&](std::vector<raft::Entry> entries) {
    for (raft::Entry& entry : entries) {
      sessions.add(entry);
      if (entry.type != raft::EntryType::config) continue;
      if (const auto former = raft::decode_membership(entry.payload)) keep_priority(*former);
      entry.type = raft::EntryType::noop;  // so the former members are not contacted
      entry.payload = {};
    }
    closing.last = entries.back().index;
    term = entries.back().term;
    time = entries.back().time;
    storage::WriteBatch batch;
    batch.hard_state = {term, NodeId()};
    batch.append = std::move(entries);
    return dir->write(batch);
  };
  if (source.archive) RCS_TRY(source.archive->entries_of(source.plan, take));
  closing.sessions = sessions.list();
  const storage::WriteBatch end = closing_entries(closing, self, term.next(), time);
  RCS_TRY(dir->write(end));
  RCS_TRY(storage::write_new_file(fs, storage::join_path(options.data_dir, kPauseTimersName), {}));
  RCS_TRY(mark_leap(fs, options.data_dir, identity.cluster, end.append.back().index));
  return closing.sessions.size();
}

}  // namespace

Status restore_if_asked(sys::FileSystem& fs, const Options& options, sys::RandomSource& random,
                        std::vector<std::string>* notes) {
  const std::string& directory = options.data_dir;
  if (options.restore.empty()) {
    RCS_ASSIGN(half, fs.exists(storage::join_path(directory, kRestoringName)));
    if (!half) return Status::ok();
    return {RAFTCS_ERR_BAD_STATE,
            "a restore into the data directory '" + directory +
                "' was interrupted: give server.restore again, or an empty directory"};
  }
  const PrefilledDirectory target(fs, directory, kRestoringName, kRestoredName);
  RCS_ASSIGN(place, target.examine());
  if (place.state == PrefilledDirectory::State::finished) return go_on(fs, options, notes);
  if (place.state == PrefilledDirectory::State::other)
    return {RAFTCS_ERR_BAD_STATE, "the data directory '" + directory + "' is not empty, it holds " +
                                      place.file +
                                      ": nothing was changed. server.restore needs an empty one; "
                                      "remove the setting to keep the existing data"};
  if (!options.join_cluster.is_zero())
    return target.finish_as_member(Bytes::copy(options.restore), options, random.uuid());
  RCS_ASSIGN(source, open_source(fs, options, notes));
  const bool is_secured = source.is_secured();
  if (is_secured) RCS_TRY(check_use_of_secured(options, "the backup " + options.restore));
  const storage::BackupFile& backup = source.plan.backup.file;
  storage::Identity identity;
  identity.cluster = random.uuid();
  identity.node = options.id;
  identity.incarnation = random.uuid();
  const Bytes head = backup.head();
  RCS_TRY(target.begin(head, identity));
  RCS_ASSIGN(sessions, fill_directory(fs, options, source, identity));
  if (is_secured) RCS_TRY(storage::mark_secured(fs, directory));
  RCS_TRY(target.finish());
  const int64_t wall_ms = source.plan.wall_ms;
  notes->push_back("restored from " + options.restore + ", entry " + to_string(source.plan.last) +
                   (wall_ms == 0 ? "" : " (" + config::time_text(wall_ms) + ")") + " of cluster " +
                   backup.origin.cluster.hex() + "; this is cluster " + identity.cluster.hex() +
                   " now, and " + std::to_string(sessions) + " sessions have ended");
  return Status::ok();
}

}  // namespace raftcs::server
