// key_search.hpp: decides when each trusted key is tried at one server address.
//
// Only a handshake shows which key a server has, and a wrong key costs four round trips. So the
// keys are ranked, and those of one rank overlap: the next starts when one fails, or after
// kNextKeyNs if the server responds at all. A rank starts when all keys before it have failed:
//
//   1. the key that last worked at this address
//   2. keys that have worked nowhere
//   3. keys of other addresses
//   4. no key, if that is allowed
//
// Invariant: a search returns each key at most once.
//
// Threads: none.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "net/credentials.hpp"

namespace raftcs::net {

constexpr DurationNs kNextKeyNs = 200 * kNsPerMs;

using KnownKeys = std::map<std::string, CurveKey>;  // by address: the key that last worked

class KeySearch {
 public:
  KeySearch(const CredentialsPtr& credentials, const KnownKeys& known, const std::string& address);

  // Returns a key to try now. A none key means plain text.
  std::optional<CurveKey> next(bool has_server_responded, Mono now);
  void failed();
  void server_has_no_key();
  void add_new(const std::vector<CurveKey>& trusted);  // skips the keys that the search knows

  bool is_exhausted() const { return running_ == 0 && untried_.empty(); }
  Mono due() const;

 private:
  enum class Rank : uint8_t { remembered, unseen, elsewhere, keyless };

  std::vector<CurveKey> trusted_;  // tried or not
  std::multimap<Rank, CurveKey> untried_;
  Rank rank_ = Rank::remembered;  // of the running handshakes
  size_t running_ = 0;
  Mono next_at_;
};

}  // namespace raftcs::net
