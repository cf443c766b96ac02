// table_quota.cpp: see table_quota.hpp.
#include "cli/table/table_quota.hpp"

#include <cstdio>
#include <memory>

#include "cli/table/byte_sizes.hpp"
#include "cli/table/quota_plan.hpp"

namespace tools {
namespace {

Json mode_arguments(const std::string& text) {
  if (text == "auto" || text == "warn" || text == "off") return {{"mode", text}};
  if (const auto bytes = parse_byte_size(text)) return {{"mode", "fixed"}, {"bytes", *bytes}};
  throw Failure(kUsage, "'" + text +
                            "' is not a quota: give auto, warn, off, or a whole size above 0 such "
                            "as 512MiB or 4GiB");
}

Json quota_arguments(const std::string& setting, const std::string& share) {
  Json args = mode_arguments(setting);
  if (!share.empty()) args["share"] = share;
  return args;
}

std::string describe_quota(const Json& quota) {
  const std::string mode = quota.value("mode", "");
  std::string text = "mode: " + mode;
  text += quota.value("enforced", false) ? " (enforced)" : " (not enforced)";
  text += "\nused: " + quota_size_text(quota.at("used_bytes"));
  if (mode != "off") text += "\nquota: " + quota_size_text(quota.at("quota_bytes"));
  if (mode == "off" || mode == "fixed")
    text += "\nautomatic quota: " + quota_size_text(quota.at("auto_bytes"));
  if (quota.contains("share")) text += "\nautomatic share: a " + quota.value("share", "");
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
        "memory, set the quota to auto or a size";
  return text + "\n";
}

// This only reads.
QuotaPlan plan_with_leader(Session& session, const Json& args) {
  return plan_quota(
      parse_reply(session.admin({}, "table_quota", R"({"members":true})"), "table_quota"), args);
}

void print_quota_warnings(const QuotaPlan& plan) {
  for (const auto* texts : {&plan.shortages, &plan.doubts})
    for (const std::string& text : *texts)
      std::fprintf(stderr, "raftcs: warning: %s\n", text.c_str());
}

int check_table_quota(const Context& context, const Json& args) {
  Session session(context.endpoint_list(), context.left_ms());
  const QuotaPlan plan = plan_with_leader(session, args);
  if (context.json())
    print_json(plan.to_json());
  else
    write_out(plan.describe() + "nothing was changed\n");
  print_quota_warnings(plan);
  return plan.shortages.empty() ? kDone : kFailed;
}

int run_table_quota(const Context& context, const Json& args) {
  const bool sets = !args.empty();
  const std::string verb = sets ? "table_quota_set" : "table_quota";
  Session session(context.endpoint_list(), context.left_ms());
  if (sets && enforces_quota(args)) print_quota_warnings(plan_with_leader(session, args));
  const Json quota = parse_reply(session.admin({}, verb, args.dump()), verb);
  const After after = sets ? After::kDoing : After::kAsking;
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
  const auto share = std::make_shared<std::string>();
  command->add_option("--share", *share, "the part of the memory that the automatic size takes")
      ->check(CLI::IsMember({"third", "fifth"}))
      ->needs(given);
  command->callback([&context, text, share, given, dry_run] {
    context.action = [&context, text, share, dry_run, sets = given->count() != 0] {
      const Json args = sets ? quota_arguments(*text, *share) : Json::object();
      return *dry_run ? check_table_quota(context, args) : run_table_quota(context, args);
    };
  });
}

}  // namespace tools
