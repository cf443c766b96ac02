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
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/strong_id.hpp"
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

struct EngineReading {
  uint64_t commands = 0;
  Index last_entry{};  // of those
  int64_t unix_ms = 0;
};
EngineReading read_engine(void* sm, const raftcs_query_t& query);

// What the instances of all nodes have observed. The owner of the nodes takes it from here.
struct EngineRecord {
  uint64_t instances = 0;              // seeds the next one's random choices
  std::vector<std::string> created{};  // the directories of new instances
  std::vector<const char*> events{};
  std::string violation{};                                     // of a promise of the host
  std::map<std::pair<uint32_t, uint64_t>, int64_t> unix_ms{};  // by operation
  std::function<void()> during_command{};                      // may be empty
  std::function<bool()> lies{};  // whether a reply is wrong; may be empty
  int64_t last_unix_ms = 0;      // of any command
};
inline EngineRecord engine_record_;

}  // namespace raftcs::sim
