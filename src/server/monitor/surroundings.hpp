// surroundings.hpp: measurements that need system calls, which the core does not make.
#pragma once

#include <map>
#include <string>

#include "base/strong_id.hpp"
#include "sys/file_system.hpp"
#include "sys/process_stats.hpp"
#include "sys/usage.hpp"

namespace raftcs::server {

struct Surroundings {
  sys::ProcessStats process{};
  sys::ChildUsage plugins{};
  uint64_t disk_free_bytes = 0;
  std::map<ServiceNum, uint64_t> files_disk_bytes{};  // state files, with their checkpoints
  bool is_live = false, is_ready = false;

  uint64_t disk_bytes_of(ServiceNum service) const {
    const auto found = files_disk_bytes.find(service);
    return found == files_disk_bytes.end() ? 0 : found->second;
  }
};

Surroundings measure_surroundings(sys::FileSystem& fs, const std::string& data_dir);

}  // namespace raftcs::server
