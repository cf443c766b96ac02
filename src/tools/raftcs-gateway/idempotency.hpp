// idempotency.hpp: parses the Idempotency-Key header (draft-ietf-httpapi-idempotency-key-header)
// and derives the command's idempotency key.
#pragma once

#include <string>
#include <string_view>
#include <variant>

#include "raftcs-gateway/message.hpp"

namespace gateway {

// The key of a request; "" when it has none. The draft writes it in quotes; most programs that send
// the header do not, so "a" and a are the same key. An answer instead of what is none.
std::variant<std::string, Answer> idempotency_key_of(const Head& head);

// The name of the command, which the cluster runs once. Keys of different owners never meet.
// Requires: `owner`, the name of a token, has no blank and at most kOwnerBytesMax bytes.
std::string command_name(std::string_view owner, std::string_view key);

inline constexpr size_t kOwnerBytesMax = 60;

}  // namespace gateway
