// translation.hpp: converts the records of a call between two versions of a service's code.
//
// See docs/extend/changing-methods.md. Only the names and the presence of fields change. A value of
// another type is copied, and its reader refuses it.
#pragma once

#include "tables/types/definition.hpp"

namespace raftcs::tables {

// A client's declaration of one command or query. An argument of a query keeps its default only if
// that value means that the caller has not passed it.
Result<Method> parse_client_method(std::string_view declaration);

// The field that has a present or former name of `field`, or null.
const Field* counterpart_of(const Field& field, const std::vector<Field>& among);
bool is_default_of(const Field& field, std::string_view value);
const Type& present_type(const Type& type);  // without `optional`

// Whether its default is other than nil, false, zero or empty. Code that lacks such an argument or
// field may ignore what the default asks for, as with `dry_run = true`, so it runs no command.
bool has_set_default(const Field& field);

// Such as "'ttl' changes from int to duration", if a value of one type would be accepted as the
// other, and mean something else. Otherwise empty. `path` names the value.
std::string changed_meaning(const Type& before, const Type& after, const std::string& path);

// Gives fields the service's names, and omits those that it lacks if they have their defaults.
Result<std::string> translate_argument(Method::Kind kind, const Type& client, const Type& service,
                                       std::string_view value);

// Whether a record in the result lacks a field of `client`. It allocates nothing.
bool lacks_fields(const Type& client, std::string_view result);
// Gives fields the client's names, and adds the defaults of missing ones. Fails if a missing field
// may be present under another name, which a newer `service` can settle. An unknown one is nil.
Result<std::string> translate_result(const Type& client, const Type& service,
                                     std::string_view result);

}  // namespace raftcs::tables
