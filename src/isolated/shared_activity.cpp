// shared_activity.cpp: see shared_activity.hpp.
#include "isolated/shared_activity.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <new>
#include <string_view>

#include "sys/descriptors.hpp"

namespace raftcs::isolated {
namespace {

using files::Activity;

// In the folder of the line, which only this user may enter. Another form of Activity needs another
// name, for the program may be of another release.
std::string path_beside(const std::string& line_address) {
  constexpr std::string_view kBehindScheme = "://";
  const size_t scheme = line_address.find(kBehindScheme);
  if (scheme == std::string::npos || line_address[scheme + kBehindScheme.size()] == '@') return {};
  return line_address.substr(scheme + kBehindScheme.size()) + ".activity-2";
}

// Null: it cannot be.
std::shared_ptr<Activity> map(const sys::Descriptor& file) {
  if (file.get() < 0) return nullptr;
  void* at = ::mmap(nullptr, sizeof(Activity), PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0);
  if (at == MAP_FAILED) return nullptr;
  return {static_cast<Activity*>(at), [](Activity* a) { ::munmap(a, sizeof *a); }};
}

}  // namespace

// Written first: a page that a full disk has no place for ends who touches it.
SharedActivity::SharedActivity(const std::string& line_address) : path_(path_beside(line_address)) {
  const Activity none;
  const sys::Descriptor file(
      ::open(path_.c_str(), O_CREAT | O_EXCL | O_RDWR | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (file.get() >= 0 && ::write(file.get(), &none, sizeof none) == sizeof none)
    activity_ = map(file);
  if (activity_ != nullptr) return;
  take_away();  // the program would crash on a short file
  activity_ = std::make_shared<Activity>();
}

void SharedActivity::take_away() {
  if (!path_.empty()) ::unlink(path_.c_str());
  path_.clear();
}

std::shared_ptr<Activity> SharedActivity::find(const std::string& line_address) {
  const sys::Descriptor file(sys::open_retry(path_beside(line_address), O_RDWR));
  std::shared_ptr<Activity> found = map(file);
  return found == nullptr ? std::make_shared<Activity>() : found;
}

}  // namespace raftcs::isolated
