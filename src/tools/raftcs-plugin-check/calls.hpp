// calls.hpp: valid calls for a typed service, generated from its description.
#pragma once

#include <string>
#include <vector>

#include "checks.hpp"
#include "tools/common/methods.hpp"

namespace plugin_check {

// Commands and queries of the highest behaviour version; none if the type does not describe itself.
std::vector<std::string> generate_calls(const raftcs_sm_type_t* type, const Options& options,
                                        const OnCall& on_call);

std::string generate_call(const tools::ServiceMethod& method, uint64_t seed);

// For Options::refusing_method.
std::string refusing_method(const std::string& call, int32_t code);

}  // namespace plugin_check
