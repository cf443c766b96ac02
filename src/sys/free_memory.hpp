// free_memory.hpp: returns the allocator's free memory to the operating system.
#pragma once

#include <malloc.h>

#include <cstddef>

// Null unless the program uses jemalloc.
extern "C" [[gnu::weak, gnu::visibility("default")]] int mallctl(const char* name, void* old_value,
                                                                 size_t* old_size, void* new_value,
                                                                 size_t new_size);

namespace raftcs::sys {

inline void return_free_memory() {
  if (mallctl != nullptr) mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // all arenas
#ifdef __GLIBC__
  ::malloc_trim(0);
#endif
}

}  // namespace raftcs::sys
