// table_quota.cpp: see table_quota.hpp.
#include "raftcs/table/table_quota.hpp"

#include <cstdio>
#include <memory>

#include "raftcs/table/byte_sizes.hpp"
#include "raftcs/table/quota_plan.hpp"

namespace tools {
namespace {

Json quota_arguments(const std::string& text) {
  if (text == "auto" || text == "warn" || text == "off") return {{"mode", text}};
  if (const auto bytes = parse_byte_size(text)) return {{"mode", "fixed"}, {"bytes", *bytes}};
  throw Failure(kUsage, "'" + text +
                            "' is not a quota: give auto, warn, off, or a whole size above 0 such "
                            "as 512MiB or 4GiB");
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

// This only reads. A leader of an earlier release would ignore a flag of table_quota_set, and act.
QuotaPlan plan_with_leader(Session& session, const Json& args) {
  const Json quota =
      parse_reply(session.admin({}, "table_quota", R"({"members":true})"), "table_quota");
  const Json status = parse_reply(session.admin({}, "status", "{}"), "status");
  return plan_quota(quota, args, status.at("level").get<uint32_t>());
}

void print_quota_warnings(const QuotaPlan& plan) {
  for (const auto* texts : {&plan.shortages, &plan.doubts})
    for (const std::string& text : *texts)
      std::fprintf(stderr, "raftcs: warning: %s\n", text.c_str());
}

int check_table_quota(const Context& context, const std::string& setting) {
  const Json args = quota_arguments(setting);
  Session session(context.endpoint_list(), context.left_ms());
  const QuotaPlan plan = plan_with_leader(session, args);
  if (!plan.is_possible)
    throw Failure(kFailed, "setting the quota needs feature level 8; run: raftcs level raise");
  if (context.json())
    print_json(plan.to_json());
  else
    write_out(plan.describe() + "nothing was changed\n");
  print_quota_warnings(plan);
  return plan.shortages.empty() ? kDone : kFailed;
}

int run_table_quota(const Context& context, const std::optional<std::string>& setting) {
  const std::string verb = setting ? "table_quota_set" : "table_quota";
  const Json args = setting ? quota_arguments(*setting) : Json::object();
  Session session(context.endpoint_list(), context.left_ms());
  if (setting && enforces_quota(args)) print_quota_warnings(plan_with_leader(session, args));
  const Json quota = parse_reply(session.admin({}, verb, args.dump()), verb);
  const After after = setting ? After::kDoing : After::kAsking;
  if (context.json())
    print_json(quota, after);
  else
    write_out(describe_quota(quota), after);
  return kDone;
}

}  // namespace

std::string quota_size_text(const Json& value) {
  return value.is_number_unsigned() ? byte_size_text(value.get<uint64_t>()) : "unknown";
}

void add_table_quota_command(CLI::App& table, Context& context) {
  CLI::App* command = table.add_subcommand("quota", "show or set the memory quota of all tables");
  const auto text = std::make_shared<std::string>();
  CLI::Option* given =
      command->add_option("SETTING", *text, "auto, a size such as 4GiB, warn or off");
  const auto dry_run = std::make_shared<bool>(false);
  command
      ->add_flag("--dry-run", *dry_run,
                 "change nothing; exit with 1 if the rows or idempotency keys would lack room")
      ->needs(given);
  command->callback([&context, text, given, dry_run] {
    std::optional<std::string> setting;
    if (given->count() != 0) setting = *text;
    if (*dry_run)
      context.action = [&context, text] { return check_table_quota(context, *text); };
    else
      context.action = [&context, setting] { return run_table_quota(context, setting); };
  });
}

}  // namespace tools
