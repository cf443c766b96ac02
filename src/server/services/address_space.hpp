// address_space.hpp: whether every member can map another table service under `ulimit -v`.
//
// Even an empty service maps a whole segment, so the quota on data does not cover this. A member
// that cannot map it would halt.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/services/member_offers.hpp"

namespace raftcs::server {

// Members report their free address space as the highest version of this type.
constexpr const char* kAddressSpaceOffer = "raftcs.address_space";
uint32_t address_space_version(std::optional<uint64_t> free_bytes);

// `existing` table services are mapped already. `added` are not, and include the one of this name.
Status check_address_space(const MemberOffers& members, const std::string& name, uint64_t existing,
                           uint64_t added);

}  // namespace raftcs::server
