// credentials.hpp: the key with which a connecting side proves who it is, and the server keys that
// it accepts.
#pragma once

#include <memory>
#include <vector>

#include "base/curve_key.hpp"
#include "base/result.hpp"

namespace raftcs::net {

struct KeyPair {
  CurveKey public_key, secret_key;
  bool operator==(const KeyPair&) const = default;
};
Result<KeyPair> make_key_pair();
Result<KeyPair> key_pair_of(const CurveKey& secret_key);

struct Credentials {
  KeyPair own;
  std::vector<CurveKey> servers;  // the trusted public keys of servers
  bool allows_keyless = false;    // also trust servers that have no key
  bool operator==(const Credentials&) const = default;
};
using CredentialsPtr = std::shared_ptr<const Credentials>;  // null: it connects without keys

inline bool are_equal(const CredentialsPtr& a, const CredentialsPtr& b) {
  return a == b || (a != nullptr && b != nullptr && *a == *b);
}

}  // namespace raftcs::net
