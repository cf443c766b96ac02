// sha256.hpp: SHA-256 (FIPS 180-4), so that the digest of deployed code is that of `sha256sum`.
//
// It identifies files and keys, and protects no secret, which is not worth linking a cryptography
// library.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace raftcs {

std::array<uint8_t, 32> sha256(std::string_view bytes);
std::string sha256_hex(std::string_view bytes);  // 64 lowercase digits

}  // namespace raftcs
