// origin.hpp: blocks cross-origin requests from browsers.
//
// A page can make a browser send requests to any address, including this machine. The Origin header
// identifies such a page, and the Host header reveals DNS rebinding.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/message.hpp"

namespace gateway {

// `names` are those under which people reach the gateway, besides addresses and localhost. Nothing:
// the request may pass.
std::optional<Answer> refuse_foreign(const Head& head, const std::vector<std::string>& names);

// 127.0.0.1, [::1]; without its brackets too.
bool is_address(std::string_view host);

}  // namespace gateway
