// entry_description.hpp: describes an entry's effects as human-readable steps.
#pragma once

#include <map>

#include "replay/replay.hpp"

namespace raftcs::replay {

// What ran, by service.
struct Tally {
  uint64_t entries = 0;
  struct Service {
    uint64_t commands = 0, refused = 0;
  };
  std::map<std::string, Service> services;  // of those that the plugin hosts
  std::string text() const;
};

struct Told {
  const raft::Entry& entry;
  const rsm::ApplyOutput& out;
  const Side& side;  // that applied it
};

// Of the services that the plugin hosts, or of `service` only.
void count(const Told& told, const std::string& service, Tally* tally);
void tell_entry(const Told& told, const std::string& service, const StepFn& tell);
// The command that the reply in this place of `told.out` answers.
Step command_step(const Told& told, size_t reply);

}  // namespace raftcs::replay
