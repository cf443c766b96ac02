// allocator.cpp: see allocator.hpp.
#include "table_store/allocator.hpp"

#include <algorithm>
#include <bit>

namespace raftcs::store {
namespace {

constexpr uint64_t kBlockBytesMin = 64;
constexpr uint64_t kSlabBlockBytesMax = 16 << 10;
constexpr uint64_t kSlabBytesMax = 64 << 10;
constexpr size_t kRecentBlocksMax = 256;  // in each class

// The class 4 * shift + (factor - 5) has blocks of `factor << shift` bytes, for factors of 5 to 8.
size_t class_of(uint64_t bytes) {
  const uint64_t below = std::max(bytes, kBlockBytesMin) - 1;
  const auto shift = static_cast<size_t>(std::bit_width(below)) - 3;
  return 4 * shift + (below >> shift) - 4;
}

uint64_t whole_frames(uint64_t bytes) {
  return (bytes + kFrameBytes - 1) / kFrameBytes * kFrameBytes;
}

}  // namespace

// A slab has the same factor as its blocks, so they fill it exactly.
Allocator::Allocator(Frames& frames) : frames_(frames), classes_(class_of(kSlabBlockBytesMax) + 1) {
  for (size_t i = 0; i < classes_.size(); ++i) {
    const uint64_t factor = 5 + i % 4;
    classes_[i].block_bytes = factor << (i / 4);
    classes_[i].slab_bytes = factor * (kSlabBytesMax / 8);
  }
}

uint64_t Allocator::run_bytes_for(uint64_t bytes) {
  return std::max(kSlabBytesMax, whole_frames(bytes));
}

Offset Allocator::allocate(uint64_t bytes) {
  if (bytes > kSlabBlockBytesMax) return frames_.take(whole_frames(bytes));
  SizeClass& size = classes_[class_of(bytes)];
  if (!size.recent.empty()) {
    const Offset block = size.recent.back();
    size.recent.pop_back();
    return block;
  }
  if (size.open.empty()) add_slab(size);
  return take_lowest(size);
}

Offset Allocator::allocate_below(Offset offset, uint64_t bytes) {
  if (bytes > kSlabBlockBytesMax) return 0;
  SizeClass& size = classes_[class_of(bytes)];
  if (size.open.empty() || size.open.begin()->first >= slab_of(offset)) return 0;
  return take_lowest(size);
}

void Allocator::release(Offset offset, uint64_t bytes) {
  if (bytes > kSlabBlockBytesMax) {
    frames_.release(offset, whole_frames(bytes));
    return;
  }
  SizeClass& size = classes_[class_of(bytes)];
  if (size.recent.size() < kRecentBlocksMax)
    size.recent.push_back(offset);
  else
    return_to_slab(size, offset);
}

void Allocator::flush() {
  for (SizeClass& size : classes_) {
    for (const Offset block : size.recent) return_to_slab(size, block);
    size.recent.clear();
  }
}

Offset Allocator::slab_of(Offset block) const {
  const size_t frame = block / kFrameBytes;
  return (frame - place_in_slab_[frame]) * kFrameBytes;
}

void Allocator::add_slab(SizeClass& size) {
  const Offset slab = frames_.take(size.slab_bytes);
  const size_t first = slab / kFrameBytes;
  const size_t count = size.slab_bytes / kFrameBytes;
  if (place_in_slab_.size() < first + count) place_in_slab_.resize(first + count);
  for (size_t i = 0; i < count; ++i) place_in_slab_[first + i] = static_cast<uint8_t>(i);
  std::vector<uint16_t>& places = size.open[slab];
  places.resize(size.slab_bytes / size.block_bytes);
  for (size_t i = 0; i < places.size(); ++i)
    places[i] = static_cast<uint16_t>(size.slab_bytes - (i + 1) * size.block_bytes);
}

Offset Allocator::take_lowest(SizeClass& size) {
  auto& [slab, places] = *size.open.begin();
  const Offset block = slab + places.back();
  places.pop_back();
  if (places.empty()) size.open.erase(size.open.begin());
  return block;
}

void Allocator::return_to_slab(SizeClass& size, Offset block) {
  const Offset slab = slab_of(block);
  std::vector<uint16_t>& places = size.open[slab];
  places.push_back(static_cast<uint16_t>(block - slab));
  if (places.size() * size.block_bytes < size.slab_bytes) return;
  size.open.erase(slab);
  frames_.release(slab, size.slab_bytes);
}

}  // namespace raftcs::store
