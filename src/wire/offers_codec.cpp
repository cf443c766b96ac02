// offers_codec.cpp: see offers_codec.hpp.
#include "wire/offers_codec.hpp"

#include "wire/peer_envelope.hpp"

namespace raftcs::wire {
namespace {

constexpr uint32_t kOffersFields = 3;
constexpr uint32_t kTypeFields = 4;
constexpr size_t kBytesAboutType = 64;

TypeOffer read_type(MsgpackIn& in, const Limits& limits) {
  TypeOffer t;
  const uint32_t fields = in.read_array("type");
  if (fields < kTypeFields) in.fail("type", "lacks fields");
  t.type = in.read_str("id", limits.text_bytes_max);
  t.min = static_cast<uint32_t>(in.read_uint("min", UINT32_MAX));
  t.max = static_cast<uint32_t>(in.read_uint("max", UINT32_MAX));
  t.replaced = in.read_bool("replaced");
  if (fields > kTypeFields) t.plugin = in.read_str("plugin", limits.text_bytes_max);
  if (fields > kTypeFields + 1)
    t.capabilities = static_cast<uint32_t>(in.read_uint("capabilities", UINT32_MAX));
  for (uint32_t i = kTypeFields + 2; i < fields && !in.failed(); ++i) in.skip("type");
  return t;
}

}  // namespace

Bytes encode_peer_offers(const PeerEnvelope& envelope, const PeerOffers& offers) {
  OutBuffer buffer;
  buffer.start(kBytesAboutType * (2 + offers.types.size()), 0);
  Packer out(buffer);
  const EnvelopeAt at = pack_envelope(out, buffer, kPeerOffersType, envelope);
  out.pack_array(kOffersFields);
  offers.answers ? out.pack_true() : out.pack_false();
  out.pack_uint64(offers.round);
  out.pack_array(static_cast<uint32_t>(offers.types.size()));
  for (const TypeOffer& t : offers.types) {
    const bool has_plugin = t.capabilities || !t.plugin.empty();
    out.pack_array(kTypeFields + (has_plugin ? 1 : 0) + (t.capabilities ? 1 : 0));
    pack_text(out, t.type);
    out.pack_uint32(t.min);
    out.pack_uint32(t.max);
    t.replaced ? out.pack_true() : out.pack_false();
    if (has_plugin) pack_text(out, t.plugin);
    if (t.capabilities) out.pack_uint32(*t.capabilities);
  }
  end_envelope(buffer, at);
  return buffer.take(0);
}

void read_peer_body(MsgpackIn& in, const Limits& limits, PeerOffers& o) {
  const uint32_t fields = in.read_array("offers");
  if (fields < kOffersFields) in.fail("offers", "lacks fields");
  o.answers = in.read_bool("answers");
  o.round = in.read_uint("round", UINT64_MAX);
  const uint32_t count = in.read_array("types");
  if (count > kOffersMax) in.fail("types", "has more elements than the limit");
  for (uint32_t i = 0; i < count && !in.failed(); ++i) o.types.push_back(read_type(in, limits));
  for (uint32_t i = kOffersFields; i < fields && !in.failed(); ++i) in.skip("offers");
}

}  // namespace raftcs::wire
