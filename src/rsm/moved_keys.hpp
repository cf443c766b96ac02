// moved_keys.hpp: idempotency keys on their way out of one service and into its imported copy.
#pragma once

#include <optional>
#include <string_view>

#include "rsm/idempotency_keys.hpp"

namespace raftcs::rsm {

struct Service;

// A key of Names without its service's number. Nothing: it belongs to another service.
std::optional<std::string_view> key_within(ServiceNum service, std::string_view stored_key);

// The reply that the exported service gave, unless that key has expired. It has no log index.
std::optional<NamedReply> find_imported_key(const Service& service, std::string_view stored_key,
                                            LogTime now);

}  // namespace raftcs::rsm
