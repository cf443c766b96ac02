// conditions.cpp: see conditions.hpp.
#include "gateway/conditions.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

namespace gateway {

namespace {

// The tags as written, with quotes and any W/. Empty if the list is malformed.
std::vector<std::string_view> entity_tags(std::string_view list) {
  std::vector<std::string_view> tags;
  for (;;) {
    list.remove_prefix(std::min(list.find_first_not_of(", \t"), list.size()));
    if (list.empty()) return tags;
    if (!list.starts_with('"') && !list.starts_with("W/\"")) return {};
    const size_t last = list.find('"', list.find('"') + 1);
    if (last == std::string_view::npos) return {};
    tags.push_back(list.substr(0, last + 1));
    list.remove_prefix(last + 1);
  }
}

bool matches_version(std::string_view header, std::optional<uint64_t> version, bool allows_weak) {
  if (version == uint64_t{0}) return false;
  if (header == "*") return true;
  if (!version) return false;
  const std::string current = '"' + std::to_string(*version) + '"';
  const auto tags = entity_tags(header);
  return std::any_of(tags.begin(), tags.end(), [&](std::string_view tag) {
    return allows_weak ? tag.ends_with(current) : tag == current;
  });
}

bool is_well_formed(const std::optional<std::string>& header) {
  return !header || *header == "*" || !entity_tags(*header).empty();
}

}  // namespace

bool Conditions::are_well_formed() const {
  return is_well_formed(if_match) && is_well_formed(if_none_match);
}

bool Conditions::if_match_holds(std::optional<uint64_t> version) const {
  return !if_match || matches_version(*if_match, version, /*allows_weak=*/false);
}

bool Conditions::if_none_match_holds(std::optional<uint64_t> version) const {
  return !if_none_match || !matches_version(*if_none_match, version, /*allows_weak=*/true);
}

}  // namespace gateway
