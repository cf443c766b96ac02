// member_offers.hpp: the versions of a type that members' plugins support, and which to use.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/strong_id.hpp"

namespace raftcs::server {

struct MemberOffer {
  NodeId id;
  bool told = false;          // else nothing is known of its plugins:
  bool heard = false;         // ... it may be of an older release, or hang
  uint32_t min = 0, max = 0;  // behaviour versions; 0: it does not have the type
  bool replaced = false;      // its file was replaced, and it has the old one loaded
  std::string plugin{};       // its version, where that names a library (plugin/library.hpp)

  bool has_type() const { return max != 0; }
  bool covers(uint32_t version) const { return told && version >= min && version <= max; }
};
using MemberOffers = std::vector<MemberOffer>;  // of all members, for one type
using OffersByType = std::map<std::string, MemberOffers, std::less<>>;

// The highest version that every member has; 0: there is none.
uint32_t highest_of_all(const MemberOffers& offers);
// The highest that any member has.
uint32_t highest_of_any(const MemberOffers& offers);
// Who does not have the version, and what each has instead; empty: nobody.
std::string who_lacks(const MemberOffers& offers, uint32_t version);
// Who has told that it has no plugin for the type, although others have one; empty: nobody.
std::string who_lacks_type(const MemberOffers& offers);
// Whose plugin file was replaced since it was loaded.
std::string who_was_replaced(const MemberOffers& offers);
// Who has told nothing: it may stand at the new service when it comes back.
std::string who_was_not_asked(const MemberOffers& offers);
// What a new service begins with: the highest version of all. Where a member has told nothing, or
// lacks the type, the lowest that the others share: it may get any file. 0: nobody has the type.
Result<uint32_t> first_version(const std::string& type, const MemberOffers& offers);

nlohmann::json offers_json(const MemberOffers& offers);

}  // namespace raftcs::server
