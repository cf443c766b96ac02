// openapi.hpp: the OpenAPI description of one typed service, for generators of clients.
//
// It is OpenAPI 3.1, because earlier versions cannot describe a tuple.
#pragma once

#include <string>

#include "gateway/json_values.hpp"
#include "tools/common/methods.hpp"

namespace gateway {

Json openapi_of(const std::string& service, const tools::ServiceDescription& description);

}  // namespace gateway
