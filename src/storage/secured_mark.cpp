// secured_mark.cpp: see secured_mark.hpp.
#include "storage/secured_mark.hpp"

#include "storage/record.hpp"

namespace raftcs::storage {

Result<bool> is_secured(sys::FileSystem& fs, const std::string& directory) {
  return fs.exists(join_path(directory, kSecuredName));
}

Status mark_secured(sys::FileSystem& fs, const std::string& directory) {
  RCS_ASSIGN(is_marked, is_secured(fs, directory));  // it may exist without being durable
  if (!is_marked)
    RCS_TRY(fs.open(join_path(directory, kSecuredName), sys::OpenMode::create).status());
  return fs.sync_directory(directory);
}

}  // namespace raftcs::storage
