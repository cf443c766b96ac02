// audit_record.hpp: the durable part of a replica's ReplyAudit (decoupled/reply_audit.hpp).
#pragma once

#include <optional>
#include <vector>

#include "wire/replica_codec.hpp"

namespace raftcs::server {

struct AuditRecord {
  struct Divergence {
    wire::ReplyDigest expected;  // the replies that a replay has to produce
    uint64_t vote = 0;           // the digest of its first execution here; 0: unknown
    Index tainted_to;            // checkpoints from that entry up to this index hold a wrong state
    bool operator==(const Divergence&) const = default;
  };
  std::optional<Divergence> divergence;
  std::vector<wire::ReplyDigest> overruled;
  bool operator==(const AuditRecord&) const = default;
};

}  // namespace raftcs::server
