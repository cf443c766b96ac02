// directory_sealer.hpp: turns the directories that an engine fills into durable checkpoints.
//
// A linked file is hashed and synced only once: the sealer recognises it in the next checkpoint.
//
// Threads: one at a time.
#pragma once

#include <map>
#include <string>

#include "checkpoints/directory_manifest.hpp"
#include "checkpoints/directory_root.hpp"

namespace raftcs::files {

class DirectorySealer {
 public:
  DirectorySealer(sys::FileSystem& fs, DirectoryRoot root) : fs_(fs), root_(std::move(root)) {}

  // The instance begins with the checkpoint in this directory.
  Status remember(const std::string& checkpoint, const Manifest& manifest);

  // A file that the engine has deleted since would no longer count as linked. So call this as soon
  // as the engine has filled files_in(draft). INVALID_ARGUMENT: it holds what no checkpoint may.
  Result<CopyList> scan(const std::string& draft, uint32_t snapshot_version) const;

  // Hashes and syncs the files, and moves `draft` to the checkpoints. CORRUPT: the engine has
  // changed a linked file. IO: what the engine wrote may never reach the disk.
  Result<Manifest> seal(const std::string& draft, CopyList list, uint64_t index,
                        const Progress& progress);

 private:
  struct Known {
    std::string path;  // while this is the same file, its inode number is not reused
    uint64_t size = 0;
    Manifest::Local local;
    std::vector<Hole> holes;
  };
  Status scan(const std::string& directory, const std::string& prefix, CopyList* list) const;
  const Known* find(const sys::FileInfo& info) const;
  Result<Manifest::Local> seal_file(const std::string& path, CopyList::File* entry,
                                    const Progress& progress);
  Status sync_directories(const std::string& draft, const CopyList& list);

  sys::FileSystem& fs_;
  const DirectoryRoot root_;
  std::map<uint64_t, Known> known_;  // the linked files of the last checkpoint, by inode
};

}  // namespace raftcs::files
