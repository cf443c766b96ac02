// entry_description.hpp: describes an entry's effects as human-readable steps.
#pragma once

#include <map>

#include "replay/replay.hpp"

namespace raftcs::replay {

// Counts of what was replayed, by service.
struct Tally {
  uint64_t entries = 0;
  struct Service {
    uint64_t commands = 0, refused = 0;
  };
  std::map<std::string, Service> services;  // only services that the plugin hosts
  std::string text() const;
};

struct AppliedEntry {
  const raft::Entry& entry;
  const rsm::ApplyOutput& out;
  const Side& side;  // the side that applied the entry
};

// These cover the services that the plugin hosts, or only `service` if it is not empty.
void count(const AppliedEntry& told, const std::string& service, Tally* tally);
void report_entry(const AppliedEntry& told, const std::string& service, const StepFn& tell);
// Describes the command that `told.out.replies[reply]` answers.
Step command_step(const AppliedEntry& told, size_t reply);

}  // namespace raftcs::replay
