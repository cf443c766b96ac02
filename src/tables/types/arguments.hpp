// arguments.hpp: matches the arguments of a call with those that the running code declares.
#pragma once

#include "tables/types/batch.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables {

// `in` has the `count` elements of a call that follow the method's name. Appends the canonical
// array of all declared arguments, with defaults for those that the caller has omitted.
Status read_arguments(const Method& method, In* in, size_t count, Out* out);

// The one of `declared` that takes argument `position` of a client that declares `sent`, or null.
// An argument whose name is unknown keeps its position, unless another one has that by its name.
const Field* argument_for(const std::vector<Field>& sent, size_t position,
                          const std::vector<Field>& declared);

// The first argument, or else the result, that `after` would misread (translation.hpp), or empty.
std::string changed_meaning(const Method& before, const Method& after);

// Whether the call leaves out an argument or a field whose default older code must not ignore. Only
// the client's declaration shows that to the service.
bool omits_set_default(const Method& client, std::string_view payload);

struct SentCall {
  std::string_view method{};
  std::vector<std::string_view> values{};
  std::vector<Field> arguments{};  // at least one for each value, or none if they go by position
};
// Nothing: no method would take this call.
std::optional<SentCall> split_call(std::string_view payload);

// In a call with names, marks the arguments as omitted that have their defaults and that `service`
// lacks. The values stay, so the call is the same for an idempotency key.
std::string without_unknown_defaults(std::string_view call, const Method& client,
                                     const std::vector<Field>& service);

// The same call with the client's declaration of its method, by which read_arguments() adapts it.
std::string with_declaration(std::string_view call, std::string_view declaration);

}  // namespace raftcs::tables
