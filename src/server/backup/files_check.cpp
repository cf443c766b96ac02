// files_check.cpp: see files_check.hpp.
#include "server/backup/files_check.hpp"

#include <algorithm>
#include <optional>

#include "server/core/state_files.hpp"
#include "storage/record.hpp"
#include "storage/snapshot_format.hpp"

namespace raftcs::server {
namespace {

// Lists the state files of the newest intact snapshot. Other checks report corrupt snapshots.
std::vector<ServiceFiles> named_files(sys::FileSystem& fs, const std::string& directory,
                                      const std::vector<std::string>& names) {
  std::vector<Index> snapshots;
  for (const std::string& name : names)
    if (Index index; storage::parse_snapshot_name(name, &index)) snapshots.push_back(index);
  std::sort(snapshots.rbegin(), snapshots.rend());
  for (const Index index : snapshots) {
    const std::string path = storage::join_path(directory, storage::snapshot_name(index));
    auto file = storage::open_snapshot_file(fs, path, index);
    if (!file) continue;
    const auto contents = rsm::contents_of_snapshot(
        [&file, at = uint64_t{0}](void* out, size_t size) mutable -> Result<size_t> {
          const auto n = static_cast<size_t>(std::min<uint64_t>(size, file->meta.size - at));
          RCS_TRY(storage::read_snapshot_body(*file, at, out, n));
          at += n;
          return n;
        });
    if (contents) return files_named_in(*contents);
  }
  return {};
}

// A directory has a hash for each block, so one finding covers the block's pages.
Status check_pages(files::CheckpointReader& reader, const std::string& name,
                   std::vector<storage::Finding>* findings) {
  for (files::ScrubCursor cursor;;) {
    const Result<uint64_t> read = reader.verify_next(&cursor);
    if (read && *read > 0) continue;
    if (read.status().code() != RAFTCS_ERR_CORRUPT) return read.status();
    findings->push_back({true, name, cursor.offset, read.status().text()});
    cursor.offset += reader.hashed_bytes();
  }
}

}  // namespace

Result<std::vector<storage::Finding>> check_state_files(sys::FileSystem& fs,
                                                        const std::string& directory) {
  std::vector<storage::Finding> findings;
  RCS_ASSIGN(names, fs.list(directory));
  for (const ServiceFiles& each : named_files(fs, directory, names)) {
    const files::Where where = files_of(directory, each.service);
    const std::string name = where.prefix + "*";
    const auto reader = files::open_checkpoint(fs, where, each.id());
    if (!reader) {
      findings.push_back({true, name, 0, reader.status().text()});
      continue;
    }
    if ((*reader)->list().digest != each.list.digest)
      findings.push_back({true, name, 0, "they are not those that the snapshot references"});
    RCS_TRY(check_pages(**reader, name, &findings));
  }
  return findings;
}

}  // namespace raftcs::server
