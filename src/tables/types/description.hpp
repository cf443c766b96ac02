// description.hpp: the reply to `$methods` (docs/extend/calling-convention.md).
#pragma once

#include <string>
#include <string_view>

#include "tables/types/definition.hpp"

namespace raftcs::tables {

// Clients get to use only what all members have at `cluster_level`.
std::string describe(const Definition& definition, std::string_view type_id,
                     uint32_t cluster_level = 0);
// With its formats, as under the key `format` (docs/extend/value-types.md).
void describe_with_formats(const Type& type, Out* out);

// Consumes the digest of `method` if that is the next element of a call. Any other digest stays,
// and is refused as a wrong argument, as it is by code that knows no digests.
bool take_digest(const Definition& definition, const Method& method, uint32_t cluster_level,
                 In* in);

}  // namespace raftcs::tables
