// handicap_codec.hpp: a voter's handicap as the number that a contact carries (README.md).
//
// The number holds only the most important field that is set. Numbers do not order handicaps.
#pragma once

#include "raft/ranking.hpp"

namespace raftcs::wire {

constexpr Index kOnTrialCode{uint64_t{1} << 32};
constexpr Index kLoadingCode{uint64_t{2} << 32};
constexpr Index kRefusesCode{uint64_t{3} << 32};

inline Index encode_handicap(const raft::Handicap& handicap) {
  if (handicap.refuses) return kRefusesCode;
  if (handicap.is_loading) return kLoadingCode;
  if (handicap.unserved == 0 && handicap.is_on_trial) return kOnTrialCode;
  return Index(handicap.unserved);
}

inline raft::Handicap decode_handicap(Index code) {
  if (code >= kRefusesCode) return {.refuses = true};
  if (code >= kLoadingCode) return {.is_loading = true};
  if (code >= kOnTrialCode) return {.is_on_trial = true};
  return {.unserved = code.value};
}

}  // namespace raftcs::wire
