// replica_codec.cpp: see replica_codec.hpp.
#include "wire/replica_codec.hpp"

#include "wire/peer_envelope.hpp"

namespace raftcs::wire {
namespace {

constexpr uint32_t kDissentFields = 3, kReplyDigestFields = 4, kSkipFields = 4;
constexpr size_t kReplicaFrameBytes = 256;

template <class PackBody>
Bytes encode_replica_frame(uint32_t type, const PeerEnvelope& envelope, const PackBody& pack_body) {
  OutBuffer buffer;
  buffer.start(kReplicaFrameBytes, 0);
  Packer out(buffer);
  const EnvelopeAt at = pack_envelope(out, buffer, type, envelope);
  pack_body(out);
  end_envelope(buffer, at);
  return buffer.take(0);
}

// Reads the known fields of an array, and skips those that a later release has added.
template <class ReadKnown>
void read_extensible(MsgpackIn& in, const char* name, uint32_t known, const ReadKnown& read_known) {
  const uint32_t fields = in.read_array(name);
  if (fields < known) in.fail(name, "lacks fields");
  read_known();
  for (uint32_t i = known; i < fields && !in.failed(); ++i) in.skip(name);
}

void pack_reply_digest(Packer& out, const ReplyDigest& d) {
  out.pack_array(kReplyDigestFields);
  for (uint64_t v : {d.term.value, d.entry.value, uint64_t{d.part}, d.digest}) out.pack_uint64(v);
}

std::vector<ReplyDigest> read_reply_digests(MsgpackIn& in, const char* name, size_t count_max) {
  const uint32_t count = in.read_array(name);
  if (count > count_max) in.fail(name, "has too many elements");
  std::vector<ReplyDigest> all;
  for (uint32_t i = 0; i < count && !in.failed(); ++i)
    read_extensible(in, name, kReplyDigestFields, [&] {
      ReplyDigest& d = all.emplace_back();
      d.term = Term(in.read_uint("term", UINT64_MAX));
      d.entry = Index(in.read_uint("entry", UINT64_MAX));
      d.part = static_cast<uint32_t>(in.read_uint("part", UINT32_MAX));
      d.digest = in.read_uint("digest", UINT64_MAX);
    });
  return all;
}

}  // namespace

void read_peer_body(MsgpackIn& in, const Limits&, PeerDissent& dissent) {
  read_extensible(in, "dissent", kDissentFields, [&] {
    dissent.service = ServiceNum(in.read_uint("service", UINT64_MAX));
    for (const ReplyDigest& vote : read_reply_digests(in, "vote", 1)) dissent.vote = vote;
    dissent.overruled = read_reply_digests(in, "overruled", kOverruledMax);
  });
}

void read_peer_body(MsgpackIn& in, const Limits&, PeerSkip& skip) {
  read_extensible(in, "skip", kSkipFields, [&] {
    skip.kind = static_cast<PeerSkip::Kind>(in.read_uint("kind", UINT8_MAX));
    if (skip.kind < PeerSkip::Kind::request || skip.kind > PeerSkip::Kind::restarted)
      in.fail("kind", "is not known");
    skip.token = in.read_uint("token", UINT64_MAX);
    skip.service = ServiceNum(in.read_uint("service", UINT64_MAX));
    skip.entry = Index(in.read_uint("entry", UINT64_MAX));
  });
}

Bytes encode_peer_dissent(const PeerEnvelope& envelope, const PeerDissent& dissent) {
  return encode_replica_frame(kPeerDissentType, envelope, [&](Packer& out) {
    out.pack_array(kDissentFields);
    out.pack_uint64(dissent.service.value);
    out.pack_array(dissent.vote ? 1 : 0);
    if (dissent.vote) pack_reply_digest(out, *dissent.vote);
    out.pack_array(static_cast<uint32_t>(dissent.overruled.size()));
    for (const ReplyDigest& each : dissent.overruled) pack_reply_digest(out, each);
  });
}

Bytes encode_peer_skip(const PeerEnvelope& envelope, const PeerSkip& skip) {
  return encode_replica_frame(kPeerSkipType, envelope, [&](Packer& out) {
    out.pack_array(kSkipFields);
    out.pack_uint8(static_cast<uint8_t>(skip.kind));
    for (uint64_t v : {skip.token, skip.service.value, skip.entry.value}) out.pack_uint64(v);
  });
}

}  // namespace raftcs::wire
