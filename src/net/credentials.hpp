// credentials.hpp: the key with which a connecting side proves who it is, and the server keys that
// it accepts.
#pragma once

#include <memory>
#include <string>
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

// The files from which a client has its servers' keys. Threads: one at a time.
class ServerKeyFiles {
 public:
  virtual ~ServerKeyFiles() = default;
  virtual const std::string& names() const = 0;
  virtual std::vector<CurveKey> keys() const = 0;  // as last read
  virtual void read_again() = 0;
};

struct Credentials {
  KeyPair own;
  std::vector<CurveKey> servers;  // the public keys of servers that were trusted at the start
  bool allows_keyless = false;    // also trust servers that have no key
  std::shared_ptr<ServerKeyFiles> files{};  // null: `servers` stay the trusted ones

  std::vector<CurveKey> trusted_servers() const { return files ? files->keys() : servers; }
  // Reading the files again does not affect this, so that sessions keep sharing their connections.
  bool operator==(const Credentials& other) const;
};
using CredentialsPtr = std::shared_ptr<const Credentials>;  // null: it connects without keys

inline bool are_equal(const CredentialsPtr& a, const CredentialsPtr& b) {
  return a == b || (a != nullptr && b != nullptr && *a == *b);
}

}  // namespace raftcs::net
