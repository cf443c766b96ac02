// library_record.cpp: see library_record.hpp.
#include "server/core/library_record.hpp"

#include <charconv>

#include "storage/identity_file.hpp"

namespace raftcs::server {

Result<std::optional<plugin::Edition>> read_library_record(sys::FileSystem& fs,
                                                           const files::Where& where) {
  constexpr size_t kRecordBytesMax = 4096;
  const std::string path = where.path(kLibraryRecordName);
  RCS_ASSIGN(exists, fs.exists(path));
  if (!exists) return std::optional<plugin::Edition>();
  RCS_ASSIGN(bytes, storage::read_small_file(fs, path, kRecordBytesMax));
  const std::string text = bytes.str();
  plugin::Edition edition;
  if (text.empty()) return std::optional(edition);
  const char* const end = text.data() + text.size();
  const auto number = std::from_chars(text.data(), end, edition.apply_version_max);
  if (number.ec == std::errc() && number.ptr != end) edition.version.assign(number.ptr + 1, end);
  if (library_of(edition, edition.apply_version_max).empty())
    return Status(
        RAFTCS_ERR_CORRUPT,
        path + " is corrupt. Check that the SQLite version is unchanged, then delete this file");
  return std::optional(edition);
}

Status write_library_record(sys::FileSystem& fs, const files::Where& where,
                            const plugin::Edition& edition) {
  std::string text;
  if (!edition.version.empty())
    text = std::to_string(edition.apply_version_max) + " " + edition.version;
  RCS_TRY(storage::replace_file(fs, where.path(kLibraryRecordName), Bytes::copy(text)));
  return fs.sync_directory(where.directory);
}

bool uses_library(const raft::Entry& work) {
  rsm::OpsReader reader(work.payload);
  for (rsm::Op op; reader.next(&op);)
    if (std::holds_alternative<rsm::Command>(op) || std::holds_alternative<rsm::LeapNumbers>(op) ||
        std::holds_alternative<rsm::ChangeEngine>(op))
      return true;
  return false;
}

}  // namespace raftcs::server
