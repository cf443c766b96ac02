// surroundings.cpp: see surroundings.hpp.
#include "server/monitor/surroundings.hpp"

#include <cstdlib>

#include "checkpoints/paths.hpp"

namespace raftcs::server {

Surroundings measure_surroundings(sys::FileSystem& fs, const std::string& data_dir) {
  Surroundings around;
  around.process = sys::process_stats();
  around.plugins = sys::child_usage();
  if (const auto free = fs.free_bytes(data_dir)) around.disk_free_bytes = *free;
  const files::Where all{data_dir, files::kStateFiles};
  if (const auto names = all.list(fs))
    for (const std::string& name : *names)  // each begins with its service's number
      around.files_disk_bytes[ServiceNum(std::strtoull(name.c_str(), nullptr, 10))] +=
          sys::allocated_bytes(all.path(name));
  return around;
}

}  // namespace raftcs::server
