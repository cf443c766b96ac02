// admin_arguments.hpp: the names and JSON types of the arguments of each administration verb.
#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

#include "base/result.hpp"

namespace raftcs::server {

// Returns INVALID_ARGUMENT for an argument that the verb would misread as absent. Whether a
// required argument is present, and whether its value is in range, is left to the verb.
Status check_admin_arguments(std::string_view verb, const nlohmann::json& args);

}  // namespace raftcs::server
