/* no_links.c: preloaded into a node, it makes every file system refuse hard links, as FAT does. */
#include <errno.h>

__attribute__((visibility("default"))) int link(const char* from, const char* to);

int link(const char* from, const char* to) {
  (void)from;
  (void)to;
  errno = EPERM;
  return -1;
}
