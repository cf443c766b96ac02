// call_fingerprint.hpp: the hashes by which an idempotency key recognizes the retry of a call.
//
// Interfaces encode equal arguments differently. So the leader adds a hash of their canonical form
// to the client's hash of the bytes (rsm::CallFingerprint).
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "rsm/ops.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables {

uint64_t comparable_hash(const Bytes& call);  // as the client library computes it
uint64_t values_hash(const Bytes& call);      // which also ignores the order of maps

// False if the caller has defined by itself which commands are the same.
bool compares_payload(const rsm::CommandName& key, const Bytes& payload);

// The key with a fingerprint, unless it does not compare the payload. This needs no types, so it
// serves every kind of service. For a table service, key_in_first_order() then refines the result.
std::shared_ptr<const rsm::CommandName> with_fingerprint(
    const std::shared_ptr<const rsm::CommandName>& key, const Bytes& payload);

// The call by position, with the arguments as the method gets them. Nothing: `code` refuses it.
std::optional<std::string> canonical_call(const Definition& code, std::string_view payload);

}  // namespace raftcs::tables
