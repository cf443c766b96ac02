// client_settings.hpp: a client's creation settings, for creating another like it.
#pragma once

#include "raftcs.h"

namespace raftcs::capi {

// The caller destroys the object.
raftcs_status_t copy_settings(const raftcs_client_t* client, raftcs_config_t** out_config);

}  // namespace raftcs::capi
