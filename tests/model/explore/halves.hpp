// halves.hpp: the voters of a configuration as bit sets, and whether a set of nodes is a quorum.
#pragma once

#include <bit>

#include "raft/types.hpp"

namespace raftcs::explore {

// Counted here on purpose, without the core's own arithmetic.
struct Halves {
  uint32_t incoming = 0, outgoing = 0;
  bool joint = false;

  explicit Halves(const raft::Membership& m) : joint(m.joint) {
    for (const raft::Member& member : m.members) {
      const uint32_t bit = 1u << (member.id.value - 1);
      if (member.role == raft::MemberRole::voter) incoming |= bit;
      if (member.outgoing_voter) outgoing |= bit;
    }
  }
  bool has_quorum(uint32_t who) const {
    const auto most = [&](uint32_t half) {
      return 2 * std::popcount(half & who) > std::popcount(half);
    };
    return most(incoming) && (!joint || most(outgoing));
  }
  bool has_voter(unsigned node) const { return (incoming | outgoing) >> node & 1; }
};

}  // namespace raftcs::explore
