// moved_keys.hpp: idempotency keys on their way out of one service and into its imported copy.
#pragma once

#include <optional>
#include <string_view>

#include "rsm/idempotency_keys.hpp"

namespace raftcs::rsm {

struct Service;
struct State;

// Splits a key of Names into its service and the rest.
std::pair<ServiceNum, std::string_view> split_key(std::string_view stored_key);

// A key of Names without its service's number. Nothing: it belongs to another service.
std::optional<std::string_view> key_within(ServiceNum service, std::string_view stored_key);

// The reply in the KeyStore, or else the one that the exported service gave, which has no log
// index.
std::optional<NamedReply> find_stored_key(const State& state, const Service& service,
                                          std::string_view stored_key, LogTime now);

}  // namespace raftcs::rsm
