// check_codec.hpp: frames by which nodes compare the states of their state machines.
//
// A frame of its own, of type kPeerCheckType: the envelope of all peer frames (codec.hpp), then
// [kind, index, hash, digest_index, digest, decided, [node, ...], digest_kind, digest_index,
// digest, [[service, index, kind, digest], ...], service]. A digest of kind 0 is in the first two
// places, where nodes look that know no kinds and read the first seven fields only; one of another
// kind is in the second two. It carries nothing of consensus. A node that does not know the type
// drops it, and is then not compared.
#pragma once

#include <vector>

#include "wire/codec.hpp"

namespace raftcs::wire {

constexpr uint32_t kPeerCheckType = 3;

// Of a service apart, after its work of one entry.
struct ServiceDigest {
  ServiceNum service;
  Index index;
  uint64_t kind = 0, value = 0;
  bool operator==(const ServiceDigest&) const = default;
};
constexpr size_t kServiceDigestsMax = 8'192;  // two of each service that a cluster can have

// What a replica says of its state at an index of the log.
struct ReplicaHash {
  Index index;
  uint64_t hash = 0;     // rsm::Machine::state_hash()
  Index digest_index;    // of the digest; 0: none
  uint64_t digest = 0;   // rsm::Machine::digest() there ...
  uint64_t digest_kind = 0;  // ... which is compared with those of equal kind
  std::vector<ServiceDigest> aparts{};  // the last ones, at whatever index its copies are
  bool operator==(const ReplicaHash&) const = default;
};

enum class CheckKind : uint8_t {
  ask = 1,      // leader: what was it at replica.index?
  answer = 2,   // of a member
  verdict = 3,  // leader: these differ from the majority; or, undecided, from one another
};
struct PeerCheck {
  CheckKind kind = CheckKind::ask;
  ReplicaHash replica;
  bool decided = true;
  std::vector<NodeId> wrong;
  ServiceNum service;  // the one apart in which they differ; 0: none, or not told
  bool operator==(const PeerCheck&) const = default;
};
Bytes encode_peer_check(const PeerEnvelope& envelope, const PeerCheck& check);

}  // namespace raftcs::wire
