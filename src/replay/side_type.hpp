// side_type.hpp: the wrapper descriptors that a machine sees instead of the plugin's.
#pragma once

#include "replay/side.hpp"

namespace raftcs::replay {

// Forwards to the type that Side::being_opened() gives when an instance is made.
raftcs_sm_type_t forwarding_type(const raftcs_sm_type_t& real);
// Takes any command, snapshot and version, and keeps nothing. `id` must outlive it.
raftcs_sm_type_t stand_in_type(const char* id);

}  // namespace raftcs::replay
