// reads_codec.hpp: frames by which a member asks the leader for a read index.
//
// A frame of its own, of type kPeerReadsType: the envelope of all peer frames (codec.hpp), then
// [answers, number, index]. A node that does not know this frame drops it, so only who offers
// kReadsOffer (offers_codec.hpp) is asked.
#pragma once

#include "wire/codec.hpp"

namespace raftcs::wire {

constexpr uint32_t kPeerReadsType = 6;
constexpr const char* kReadsOffer = "raftcs.reads";

struct PeerRead {
  bool answers = false;   // else it asks
  uint64_t number = 0;    // of the question; an answer is one to all lower numbers too
  Index index;            // of an answer: up to here is all that was committed at the question
  bool may_wait = false;  // of a question: no query waits, so the next heartbeat is soon enough
  bool operator==(const PeerRead&) const = default;
};
Bytes encode_peer_read(const PeerEnvelope& envelope, const PeerRead& read);
bool decode_peer_read(const Bytes& frame, const Limits& limits, PeerEnvelope* envelope,
                      PeerRead* read, DecodeError* error);

}  // namespace raftcs::wire
