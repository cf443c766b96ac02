// descriptor.hpp: is what a plugin says about itself something this host can run?
//
// Pure checks of the structs of raftcs_plugin.h, each with its own sentence; used for files
// and for in-process types alike. The order is the order of negotiation: nothing is read
// before what says that it is there was checked.
#pragma once

#include <string_view>
#include <utility>

#include "base/result.hpp"
#include "raftcs_plugin.h"
#include "rsm/service_capabilities.hpp"

namespace raftcs::plugin {

Status check_entry(const raftcs_plugin_entry_t* entry);
Status check_type(const raftcs_sm_type_t* type);

// These require a type that check_type() accepts.
std::pair<int32_t, std::string_view> retry_reply_of(const raftcs_sm_type_t& type);  // code, prefix
rsm::ServiceCapabilities capabilities_of(const raftcs_sm_type_t& type,
                                         std::string_view plugin_version);

}  // namespace raftcs::plugin
