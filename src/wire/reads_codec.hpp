// reads_codec.hpp: frames by which a member asks the leader for a read index.
//
// A frame of its own, of type kPeerReadsType: the envelope of all peer frames (codec.hpp), then
// [answers, number, index].
#pragma once

#include "wire/codec.hpp"

namespace raftcs::wire {

constexpr uint32_t kPeerReadsType = 6;

struct PeerRead {
  bool answers = false;  // true in a reply, false in a request
  uint64_t number = 0;   // the request number; a reply also covers all lower numbers
  Index index;  // in a reply: covers all entries that were committed at the time of the request
  bool may_wait = false;        // in a request: no query is waiting, so the next heartbeat suffices
  bool is_for_watches = false;  // in a request: they need no log entry to advance their time
  bool operator==(const PeerRead&) const = default;
};
Bytes encode_peer_read(const PeerEnvelope& envelope, const PeerRead& read);

}  // namespace raftcs::wire
