// engine_plan.hpp: decides whether this member's engine may run a service from a checkpoint.
//
// A command runs only under the engine that was in force at its log index. The member's record
// (library_record.hpp) names the first engine, and the log names each later one. At a change,
// replicas with the old engine take a checkpoint and halt. Those with the new engine continue from
// such a checkpoint, which they fetch from another member if necessary.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "plugin/library.hpp"
#include "rsm/ops.hpp"

namespace raftcs::server {

struct EnginePlan {
  std::vector<rsm::EngineChange> changes;
  Index checkpoint;
  Index barrier;  // the first change that follows commands after the checkpoint; 0: none
  // The plugin that wrote the data, if the members have outvoted the leader's; else no version.
  plugin::Edition writer{};

  // The change whose engine runs the next commands. Null: the recorded engine does.
  const rsm::EngineChange* in_force() const;
};

struct EngineVerdict {
  enum class Kind : uint8_t { runs, mismatch, needs_checkpoint };
  Kind kind = Kind::runs;
  std::string reason{};  // continues "rules.so has Lua 5.4.6, and "
};

// A member's answer to the question which engine runs a service.
struct EngineVote {
  plugin::Edition plugin;
  bool has_written = false;  // it has run the service's commands; otherwise it is only installed
};
struct EngineTally {
  EngineVote winner;
  size_t votes = 0;  // for the winner's engine; 0: no engine wins
};
// The engine that has written on most members wins. Among equals, the one with most votes does.
EngineTally count_engine_votes(const std::vector<EngineVote>& votes, uint32_t apply_version);

// The key of EnginePlan::writer among the plugins that replicas must match. No type has this id.
inline std::string writer_key(ServiceNum service) { return "writer " + to_string(service); }

std::string engine_of(const rsm::EngineChange& change, uint32_t apply_version);
bool has_engine(const std::string& plugin_version, const rsm::EngineChange& change);

EngineVerdict judge_engine(const EnginePlan& plan, uint32_t apply_version,
                           const plugin::Edition& own, const plugin::Edition& leaders,
                           const std::optional<plugin::Edition>& record);

}  // namespace raftcs::server
