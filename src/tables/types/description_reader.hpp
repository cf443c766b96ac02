// description_reader.hpp: a method's signature, from a service's reply to the query "$methods".
#pragma once

#include <string_view>

#include "tables/types/definition.hpp"

namespace raftcs::tables {

constexpr std::string_view kDescribeQuery = "\x91\xa8$methods";

struct Signature {
  Method method{};
  bool applies_defaults = false;  // otherwise the client must send them
  bool takes_names = false;       // wire/named_call.hpp
};

// UNSUPPORTED: the reply is not a description, or this method has a type that is unknown here.
// NOT_FOUND: there is no such method. Each text continues a sentence about the service.
Result<Signature> read_signature(std::string_view description, std::string_view name);

}  // namespace raftcs::tables
