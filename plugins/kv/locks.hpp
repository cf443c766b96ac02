// locks.hpp: lock holders and waiters, in log order.
//
// An election is a lock whose claims have a value; the two have separate namespaces. A claim
// belongs to a session, which has one per name however often it asks.
//
// Invariant: each grant of a name has a higher number than all earlier ones, even if the lock was
// unused in between. So all names share one counter, and an unclaimed lock has no state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "raftcs_plugin.hpp"

namespace kv {

struct LockName {
  bool election = false;
  std::string name;
  auto operator<=>(const LockName&) const = default;
};

struct Grant {
  LockName lock;
  uint64_t session = 0;
  uint64_t fence = 0;  // the fencing number
  std::string value;
};

// After an index jump, a counter continues above all numbers that may have been issued. That is at
// `to`, or far ahead of the counter if the counter has already reached `to`.
uint64_t number_after_leap(uint64_t last, uint64_t to);

class Locks {
 public:
  // Creates the claim, or updates its value. A nonzero fence means that the session holds the lock.
  Grant claim(const LockName& lock, uint64_t session, std::string value);
  // Withdraws the claim. Returns the new holder if the lock has passed to another session.
  std::optional<Grant> give_up(const LockName& lock, uint64_t session);

  bool empty() const { return locks_.empty(); }
  std::optional<Grant> holder(const LockName& lock) const;
  bool has_claim(const LockName& lock, uint64_t session) const;
  std::set<LockName> claims_of(uint64_t session) const;
  size_t count_of(uint64_t session) const;
  size_t waiting(const LockName& lock) const;  // without the holder

  void leap(uint64_t to) { last_number_ = number_after_leap(last_number_, to); }

  uint64_t digest() const { return digest_; }  // 0 when there is no claim
  void write(raftcs_sm::Writer& out) const;
  void read(raftcs_sm::Reader& in);

 private:
  struct Claim {
    uint64_t session;
    std::string value;
  };
  struct Lock {
    uint64_t fence = 0;
    std::map<uint64_t, Claim> claims;  // by arrival number; the first is the holder
  };

  static uint64_t hash(const LockName& lock, uint64_t number, const Claim& claim);
  static uint64_t hash(const LockName& lock, uint64_t fence);
  void add(const LockName& lock, uint64_t number, Claim claim);
  void set_fence(const LockName& lock, uint64_t fence);

  std::map<LockName, Lock> locks_;
  std::map<uint64_t, std::map<LockName, uint64_t>> by_session_;  // an index: their claims' numbers
  uint64_t last_number_ = 0;                                     // of a claim or a grant
  uint64_t digest_ = 0;
};

}  // namespace kv
