// backup.cpp: the C API for verifying a backup file.
#include "capi/checked_files.hpp"
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "raftcs.h"
#include "server/backup/archive.hpp"
#include "storage/archive_format.hpp"

using raftcs::capi::fail;
using raftcs::capi::guard;

namespace {

raftcs::Result<std::string> verify(raftcs::sys::FileSystem& files, const std::string& path) {
  if (files.list(path)) {
    RCS_ASSIGN(archive, raftcs::server::Archive::open(files, path));
    return archive.verify();
  }
  if (raftcs::storage::ArchiveFile::is_one(files, path))
    return raftcs::server::archived_log_json(files, path);
  RCS_ASSIGN(backup, raftcs::server::check_backup(files, path));
  return raftcs::server::backup_json(backup);
}

}  // namespace

raftcs_status_t raftcs_backup_verify(const char* file, raftcs_line_fn line, uint64_t user_data,
                                     raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (!file || !line) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    const raftcs::capi::CheckedFiles files;
    const raftcs::Result<std::string> told = verify(*files, file);
    if (auto bad = fail(files.result(told.status()), out_error)) return bad;
    line(user_data, told->data(), told->size());
    return RAFTCS_OK;
  });
}
