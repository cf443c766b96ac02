// kv_requests.hpp: maps HTTP requests to kv commands, and their replies to HTTP responses.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "gateway/message.hpp"
#include "gateway/outcome.hpp"
#include "gateway/routing.hpp"

namespace gateway {

// A command or query to send to a service.
struct Message {
  std::string payload;
  bool is_query = false;
  // The bytes that must match when the idempotency key is reused; nullopt: the whole payload.
  std::optional<std::string> same{};
  ReadBounds bounds{};         // only for queries
  std::string user{};          // for whom the gateway vouches; "": no user
  bool is_for_leader = false;  // a query that the nearest member must not answer
};

// Whether this is a write whose conditions the service cannot check in a single command.
bool needs_current_version(const Route& route, const Conditions& conditions);
// The PUT or DELETE as a command that fails unless the key has this version; 0: no such key.
std::string change_if_version(const Route& route, int64_t version, std::string_view body);

// Returns an error response if needs_current_version().
std::variant<Message, Answer> kv_message(const Route& route, const Conditions& conditions,
                                         std::string_view body);

// Requires: the reply's status is OK.
Answer kv_answer(const Route& route, const Reply& reply, bool as_json);

// The lowest key above all keys with this prefix, or nullopt if there is none.
std::optional<std::string> end_of_prefix(std::string_view prefix);

}  // namespace gateway
