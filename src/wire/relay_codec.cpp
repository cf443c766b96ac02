// relay_codec.cpp: see relay_codec.hpp.
#include "wire/relay_codec.hpp"

#include "wire/peer_envelope.hpp"

namespace raftcs::wire {
namespace {

constexpr uint32_t kRelayFields = 6;
constexpr uint32_t kPartFields = 3;
constexpr size_t kBytesAboutRelay = 128;
constexpr size_t kBytesAboutPart = 16;

RelayPart read_part(MsgpackIn& in, const Limits& limits) {
  RelayPart p;
  const uint32_t fields = in.read_array("part");
  if (fields < kPartFields) in.fail("part", "lacks fields");
  p.connection = in.read_uint("connection", UINT64_MAX);
  p.what = static_cast<RelayWhat>(in.read_uint("what", static_cast<uint64_t>(RelayWhat::over)));
  p.data = in.read_bin("data", limits.frame_bytes_max);
  for (uint32_t i = kPartFields; i < fields && !in.failed(); ++i) in.skip("part");
  return p;
}

}  // namespace

Bytes encode_peer_relay(const PeerEnvelope& envelope, const PeerRelay& relay) {
  size_t bytes = kBytesAboutRelay;
  for (const RelayPart& p : relay.parts) bytes += kBytesAboutPart + p.data.size();
  OutBuffer buffer;
  buffer.start(bytes, 0);
  Packer out(buffer);
  const EnvelopeAt at = pack_envelope(out, buffer, kPeerRelayType, envelope);
  out.pack_array(kRelayFields);
  relay.answers ? out.pack_true() : out.pack_false();
  out.pack_uint64(relay.line);
  relay.over ? out.pack_true() : out.pack_false();
  out.pack_uint64(relay.number);
  out.pack_uint64(relay.taken);
  out.pack_array(static_cast<uint32_t>(relay.parts.size()));
  for (const RelayPart& p : relay.parts) {
    out.pack_array(kPartFields);
    out.pack_uint64(p.connection);
    out.pack_uint8(static_cast<uint8_t>(p.what));
    pack_blob(out, p.data.data(), p.data.size());
  }
  end_envelope(buffer, at);
  return buffer.take(0);
}

void read_peer_body(MsgpackIn& in, const Limits& limits, PeerRelay& r) {
  const uint32_t fields = in.read_array("relay");
  if (fields < kRelayFields) in.fail("relay", "lacks fields");
  r.answers = in.read_bool("answers");
  r.line = in.read_uint("line", UINT64_MAX);
  r.over = in.read_bool("over");
  r.number = in.read_uint("number", UINT64_MAX);
  r.taken = in.read_uint("taken", UINT64_MAX);
  const uint32_t count = in.read_array("parts");
  if (count > kRelayPartsMax) in.fail("parts", "has more elements than the limit");
  for (uint32_t i = 0; i < count && !in.failed(); ++i) r.parts.push_back(read_part(in, limits));
  for (uint32_t i = kRelayFields; i < fields && !in.failed(); ++i) in.skip("relay");
}

}  // namespace raftcs::wire
