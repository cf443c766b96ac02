// directory_checkpoints.cpp: see directory_checkpoints.hpp.
#include "checkpoints/directory_checkpoints.hpp"

#include <algorithm>
#include <utility>

#include "checkpoints/directory_copy.hpp"

namespace raftcs::files {

Result<std::unique_ptr<CheckpointReader>> DirectoryCheckpoints::open(const CheckpointId& id) {
  RCS_ASSIGN(reader, DirectoryReader::open(fs_, root_, id));
  return std::unique_ptr<CheckpointReader>(std::move(reader));
}

Result<std::unique_ptr<CheckpointReceiver>> DirectoryCheckpoints::receive(CopyList list,
                                                                          const ReceivePlan& plan,
                                                                          const Bounds&) {
  RCS_ASSIGN(copy, DirectoryCopy::begin(fs_, root_, plan.index, std::move(list)));
  return std::unique_ptr<CheckpointReceiver>(std::move(copy));
}

Status DirectoryCheckpoints::restore(uint64_t index, const Stream& stream) {
  RCS_ASSIGN(copy, DirectoryCopy::begin(fs_, root_, index, stream.list()));
  while (!copy->is_complete()) {
    RCS_ASSIGN(pieces, copy->next(8 * kHashedBlockBytes));
    for (Piece& piece : pieces) {
      std::vector<uint8_t> data(piece.size);
      if (piece.size > 0) RCS_TRY(stream.read(piece.file, piece.offset, data.data(), data.size()));
      piece.data = Bytes::adopt(std::move(data));
      RCS_TRY(copy->take(std::move(piece)));
    }
  }
  return copy->finish();
}

Result<uint64_t> DirectoryCheckpoints::digest_of(const Stream& stream) {
  CopyList list = stream.list();
  std::vector<uint8_t> block(kHashedBlockBytes);
  for (uint32_t i = 0; i < list.files.size(); ++i) {
    CopyList::File& file = list.files[i];
    BlockHasher hasher;
    for (uint64_t at = 0; at < file.size; at += block.size()) {
      if (file.hole_from(at).begin <= at) {
        hasher.add_zero_block();
        continue;
      }
      const size_t size = std::min<uint64_t>(block.size(), file.size - at);
      RCS_TRY(stream.read(i, at, block.data(), size));
      hasher.add(block.data(), size);
    }
    if (file.kind != FileKind::directory) file.hash = hash_file(hasher.finish().blocks, file.size);
  }
  return digest_of_directory(list);
}

}  // namespace raftcs::files
