// snapshot_sender.hpp: the plugin side of a Saving: writes a snapshot on a dedicated thread.
#pragma once

#include <string>

#include "raftcs_plugin.h"

namespace raftcs::isolated {

// Takes the snapshot that was begun, and ends it. A plugin that cannot write one beside other calls
// writes it into memory first. The address is that of a Saving.
raftcs_status_t save_beside(const raftcs_sm_type_t& type, void* sm, void* snapshot,
                            const std::string& address);

}  // namespace raftcs::isolated
