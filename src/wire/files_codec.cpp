// files_codec.cpp: see files_codec.hpp.
#include "wire/files_codec.hpp"

#include "wire/peer_envelope.hpp"

namespace raftcs::wire {
namespace {

constexpr uint32_t kFilesFields = 8;
constexpr size_t kBytesAboutFiles = 256;

}  // namespace

Bytes encode_peer_files(const PeerEnvelope& envelope, const PeerFiles& f) {
  OutBuffer buffer;
  buffer.start(kBytesAboutFiles + f.data.size(), 0);
  Packer out(buffer);
  const EnvelopeAt at = pack_envelope(out, buffer, kPeerFilesType, envelope);
  uint32_t optional_fields = f.manifest != 0 ? 2 : f.bytes_max != 0 ? 1 : 0;
  if (f.is_engine_corrupt) optional_fields = 3;
  out.pack_array(kFilesFields + optional_fields);
  f.answers ? out.pack_true() : out.pack_false();
  out.pack_uint64(f.round);
  out.pack_uint64(f.service.value);
  out.pack_uint32(static_cast<uint32_t>(f.what));
  out.pack_uint64(f.index.value);
  out.pack_uint64(f.offset);
  out.pack_int64(f.status);
  pack_blob(out, f.data.data(), f.data.size());
  if (optional_fields > 0) out.pack_uint64(f.bytes_max);
  if (optional_fields > 1) out.pack_uint64(f.manifest);
  if (optional_fields > 2) out.pack_true();
  end_envelope(buffer, at);
  return buffer.take(0);
}

void read_peer_body(MsgpackIn& in, const Limits& limits, PeerFiles& f) {
  const uint32_t fields = in.read_array("files");
  if (fields < kFilesFields) in.fail("files", "lacks fields");
  f.answers = in.read_bool("answers");
  f.round = in.read_uint("round", UINT64_MAX);
  f.service = ServiceNum(in.read_uint("service", UINT64_MAX));
  f.what = static_cast<FilesPart>(in.read_uint("what", static_cast<uint64_t>(FilesPart::state)));
  f.index = Index(in.read_uint("index", UINT64_MAX));
  f.offset = in.read_uint("offset", UINT64_MAX);
  f.status = static_cast<int32_t>(in.read_int("status", INT32_MIN, INT32_MAX));
  f.data = in.read_bin("data", limits.frame_bytes_max);
  if (fields > kFilesFields) f.bytes_max = in.read_uint("bytes_max", UINT64_MAX);
  if (fields > kFilesFields + 1) f.manifest = in.read_uint("manifest", UINT64_MAX);
  if (fields > kFilesFields + 2) f.is_engine_corrupt = in.read_bool("is_engine_corrupt");
  for (uint32_t i = kFilesFields + 3; i < fields && !in.failed(); ++i) in.skip("files");
}

}  // namespace raftcs::wire
