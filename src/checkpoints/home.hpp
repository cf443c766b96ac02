// home.hpp: the location of a service's state files and the checkpoint to open, as supplied by the
// state machine's host.
//
// This is a host extension (raftcs_host_t.extension). Without it the files stay in memory, and
// snapshots include their full contents.
#pragma once

#include <atomic>
#include <memory>

#include "checkpoints/file_list.hpp"
#include "checkpoints/store.hpp"
#include "raftcs_plugin.h"

namespace raftcs::files {

constexpr char kHomeExtension[] = "raftcs.files.home/1";  // within raftcs only

// Whether the files of the requested checkpoint are missing or corrupt.
enum class Lost : uint8_t { no, absent, damaged };

struct Sizes {
  uint64_t bytes = 0;          // of all files
  uint64_t changed_bytes = 0;  // approximate, since the last checkpoint
};

struct Home {
  sys::FileSystem* fs = nullptr;
  Where where;
  Bounds bounds;
  // The files on disk stay unchanged: changes are kept in memory, and snapshots include everything.
  bool to_read = false;
  Label at;                          // the checkpoint to open; each snapshot advances it
  Label next;                        // the label of the next snapshot, if the host requests one
  Label durable;                     // the host no longer needs checkpoints older than this
  std::atomic<Lost> lost{Lost::no};  // set by the instance, also while it writes a checkpoint
  std::atomic<uint64_t> openings{0};
  Sizes sizes;  // updated after each call by the instance that opened the files
  // That instance updates these at any time. An instance in another process has its own.
  std::shared_ptr<Activity> activity = std::make_shared<Activity>();

  // Returns the label of a snapshot that begins now. If the host did not request the snapshot, the
  // label follows the last one.
  Label begin_snapshot() {
    at = next == Label{} ? Label{at.index, at.part + 1} : next;
    next = {};
    return at;
  }
};

inline CheckpointKind kind_of_type(uint32_t flags) {
  return (flags & RAFTCS_SM_OWN_DIRECTORY) != 0 ? CheckpointKind::directory : CheckpointKind::pages;
}

// Returns the host's Home, or null if the host has no directory for state files.
inline Home* home_of(const raftcs_host_t* host) {
  return const_cast<Home*>(static_cast<const Home*>(host->extension(host, kHomeExtension)));
}

}  // namespace raftcs::files
