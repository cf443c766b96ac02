// directory_sealer.cpp: see directory_sealer.hpp.
#include "checkpoints/directory_sealer.hpp"

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "checkpoints/directory_reader.hpp"

namespace raftcs::files {

Status DirectorySealer::remember(const std::string& checkpoint, const Manifest& manifest) {
  std::map<uint64_t, Known> known;
  for (size_t i = 0; i < manifest.local.size(); ++i) {
    const CopyList::File& file = manifest.list.files[i];
    if (file.kind != FileKind::linked) continue;
    const std::string path = files_in(checkpoint) + "/" + file.name;
    RCS_ASSIGN(info, fs_.info(path));
    known[info.inode] = {path, file.size, manifest.local[i], file.holes};
  }
  known_ = std::move(known);
  return Status::ok();
}

Status DirectorySealer::scan(const std::string& directory, const std::string& prefix,
                             CopyList* list) const {
  RCS_ASSIGN(names, fs_.list(directory));
  const std::string parent = directory + "/";
  for (const std::string& name : names) {
    const std::string relative = prefix + name;
    RCS_ASSIGN(info, fs_.info(parent + name));
    if (info.kind == sys::FileInfo::Kind::other)
      return {RAFTCS_ERR_INVALID_ARGUMENT,
              "the checkpoint has '" + relative +
                  "', a symbolic link or special file. Link the file with link(), or copy it"};
    if (relative.size() > kDirectoryPathBytesMax)
      return {RAFTCS_ERR_INVALID_ARGUMENT, "a path in the checkpoint is longer than " +
                                               std::to_string(kDirectoryPathBytesMax) +
                                               " bytes: " + relative};
    if (info.kind == sys::FileInfo::Kind::file) {
      list->files.push_back(
          {relative, info.size, info.links > 1 ? FileKind::linked : FileKind::copied});
    } else {
      list->files.push_back({relative, 0, FileKind::directory});
      RCS_TRY(scan(parent + name, relative + "/", list));
    }
  }
  return Status::ok();
}

Result<CopyList> DirectorySealer::scan(const std::string& draft, uint32_t snapshot_version) const {
  CopyList list;
  list.snapshot_version = snapshot_version;
  RCS_TRY(scan(files_in(draft), {}, &list));
  std::ranges::sort(list.files, {}, &CopyList::File::name);
  if (encode(list).size() > kDirectoryListBytesMax)
    return Status(RAFTCS_ERR_INVALID_ARGUMENT,
                  "the checkpoint has " + std::to_string(list.files.size()) +
                      " files, whose list exceeds " + std::to_string(kDirectoryListBytesMax >> 20) +
                      " MiB. Let the engine write larger files");
  return list;
}

auto DirectorySealer::find(const sys::FileInfo& info) const -> const Known* {
  const auto found = known_.find(info.inode);
  if (found == known_.end()) return nullptr;
  const Result<sys::FileInfo> earlier = fs_.info(found->second.path);
  return earlier && earlier->inode == info.inode ? &found->second : nullptr;
}

Result<Manifest::Local> DirectorySealer::seal_file(const std::string& path, CopyList::File* entry,
                                                   const Progress& progress) {
  RCS_ASSIGN(info, fs_.info(path));
  const Known* const known = find(info);
  if (known != nullptr && known->size == info.size &&
      known->local.modified_ns == info.modified_ns) {
    entry->hash = hash_file(known->local.blocks, entry->size);
    entry->holes = known->holes;
    return known->local;
  }
  RCS_ASSIGN(file, fs_.open(path, sys::OpenMode::read));
  BlockHasher hasher;
  bool has_changed = info.size != entry->size;
  for (uint64_t at = 0; at < entry->size && !has_changed; at = hasher.bytes()) {
    RCS_TRY(progress());
    const auto read = hasher.add_block_of(*file, entry->size);
    if (read && !read->empty()) file->write_back(at, read->size());
    if (read) continue;
    RCS_ASSIGN(size, file->size());
    if (size == entry->size) return read.status();
    has_changed = true;
  }
  BlockHasher::Hashes hashes = hasher.finish();
  entry->holes = std::move(hashes.holes);
  Manifest::Local local{info.modified_ns, std::move(hashes.blocks)};
  // The next sync of the file would succeed without the lost pages.
  const Status synced = RCS_MUTANT("OD-03") ? Status::ok() : file->sync_data();
  if (!synced.is_ok()) return Status(RAFTCS_ERR_IO, synced.text());
  RCS_ASSIGN(after, fs_.info(path));
  if (has_changed || after.size != info.size || after.modified_ns != info.modified_ns ||
      (known != nullptr && known->local.blocks != local.blocks))
    return Status(RAFTCS_ERR_CORRUPT,
                  "the file '" + entry->name +
                      "' has changed after the engine put it into a checkpoint. Correct the "
                      "plugin: it may link only files that never change, and must copy the others");
  entry->hash = hash_file(local.blocks, entry->size);
  return local;
}

Status DirectorySealer::sync_directories(const std::string& draft, const CopyList& list) {
  for (const CopyList::File& entry : list.files)
    if (entry.kind == FileKind::directory)
      RCS_TRY(fs_.sync_directory(files_in(draft) + "/" + entry.name));
  return fs_.sync_directory(files_in(draft));
}

Result<Manifest> DirectorySealer::seal(const std::string& draft, CopyList list, uint64_t index,
                                       const Progress& progress) {
  Manifest manifest{std::move(list), {}};
  for (CopyList::File& entry : manifest.list.files) {
    RCS_TRY(progress());
    Manifest::Local& local = manifest.local.emplace_back();
    if (entry.kind == FileKind::directory) continue;
    RCS_ASSIGN(sealed, seal_file(files_in(draft) + "/" + entry.name, &entry, progress));
    local = std::move(sealed);
  }
  manifest.list.digest = digest_of_directory(manifest.list);
  const CheckpointId id = id_of(index, manifest.list);
  const std::string path = root_.checkpoint(id);
  RCS_ASSIGN(is_repeated, fs_.exists(path));
  // A snapshot may reference the equal checkpoint, so it must not be missing even for a moment.
  if (is_repeated && DirectoryReader::open(fs_, root_, id)) {
    RCS_TRY(remove_tree(fs_, draft));
  } else {
    if (is_repeated) root_.discard(fs_, path);
    RCS_TRY(sync_directories(draft, manifest.list));
    RCS_TRY(write_manifest(fs_, draft, manifest));
    RCS_TRY(fs_.rename(draft, path));
    RCS_TRY(remember(path, manifest));
  }
  RCS_TRY(fs_.sync_directory(root_.path));
  return manifest;
}

}  // namespace raftcs::files
