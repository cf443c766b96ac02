// description.hpp: docs/use/openapi.yaml, from which clients are made.
#pragma once

#include <string_view>

namespace gateway {

std::string_view description();

}  // namespace gateway
