// thread_stacks.cpp: the stack size of threads on musl, whose default of 128 KiB is too small for
// state machines. std::thread takes no attributes, so the default of the process is raised.
#include <pthread.h>

#ifndef __GLIBC__
namespace {

[[gnu::constructor]] void raise_default_stack_size() {
  constexpr size_t kStackBytes = 8 << 20;  // glibc's usual size, and the most that musl accepts
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, kStackBytes);
  pthread_setattr_default_np(&attributes);
  pthread_attr_destroy(&attributes);
}

}  // namespace
#endif
