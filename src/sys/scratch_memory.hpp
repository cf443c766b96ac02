// scratch_memory.hpp: large temporary buffers that return to the kernel when they are freed.
//
// jemalloc keeps the address space of freed blocks, and that still counts against `ulimit -d`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

namespace raftcs::sys {

// The memory is zeroed.
std::shared_ptr<uint8_t[]> allocate_scratch(size_t size_bytes);

}  // namespace raftcs::sys
