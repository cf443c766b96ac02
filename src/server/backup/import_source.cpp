// import_source.cpp: see import_source.hpp.
#include "server/backup/import_source.hpp"

#include <algorithm>
#include <vector>

#include "checkpoints/file_blocks.hpp"

namespace raftcs::server {
namespace {

constexpr uint64_t kImportedAtOnceBytes = 1 << 20;

// A directory's time changes with its entries, and those are compared themselves.
bool is_same_entry(const sys::FileInfo& a, const sys::FileInfo& b) {
  return a.kind == b.kind && a.inode == b.inode &&
         (a.kind == sys::FileInfo::Kind::directory ||
          (a.size == b.size && a.modified_ns == b.modified_ns));
}

}  // namespace

Result<ImportSource> ImportSource::open(sys::FileSystem& fs, const std::string& path) {
  ImportSource source(fs, path);
  RCS_TRY(source.scan({}, &source.entries_));
  if (std::ranges::none_of(source.entries_, [](const auto& entry) {
        return entry.second.kind == sys::FileInfo::Kind::file;
      }))
    return Status(RAFTCS_ERR_INVALID_ARGUMENT,
                  path + " has no files. Give the directory of the database");
  return source;
}

Status ImportSource::scan(const std::string& prefix, Entries* entries) const {
  const std::string directory = path_ + "/" + prefix;
  RCS_ASSIGN(names, fs_->list(directory));
  for (const std::string& name : names) {
    RCS_ASSIGN(info, fs_->info(directory + name));
    if (info.kind == sys::FileInfo::Kind::other)
      return {RAFTCS_ERR_INVALID_ARGUMENT,
              directory + name +
                  " is a symbolic link or special file. Remove it, or put a copy in its place"};
    (*entries)[prefix + name] = info;
    if (info.kind == sys::FileInfo::Kind::directory) RCS_TRY(scan(prefix + name + "/", entries));
  }
  return Status::ok();
}

uint64_t ImportSource::bytes() const {
  uint64_t sum = 0;
  for (const auto& [name, info] : entries_)
    if (info.kind == sys::FileInfo::Kind::file) sum += info.size;
  return sum;
}

Status ImportSource::changed(const std::string& name) const {
  return {RAFTCS_ERR_BAD_STATE, path_ + "/" + name +
                                    " has changed during the copy. Stop the program that uses the "
                                    "database, and repeat the import"};
}

Status ImportSource::check_unchanged() const {
  Entries now;
  RCS_TRY(scan({}, &now));
  for (const auto& [name, info] : entries_) {
    const auto found = now.extract(name);
    if (!found || !is_same_entry(info, found.mapped())) return changed(name);
  }
  return now.empty() ? Status::ok() : changed(now.begin()->first);
}

Status ImportSource::copy_file(const std::string& name, uint64_t size,
                               const std::string& to) const {
  RCS_ASSIGN(original, fs_->open(path_ + "/" + name, sys::OpenMode::read));
  RCS_ASSIGN(copy, fs_->open(to + "/" + name, sys::OpenMode::create));
  std::vector<uint8_t> buffer(std::min(size, kImportedAtOnceBytes));
  for (uint64_t at = 0; at < size; at += buffer.size()) {
    at = std::min(original->next_data(at), size - 1);  // the last byte sets the size
    const size_t wanted = std::min<uint64_t>(buffer.size(), size - at);
    RCS_ASSIGN(n, original->read_at(at, buffer.data(), wanted));
    if (n != wanted) return changed(name);
    RCS_TRY(files::write_sparse(*copy, size, at, buffer.data(), n));
    copy->write_back(at, n);
  }
  return Status::ok();
}

Status ImportSource::copy_to(const std::string& to) const {
  const std::string parent = to + "/";
  Status copied;
  for (const auto& [name, info] : entries_) {  // a directory precedes its entries
    copied = info.kind == sys::FileInfo::Kind::directory ? fs_->create_directory(parent + name)
                                                         : copy_file(name, info.size, to);
    // The engine opens the copy, even if the original was protected against writes.
    const uint16_t owner = info.kind == sys::FileInfo::Kind::directory ? 0700 : 0600;
    if (copied.is_ok() && info.mode != 0) copied = fs_->set_mode(parent + name, info.mode | owner);
    if (!copied.is_ok()) break;
  }
  RCS_TRY(check_unchanged());  // a change may be why the copy has failed
  return copied;
}

}  // namespace raftcs::server
