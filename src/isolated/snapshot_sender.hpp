// snapshot_sender.hpp: the plugin side of a Saving: writes a snapshot on a dedicated thread.
#pragma once

#include <string>

#include "raftcs_plugin.h"

namespace raftcs::isolated {

// Takes ownership of a started snapshot, writes it to the Saving at `address`, and ends it. If the
// plugin does not support concurrent snapshots, it is first written to memory.
raftcs_status_t send_snapshot_concurrently(const raftcs_sm_type_t& type, void* sm, void* snapshot,
                                           const std::string& address);

}  // namespace raftcs::isolated
