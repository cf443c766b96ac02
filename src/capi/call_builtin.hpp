// call_builtin.hpp: the operations of kv and the queue as typed methods, for prepared calls.
//
// These services describe no methods, and their commands and replies are replicated data. So the
// client translates, which also works with the servers of every release. Pure logic.
#pragma once

#include <string>
#include <string_view>

#include "capi/call.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::capi::builtin {

struct Operation;

// `description` is the service's reply to "$methods". The kind of service is the prefix of
// `method`, as in "kv.put", or else the service's name: a key may lack the role to list the types.
// Null: it is not kv or the queue. NOT_FOUND has a text that continues a sentence about it.
Result<const Operation*> find_operation(std::string_view service, std::string_view method,
                                        const Reply& description);
Result<tables::Method> method_of(const Operation& operation);

// Requires: `call` has all arguments of the method, by position.
std::string native_request(const Operation& operation, std::string_view call);
// Gives a result its field names, and a refusal its text.
Reply typed_reply(const Operation& operation, const tables::Type& result, Reply reply);

}  // namespace raftcs::capi::builtin
