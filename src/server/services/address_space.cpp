// address_space.cpp: see address_space.hpp.
#include "server/services/address_space.hpp"

#include <algorithm>

#include "table_store/memory.hpp"

namespace raftcs::server {
namespace {

constexpr uint64_t kSegmentMib = store::Memory::kSegmentBytes >> 20;
constexpr uint64_t kServiceStacksMib = 64;

}  // namespace

// In MiB. Members of earlier releases report 0, which means unknown.
uint32_t address_space_version(std::optional<uint64_t> free_bytes) {
  if (!free_bytes) return 0;
  return static_cast<uint32_t>(std::clamp<uint64_t>(*free_bytes >> 20, 1, UINT32_MAX));
}

// Installing a snapshot maps a second store for each service.
Status check_address_space(const MemberOffers& members, const std::string& name, uint64_t existing,
                           uint64_t added) {
  const uint64_t needed_mib =
      existing * kSegmentMib + added * (2 * kSegmentMib + kServiceStacksMib);
  for (const MemberOffer& member : members) {
    if (member.max == 0 || member.max >= needed_mib) continue;
    return {RAFTCS_ERR_RESOURCE_LIMIT,
            "service '" + name + "' was not created: it needs " + std::to_string(needed_mib) +
                " MiB of free address space, and member " + to_string(member.id) + " has " +
                std::to_string(member.max) +
                ". Raise its limit (ulimit -v, LimitAS), or drop a service"};
  }
  return Status::ok();
}

}  // namespace raftcs::server
