// prefilled_directory.cpp: see prefilled_directory.hpp.
#include "server/backup/prefilled_directory.hpp"

#include <algorithm>

#include "checkpoints/paths.hpp"
#include "storage/create.hpp"
#include "storage/identity_file.hpp"
#include "storage/record.hpp"

namespace raftcs::server {

auto PrefilledDirectory::examine() const -> Result<Found> {
  RCS_ASSIGN(there, fs_.exists(path_));
  if (!there) return Found{};
  RCS_ASSIGN(names, fs_.list(path_));
  std::erase_if(names, [](const std::string& name) {
    return storage::is_of_file_system(name) || storage::is_creation_leftover(name);
  });
  if (std::ranges::count(names, begun_name_) > 0) return Found{State::begun, begun_name_};
  if (std::ranges::count(names, finished_name_) > 0) return Found{State::finished, finished_name_};
  return names.empty() ? Found{} : Found{State::other, names.front()};
}

// Requires: the directory is locked.
Status PrefilledDirectory::remove_all_but_marker() const {
  RCS_ASSIGN(names, fs_.list(path_));
  for (const std::string& name : names)
    if (!storage::is_of_file_system(name) && name != begun_name_)
      RCS_TRY(files::remove_entry(fs_, path_, name));
  return fs_.sync_directory(path_);
}

Status PrefilledDirectory::begin(const Bytes& marker, const storage::Identity& identity) const {
  RCS_TRY(fs_.make_directories(path_));
  RCS_ASSIGN(lock, fs_.lock(path_));
  const std::string marker_path = storage::join_path(path_, begun_name_);
  RCS_ASSIGN(begun, fs_.exists(marker_path));
  if (!begun) {
    RCS_TRY(storage::write_new_file(fs_, marker_path, marker));
    RCS_TRY(fs_.sync_directory(path_));
  }
  RCS_TRY(remove_all_but_marker());
  if (begun) {  // this run may have another source, or the first did not finish the marker
    RCS_ASSIGN(file, fs_.open(marker_path, sys::OpenMode::read_write));
    RCS_TRY(file->write_at(0, marker.data(), marker.size()));
    RCS_TRY(file->truncate(marker.size()));
    RCS_TRY(file->sync_data());
  }
  return storage::create_files(fs_, path_, identity);
}

Status PrefilledDirectory::finish() const {
  RCS_TRY(fs_.rename(storage::join_path(path_, begun_name_),
                     storage::join_path(path_, finished_name_)));
  return fs_.sync_directory(path_);
}

Status PrefilledDirectory::finish_as_member(const Bytes& marker, const Options& options,
                                            const Uuid& disk) const {
  storage::Identity identity;
  identity.cluster = options.join_cluster;
  identity.node = options.id;
  identity.incarnation = disk;
  identity.joined = true;
  RCS_TRY(begin(marker, identity));
  return finish();
}

Status PrefilledDirectory::abandon() const {
  RCS_ASSIGN(lock, fs_.lock(path_));
  RCS_TRY(remove_all_but_marker());
  RCS_TRY(fs_.remove(storage::join_path(path_, begun_name_)));
  return fs_.sync_directory(path_);
}

}  // namespace raftcs::server
