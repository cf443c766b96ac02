// stream.cpp: see stream.hpp.
#include "checkpoints/stream.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "checkpoints/directory_checkpoints.hpp"
#include "checkpoints/page_checkpoints.hpp"

namespace raftcs::files {

StreamLayout::StreamLayout(const CopyList& list) {
  for (uint32_t file = 0; file < list.files.size(); ++file) {
    for (uint64_t at = 0; at < list.files[file].size;) {
      const Hole hole = list.files[file].hole_from(at);
      if (at < hole.begin) extents_.push_back({bytes_, file, at, hole.begin});
      bytes_ += hole.begin - at;
      at = hole.end;
    }
  }
}

uint64_t StreamLayout::position_of(uint32_t file, uint64_t offset) const {
  const auto extent = std::ranges::upper_bound(extents_, std::pair(file, offset), {},
                                               [](auto& e) { return std::pair(e.file, e.end); });
  if (extent == extents_.end()) return bytes_;
  return extent->position + (extent->file == file ? offset - std::min(offset, extent->begin) : 0);
}

Result<size_t> StreamLayout::read(CheckpointReader& from, uint64_t position, void* out,
                                  size_t size) const {
  RCS_CHECK(position < bytes_);
  const Extent& extent = *--std::ranges::upper_bound(extents_, position, {}, &Extent::position);
  const uint64_t offset = extent.begin + (position - extent.position);
  return from.read(extent.file, offset, out, std::min<uint64_t>(size, extent.end - offset));
}

Result<uint64_t> Stream::digest() const {
  return list_.kind() == CheckpointKind::directory ? DirectoryCheckpoints::digest_of(*this)
                                                   : PageCheckpoints::digest_of(*this);
}

}  // namespace raftcs::files
