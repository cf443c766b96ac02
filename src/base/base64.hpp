// base64.hpp: bytes as text, for JSON (RFC 4648, with padding).
#pragma once

#include <boost/beast/core/detail/base64.hpp>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.hpp"

namespace raftcs {

inline std::string to_base64(const uint8_t* data, size_t size) {
  namespace base64 = boost::beast::detail::base64;
  std::string out(base64::encoded_size(size), '\0');
  base64::encode(out.data(), data, size);
  return out;
}

inline std::string to_base64(const Bytes& bytes) { return to_base64(bytes.data(), bytes.size()); }

}  // namespace raftcs
