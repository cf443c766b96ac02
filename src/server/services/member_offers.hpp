// member_offers.hpp: the versions of a type that members' plugins support, and which to use.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/strong_id.hpp"

namespace raftcs::server {

struct MemberOffer {
  NodeId id;
  bool told = false;          // the member has replied; otherwise its plugins are unknown
  bool heard = false;         // it is reachable; if it has not replied, it is old or hangs
  uint32_t min = 0, max = 0;  // behaviour versions; 0: it does not have the type
  bool replaced = false;      // its file was replaced, and it has the old one loaded
  std::string plugin{};       // its version, where that names a library (plugin/library.hpp)
  std::optional<uint32_t> capabilities{};  // as in wire::TypeOffer

  bool has_type() const { return max != 0; }
  bool covers(uint32_t version) const { return told && version >= min && version <= max; }
};
using MemberOffers = std::vector<MemberOffer>;  // of all members, for one type
using OffersByType = std::map<std::string, MemberOffers, std::less<>>;

// Returns the highest version that every member supports, or 0 if there is none.
uint32_t highest_of_all(const MemberOffers& offers);
// Returns the highest version that any member supports.
uint32_t highest_of_any(const MemberOffers& offers);
bool has_any_replied(const MemberOffers& offers);
// Describes the members that lack the version, and what each supports. Empty if there are none.
std::string who_lacks(const MemberOffers& offers, uint32_t version);
// Describes the members that report no plugin for the type although others have one. Empty if there
// are none.
std::string who_lacks_type(const MemberOffers& offers);
// Describes the members whose plugin file was replaced after it was loaded.
std::string who_was_replaced(const MemberOffers& offers);
// Lists the members whose plugins declare other capabilities than that of `member`.
std::string who_declares_otherwise(const MemberOffers& offers, NodeId member);
// Describes the members that have not replied. They may halt at a new service when they return.
std::string who_was_not_asked(const MemberOffers& offers);
// Returns the version for a new service: the highest that all members support. Fails if a member
// has not replied and the others share several. Returns 0 if no member has the type.
Result<uint32_t> first_version(const std::string& type, const MemberOffers& offers);

nlohmann::json offers_json(const MemberOffers& offers);

}  // namespace raftcs::server
