// idempotency.hpp: parses the Idempotency-Key header (draft-ietf-httpapi-idempotency-key-header)
// and derives the command's idempotency key.
#pragma once

#include <string>
#include <string_view>
#include <variant>

#include "gateway/message.hpp"

namespace gateway {

// Returns the request's key, "" if it has none, or an error response if it is invalid. The draft
// quotes the key but most clients do not, so "a" and a are the same key.
std::variant<std::string, Answer> idempotency_key_of(const Head& head);

// The idempotency key for the cluster. Keys of different owners never collide. Requires: `owner`,
// the name of a token, has no space and at most kOwnerBytesMax bytes.
std::string command_name(std::string_view owner, std::string_view key);

inline constexpr size_t kOwnerBytesMax = 60;

}  // namespace gateway
