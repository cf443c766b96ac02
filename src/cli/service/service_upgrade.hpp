// service_upgrade.hpp: raises the behaviour versions of services, for `raftcs service upgrade` and
// `raftcs level raise`. Plans and results are replies of the verb service_upgrade.
#pragma once

#include <string>
#include <vector>

#include "cli/context.hpp"

namespace tools {

// The rows of `raftcs service list` for kv, SQL, queue and counter services.
std::vector<Json> built_in_services(const Context& context);

// Names the members that lack this release's version of such a service. Empty if there are none.
std::string why_plugin_is_outdated(const Json& service);

// Plans the upgrade to the highest version that keeps the service's SQLite, if it has one.
Json plan_built_in_upgrade(const Context& context, const Json& service);

// Also rebuilds the indexes that the new version computes differently.
Json run_upgrade(const Context& context, const Json& plan);

std::string describe_upgrade(const Json& result);

}  // namespace tools
