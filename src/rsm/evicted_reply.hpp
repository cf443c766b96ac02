// evicted_reply.hpp: the outcome of a command that ran, but whose reply was too large to keep.
#pragma once

#include <cstdint>

#include "raftcs_plugin.h"

namespace raftcs::rsm {

constexpr uint32_t kLevelEvictedReplies = 12;

// The app_code of such a command, wherever replies are logged or cached. The codes of a state
// machine are never negative.
constexpr int32_t kReplyEvicted = RAFTCS_ERR_EVICTED;

constexpr bool is_stored_app_code(int32_t code) { return code >= 0 || code == kReplyEvicted; }

// Returns whether the sink has refused this command's reply as too large, and will end the command
// with EVICTED unless a shorter one follows. raftcs_sm::Answer asks in the same way.
inline bool is_evicted(const raftcs_sink_t* sink, uint32_t entry) {
  return sink->reply(sink, entry, kReplyEvicted, nullptr, 0) == RAFTCS_OK;
}

}  // namespace raftcs::rsm
