// side_type.hpp: the wrapper descriptors that a machine sees instead of the plugin's.
#pragma once

#include "replay/side.hpp"

namespace raftcs::replay {

// Returns a type that forwards to the one that Side::being_opened() returns at creation.
raftcs_sm_type_t forwarding_type(const raftcs_sm_type_t& real);
// Returns a stub that accepts any command, snapshot and version. `id` must outlive it.
raftcs_sm_type_t stand_in_type(const char* id);

}  // namespace raftcs::replay
