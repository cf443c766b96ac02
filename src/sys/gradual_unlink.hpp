// gradual_unlink.hpp: removes a large file without stalling the disk.
//
// Freeing a gigabyte at once can block all other writes for hundreds of milliseconds, above all
// with the mount option `discard`. The log's writes can pass between small steps.
#pragma once

#include <cstdint>
#include <string>

namespace raftcs::sys {

// Without holes. It is above the default size of a log segment.
constexpr uint64_t kGradualUnlinkBytesMin = 128 << 20;

// As unlink(2), with its result and errno. A file that is still open or linked elsewhere keeps its
// contents. `freed_bytes`, if given, is set to the bytes that were freed in steps.
int gradual_unlink(const std::string& path, uint64_t* freed_bytes = nullptr);

}  // namespace raftcs::sys
