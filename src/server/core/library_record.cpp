// library_record.cpp: see library_record.hpp.
#include "server/core/library_record.hpp"

#include <charconv>
#include <cstdlib>
#include <string_view>

#include "storage/text_file.hpp"

namespace raftcs::server {
namespace {

constexpr std::string_view kAssumedSuffix = " assumed";

}  // namespace

Result<LibraryRecord> load_library_record(sys::FileSystem& fs, const files::Where& where) {
  using State = storage::TextFile::State;
  RCS_ASSIGN(file, storage::read_text_file(fs, where.path(kLibraryRecordName)));
  LibraryRecord record;
  record.is_corrupt = file.state == State::corrupt;
  record.lacks_checksum = file.state == State::unchecked;
  if (record.is_corrupt || file.state == State::missing) return record;
  std::string_view text = file.text;
  record.is_assumed = text.ends_with(kAssumedSuffix);
  if (record.is_assumed) text.remove_suffix(kAssumedSuffix.size());
  plugin::Edition edition;
  const char* const end = text.data() + text.size();
  const auto number = std::from_chars(text.data(), end, edition.apply_version_max);
  if (number.ec == std::errc() && number.ptr != end) edition.version.assign(number.ptr + 1, end);
  record.is_corrupt = !text.empty() && library_of(edition, edition.apply_version_max).empty();
  if (!record.is_corrupt) record.edition = std::move(edition);
  return record;
}

Result<std::optional<plugin::Edition>> read_library_record(sys::FileSystem& fs,
                                                           const files::Where& where) {
  RCS_ASSIGN(record, load_library_record(fs, where));
  return record.edition;
}

Result<std::map<ServiceNum, plugin::Edition>> read_known_libraries(sys::FileSystem& fs,
                                                                   const std::string& directory) {
  std::map<ServiceNum, plugin::Edition> known;
  RCS_ASSIGN(names, (files::Where{directory, files::kStateFiles}.list(fs)));
  for (const std::string& name : names) {
    if (!name.ends_with(kLibraryRecordName)) continue;
    const ServiceNum service(std::strtoull(name.c_str(), nullptr, 10));
    // The service's replica reports a file that cannot be read.
    const auto record = load_library_record(fs, files_of(directory, service));
    if (record && record->edition && !record->is_assumed) known[service] = *record->edition;
  }
  return known;
}

Status write_library_record(sys::FileSystem& fs, const files::Where& where,
                            const plugin::Edition& edition, bool is_assumed) {
  std::string text;
  if (!edition.version.empty()) {
    text = std::to_string(edition.apply_version_max) + " " + edition.version;
    if (is_assumed) text += kAssumedSuffix;
  }
  RCS_TRY(storage::write_text_file(fs, where.path(kLibraryRecordName), text));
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
