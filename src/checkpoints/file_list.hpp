// file_list.hpp: the kind and identity of a checkpoint, and the list of its files.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"

namespace raftcs::files {

enum class CheckpointKind : uint8_t {
  pages,      // state files (store.hpp), of which a service may have none
  directory,  // a storage engine's own files (directory_root.hpp)
};

struct CheckpointId {
  uint64_t index = 0;
  // The digest of a directory, because members have different ones at the same index. It is never
  // 0, which is how frames and snapshots name pages.
  uint64_t manifest = 0;

  CheckpointKind kind() const {
    return manifest == 0 ? CheckpointKind::pages : CheckpointKind::directory;
  }
  bool operator==(const CheckpointId&) const = default;
};

enum class FileKind : uint8_t { copied, linked, directory };  // stored: do not renumber

// How the list of a directory is sent. The digest is the same in both formats.
enum class ListFormat : uint8_t {
  plain,
  extended,  // from feature level 12: it has modes and holes, and the holes' bytes are not sent
};

struct Hole {  // whole blocks of zeros
  uint64_t begin = 0, end = 0;
  bool operator==(const Hole&) const = default;
};

struct CopyList {
  uint64_t digest = 0;  // Store::digest(), or digest_of_directory()
  struct File {
    std::string name;
    uint64_t size = 0;
    FileKind kind = FileKind::copied;  // this and the rest only in a directory
    uint64_t hash = 0;
    uint16_t mode = 0;          // 0: not known
    std::vector<Hole> holes{};  // ascending, and not adjacent

    // The hole that contains `offset`, or else the next one, or else an empty one at the end.
    Hole hole_from(uint64_t offset) const;
    uint64_t data_bytes() const;  // outside the holes
  };
  std::vector<File> files;
  std::optional<uint32_t> snapshot_version{};  // of a directory
  ListFormat format = ListFormat::plain;

  CheckpointKind kind() const {
    return snapshot_version ? CheckpointKind::directory : CheckpointKind::pages;
  }
  // As the receiver of this format decodes it.
  CopyList in_format(ListFormat wanted) const;
};

inline CheckpointId id_of(uint64_t index, const CopyList& list) {
  return {index, list.kind() == CheckpointKind::directory ? list.digest : 0};
}

// The total size of the listed files before `page` of `file`.
uint64_t bytes_before(const CopyList& list, uint32_t file, uint64_t page);
uint64_t bytes_of(const CopyList& list);  // without holes

Bytes encode(const CopyList& list);
Result<CopyList> decode_list(const Bytes& bytes);  // MALFORMED: also if it exceeds a limit

}  // namespace raftcs::files
