// home.hpp: the location of a service's state files and the checkpoint to open, as supplied by the
// state machine's host.
//
// This is a host extension (raftcs_host_t.extension). Without it the files stay in memory, and
// snapshots include their full contents.
#pragma once

#include <atomic>
#include <memory>

#include "files/store.hpp"
#include "raftcs_plugin.h"

namespace raftcs::files {

constexpr char kHomeExtension[] = "raftcs.files.home/1";  // within raftcs only

// Of the files at the state that was asked for: they are not here, or damaged.
enum class Lost : uint8_t { no, absent, damaged };

struct Sizes {
  uint64_t bytes = 0;          // of all files
  uint64_t changed_bytes = 0;  // since the last state with a name, about
};

struct Home {
  sys::FileSystem* fs = nullptr;
  Where where;
  Bounds bounds;
  // They stay as they are: what changes is in memory, and snapshots have all of it.
  bool to_read = false;
  Label at;                          // as they are opened; each snapshot moves it on
  Label next;                        // of the next snapshot, where the host asks for it ...
  Label durable;                     // ... and older states than this one it does not need any more
  std::atomic<Lost> lost{Lost::no};  // set by the instance, also while it writes a checkpoint
  std::atomic<uint64_t> openings{0};
  Sizes sizes;  // after each call, by who opened them
  // Likewise, at any time. Another process that opens them has another one.
  std::shared_ptr<Activity> activity = std::make_shared<Activity>();

  // Of a snapshot that begins now. One that the host did not ask for comes behind its last one.
  Label begin_snapshot() {
    at = next == Label{} ? Label{at.index, at.part + 1} : next;
    next = {};
    return at;
  }
};

// What the host tells; null: it has no place for files.
inline Home* home_of(const raftcs_host_t* host) {
  return const_cast<Home*>(static_cast<const Home*>(host->extension(host, kHomeExtension)));
}

}  // namespace raftcs::files
