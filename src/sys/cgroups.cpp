// cgroups.cpp: see cgroups.hpp. proc(5) and cgroups(7) describe the files.
#include "sys/cgroups.hpp"

#include <algorithm>

#include "sys/kernel_file.hpp"

namespace raftcs::sys {
namespace {

bool lists_controller(std::string_view controllers, std::string_view controller) {
  return std::ranges::count(split_at(controllers, ','), controller) != 0;
}

// mountinfo writes spaces and backslashes as a backslash and three octal digits.
std::string unescape_mount_path(std::string_view text) {
  std::string path;
  while (!text.empty()) {
    const bool is_escape = text.front() == '\\' && text.size() >= 4;
    path += is_escape ? static_cast<char>(leading_number(text.substr(1, 3), 8).value_or('?'))
                      : text.front();
    text.remove_prefix(is_escape ? 4 : 1);
  }
  return path;
}

struct CgroupMount {
  std::string group{};  // the group that is mounted; empty for the root
  std::string directory{};
  bool is_version_2 = false;
};

std::optional<CgroupMount> parse_cgroup_mount(std::string_view line, std::string_view controller) {
  const size_t dash = line.find(" - cgroup");
  if (dash == std::string_view::npos) return std::nullopt;
  const std::vector<std::string_view> mount = split_at(line.substr(0, dash), ' ');
  const std::vector<std::string_view> file_system = split_at(line.substr(dash + 3), ' ');
  if (mount.size() < 5 || file_system.size() < 3) return std::nullopt;
  const bool is_version_2 = file_system[0] == "cgroup2";
  if (!is_version_2 && !lists_controller(file_system[2], controller)) return std::nullopt;
  return CgroupMount{.group = mount[3] == "/" ? "" : unescape_mount_path(mount[3]),
                     .directory = unescape_mount_path(mount[4]),
                     .is_version_2 = is_version_2};
}

// The path of the process's group below the mount, if the mount contains that group.
std::optional<std::string> own_group_below(const CgroupMount& mount, std::string_view groups,
                                           std::string_view controller) {
  for (const std::string_view line : split_at(groups, '\n')) {
    const std::vector<std::string_view> fields = split_at(line, ':');
    if (fields.size() < 3) continue;
    if (mount.is_version_2 ? !fields[1].empty() : !lists_controller(fields[1], controller))
      continue;
    const std::string path(line.substr(fields[0].size() + fields[1].size() + 2));
    if ((path + "/").starts_with(mount.group + "/")) return path.substr(mount.group.size());
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::vector<Cgroup>> own_cgroups(std::string_view controller,
                                               const std::string& root) {
  const std::optional<std::string> groups = read_kernel_file(root + "/proc/self/cgroup");
  const std::optional<std::string> mounts = read_kernel_file(root + "/proc/self/mountinfo");
  if (!groups || !mounts) return std::nullopt;
  std::vector<Cgroup> found;
  for (const std::string_view line : split_at(*mounts, '\n')) {
    const std::optional<CgroupMount> mount = parse_cgroup_mount(line, controller);
    if (!mount) continue;
    const std::optional<std::string> group = own_group_below(*mount, *groups, controller);
    if (!group) continue;
    const std::string top = root + mount->directory;
    for (std::string path = *group;; path.resize(path.rfind('/'))) {
      found.push_back({.directory = top + path, .is_version_2 = mount->is_version_2});
      if (path.size() <= 1) break;
    }
  }
  return found;
}

}  // namespace raftcs::sys
