// offers_codec.hpp: frames by which nodes learn what the plugins of others offer.
//
// Frame type kPeerOffersType: the envelope of all peer frames (codec.hpp), then [answers, round,
// [[type, min, max, replaced, plugin], ...]]. A request lists types; the reply gives the node's
// behaviour versions for each, or 0 to 0 if it lacks the type. The last field is omitted when
// empty. A node that does not know this frame drops it, so its offers stay unknown.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "wire/codec.hpp"

namespace raftcs::wire {

constexpr uint32_t kPeerOffersType = 4;
constexpr size_t kOffersMax = 4096;  // types in a frame

struct TypeOffer {
  std::string type;
  uint32_t min = 0, max = 0;
  bool replaced = false;  // the plugin file was replaced by one that is not loaded
  std::string plugin{};   // the plugin's version, if it names a library (plugin/library.hpp)
  std::optional<uint32_t> capabilities{};  // their checksum, if the member has the type
  bool operator==(const TypeOffer&) const = default;
};
struct PeerOffers {
  bool answers = false;  // true in a reply, false in a request
  uint64_t round = 0;    // chosen by the requester
  std::vector<TypeOffer> types;
  bool operator==(const PeerOffers&) const = default;
};
Bytes encode_peer_offers(const PeerEnvelope& envelope, const PeerOffers& offers);

}  // namespace raftcs::wire
