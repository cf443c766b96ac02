// old_stores.cpp: see old_stores.hpp.
#include "server/memory/old_stores.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::server {
namespace {

constexpr uint64_t kFreeStepBytes = 16 << 20;

}  // namespace

void OldStores::track(ServiceNum service, const SharedMemory& memory) {
  SharedMemory& current = current_[service];
  if (current == memory) return;
  if (current != nullptr) old_.push_back({.memory = std::move(current)});
  current = memory;
}

void OldStores::retire(ServiceNum service) {
  if (auto found = current_.extract(service)) old_.push_back({.memory = std::move(found.mapped())});
}

void OldStores::retire_all() {
  while (!current_.empty()) retire(current_.begin()->first);
}

// Every reader has a pin, and every pin owns the memory.
bool OldStores::free_step() {
  const auto unused =
      std::ranges::find_if(old_, [](const Old& each) { return each.memory.use_count() == 1; });
  if (unused == old_.end()) return false;
  const store::Memory& memory = *unused->memory;
  if (memory.resident_bytes() <= kFreeStepBytes ||
      unused->freed_to >= memory.end_of_segments(memory.segments())) {
    old_.erase(unused);
    return true;
  }
  memory.discard(unused->freed_to, kFreeStepBytes);
  unused->freed_to += kFreeStepBytes;
  return true;
}

}  // namespace raftcs::server
