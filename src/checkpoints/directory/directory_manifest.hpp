// directory_manifest.hpp: what a checkpoint of a service's own directory (RAFTCS_SM_OWN_DIRECTORY)
// contains.
//
// The list has the name, kind, size and hash of each file, sorted by name, and is the same wherever
// the checkpoint is sent. The manifest on disk adds the modification times and the hashes of the
// blocks, so that a part of a file can be verified.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/byte_io.hpp"
#include "checkpoints/pages/copy.hpp"

namespace raftcs::files {

constexpr size_t kHashedBlockBytes = 1 << 20;
constexpr size_t kDirectoryListBytesMax = 3 << 20;  // it must fit a frame, and the head of a backup
constexpr size_t kDirectoryPathBytesMax = 1'024;

// Is called between the steps of long work. An error ends that work.
using Progress = std::function<Status()>;

// The results are stored, so the algorithms must never change.
uint64_t hash_block(uint64_t number, const void* data, size_t size);
uint64_t hash_file(const std::vector<uint64_t>& blocks, uint64_t size);
uint64_t digest_of_directory(const CopyList& list);  // never 0

// Hashes the blocks of a file that arrives in pieces of any size.
class BlockHasher {
 public:
  void add(const uint8_t* data, size_t size);
  std::vector<uint64_t> finish();

 private:
  std::vector<uint8_t> rest_;
  std::vector<uint64_t> blocks_;
};

// The list without its digest.
void put_directory_list(const CopyList& list, ByteWriter* out);
// MALFORMED: also for a name that leaves the directory, and for another digest.
Result<CopyList> take_directory_list(uint64_t digest, ByteReader* in);

struct Manifest {
  CopyList list;
  struct Local {
    int64_t modified_ns = 0;
    std::vector<uint64_t> blocks{};
  };
  std::vector<Local> local;  // for each entry of the list

  uint64_t copied_bytes() const;
};

// `checkpoint` is the checkpoint's directory. The manifest is written last, atomically and durably:
// a directory without one is no checkpoint.
Status write_manifest(sys::FileSystem& fs, const std::string& checkpoint, const Manifest& manifest);
// NOT_FOUND: there is none. CORRUPT: it is damaged, or has another digest.
Result<Manifest> read_manifest(sys::FileSystem& fs, const std::string& checkpoint, uint64_t digest);

inline std::string files_in(const std::string& checkpoint) { return checkpoint + "/files"; }

}  // namespace raftcs::files
