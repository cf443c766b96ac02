// fork.cpp: see fork.hpp.
#include "sys/fork.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <map>
#include <mutex>
#include <utility>

namespace raftcs::sys {
namespace {

using InodeId = std::pair<dev_t, ino_t>;

InodeId inode_of(int fd) {
  struct stat st{};
  return ::fstatat(fd, "", &st, AT_EMPTY_PATH) == 0 ? InodeId(st.st_dev, st.st_ino) : InodeId();
}

std::mutex withheld_mutex;
// By descriptor. Never destroyed: a process may fork while it exits.
std::map<int, InodeId>* withheld = nullptr;

// Runs in the child, so it uses only async-signal-safe calls.
void replace_withheld() {
  for (const auto& [fd, inode] : *withheld) {
    if (inode_of(fd) != inode) continue;  // closed since
    ::close(fd);
    const int inert = ::open("/", O_PATH | O_CLOEXEC);
    if (inert == fd || inert < 0) continue;
    ::dup3(inert, fd, O_CLOEXEC);
    ::close(inert);
  }
  withheld_mutex.unlock();
}

}  // namespace

void close_in_children(int fd) {
  [[maybe_unused]] static const int registered = [] {
    auto* const table = new std::map<int, InodeId>;
    {
      const std::lock_guard lock(withheld_mutex);
      withheld = table;
    }
    return ::pthread_atfork([] { withheld_mutex.lock(); }, [] { withheld_mutex.unlock(); },
                            replace_withheld);
  }();
  const InodeId inode = inode_of(fd);
  if (inode == InodeId()) return;
  const std::lock_guard lock(withheld_mutex);
  (*withheld)[fd] = inode;
}

void inherit_in_children(int fd) {
  const std::lock_guard lock(withheld_mutex);
  if (withheld != nullptr) withheld->erase(fd);
}

}  // namespace raftcs::sys
