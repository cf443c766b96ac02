// file_system.hpp: every file operation that storage needs, as an interface.
//
// Two implementations: PosixFileSystem (posix_file_system.cpp) and the simulated disk
// of tests/sim, which loses, tears and refuses. All calls are synchronous and block;
// they are made from the log thread and the snapshot worker, never from the core loop.
// A call that fails reports the errno text and the path. Nothing is retried here: a
// failed sync is final for the file (PS-02); the caller poisons itself. RAFTCS_ERR_NO_SPACE:
// nothing was done, for want of space, or of descriptors or memory to open a file.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"

namespace raftcs::sys {

constexpr uint64_t kBlockBytes = 4096;  // what disks take without reading first

class File {
 public:
  virtual ~File() = default;  // closes; a close error after a successful sync is of no interest
  // Reads up to `size` bytes; fewer only at the end of the file. RAFTCS_ERR_CORRUPT: the disk
  // does not give back what it was given (EIO and the like), which is damage as any other.
  virtual Result<size_t> read_at(uint64_t offset, void* out, size_t size) = 0;
  // Writes all of it (short writes are continued).
  virtual Status write_at(uint64_t offset, const void* data, size_t size) = 0;
  // One system call for many pieces where the platform has it.
  struct Piece {
    const void* data;
    size_t size;
  };
  virtual Status write_pieces_at(uint64_t offset, const std::vector<Piece>& pieces) = 0;
  // Past the kernel's cache, for a file that is written from its front to its end and seldom read.
  // The rest of the last block becomes zeros. False: it cannot be, write it as usual.
  virtual Result<bool> write_direct_at(uint64_t /*offset*/, const std::vector<Piece>&) {
    return false;
  }
  virtual Result<bool> write_zeros_direct_at(uint64_t /*offset*/, uint64_t /*size*/) {
    return false;
  }
  virtual Status sync_data() = 0;  // fdatasync: contents and size are durable on return
  // Advice to send what was written there to the disk now, so that a later sync has little to do.
  // It does not wait, and makes nothing durable. The sync tells of errors.
  virtual void write_back(uint64_t offset, uint64_t size) = 0;
  // A lock on the file, among all who have opened it, until it is closed. Neither waits. BUSY:
  // somebody has it alone. Where the file system has no locks, all share it and none is alone.
  virtual Status lock_shared() = 0;
  virtual bool lock_alone() = 0;
  virtual Status truncate(uint64_t size) = 0;
  virtual Result<uint64_t> size() = 0;
  // Makes later reads come from the disk. After a failed sync the kernel marks the pages
  // clean though they never arrived, so that they can still be read until a crash (PS-02);
  // recovery syncs, drops them and believes only what is left.
  virtual Status drop_cache() { return Status::ok(); }
  // For scrubbing. Later reads of this handle come from the disk, also where a process has mapped
  // the file, and evict nothing that others have cached. Requires: it was opened for reading.
  // On btrfs they evict what they read, and a mapped page of a compressed file stays cached.
  virtual void bypass_cache() {}
  // The file has a hole from `offset` to the result, which may be past its end. This may sync the
  // file. Requires: nothing writes the file between two calls.
  virtual uint64_t next_data(uint64_t offset) { return offset; }
};

enum class OpenMode {
  read,           // must exist
  read_write,     // must exist
  create,         // must not exist; read and write
};

struct FileInfo {
  enum class Kind : uint8_t { file, directory, other };  // other: also a symbolic link
  Kind kind = Kind::file;
  uint64_t size = 0;
  uint64_t links = 1;
  uint64_t inode = 0;
  int64_t modified_ns = 0;
  uint64_t allocated_bytes = size;  // fewer if it has holes
  uint16_t mode = 0;                // the nine permission bits; 0: this file system has none
};

class FileSystem {
 public:
  virtual ~FileSystem() = default;
  virtual Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode) = 0;
  virtual Result<bool> exists(const std::string& path) = 0;
  virtual Status make_directories(const std::string& path) = 0;
  virtual Result<std::vector<std::string>> list(const std::string& directory) = 0;  // names, sorted
  virtual Status rename(const std::string& from, const std::string& to) = 0;  // atomic, replaces
  virtual Status remove(const std::string& path) = 0;
  virtual Status sync_directory(const std::string& path) = 0;  // entries are durable on return
  // For services with their own directory. None of these is durable before sync_directory().
  virtual Result<FileInfo> info(const std::string&) { return lacks_trees(); }  // or NOT_FOUND
  virtual Status create_directory(const std::string&) { return lacks_trees(); }
  virtual Status remove_directory(const std::string&) { return lacks_trees(); }  // an empty one
  virtual Status set_mode(const std::string&, uint16_t) { return Status::ok(); }
  // UNSUPPORTED: the file system has no hard links.
  virtual Status link(const std::string& /*from*/, const std::string& /*to*/) {
    return lacks_trees();
  }
  virtual Result<uint64_t> free_bytes(const std::string& path) = 0;
  // Whether what a file has can be written again on a full disk: copy on write needs new space.
  virtual bool overwrites_in_place(const std::string&) { return true; }
  // Another number after each start of the machine: what was written and not synced before may be
  // lost, in any part. 0: not known.
  virtual uint64_t boot() { return 0; }
  // Holds an exclusive lock on the directory until the handle goes; a second holder in any
  // process gets RAFTCS_ERR_BAD_STATE and a sentence that names the directory.
  class Lock {
   public:
    virtual ~Lock() = default;
  };
  virtual Result<std::unique_ptr<Lock>> lock(const std::string& directory) = 0;

 private:
  static Status lacks_trees() { return {RAFTCS_ERR_UNSUPPORTED, "no directories or links here"}; }
};

// In a locked directory, where other hosts may have it open.
constexpr char kLockFileName[] = "lock";

// `other_hosts`: locks as on a network file system, wherever the directory is.
std::unique_ptr<FileSystem> posix_file_system(bool other_hosts = false);

}  // namespace raftcs::sys
