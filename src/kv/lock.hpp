// lock.hpp: acquires a lock or wins an election.
//
// Invariants
//  1 Only a reply grants the lock. A push says when to repeat the command, which is idempotent.
//  2 A grant counts only if no session was lost since its command was sent.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/recipe.hpp"

namespace raftcs::kv {

class Lock final : public Recipe {
 public:
  // With `value` it is an election.
  Lock(std::string_view name, std::optional<std::string_view> value, bool waits);

  Step next(uint64_t sessions_lost) override;
  raftcs_status_t answer(int32_t app_code, const Bytes& reply) override;
  void heard(const Bytes& /*push*/) override { wake(); }
  void lost() override { wake(); }

 private:
  enum class State : uint8_t {
    kRequesting,
    kWoken,  // by an event that overtook the reply: a reply of "queued" is outdated
    kQueued,
    kGranted,
  };

  void wake();

  std::string command_;
  State state_ = State::kRequesting;
  uint64_t sessions_lost_ = 0;  // when the command was sent
  int64_t fence_ = 0;
};

}  // namespace raftcs::kv
