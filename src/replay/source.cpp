// source.cpp: see source.hpp. Uses the same readers as opening a directory, but repairs nothing.
#include "replay/source.hpp"

#include <algorithm>

#include "raft/membership.hpp"
#include "storage/backup_format.hpp"
#include "storage/identity_file.hpp"
#include "storage/log_replay.hpp"
#include "storage/record.hpp"

namespace raftcs::replay {
namespace {

// The lock is released at once, so that it does not keep a node from starting meanwhile.
Status check_unused(sys::FileSystem& fs, const std::string& path) {
  auto lock = fs.lock(path);
  if (lock || lock.status().code() != RAFTCS_ERR_BAD_STATE) return lock.status();
  return {RAFTCS_ERR_BAD_STATE,
          lock.status().text() + ": stop it, or give a copy of the directory or a backup"};
}

// Finds the latest intact snapshot. An older one is enough if the log reaches back to it.
Status find_snapshot(sys::FileSystem& fs, const std::string& path,
                     const std::vector<std::string>& names, Source* source, Status* damage) {
  std::vector<Index> found;
  for (const std::string& name : names)
    if (Index index; storage::parse_snapshot_name(name, &index)) found.push_back(index);
  std::sort(found.rbegin(), found.rend());
  for (const Index index : found) {
    auto file = storage::open_snapshot_file(
        fs, storage::join_path(path, storage::snapshot_name(index)), index);
    Status status = file ? storage::verify_snapshot_body(*file) : file.status();
    if (status.is_ok()) {
      source->snapshot = std::move(*file);
      return status;
    }
    if (status.code() != RAFTCS_ERR_CORRUPT) return status;
    source->notes.push_back(status.text());
    if (damage->is_ok()) *damage = status;
  }
  return Status::ok();
}

// Reads the intact prefix of the log. Fails if it is unreadable or does not connect to the
// snapshot.
Status read_log(sys::FileSystem& fs, const std::string& path, const std::vector<std::string>& names,
                const Uuid& incarnation, Source* source) {
  storage::LogReplay replay(path);
  Status damage;
  for (const std::string& name : names) {
    uint64_t number = 0;
    if (!storage::parse_segment_name(name, &number)) continue;
    const std::string file_path = storage::join_path(path, name);
    RCS_ASSIGN(file, fs.open(file_path, sys::OpenMode::read));
    auto scan = storage::scan_segment(*file, number, incarnation, replay.session());
    damage = scan ? replay.add(*scan) : scan.status().with_context(file_path);
    if (damage.code() != RAFTCS_ERR_CORRUPT) RCS_TRY(damage);
    if (!damage.is_ok()) break;
  }
  bool needs_reset = false;
  std::optional<raft::SnapshotMeta> covered;
  if (source->snapshot) covered = source->snapshot->meta;
  auto log = replay.finish(covered, &needs_reset);
  if (!log) return damage.is_ok() ? log.status() : damage;
  if (damage.is_ok()) damage = log->lost_end.status;
  if (!damage.is_ok())
    source->notes.push_back(damage.text());
  else if (log->torn)
    source->notes.push_back(
        "the last write to the log was not finished, which a crash leaves "
        "behind; it is not part of the log");
  source->committed = std::max(log->commit, source->begin());
  source->entries = std::move(log->entries);
  return Status::ok();
}

bool is_alone(const Source& source) {
  raft::Membership members;
  if (source.snapshot) members = source.snapshot->meta.membership;
  for (const raft::Entry& e : source.entries)
    if (e.type == raft::EntryType::config)
      if (auto decoded = raft::decode_membership(e.payload)) members = std::move(*decoded);
  return members.members.size() == 1;
}

Result<Source> open_directory(sys::FileSystem& fs, const std::string& path,
                              const std::vector<std::string>& names) {
  if (std::find(names.begin(), names.end(), storage::kIdentityName) == names.end())
    return {RAFTCS_ERR_NOT_FOUND, "the directory " + path + " holds no node"};
  RCS_TRY(check_unused(fs, path));
  RCS_ASSIGN(identity, storage::read_identity(fs, path));
  if (identity.witness)
    return {RAFTCS_ERR_BAD_STATE,
            path + " is of a witness, which has no data: take another member's"};
  Source source;
  RCS_ASSIGN(skips, storage::read_skips(fs, path));
  for (const auto& [entry, service] : skips)
    source.notes.push_back("entry " + to_string(entry) + " is skipped for service '" + service +
                           "', as an operator requested");
  source.skips = std::move(skips);
  Status damage;
  RCS_TRY(find_snapshot(fs, path, names, &source, &damage));
  const Status log = read_log(fs, path, names, identity.incarnation, &source);
  if (!log.is_ok()) return damage.is_ok() ? log : damage;  // a corrupt snapshot explains a gap
  RCS_TRY(check_unused(fs, path));  // a node may have deleted files during the read
  if (is_alone(source)) source.committed = source.end();  // on a single node, durable is committed
  return source;
}

}  // namespace

Result<Source> open_source(sys::FileSystem& fs, const std::string& path) {
  RCS_ASSIGN(there, fs.exists(path));
  if (!there) return {RAFTCS_ERR_NOT_FOUND, "no such file or directory: " + path};
  if (auto names = fs.list(path)) return open_directory(fs, path, *names);
  RCS_ASSIGN(backup, storage::open_backup(fs, path));
  RCS_TRY(storage::verify_snapshot_body(backup.snapshot));
  Source source;
  source.snapshot = std::move(backup.snapshot);
  source.committed = source.begin();
  source.notes.push_back("a backup holds a state and no log: no command is run");
  return source;
}

rsm::ReadFn body_of(Source& source) {
  return [&source, at = uint64_t{0}](void* out, size_t size) mutable -> Result<size_t> {
    storage::SnapshotFile& file = *source.snapshot;
    const auto n = static_cast<size_t>(std::min<uint64_t>(size, file.meta.size - at));
    RCS_TRY(storage::read_snapshot_body(file, at, out, n));
    at += n;
    return n;
  };
}

}  // namespace raftcs::replay
