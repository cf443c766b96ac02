// shared_activity.cpp: see shared_activity.hpp.
#include "isolated/shared_activity.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "sys/child_process.hpp"

namespace raftcs::isolated {
namespace {

using files::Activity;

constexpr int kActivitySeals = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL;

// The seals and the size identify it: the node may be of another release, and pass something else.
bool is_activity(int fd) {
  const int seals = ::fcntl(fd, F_GET_SEALS);
  return seals >= 0 && (seals & kActivitySeals) == kActivitySeals &&
         ::lseek(fd, 0, SEEK_END) == sizeof(Activity);
}

std::shared_ptr<Activity> map_activity(int fd) {
  void* at = ::mmap(nullptr, sizeof(Activity), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (at == MAP_FAILED) return std::make_shared<Activity>();
  return {static_cast<Activity*>(at), [](Activity* a) { ::munmap(a, sizeof *a); }};
}

}  // namespace

std::shared_ptr<Activity> create_activity(sys::Descriptor* memory) {
  memory->reset(::memfd_create("raftcs-activity", MFD_CLOEXEC | MFD_ALLOW_SEALING));
  if (::ftruncate(memory->get(), sizeof(Activity)) != 0 ||
      ::fcntl(memory->get(), F_ADD_SEALS, kActivitySeals) != 0)
    memory->reset(-1);
  return map_activity(memory->get());
}

std::shared_ptr<Activity> inherited_activity() {
  constexpr int kInherited = sys::ChildProcess::kFileDescriptor + 1;
  const sys::Descriptor memory(is_activity(kInherited) ? kInherited : -1);
  return map_activity(memory.get());
}

}  // namespace raftcs::isolated
