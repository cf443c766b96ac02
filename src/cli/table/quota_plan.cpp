// quota_plan.cpp: see quota_plan.hpp.
#include "cli/table/quota_plan.hpp"

#include <algorithm>

#include "cli/table/table_quota.hpp"

namespace tools {
namespace {

// The sizing rules of the production checklist.
QuotaPlan::Needs needs_at_quota(uint64_t quota_bytes, const std::string& share) {
  constexpr uint64_t kReserveBytesMax = 512 << 20;
  constexpr uint64_t kDiskPerQuotaByte = 6, kSpareDiskBytes = 1'000'000'000;
  const uint64_t bytes = std::min(quota_bytes, UINT64_MAX / 8);  // the products must not overflow
  const uint64_t table_bytes = bytes * (share == "third" ? 3 : 5);
  return {.memory_bytes = table_bytes + std::min(table_bytes, kReserveBytesMax),
          .disk_bytes = kDiskPerQuotaByte * bytes + kSpareDiskBytes};
}

const Json& automatic_size(const Json& quota, const Json& setting) {
  if (!setting.contains("share") || !quota.contains("auto_bytes_by_share"))
    return quota.at("auto_bytes");
  return quota.at("auto_bytes_by_share").at(setting.at("share").get<std::string>());
}

// Health warns of keys from here on too, because a service refuses them before their limit.
bool is_nearly_full(const QuotaPlan::Use& use) {
  return use.used_bytes >= use.limit_bytes - use.limit_bytes / 10;
}

std::string describe_use(const QuotaPlan::Use& use) {
  return quota_size_text(use.used_bytes) + " of " + quota_size_text(use.limit_bytes);
}

std::string when_calls_fail(const QuotaPlan::Use& use) {
  return use.used_bytes >= use.limit_bytes ? "at once" : "at once or soon";
}

std::vector<std::string> doubts_about_quota(const Json& quota, const Json& setting) {
  std::vector<std::string> doubts;
  const Json& automatic = automatic_size(quota, setting);
  if (setting.contains("bytes")) {
    if (automatic.is_number() && setting.at("bytes") > automatic)
      doubts.emplace_back("this is above the automatic quota, so a member may run out of memory");
    return doubts;
  }
  for (const Json& member : quota.at("members"))
    if (member.at("limit_bytes").is_null())
      doubts.push_back("member " + cell_of(member.at("id")) +
                       " has not reported its memory limit, so the quota can shrink when it does. "
                       "Check that it is running");
  return doubts;
}

}  // namespace

bool enforces_quota(const Json& setting) {
  return setting.at("mode") == "auto" || setting.at("mode") == "fixed";
}

QuotaPlan plan_quota(const Json& quota, const Json& setting) {
  QuotaPlan plan{.mode = setting.at("mode").get<std::string>()};
  if (!enforces_quota(setting)) return plan;
  plan.doubts = doubts_about_quota(quota, setting);
  const Json& size =
      setting.contains("bytes") ? setting.at("bytes") : automatic_size(quota, setting);
  if (size.is_null()) return plan;
  plan.needs =
      needs_at_quota(size.get<uint64_t>(), setting.value("share", quota.value("share", "fifth")));

  QuotaPlan::Use total{quota.at("used_bytes").get<uint64_t>(), size.get<uint64_t>()};
  const QuotaPlan::Use keys{quota.at("parts").at("keys").at("used_bytes").get<uint64_t>(),
                            total.limit_bytes - total.limit_bytes / 2};
  if (quota.at("shared") == false) total.used_bytes += keys.used_bytes;
  if (is_nearly_full(keys))
    plan.shortages.push_back(
        "with this quota, commands with a new idempotency key are refused " +
        when_calls_fail(keys) + ": the keys take " + describe_use(keys) +
        ", which is half of the quota. Shorten their retention with 'raftcs service keys NAME "
        "--keep TIME', or add memory for a larger quota");
  plan.keys = keys;
  if (is_nearly_full(total))
    plan.shortages.push_back("with this quota, calls that add data fail " + when_calls_fail(total) +
                             ": the data takes " + describe_use(total) +
                             ". Delete rows, or add memory for a larger quota");
  plan.total = total;
  return plan;
}

std::string QuotaPlan::describe() const {
  std::string text = "mode: " + mode + (total ? " (enforced)\n" : " (not enforced)\n");
  if (total) text += "used: " + describe_use(*total) + "\n";
  if (keys) text += "keys: " + describe_use(*keys) + "\n";
  if (needs)
    text += "at this quota, each member needs " + quota_size_text(needs->memory_bytes) +
            " of memory and " + quota_size_text(needs->disk_bytes) +
            " of disk. Other services, plugin processes and clients need more\n";
  return text;
}

Json QuotaPlan::to_json() const {
  const auto json_of = [](const std::optional<Use>& use) {
    return use ? Json{{"used_bytes", use->used_bytes}, {"limit_bytes", use->limit_bytes}} : Json();
  };
  std::vector<std::string> warnings = shortages;
  warnings.insert(warnings.end(), doubts.begin(), doubts.end());
  const Json needed =
      needs ? Json{{"memory_bytes", needs->memory_bytes}, {"disk_bytes", needs->disk_bytes}}
            : Json();
  return {{"dry_run", true},         {"mode", mode},          {"fits", shortages.empty()},
          {"total", json_of(total)}, {"keys", json_of(keys)}, {"needs", needed},
          {"warnings", warnings}};
}

}  // namespace tools
