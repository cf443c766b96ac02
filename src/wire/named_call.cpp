// named_call.cpp: see named_call.hpp.
#include "wire/named_call.hpp"

#include "wire/msgpack_in.hpp"
#include "wire/msgpack_out.hpp"

namespace raftcs::wire {

std::optional<Bytes> without_argument_names(const Bytes& payload) {
  MsgpackIn in(payload);
  const auto rest = [&] { return payload.view().substr(in.position()); };
  const uint32_t count = in.read_array("call");
  const std::string_view method = in.read_str("method", UINT32_MAX);
  if (count <= kArgumentNamesElements || !rest().starts_with(kArgumentNamesMark))
    return std::nullopt;
  in.advance(kArgumentNamesMark.size());
  in.skip("names");
  if (in.failed()) return std::nullopt;
  OutBuffer buffer;
  buffer.start(payload.size(), 0);
  Packer out(buffer);
  out.pack_array(count - kArgumentNamesElements).pack_str(static_cast<uint32_t>(method.size()));
  buffer.write(method.data(), method.size());
  buffer.write(rest().data(), rest().size());
  return buffer.take(0);
}

}  // namespace raftcs::wire
