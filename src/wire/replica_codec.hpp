// replica_codec.hpp: frames about the members' replicas of a decoupled service.
//
// Each is the envelope of all peer frames (codec.hpp), then
//   kPeerDissentType: [service, [vote], [overruled, ...]], each as [term, entry, part, digest]
//   kPeerSkipType:    [kind, token, service, entry]
#pragma once

#include <optional>
#include <vector>

#include "wire/codec.hpp"

namespace raftcs::wire {

constexpr uint32_t kPeerDissentType = 8;
constexpr uint32_t kPeerSkipType = 9;

// A digest of one part of the replies to a log entry.
struct ReplyDigest {
  Term term;  // in which a leader logged its replies to this entry; 0: unknown
  Index entry;
  uint32_t part = 0;
  uint64_t digest = 0;
  bool operator==(const ReplyDigest&) const = default;
};
constexpr size_t kOverruledMax = 64;  // per service

// See server/decoupled/reply_audit.hpp.
struct PeerDissent {
  ServiceNum service;
  std::optional<ReplyDigest> vote;  // the sender's replies, where they differ from the log's
  // The replies of a majority, where they differ from the log's.
  std::vector<ReplyDigest> overruled;
  bool operator==(const PeerDissent&) const = default;
};
Bytes encode_peer_dissent(const PeerEnvelope& envelope, const PeerDissent& dissent);

// See server/services/skips.hpp.
struct PeerSkip {
  enum class Kind : uint8_t {
    request = 1,    // may a client have read the effects of this entry?
    unread = 2,     // no, and none will before the log has the entry's outcome
    read = 3,       // yes
    restarted = 4,  // unknown
  };
  Kind kind = Kind::request;
  uint64_t token = 0;
  ServiceNum service;
  Index entry;
  bool operator==(const PeerSkip&) const = default;
};
Bytes encode_peer_skip(const PeerEnvelope& envelope, const PeerSkip& skip);

}  // namespace raftcs::wire
