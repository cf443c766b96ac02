// directory_root.hpp: the directory that has everything of a service with its own directory.
//
//   serial-N                     N is the number of the latest instance
//   instance-N/data              an instance's private directory; instance-N is locked while in use
//   instance-N/next-K            a checkpoint that it is writing
//   checkpoint-INDEX-DIGEST      files/, the manifest and perhaps holes; never changed
//   incoming                     the verified files of a checkpoint that is being received
//   corrupt                      a checkpoint was found corrupt, and the next start verifies it
//   engine-corrupt               the engine has reported corrupt data, which may have valid hashes
//   trash-*                      waits for deletion, which is slow and so runs on another thread
//
// Threads: empty_trash() and the markers any. All else belongs to the service's thread, or to its
// instance.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "checkpoints/file_list.hpp"
#include "checkpoints/paths.hpp"

namespace raftcs::files {

struct DirectoryRoot {
  std::string path;

  static DirectoryRoot of(const Where& where) { return {where.path(kOwnDirectoryName)}; }
  std::string checkpoint(const CheckpointId& id) const;
  std::string incoming() const { return path + "/incoming"; }

  // Later checkpoints may link the corrupt file, and a start checks only sizes and times.
  bool is_suspect(sys::FileSystem& fs) const;
  void set_suspect(sys::FileSystem& fs, bool is_corrupt) const;
  // A file that went bad before it was first hashed passes every check, in all later checkpoints.
  std::string engine_marker() const { return path + "/engine-corrupt"; }
  bool is_engine_corrupt(sys::FileSystem& fs) const;
  void set_engine_corrupt(sys::FileSystem& fs, bool is_corrupt) const;

  Result<std::vector<CheckpointId>> checkpoints(sys::FileSystem& fs) const;

  // UNSUPPORTED: the file system has no hard links. Any other failure says nothing about that.
  Status check_hard_links(sys::FileSystem& fs) const;

  struct Instance {
    std::string path;
    std::unique_ptr<sys::FileSystem::Lock> lock;
  };
  // Creates an empty directory, under a name that no instance has had.
  Result<Instance> create_instance(sys::FileSystem& fs) const;
  // The size of the instances' private directories, without the files that cannot be examined.
  uint64_t instance_bytes(sys::FileSystem& fs) const;

  // These move things to the trash, and return whether it has anything.
  bool discard(sys::FileSystem& fs, const std::string& entry) const;
  bool discard_dead_instances(sys::FileSystem& fs) const;
  // Keeps the checkpoints from the index `keep_from` on, and those in `held`.
  bool discard_checkpoints(sys::FileSystem& fs, uint64_t keep_from,
                           const std::set<uint64_t>& held) const;

  // Deletes files until `*budget_bytes` is used up. Null: all of them. BUSY: it was used up.
  Status empty_trash(sys::FileSystem& fs, uint64_t* budget_bytes) const;
  // Deletes everything, except an instance whose process is still alive.
  Status remove(sys::FileSystem& fs) const;
};

// Deletes a file, or a directory with its contents. Follows no symbolic link.
Status remove_tree(sys::FileSystem& fs, const std::string& path, uint64_t* budget_bytes = nullptr);

}  // namespace raftcs::files
