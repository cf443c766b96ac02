// digest.hpp: SHA-256.
#pragma once

#include <string>
#include <string_view>

namespace gateway {

std::string digest(std::string_view bytes);      // 32 bytes
std::string hex_digest(std::string_view bytes);  // 64 digits

}  // namespace gateway
