// directory_root.cpp: see directory_root.hpp.
#include "checkpoints/directory_root.hpp"

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string_view>
#include <utility>

#include "base/mutant.hpp"

namespace raftcs::files {
namespace {

constexpr std::string_view kSerialPrefix = "serial-", kInstancePrefix = "instance-",
                           kCheckpointPrefix = "checkpoint-", kTrashPrefix = "trash-";
constexpr char kSuspectName[] = "/corrupt";
constexpr uint64_t kRemovalBytes = 64 << 10;  // what removing a name counts against a budget
constexpr uint64_t kRemovalsPerListing = 8'192;

std::optional<CheckpointId> checkpoint_named(const std::string& name) {
  if (!name.starts_with(kCheckpointPrefix)) return std::nullopt;
  char* end = nullptr;
  const uint64_t index = std::strtoull(name.c_str() + kCheckpointPrefix.size(), &end, 10);
  if (*end != '-') return std::nullopt;
  return CheckpointId{index, std::strtoull(end + 1, nullptr, 16)};
}

// A root that cannot be listed is tidied the next time.
std::vector<std::string> names_in(sys::FileSystem& fs, const std::string& directory) {
  auto names = fs.list(directory);
  return names ? std::move(*names) : std::vector<std::string>();
}

bool has_marker(sys::FileSystem& fs, const std::string& marker) {
  const Result<bool> is_marked = fs.exists(marker);
  return is_marked && *is_marked;
}

// If this fails, scrubbing or the next failed call finds the corruption again.
void set_marker(sys::FileSystem& fs, const std::string& root, const std::string& marker, bool on) {
  if (has_marker(fs, marker) == on) return;
  if (on ? fs.open(marker, sys::OpenMode::create).status().is_ok() : fs.remove(marker).is_ok())
    (void)fs.sync_directory(root);
}

uint64_t tree_bytes(sys::FileSystem& fs, const std::string& path) {
  const Result<sys::FileInfo> info = fs.info(path);
  if (!info) return 0;
  if (info->kind != sys::FileInfo::Kind::directory) return info->allocated_bytes;
  const std::string prefix = path + "/";
  uint64_t bytes = 0;
  for (const std::string& name : names_in(fs, path)) bytes += tree_bytes(fs, prefix + name);
  return bytes;
}

Status remove_within(sys::FileSystem& fs, const std::string& path, uint64_t* budget_bytes,
                     uint64_t name_bytes) {
  if (budget_bytes != nullptr && *budget_bytes == 0) return {RAFTCS_ERR_BUSY, "not finished"};
  const Result<sys::FileInfo> info = fs.info(path);
  if (!info) return info.status().code() == RAFTCS_ERR_NOT_FOUND ? Status::ok() : info.status();
  if (info->kind != sys::FileInfo::Kind::directory) {
    const uint64_t cost = name_bytes + (info->links == 1 ? info->allocated_bytes : 0);
    RCS_TRY(fs.remove(path));  // a failure costs nothing, or it would look like progress
    if (budget_bytes != nullptr) *budget_bytes -= std::min(*budget_bytes, cost);
    return Status::ok();
  }
  RCS_ASSIGN(names, fs.list(path));
  const std::string prefix = path + "/";
  // Each budget lists the directory again, so the removals of a large one must pay for that.
  name_bytes = kRemovalBytes / (1 + names.size() / kRemovalsPerListing);
  for (const std::string& name : names)
    RCS_TRY(remove_within(fs, prefix + name, budget_bytes, name_bytes));
  return fs.remove_directory(path);
}

}  // namespace

Status remove_tree(sys::FileSystem& fs, const std::string& path, uint64_t* budget_bytes) {
  return remove_within(fs, path, budget_bytes, kRemovalBytes);
}

std::string DirectoryRoot::checkpoint(const CheckpointId& id) const {
  char digest[17];
  std::snprintf(digest, sizeof digest, "%016" PRIx64, id.manifest);
  return path + "/" + std::string(kCheckpointPrefix) + std::to_string(id.index) + "-" + digest;
}

bool DirectoryRoot::is_suspect(sys::FileSystem& fs) const {
  return has_marker(fs, path + kSuspectName);
}

void DirectoryRoot::set_suspect(sys::FileSystem& fs, bool is_corrupt) const {
  set_marker(fs, path, path + kSuspectName, is_corrupt);
}

bool DirectoryRoot::is_engine_corrupt(sys::FileSystem& fs) const {
  return has_marker(fs, engine_marker());
}

void DirectoryRoot::set_engine_corrupt(sys::FileSystem& fs, bool is_corrupt) const {
  set_marker(fs, path, engine_marker(), is_corrupt);
}

uint64_t DirectoryRoot::instance_bytes(sys::FileSystem& fs) const {
  uint64_t bytes = 0;
  for (const std::string& name : names_in(fs, path))
    if (name.starts_with(kInstancePrefix)) bytes += tree_bytes(fs, path + "/" + name + "/data");
  return bytes;
}

Result<std::vector<CheckpointId>> DirectoryRoot::checkpoints(sys::FileSystem& fs) const {
  RCS_ASSIGN(names, fs.list(path));
  std::vector<CheckpointId> all;
  for (const std::string& name : names)
    if (const auto id = checkpoint_named(name)) all.push_back(*id);
  return all;
}

Status DirectoryRoot::check_hard_links(sys::FileSystem& fs) const {
  const std::string probe = path + "/probe";
  RCS_TRY(remove_tree(fs, probe));
  RCS_TRY(fs.make_directories(probe));
  Status linked = fs.open(probe + "/file", sys::OpenMode::create).status();
  if (linked.is_ok()) linked = fs.link(probe + "/file", probe + "/link");
  (void)remove_tree(fs, probe);
  if (linked.code() != RAFTCS_ERR_UNSUPPORTED) return linked;
  return {RAFTCS_ERR_UNSUPPORTED,
          "the file system of " + path +
              " has no hard links, without which a service with its own directory can be neither "
              "received nor restored. Move the data directory to one such as ext4 or XFS"};
}

// The serial number needs no sync: no earlier instance survives a power failure.
auto DirectoryRoot::create_instance(sys::FileSystem& fs) const -> Result<Instance> {
  RCS_TRY(fs.make_directories(path));
  RCS_ASSIGN(names, fs.list(path));
  uint64_t last = 0;
  std::string marker;
  for (const std::string& name : names) {
    if (name.starts_with(kSerialPrefix)) marker = path + "/" + name;
    for (const std::string_view prefix : {kSerialPrefix, kInstancePrefix})
      if (name.starts_with(prefix))
        last = std::max<uint64_t>(last, std::strtoull(name.c_str() + prefix.size(), nullptr, 10));
  }
  const std::string number = std::to_string(last + 1);
  const std::string next = path + "/" + std::string(kSerialPrefix) + number;
  RCS_TRY(marker.empty() ? fs.open(next, sys::OpenMode::create).status() : fs.rename(marker, next));
  Instance made{path + "/" + std::string(kInstancePrefix) + number, nullptr};
  RCS_TRY(fs.create_directory(made.path));
  RCS_ASSIGN(lock, fs.lock(made.path));
  made.lock = std::move(lock);
  return made;
}

bool DirectoryRoot::discard(sys::FileSystem& fs, const std::string& entry) const {
  std::string to = path + "/" + std::string(kTrashPrefix) + entry.substr(entry.rfind('/') + 1);
  for (Result<bool> taken = fs.exists(to); taken && *taken; taken = fs.exists(to)) to += '+';
  if (fs.rename(entry, to).is_ok()) return true;
  (void)remove_tree(fs, entry);  // on a full disk, a new name may find no room
  return false;
}

bool DirectoryRoot::discard_dead_instances(sys::FileSystem& fs) const {
  bool has_trash = false;
  for (const std::string& name : names_in(fs, path)) {
    const bool is_dead =
        name.starts_with(kInstancePrefix) && (RCS_MUTANT("OD-02") || fs.lock(path + "/" + name));
    if ((is_dead && discard(fs, path + "/" + name)) || name.starts_with(kTrashPrefix))
      has_trash = true;
  }
  return has_trash;
}

bool DirectoryRoot::discard_checkpoints(sys::FileSystem& fs, uint64_t keep_from,
                                        const std::set<uint64_t>& held) const {
  bool has_trash = false;
  for (const std::string& name : names_in(fs, path)) {
    const auto id = checkpoint_named(name);
    const bool is_obsolete =
        id && id->index < keep_from && (RCS_MUTANT("OD-04") || !held.contains(id->index));
    if ((is_obsolete && discard(fs, path + "/" + name)) || name.starts_with(kTrashPrefix))
      has_trash = true;
  }
  return has_trash;
}

Status DirectoryRoot::empty_trash(sys::FileSystem& fs, uint64_t* budget_bytes) const {
  RCS_ASSIGN(names, fs.list(path));
  Status failure;
  for (const std::string& name : names) {
    if (!name.starts_with(kTrashPrefix)) continue;
    if (Status removed = remove_tree(fs, path + "/" + name, budget_bytes); !removed.is_ok())
      failure = std::move(removed);
  }
  return failure;
}

Status DirectoryRoot::remove(sys::FileSystem& fs) const {
  RCS_ASSIGN(names, fs.list(path));
  for (const std::string& name : names)
    if (!name.starts_with(kInstancePrefix) || fs.lock(path + "/" + name))
      RCS_TRY(remove_tree(fs, path + "/" + name));
  return fs.remove_directory(path);
}

}  // namespace raftcs::files
