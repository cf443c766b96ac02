// scratch_memory.cpp: see scratch_memory.hpp.
#include "sys/scratch_memory.hpp"

#include <sys/mman.h>

namespace raftcs::sys {

std::shared_ptr<uint8_t[]> allocate_scratch(size_t size_bytes) {
  constexpr size_t kMappedBytesMin = 2 << 20;
  if (size_bytes >= kMappedBytesMin) {
    void* mapped = ::mmap(nullptr, size_bytes, PROT_READ | PROT_WRITE,
                          MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
    if (mapped != MAP_FAILED)
      return {static_cast<uint8_t*>(mapped),
              [size_bytes](uint8_t* memory) { ::munmap(memory, size_bytes); }};
  }
  return std::make_shared<uint8_t[]>(size_bytes);
}

}  // namespace raftcs::sys
