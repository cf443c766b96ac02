// service_upgrade.cpp: see service_upgrade.hpp.
#include "cli/service/service_upgrade.hpp"

#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>

#include "cli/sql/sql_engine.hpp"
#include "cli/sql/sql_replicas.hpp"

namespace tools {
namespace {

// The built-in types, with the highest behaviour version that this release has of each.
const std::map<std::string, uint32_t> kBuiltInVersions{{"org.raftcs.kv", 5},
                                                       {"org.raftcs.sql", 14},
                                                       {"org.raftcs.queue", 2},
                                                       {"org.raftcs.counter", 2}};

struct Upgrade {
  std::string name;
  std::optional<uint32_t> version;
  bool dry_run = false;
  bool yes = false;
};

// Retries after an unknown outcome, because the call is idempotent.
Json raise_version(const Context& context, const Json& args) {
  for (;;) {
    Session session(context.endpoint_list(), context.left_ms());
    const raftcs::Event reply = session.admin({}, "service_upgrade", args.dump());
    if (reply.outcome() != raftcs::Outcome::kUnknown || context.left_ms() == 1)
      return parse_reply(reply, "service upgrade");
  }
}

Json plan_upgrade(const Context& context, const std::string& name,
                  std::optional<uint32_t> version) {
  Json args{{"name", name}, {"dry_run", true}};
  if (version) args["version"] = *version;
  return raise_version(context, args);
}

// A plugin with two SQLite versions reports "NEWER, before version N OLDER", where N is the first
// behaviour version that uses the newer one.
std::optional<uint32_t> next_sqlite_from(const SqlMember& member) {
  constexpr std::string_view kBefore = ", before version ";
  const std::string& text = member.plugin;
  const size_t at = text.find(kBefore);
  if (at == std::string::npos) return std::nullopt;
  uint32_t version = 0;
  (void)std::from_chars(text.data() + at + kBefore.size(), text.data() + text.size(), version);
  return version;
}

// The result is always explicit, so that a plugin which is replaced meanwhile cannot raise it.
uint32_t version_with_same_sqlite(const Context& context, const Json& service) {
  const auto current = service.at("version").get<uint32_t>();
  uint32_t version = current;
  for (const Json& member : service.value("members", Json::array()))
    version = std::max(version, member.value("max", uint32_t{0}));
  if (version == current) return current;
  const std::vector<SqlMember> members = sql_members(context);
  for (const SqlMember& member : members)
    if (const auto from = next_sqlite_from(member); from && *from > current)
      version = std::min(version, *from - 1);
  for (const SqlMember& member : members)
    if (version > current && !member.error.empty())
      throw Failure(kFailed, "service " + cell_of(service.at("name")) + " stays at version " +
                                 std::to_string(current) + ": cannot ask " + member.label() +
                                 " for its SQLite: " + member.error);
  context.restart_timeout();
  return version;
}

int upgrade_service(const Context& context, const Upgrade& request) {
  const Json plan = plan_upgrade(context, request.name, request.version);
  const bool changes = plan["version"] != plan["from"];
  const std::string is_final = " run version " + cell_of(plan["version"]) + " instead of " +
                               cell_of(plan["from"]) +
                               ". That is final: from then on no node can go back to a plugin, or "
                               "to a release of raftcs, without version " +
                               cell_of(plan["version"]);
  if (changes && !request.dry_run && !request.yes) {
    if (!is_wanted("service " + request.name + " will" + is_final + ". Continue?"))
      throw Failure(kFailed, "nothing was changed");
    context.restart_timeout();
  }
  const Json answer = request.dry_run ? plan : run_upgrade(context, plan);
  if (context.json()) {
    print_json(answer, request.dry_run ? After::kAsking : After::kDoing);
    return kDone;
  }
  std::string text = describe_upgrade(answer);
  if (request.dry_run && (changes || plan.value("new_capabilities", false)))
    text = "service " + request.name + " would" +
           (changes ? is_final : " get the capabilities of its plugin");
  std::fprintf(stderr, "%s\n", text.c_str());
  return kDone;
}

}  // namespace

std::vector<Json> built_in_services(const Context& context) {
  Session session(context.endpoint_list(), context.left_ms());
  std::vector<Json> services;
  for (const Json& service :
       parse_reply(session.admin({}, "services", Json{{"members", true}}.dump()), "services"))
    if (kBuiltInVersions.contains(service.value("type", ""))) services.push_back(service);
  return services;
}

std::string why_plugin_is_outdated(const Json& service) {
  const uint32_t version = kBuiltInVersions.at(service.value("type", ""));
  std::vector<std::string> outdated;
  for (const Json& member : service.value("members", Json::array()))
    if (member.value("max", version) < version)
      outdated.push_back("member " + cell_of(member.at("id")));
  if (outdated.empty()) return {};
  return "service " + cell_of(service.at("name")) + " cannot run version " +
         std::to_string(version) + ", because its plugin file is of an earlier release on " +
         join(outdated, " and ") + ". Replace it and restart there, and repeat this command";
}

Json plan_built_in_upgrade(const Context& context, const Json& service) {
  std::optional<uint32_t> version;
  if (service.at("type") == "org.raftcs.sql") version = version_with_same_sqlite(context, service);
  return plan_upgrade(context, service.value("name", ""), version);
}

// The version is explicit, because it must not change between two tries. Even the same version may
// have new capabilities to record.
Json run_upgrade(const Context& context, const Json& plan) {
  Json result = raise_version(context, {{"name", plan["name"]}, {"version", plan["version"]}});
  result["from"] = plan["from"];
  rebuild_math_indexes(context, result);
  return result;
}

std::string describe_upgrade(const Json& result) {
  const std::string runs =
      "service " + cell_of(result["name"]) + " runs version " + cell_of(result["version"]);
  const std::string entry = " from entry " + cell_of(result["index"]) + " on";
  if (result["version"] != result["from"])
    return runs + entry + "; before: " + cell_of(result["from"]);
  return runs + (result["index"] != 0 ? " with its plugin's capabilities" + entry : " already");
}

void add_service_upgrade_command(CLI::App& service, Context& context) {
  CLI::App* command = service.add_subcommand(
      "upgrade", "upgrade to a behaviour version that all members support; cannot be undone");
  auto request = std::make_shared<Upgrade>();
  command->add_option("NAME", request->name, "the service's name")->required();
  add_number(command, "VERSION", request->version, "default: the highest that all members support");
  command->add_flag("--dry-run", request->dry_run,
                    "show the plan, or the members that lack the version");
  command->add_flag("--yes", request->yes, "do not ask for confirmation");
  command->callback([&context, request] {
    context.action = [&context, request] { return upgrade_service(context, *request); };
  });
}

}  // namespace tools
