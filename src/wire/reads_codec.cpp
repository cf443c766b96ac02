// reads_codec.cpp: see reads_codec.hpp.
#include "wire/reads_codec.hpp"

#include "wire/peer_envelope.hpp"

namespace raftcs::wire {
namespace {

constexpr uint32_t kReadFields = 3;
constexpr size_t kReadFrameBytes = 128;

}  // namespace

Bytes encode_peer_read(const PeerEnvelope& envelope, const PeerRead& read) {
  OutBuffer buffer;
  buffer.start(kReadFrameBytes, 0);
  Packer out(buffer);
  const EnvelopeAt at = pack_envelope(out, buffer, kPeerReadsType, envelope);
  const uint32_t flags = read.is_for_watches ? 2 : read.may_wait ? 1 : 0;
  out.pack_array(kReadFields + flags);
  read.answers ? out.pack_true() : out.pack_false();
  out.pack_uint64(read.number);
  out.pack_uint64(read.index.value);
  if (flags > 0) read.may_wait ? out.pack_true() : out.pack_false();
  if (read.is_for_watches) out.pack_true();
  end_envelope(buffer, at);
  return buffer.take(0);
}

void read_peer_body(MsgpackIn& in, const Limits&, PeerRead& r) {
  const uint32_t fields = in.read_array("read");
  if (fields < kReadFields) in.fail("read", "lacks fields");
  r.answers = in.read_bool("answers");
  r.number = in.read_uint("number", UINT64_MAX);
  r.index = Index(in.read_uint("index", UINT64_MAX));
  if (fields > kReadFields) r.may_wait = in.read_bool("may_wait");
  if (fields > kReadFields + 1) r.is_for_watches = in.read_bool("is_for_watches");
  for (uint32_t i = kReadFields + 2; i < fields && !in.failed(); ++i) in.skip("read");
}

}  // namespace raftcs::wire
