/* compiles.c: a state machine as a program of its own that makes code as it runs, as Node.js and
 * Java do. The state machine itself is in kSum.
 *
 *   compiles ADDRESS */
#include <raftcs.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

static const char kSum[] = "/usr/lib/raftcs/sum.so";
#if defined(__x86_64__)
static const unsigned char kReturn7[] = {0xb8, 7, 0, 0, 0, 0xc3};
#else
static const unsigned char kReturn7[] = {0xe0, 0, 0x80, 0x52, 0xc0, 3, 0x5f, 0xd6};
#endif

static _Alignas(65536) unsigned char page[65536];

static int made_code(void) {
  int (*function)(void);
  unsigned char* begin = page;
  memcpy(page, kReturn7, sizeof kReturn7);
  if (mprotect(page, sizeof page, PROT_READ | PROT_EXEC) != 0) return 0;
  __builtin___clear_cache((char*)page, (char*)page + sizeof kReturn7);
  memcpy(&function, &begin, sizeof function);
  return function() == 7;
}

int main(int argc, char** argv) {
  raftcs_error_t* error = NULL;
  if (argc != 2) return 2;
  signal(SIGTERM, SIG_DFL); /* Node.js also resets the inherited SIG_IGN */
  if (!made_code()) {
    perror("it cannot make code");
    return 1;
  }
  raftcs_plugin_serve(kSum, kSum, argv[1], &error);
  fprintf(stderr, "%s\n", raftcs_error_text(error));
  return 1;
}
