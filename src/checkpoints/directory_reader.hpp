// directory_reader.hpp: reads a directory's checkpoint, and fills an instance's directory from it.
//
// Threads: one at a time.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "checkpoints/directory_manifest.hpp"
#include "checkpoints/directory_root.hpp"
#include "checkpoints/stream.hpp"

namespace raftcs::files {

// A request for a part of a file, and its reply. If the list is extended, a message may have
// several pieces, with up to kHashedBlockBytes in all.
struct Piece {
  uint32_t file = 0;
  uint64_t offset = 0;
  uint64_t size = 0;  // 0: only keeps the transfer alive
  Bytes data{};       // in the reply
};
Bytes encode(const Piece& piece);
Bytes encode(std::span<const Piece> pieces);
Result<std::vector<Piece>> decode_pieces(const Bytes& bytes);  // at least one

class DirectoryReader final : public CheckpointReader {
 public:
  // Checks only the sizes of the files. NOT_FOUND: there is no such checkpoint.
  static Result<std::unique_ptr<DirectoryReader>> open(sys::FileSystem& fs,
                                                       const DirectoryRoot& root,
                                                       const CheckpointId& id);

  const CopyList& list() const override { return manifest_.list; }
  uint64_t bytes_all() const override { return layout_.bytes(); }
  size_t hashed_bytes() const override { return kHashedBlockBytes; }
  Result<size_t> read(uint32_t file, uint64_t offset, void* out, size_t size) override;
  Result<Answer> answer(const Bytes& request, uint64_t bytes_max) override;

  // Reads the files whose modification time has changed. A copy of a data directory has new times,
  // so only other contents are CORRUPT.
  Status check_modified(const Progress& progress);
  // Fills the empty directory `to`. With `may_link`, the files that the engine linked are linked.
  Status fill(const std::string& to, bool may_link, const Progress& progress);

  const Manifest& manifest() const { return manifest_; }
  const std::string& path() const { return path_; }

 private:
  DirectoryReader(sys::FileSystem& fs, std::string path, Manifest manifest)
      : fs_(fs), path_(std::move(path)), manifest_(std::move(manifest)), layout_(list()) {}
  void find(ScrubCursor* cursor) const override;
  Result<uint64_t> skip_hole(uint32_t file, uint64_t offset) override;
  Status open_file(uint32_t file);
  std::string path_of(uint32_t file) const;
  Result<sys::FileInfo> examine(uint32_t file) const;
  Status changed(uint32_t file, const std::string& how) const;
  Status load(uint32_t file, uint64_t block);
  Status read_whole(uint32_t file, sys::File* copy, const Progress& progress);

  sys::FileSystem& fs_;
  const std::string path_;
  Manifest manifest_;
  const StreamLayout layout_;
  std::unique_ptr<sys::File> open_;
  uint32_t open_file_ = 0;
  std::vector<uint8_t> block_;  // the verified block that was read last, of `open_`
  std::optional<uint64_t> block_number_;
};

}  // namespace raftcs::files
