// digest.cpp: see digest.hpp.
#include "gateway/digest.hpp"

#include <openssl/sha.h>

#include "tools/common/text.hpp"

namespace gateway {

std::string digest(std::string_view bytes) {
  std::string out(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
         reinterpret_cast<unsigned char*>(out.data()));
  return out;
}

std::string hex_digest(std::string_view bytes) { return tools::to_hex(digest(bytes)); }

}  // namespace gateway
