// backup_check.cpp: see backup_check.hpp.
#include "server/backup/backup_check.hpp"

#include <algorithm>

#include "base/crc32c.hpp"
#include "server/core/admin_json.hpp"

namespace raftcs::server {

namespace {

Status check_files(CheckedBackup& backup) {
  RCS_ASSIGN(all, decode_service_files(backup.file.files.list));
  backup.files = std::move(all);
  const std::vector<ServiceFiles> named = files_named_in(backup.contents);
  if (named.size() != backup.files.size() || bytes_of(backup.files) != backup.file.files.bytes)
    return {RAFTCS_ERR_CORRUPT, "it lacks state files that its services need"};
  for (size_t i = 0; i < named.size(); ++i) {
    const ServiceFiles& files = backup.files[i];
    RCS_ASSIGN(digest, stream_of(backup, files).digest());
    if (files.service != named[i].service || files.at != named[i].at ||
        digest != named[i].list.digest)
      return {RAFTCS_ERR_CORRUPT,
              "the state files of service " + to_string(files.service) + " are corrupt"};
  }
  return Status::ok();
}

}  // namespace

Result<CheckedBackup> check_backup(sys::FileSystem& fs, const std::string& path) {
  RCS_ASSIGN(file, storage::open_backup(fs, path));
  storage::SnapshotFile& snapshot = file.snapshot;
  // `last` and `from` are the offsets of the last two reads: a chunk and its header.
  uint64_t at = 0, last = 0, from = 0;
  uint32_t crc = 0;
  auto contents = rsm::contents_of_snapshot([&](void* out, size_t size) -> Result<size_t> {
    const auto n = static_cast<size_t>(std::min<uint64_t>(size, snapshot.meta.size - at));
    RCS_TRY(storage::read_snapshot_body(snapshot, at, out, n));
    crc = crc32c(crc, out, n);
    if (n > 0) from = std::exchange(last, at);
    at += n;
    return n;
  });
  if (!contents && contents.status().code() == RAFTCS_ERR_CORRUPT)
    return {RAFTCS_ERR_CORRUPT,
            path + " between bytes " + std::to_string(snapshot.body_offset + from) + " and " +
                std::to_string(snapshot.body_offset + at) + ": " + contents.status().text()};
  if (!contents) {  // a later format version, or corruption that looks like one
    RCS_TRY(storage::verify_snapshot_body(snapshot));
    return contents.status().with_context(path);
  }
  if (crc != snapshot.meta.checksum) return storage::damaged_body(snapshot);
  if (contents->applied != snapshot.meta.index)
    return {RAFTCS_ERR_CORRUPT, path + " holds the state of index " + to_string(contents->applied) +
                                    ", and its header says " + to_string(snapshot.meta.index)};
  CheckedBackup checked{std::move(file), std::move(*contents), {}};
  RCS_TRY(check_files(checked).with_context(path));
  return checked;
}

files::Stream stream_of(CheckedBackup& backup, const ServiceFiles& files) {
  uint64_t begin = 0;
  for (const ServiceFiles& each : backup.files) {
    if (each.service == files.service) break;
    begin += files::bytes_of(each.list);
  }
  return {files.list, [&backup, begin](uint64_t offset, void* out, size_t size) {
            return storage::read_backed_up_files(backup.file, begin + offset, out, size);
          }};
}

std::string backup_json(const CheckedBackup& backup) {
  const raft::SnapshotMeta& meta = backup.file.snapshot.meta;
  nlohmann::json members = nlohmann::json::array(), services = nlohmann::json::array();
  for (const raft::Member& m : meta.membership.members) members.push_back(member_json(m));
  std::map<ServiceNum, uint64_t> files_bytes;
  for (const ServiceFiles& each : backup.files)
    files_bytes[each.service] = files::bytes_of(each.list);
  for (const auto& s : backup.contents.services)
    services.push_back({{"name", s.name},
                        {"type", s.type},
                        {"apply_version", s.apply_version},
                        {"snapshot_version", s.snapshot_version},
                        {"bytes", s.bytes},
                        {"files_bytes", files_bytes[s.num]}});
  return text_of({{"cluster", backup.file.origin.cluster.hex()},
                  {"index", meta.index.value},
                  {"term", meta.term.value},
                  {"cluster_time_ns", meta.time.ns},
                  {"wall_time_ms", backup.file.origin.wall_ms},
                  {"bytes", backup.file.bytes()},
                  {"sessions", backup.contents.sessions.size()},
                  {"services", services},
                  {"members", members}});
}

}  // namespace raftcs::server
