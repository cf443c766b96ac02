// check_codec.cpp: see check_codec.hpp.
#include "wire/check_codec.hpp"

#include "raft/membership.hpp"
#include "wire/peer_envelope.hpp"

namespace raftcs::wire {
namespace {

constexpr uint32_t kFieldsMin = 7;
constexpr uint32_t kFieldsWithKind = 10;
constexpr uint32_t kFields = 12;
constexpr uint32_t kDigestFields = 4;
constexpr size_t kBytesAbout = 256;

void read_aparts(MsgpackIn& in, std::vector<ServiceDigest>* aparts) {
  const uint32_t count = in.read_array("aparts");
  if (count > kServiceDigestsMax) in.fail("aparts", "has more elements than there can be");
  for (uint32_t i = 0; i < count && !in.failed(); ++i) {
    const uint32_t fields = in.read_array("apart");
    if (fields < kDigestFields) in.fail("apart", "lacks fields");
    ServiceDigest& digest = aparts->emplace_back();
    digest.service = ServiceNum(in.read_uint("service", UINT64_MAX));
    digest.index = Index(in.read_uint("index", UINT64_MAX));
    digest.kind = in.read_uint("kind", UINT64_MAX);
    digest.value = in.read_uint("digest", UINT64_MAX);
    for (uint32_t more = kDigestFields; more < fields && !in.failed(); ++more) in.skip("apart");
  }
}

}  // namespace

void read_peer_body(MsgpackIn& in, const Limits&, PeerCheck& c) {
  const uint32_t fields = in.read_array("check");
  if (fields < kFieldsMin) in.fail("check", "lacks fields");
  const uint64_t kind = in.read_uint("kind", UINT8_MAX);
  if (kind < 1 || kind > 3) in.fail("kind", "is not known");
  c.kind = static_cast<CheckKind>(kind);
  c.replica.index = Index(in.read_uint("index", UINT64_MAX));
  c.replica.hash = in.read_uint("hash", UINT64_MAX);
  c.replica.digest_index = Index(in.read_uint("digest_index", UINT64_MAX));
  c.replica.digest = in.read_uint("digest", UINT64_MAX);
  c.decided = in.read_bool("decided");
  const uint32_t count = in.read_array("wrong");
  if (count > raft::kMembersMax) in.fail("wrong", "has more elements than there are members");
  for (uint32_t i = 0; i < count && !in.failed(); ++i)
    c.wrong.push_back(NodeId(in.read_uint("node", UINT64_MAX)));
  uint32_t taken = kFieldsMin;
  if (fields >= kFieldsWithKind) {
    taken = kFieldsWithKind;
    const uint64_t digest_kind = in.read_uint("digest_kind", UINT64_MAX);
    const Index index(in.read_uint("digest_index", UINT64_MAX));
    const uint64_t digest = in.read_uint("digest", UINT64_MAX);
    if (digest_kind != 0)
      c.replica = {c.replica.index, c.replica.hash, index, digest, digest_kind};
  }
  if (fields >= kFields) {
    taken = kFields;
    read_aparts(in, &c.replica.aparts);
    c.service = ServiceNum(in.read_uint("service", UINT64_MAX));
  }
  for (uint32_t i = taken; i < fields && !in.failed(); ++i) in.skip("check");
}

Bytes encode_peer_check(const PeerEnvelope& envelope, const PeerCheck& check) {
  OutBuffer buffer;
  buffer.start(kBytesAbout, 0);
  Packer out(buffer);
  const EnvelopeAt at = pack_envelope(out, buffer, kPeerCheckType, envelope);
  out.pack_array(kFields);
  out.pack_uint8(static_cast<uint8_t>(check.kind));
  out.pack_uint64(check.replica.index.value);
  out.pack_uint64(check.replica.hash);
  const ReplicaHash none, &replica = check.replica;
  const auto pack_digest = [&](const ReplicaHash& r) {
    out.pack_uint64(r.digest_index.value);
    out.pack_uint64(r.digest);
  };
  pack_digest(replica.digest_kind == 0 ? replica : none);
  check.decided ? out.pack_true() : out.pack_false();
  out.pack_array(static_cast<uint32_t>(check.wrong.size()));
  for (NodeId id : check.wrong) out.pack_uint64(id.value);
  out.pack_uint64(replica.digest_kind);
  pack_digest(replica.digest_kind == 0 ? none : replica);
  out.pack_array(static_cast<uint32_t>(replica.aparts.size()));
  for (const ServiceDigest& digest : replica.aparts) {
    out.pack_array(kDigestFields);
    for (uint64_t v : {digest.service.value, digest.index.value, digest.kind, digest.value})
      out.pack_uint64(v);
  }
  out.pack_uint64(check.service.value);
  end_envelope(buffer, at);
  return buffer.take(0);
}

}  // namespace raftcs::wire
