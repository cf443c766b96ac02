// allocations.cpp: the replaced allocation operators. They have their own file because a compiler
// that sees both them and their callers reports a mismatched pair.
#include "allocations.hpp"

#include <cstdlib>
#include <new>

uint64_t allocations = 0;

void* operator new(size_t size) {
  ++allocations;
  if (void* memory = std::malloc(size == 0 ? 1 : size)) return memory;
  std::abort();
}
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, size_t) noexcept { std::free(memory); }
