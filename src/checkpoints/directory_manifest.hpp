// directory_manifest.hpp: what a checkpoint of a service's own directory (RAFTCS_SM_OWN_DIRECTORY)
// contains.
//
// The list has the name, kind, size and hash of each file, sorted by name, and is the same wherever
// the checkpoint is sent. The manifest on disk adds the modification times and the hashes of the
// blocks, so that a part of a file can be verified. A file beside it names the holes, and the modes
// are those of the checkpoint's files.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/byte_io.hpp"
#include "checkpoints/file_blocks.hpp"

namespace raftcs::files {

constexpr size_t kDirectoryListBytesMax = 3 << 20;  // it must fit a frame, and the head of a backup
constexpr size_t kDirectoryPathBytesMax = 1'024;

// Is called between the steps of long work. An error ends that work.
using Progress = std::function<Status()>;

uint64_t digest_of_directory(const CopyList& list);  // never 0

// The list without its digest.
void put_directory_list(const CopyList& list, ByteWriter* out);
// MALFORMED: also for a name that leaves the directory, and for another digest.
Result<CopyList> take_directory_list(uint64_t digest, ByteReader* in);

// The modes and holes of the entries. Decoding returns false if they do not fit the list.
Bytes encode_attributes(const CopyList& list);
bool decode_attributes(const Bytes& bytes, CopyList* list);
// The node must be able to read and delete every entry, whatever mode the engine gave it.
inline uint16_t usable_mode(uint16_t mode, FileKind kind) {
  return mode == 0 ? 0 : mode | (kind == FileKind::directory ? 0700 : 0400);
}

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
