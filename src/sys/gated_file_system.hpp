// gated_file_system.hpp: a file system that becomes read-only when an internal check fails.
#pragma once

#include <memory>

#include "base/check_sink.hpp"
#include "sys/file_system.hpp"

namespace raftcs::sys {

// Once `checks` has a failure, every call that would change or sync anything returns that failure,
// also on files that are already open. The disk then stays as a crash would have left it.
std::unique_ptr<FileSystem> gate_writes(std::shared_ptr<FileSystem> files,
                                        std::shared_ptr<const CheckSink> checks);

}  // namespace raftcs::sys
