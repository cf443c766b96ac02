// engine_machine.hpp: a small storage engine with its own directory, as a spare service.
//
// It replies as the other spares do (spare_machine.hpp). A command appends a record to the mutable
// file `tail`, which checkpoints copy. At random moments the engine moves those records to an
// immutable file in `segments`, which checkpoints link, or merges such files. Each instance has
// other moments and other padding, so replicas never have equal bytes. The engine never syncs.
//
// A record with a wrong checksum fails the call. A valid record in the wrong place gives a wrong
// reply, because only the host can have caused that.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "raftcs_plugin.h"

namespace raftcs::sim {

constexpr const char* kEngineTypes[] = {
    "sim.engine",
    "sim.engine.snapshot",  // RAFTCS_SM_CONCURRENT_SNAPSHOT
    "sim.engine.query",     // RAFTCS_SM_CONCURRENT_QUERY
    "org.raftcs.engine",    // both, and early replies
};
inline bool is_engine(const std::string& type) {
  return std::ranges::find(kEngineTypes, type) != std::end(kEngineTypes);
}
// Some commands also push their reply to their session, after this prefix.
constexpr std::string_view kEnginePush = "engine ";
constexpr uint64_t kCommandsPerPush = 5;
const raftcs_sm_type_t* engine_type(const std::string& id);  // with the host's wrapper

// What the instances of all nodes have observed. The owner of the nodes takes it from here.
struct EngineRecord {
  uint64_t instances = 0;              // seeds the next one's random choices
  std::vector<std::string> created{};  // the directories of new instances
  std::vector<const char*> events{};
  std::string violation{};  // of a promise of the host
};
inline EngineRecord engine_record_;

}  // namespace raftcs::sim
