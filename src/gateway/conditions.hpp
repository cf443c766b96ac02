// conditions.hpp: the headers If-Match and If-None-Match (RFC 9110, section 13).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace gateway {

struct Conditions {
  std::optional<std::string> if_match{}, if_none_match{};  // repeated headers are joined by commas

  bool any() const { return if_match || if_none_match; }
  // Each header is * or a non-empty list of entity tags.
  bool are_well_formed() const;

  // `version`: 0 if the resource does not exist, nullopt if it exists but has no entity tag.
  // An absent header holds; a malformed one matches nothing.
  bool if_match_holds(std::optional<uint64_t> version) const;
  bool if_none_match_holds(std::optional<uint64_t> version) const;
};

}  // namespace gateway
