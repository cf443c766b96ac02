// named_call.cpp: see named_call.hpp.
#include "wire/named_call.hpp"

#include "wire/msgpack_in.hpp"
#include "wire/msgpack_out.hpp"

namespace raftcs::wire {
namespace {

// The mark is the first of the `elements` that are removed.
std::optional<Bytes> without_mark(const Bytes& payload, std::string_view mark, uint32_t elements) {
  MsgpackIn in(payload);
  const auto rest = [&] { return payload.view().substr(in.position()); };
  const uint32_t count = in.read_array("call");
  const std::string_view method = in.read_str("method", UINT32_MAX);
  if (count <= elements || !rest().starts_with(mark)) return std::nullopt;
  in.advance(mark.size());
  for (uint32_t i = 1; i < elements; ++i) in.skip("names");
  if (in.failed()) return std::nullopt;
  OutBuffer buffer;
  buffer.start(payload.size(), 0);
  Packer out(buffer);
  out.pack_array(count - elements).pack_str(static_cast<uint32_t>(method.size()));
  buffer.write(method.data(), method.size());
  buffer.write(rest().data(), rest().size());
  return buffer.take(0);
}

}  // namespace

Bytes without_shared_session_mark(const Bytes& payload) {
  return without_mark(payload, kSharedSessionMark, 1).value_or(payload);
}

std::optional<Bytes> without_argument_names(const Bytes& payload) {
  if (auto call = without_mark(payload, kArgumentNamesMark, kArgumentNamesElements)) return call;
  return without_mark(payload, kSharedSessionMark, 1);
}

}  // namespace raftcs::wire
