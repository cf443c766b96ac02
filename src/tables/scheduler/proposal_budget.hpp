// proposal_budget.hpp: shares a leader's memory for unapplied transactions among its services.
//
// A service holds its proposals, and what its running batch is expected to add. It starts the calls
// that fit into its limit. It can always run one, so it waits only for its own proposals, and never
// for another service.
//
// No I/O, clock or thread.
#pragma once

#include <algorithm>
#include <cstdint>

namespace raftcs::tables {

constexpr uint64_t kProposedBytesMax = 32 << 20;  // of one service; bounds its worker's overlay

class ProposalBudget {
 public:
  explicit ProposalBudget(uint64_t bytes) : bytes_(bytes) {}

  // Each takes what one service holds.
  void add(uint64_t held_bytes) {
    held_bytes_ += held_bytes;
    holders_ += held_bytes != 0 ? 1 : 0;
  }
  void remove(uint64_t held_bytes) {
    held_bytes_ -= held_bytes;
    holders_ -= held_bytes != 0 ? 1 : 0;
  }

  // Of a service that is not added: an equal share, as far as the others leave that free.
  uint64_t limit_bytes() const {
    const uint64_t share_bytes = bytes_ / (holders_ + 1);
    const uint64_t free_bytes = bytes_ - std::min(bytes_, held_bytes_);
    return std::clamp<uint64_t>(std::min(share_bytes, std::max(free_bytes, kSmallCallsBytes)), 1,
                                kProposedBytesMax);
  }

 private:
  // Small calls keep their batches while large ones of other services fill the budget.
  static constexpr uint64_t kSmallCallsBytes = 64 << 10;

  uint64_t bytes_;
  uint64_t held_bytes_ = 0;
  uint64_t holders_ = 0;
};

}  // namespace raftcs::tables
