/* late_main.c: a preloaded library that forces a thread order which a busy machine can produce.
 * main() starts late, and a thread that opens /proc/self/statm waits even longer to read it. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { kMainLateUs = 100000, kReaderLateUs = 300000 };

typedef int Main(int, char**, char**);
static Main* real_main;

static int late_main(int argc, char** argv, char** environment) {
  usleep(kMainLateUs);
  return real_main(argc, argv, environment);
}

/* NOLINTNEXTLINE(bugprone-reserved-identifier): the C library's name */
int __libc_start_main(Main* run, int argc, char** argv, void* a, void* b, void* c, void* d) {
  int (*next)(Main*, int, char**, void*, void*, void*, void*) = NULL;
  *(void**)&next = dlsym(RTLD_NEXT, "__libc_start_main");
  real_main = run;
  return next(late_main, argc, argv, a, b, c, d);
}

FILE* fopen(const char* path, const char* mode) {
  FILE* (*next)(const char*, const char*) = NULL;
  *(void**)&next = dlsym(RTLD_NEXT, "fopen");
  FILE* file = next(path, mode);
  if (strcmp(path, "/proc/self/statm") == 0) usleep(kReaderLateUs);
  return file;
}
