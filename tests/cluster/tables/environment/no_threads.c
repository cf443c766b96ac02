/* no_threads.c: a preloaded limit of threads, because ulimit -u does not bind root.
 *
 * While the file that NO_THREADS_FILE names exists, each new thread takes one of its bytes, and
 * none starts once it is empty. */
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*run)(void*),
                   void* argument) {
  const char* path = getenv("NO_THREADS_FILE");
  struct stat file;
  if (path != NULL && stat(path, &file) == 0) {
    if (file.st_size == 0 || truncate(path, file.st_size - 1) != 0) return EAGAIN;
  }
  int (*create)(pthread_t*, const pthread_attr_t*, void* (*)(void*), void*) = NULL;
  *(void**)&create = dlsym(RTLD_NEXT, "pthread_create");
  return create(thread, attributes, run, argument);
}
