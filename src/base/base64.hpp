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

// Decodes up to the first character that is not of the alphabet.
inline std::string from_base64(const std::string& text) {
  namespace base64 = boost::beast::detail::base64;
  std::string out(base64::decoded_size(text.size() + 3), '\0');
  out.resize(base64::decode(out.data(), text.data(), text.size()).first);
  return out;
}

}  // namespace raftcs
