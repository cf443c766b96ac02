// table_checks.hpp: the checks of table services, which run in worker processes as on a node.
#pragma once

#include <string>
#include <vector>

#include "checks.hpp"
#include "raftcs.h"

namespace plugin_check {

using Findings = std::vector<Finding>;

// Looks for state outside tables. `type` is from raftcs_plugin_type.
Findings check_table_service(const raftcs_sm_type_t* type, const Options& options);
// Would a node that has run the old file accept the plugin?
Findings check_schemas(const std::string& old_file, const raftcs_plugin_t* plugin);

}  // namespace plugin_check
