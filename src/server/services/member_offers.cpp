// member_offers.cpp: see member_offers.hpp.
#include "server/services/member_offers.hpp"

#include <algorithm>
#include <format>
#include <nlohmann/json.hpp>

#include "base/mutant.hpp"

namespace raftcs::server {
namespace {

std::string describe_offer(const MemberOffer& m) {
  const std::string name = "member " + to_string(m.id);
  if (!m.told && !m.heard) return name + " is unreachable";
  if (!m.told)
    return name + " does not report its plugin versions: it is down or still loading a plugin";
  std::string text = name;
  if (m.has_type())
    text += " has " + std::to_string(m.min) + " to " + std::to_string(m.max);
  else
    text += " has no plugin with the type";
  if (m.replaced) text += " loaded, but the file has been replaced: restart it";
  return text;
}

template <class IsIt>
std::string describe_matching(const MemberOffers& offers, IsIt&& is_it) {
  std::string text;
  for (const MemberOffer& m : offers)
    if (is_it(m)) text += (text.empty() ? "" : "; ") + describe_offer(m);
  return text;
}

}  // namespace

uint32_t highest_of_all(const MemberOffers& offers) {
  uint32_t lowest = 0, highest = UINT32_MAX;
  for (const MemberOffer& m : offers) {
    if (!m.told || !m.has_type()) return 0;
    lowest = std::max(lowest, m.min);
    highest = std::min(highest, m.max);
  }
  return offers.empty() || lowest > highest ? 0 : highest;
}

uint32_t highest_of_any(const MemberOffers& offers) {
  uint32_t highest = 0;
  for (const MemberOffer& m : offers) highest = std::max(highest, m.max);
  return highest;
}

bool has_any_replied(const MemberOffers& offers) {
  return std::any_of(offers.begin(), offers.end(), [](const MemberOffer& m) { return m.told; });
}

std::string who_lacks(const MemberOffers& offers, uint32_t version) {
  return describe_matching(offers, [&](const MemberOffer& m) { return !m.covers(version); });
}

std::string who_lacks_type(const MemberOffers& offers) {
  if (highest_of_any(offers) == 0) return {};
  return describe_matching(offers, [](const MemberOffer& m) { return m.told && !m.has_type(); });
}

std::string who_was_replaced(const MemberOffers& offers) {
  return describe_matching(offers, [](const MemberOffer& m) { return m.replaced; });
}

std::string who_declares_otherwise(const MemberOffers& offers, NodeId member) {
  const auto own = std::ranges::find(offers, member, &MemberOffer::id);
  std::string text;
  if (own == offers.end() || !own->capabilities) return text;
  for (const MemberOffer& m : offers)
    if (m.capabilities && m.capabilities != own->capabilities)
      text += (text.empty() ? "member " : ", member ") + to_string(m.id);
  return text;
}

std::string who_was_not_asked(const MemberOffers& offers) {
  return describe_matching(offers, [](const MemberOffer& m) { return !m.told; });
}

Result<uint32_t> first_version(const std::string& type, const MemberOffers& offers) {
  MemberOffers known;
  for (const MemberOffer& m : offers)
    if (m.told && m.has_type()) known.push_back(m);
  if (known.empty()) return 0u;
  const uint32_t highest = highest_of_all(known);
  if (highest == 0) {
    std::string text;
    for (const MemberOffer& m : known) text += (text.empty() ? "" : "; ") + describe_offer(m);
    return Status(RAFTCS_ERR_PLUGIN_LOAD,
                  "the members have no version of '" + type + "' in common: " + text);
  }
  const bool is_the_only_one =
      std::ranges::any_of(known, [highest](const MemberOffer& m) { return m.min == highest; });
  if (known.size() == offers.size() || is_the_only_one || RCS_MUTANT("RC-12")) return highest;
  return Status(RAFTCS_ERR_BAD_STATE,
                std::format("no service was created: '{}' has several behaviour versions, a new "
                            "service gets the highest that all members have, and {}. Retry when "
                            "that member runs, or run 'raftcs member remove ID'",
                            type, who_was_not_asked(offers)));
}

nlohmann::json offers_json(const MemberOffers& offers) {
  nlohmann::json all = nlohmann::json::array();
  for (const MemberOffer& m : offers) {
    nlohmann::json one{{"id", m.id.value}};
    if (m.told && m.has_type()) {
      one["min"] = m.min;
      one["max"] = m.max;
    } else {
      one["error"] = describe_offer(m);
    }
    if (m.replaced) one["replaced"] = true;
    all.push_back(std::move(one));
  }
  return all;
}

}  // namespace raftcs::server
