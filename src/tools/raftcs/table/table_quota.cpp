// table_quota.cpp: see table_quota.hpp.
#include "raftcs/table/table_quota.hpp"

#include <array>
#include <charconv>
#include <cstdio>
#include <memory>

namespace tools {
namespace {

constexpr std::array kQuotaUnits{"", "KiB", "MiB", "GiB", "TiB"};
constexpr size_t kQuotaUnitBits = 10;

Json quota_arguments(const std::string& text) {
  if (text == "auto" || text == "warn" || text == "off") return {{"mode", text}};
  uint64_t count = 0;
  const char* end = text.data() + text.size();
  const std::string_view unit(std::from_chars(text.data(), end, count).ptr, end);
  for (size_t i = 0; i < kQuotaUnits.size(); ++i) {
    const size_t shift = i * kQuotaUnitBits;
    if (unit == kQuotaUnits[i] && count != 0 && count <= UINT64_MAX >> shift)
      return {{"mode", "fixed"}, {"bytes", count << shift}};
  }
  throw Failure(kUsage, "'" + text +
                            "' is not a quota: give auto, warn, off, or a whole size above 0 such "
                            "as 512MiB or 4GiB");
}

std::string quota_size_text(const Json& value) {
  if (!value.is_number_unsigned()) return "unknown";
  const auto bytes = value.get<uint64_t>();
  for (size_t i = kQuotaUnits.size() - 1; i > 0; --i) {
    const uint64_t tenths = ((bytes >> (i - 1) * kQuotaUnitBits) * 10) >> kQuotaUnitBits;
    if (tenths >= 10)
      return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " " + kQuotaUnits[i];
  }
  return std::to_string(bytes) + " bytes";
}

std::string describe_quota(const Json& quota) {
  const std::string mode = quota.value("mode", "");
  std::string text = "mode: " + mode;
  text += quota.value("enforced", false) ? " (enforced)" : " (not enforced)";
  text += "\nused: " + quota_size_text(quota.at("used_bytes"));
  if (mode != "off") text += "\nquota: " + quota_size_text(quota.at("quota_bytes"));
  if (mode == "off" || mode == "fixed")
    text += "\nautomatic quota: " + quota_size_text(quota.at("auto_bytes"));
  for (const Json& member : quota.at("members")) {
    text += "\nmemory limit of member " + cell_of(member.at("id"));
    text += ": " + quota_size_text(member.at("limit_bytes"));
  }
  const Json parts = quota.value("parts", Json::object());
  for (const auto& [name, part] : parts.items())
    text += "\n" + name + ": " + quota_size_text(part.at("used_bytes")) + " of " +
            quota_size_text(part.at("limit_bytes"));
  if (!quota.value("shared", true))
    text +=
        "\nthese have fixed limits, and there is room for 1,000,000 keys. To derive them from the "
        "memory, set the quota to auto or a size, at feature level 9";
  return text + "\n";
}

int run_table_quota(const Context& context, const std::optional<std::string>& setting) {
  const std::string verb = setting ? "table_quota_set" : "table_quota";
  const Json args = setting ? quota_arguments(*setting) : Json::object();
  Session session(context.endpoint_list(), context.left_ms());
  const Json quota = parse_reply(session.admin({}, verb, args.dump()), verb);
  const After after = setting ? After::kDoing : After::kAsking;
  if (context.json())
    print_json(quota, after);
  else
    write_out(describe_quota(quota), after);
  const Json& automatic = quota.at("auto_bytes");
  if (args.contains("bytes") && automatic.is_number() && args["bytes"] > automatic)
    std::fputs("raftcs: this is above the automatic quota, so a member may run out of memory\n",
               stderr);
  return kDone;
}

}  // namespace

void add_table_quota_command(CLI::App& table, Context& context) {
  CLI::App* command = table.add_subcommand("quota", "show or set the memory quota of all tables");
  const auto text = std::make_shared<std::string>();
  const CLI::Option* given =
      command->add_option("SETTING", *text, "auto, a size such as 4GiB, warn or off");
  command->callback([&context, text, given] {
    std::optional<std::string> setting;
    if (given->count() != 0) setting = *text;
    context.action = [&context, setting] { return run_table_quota(context, setting); };
  });
}

}  // namespace tools
