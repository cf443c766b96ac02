// service_keys.hpp: `raftcs service keys`, which shows and sets the retention of idempotency keys.
#pragma once

#include "cli/context.hpp"

namespace tools {

void add_service_keys_command(CLI::App& service, Context& context);

}  // namespace tools
