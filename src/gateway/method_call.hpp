// method_call.hpp: requests under /v1/services/, which describe and call typed services.
#pragma once

#include <string_view>

#include "gateway/gateway.hpp"

namespace gateway {

// A service can be upgraded or replaced at any time. So a request fetches the description, unless
// the service itself checks that the cached one is current.
void run_method_call(Cluster& cluster, Descriptions& descriptions, const Accepted& request,
                     std::string_view body, Gateway::Done done);

// Requires: the reply has an app code.
Answer method_refusal(const Reply& reply, Repetition repetition);
std::string no_such_method_text(const std::string& service);

}  // namespace gateway
