// peer_frame.hpp: decodes a frame of any type that one node sends to another.
#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "wire/check_codec.hpp"
#include "wire/codec.hpp"
#include "wire/files_codec.hpp"
#include "wire/offers_codec.hpp"
#include "wire/reads_codec.hpp"
#include "wire/relay_codec.hpp"
#include "wire/replica_codec.hpp"

namespace raftcs::wire {

using RaftMessages = std::vector<raft::Message>;

struct PeerFrame {
  PeerEnvelope envelope;
  std::variant<RaftMessages, PeerContact, PeerCheck, PeerOffers, PeerFiles, PeerRead, PeerRelay,
               PeerDissent, PeerSkip>
      body;
};

// Checks the CRC and the form. The caller checks the cluster, the sender and the receiver. Payloads
// are slices of the frame. An unknown kind of Raft message refuses the frame as unknown_type, with
// the kind as `type`. An unknown reason of a contact is read as hello.
std::optional<PeerFrame> decode_peer_frame(const Bytes& frame, const Limits& limits,
                                           DecodeError* error);

}  // namespace raftcs::wire
