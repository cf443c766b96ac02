// capabilities.hpp: a session's capabilities as its start hook gets them, in Call::user.
#pragma once

#include "rsm/ops.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/packing.hpp"

namespace raftcs::tables {

inline Bytes pack_capabilities(const rsm::Capabilities& capabilities) {
  std::string packed;
  Out out(&packed);
  out.map(capabilities.size());
  for (const auto& [name, value] : capabilities)
    out.text(name).text(message_of(value, kReasonBytesMax));
  return Bytes::adopt(std::move(packed));
}

}  // namespace raftcs::tables
