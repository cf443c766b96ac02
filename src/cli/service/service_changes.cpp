// service_changes.cpp: `raftcs service drop`, `rename`, `set`, and `raftcs level`, which they need.
#include <unistd.h>

#include <cstdio>

#include "cli/context.hpp"
#include "cli/service/service_keys.hpp"
#include "cli/service/service_upgrade.hpp"

namespace tools {
namespace {

constexpr uint32_t kHighestLevel = 13;  // the server's level_max in this release

Json request_change(const Context& context, const std::string& verb, const Json& args) {
  Session session(context.endpoint_list(), context.left_ms());
  return parse_reply(session.admin({}, verb, args.dump()), verb);
}

int tell(const Context& context, const Json& answer, bool changes, const std::string& sentence) {
  if (context.json())
    print_json(answer, changes ? After::kDoing : After::kAsking);
  else
    std::fprintf(stderr, "%s\n", sentence.c_str());
  return kDone;
}

struct ChangeFlags {
  bool dry_run = false;
  bool yes = false;
};

void add_change_flags(CLI::App* command, ChangeFlags* flags) {
  command->add_flag("--dry-run", flags->dry_run, "show the effect without making the change");
  command->add_flag("--yes", flags->yes, "do not ask for confirmation");
}

int drop_service(const Context& context, const std::string& name, const ChangeFlags& flags) {
  const Json plan = request_change(context, "service_drop", {{"name", name}, {"dry_run", true}});
  const std::string what = "service " + name + " of type " + plan.value("type", "") + " holds " +
                           (plan.value("bytes_are_all", true) ? "" : "more than ") +
                           cell_of(plan["bytes"]) + " bytes";
  if (flags.dry_run) return tell(context, plan, false, what);
  if (!flags.yes) {
    if (isatty(STDIN_FILENO) == 0)
      throw Failure(kUsage, what + ". Pass --yes to drop it permanently");
    if (!is_wanted(what + ", which will be deleted permanently. Drop it?"))
      throw Failure(kFailed, "nothing was changed");
    context.restart_timeout();
  }
  const Json answer = request_change(context, "service_drop", {{"name", name}});
  return tell(context, answer, true, "service " + name + " was dropped");
}

int rename_service(const Context& context, const std::string& name, const std::string& to) {
  const Json answer = request_change(context, "service_rename", {{"name", name}, {"to", to}});
  return tell(context, answer, true,
              "service " + name + " was renamed to " + to + ": clients that ask for " + name +
                  " are refused from now on");
}

void add_set_command(CLI::App& service, Context& context) {
  CLI::App* command = service.add_subcommand("set", "Set the reply mode of a decoupled service.");
  auto name = std::make_shared<std::string>();
  auto mode = std::make_shared<std::string>();
  command->add_option("NAME", *name, "The service name.")->required();
  command
      ->add_option("--replies", *mode,
                   "early: reply after one commit; logged: commit the reply first.")
      ->required()
      ->check(CLI::IsMember({"early", "logged"}));
  command->callback([&context, name, mode] {
    context.action = [&context, name, mode] {
      return tell(context,
                  request_change(context, "service_set", {{"name", *name}, {"replies", *mode}}),
                  true, "service " + *name + " uses " + *mode + " replies");
    };
  });
}

int show_level(const Context& context) {
  const Json level{{"level", request_change(context, "status", Json::object()).value("level", 1)}};
  if (context.json())
    print_json(level);
  else
    write_out(cell_of(level["level"]) + "\n");
  return kDone;
}

// A leader of an older release reports success at the highest level that it knows itself.
std::string why_level_stays(const Json& plan) {
  std::vector<std::string> older;
  for (const Json& member : plan.value("members", Json::array()))
    if (member.value("max", kHighestLevel) < kHighestLevel)
      older.push_back("member " + cell_of(member.at("id")));
  return "the cluster stays at level " + cell_of(plan["level"]) +
         ", because not every member supports level " + std::to_string(kHighestLevel) +
         ". Upgrade " + join(older, " and ") + ", and repeat this command";
}

// Runs a step for each service, and returns the results. A failure does not hold back the others.
template <class Step>
std::vector<Json> for_each_service(const Context& context, const std::vector<Json>& services,
                                   std::vector<Failure>* failures, const Step& step) {
  std::vector<Json> results;
  for (const Json& service : services) {
    context.restart_timeout();
    try {
      results.push_back(step(context, service));
    } catch (const Failure& failure) {
      failures->push_back(failure);
    }
  }
  return results;
}

// Empty if nothing would change.
std::string planned_changes(const Json& plan, const std::vector<Json>& upgrades) {
  std::vector<std::string> changes;
  if (plan["level"] != plan["from"])
    changes.push_back("the cluster would go to level " + cell_of(plan["level"]));
  for (const Json& each : upgrades)
    if (each["version"] != each["from"])
      changes.push_back("service " + cell_of(each["name"]) + " would run version " +
                        cell_of(each["version"]) + " instead of " + cell_of(each["from"]));
  if (changes.empty()) return {};
  return join(changes, "\n") +
         "\nThat is final: members of older releases of raftcs can no longer participate";
}

int raise_level(const Context& context, const ChangeFlags& flags) {
  Json result = request_change(context, "level_raise", {{"dry_run", true}});
  const bool raises = result["level"] != result["from"];
  std::vector<Failure> failures;
  std::vector<Json> services;
  // During a rolling upgrade nothing changes, so the members can still be downgraded.
  if (raises || result["level"] >= kHighestLevel) services = built_in_services(context);
  std::vector<Json> upgrades =
      for_each_service(context, services, &failures, plan_built_in_upgrade);
  for (const Json& service : services)
    if (const std::string why = why_plugin_is_outdated(service); !why.empty())
      failures.emplace_back(kFailed, why);
  std::string text = planned_changes(result, upgrades);
  const bool changes = !flags.dry_run && !text.empty();
  if (changes && !flags.yes && !is_wanted(text + ". Continue?"))
    throw Failure(kFailed, "nothing was changed");
  if (!flags.dry_run || text.empty())
    text = "the cluster is at level " + cell_of(result["level"]) + (raises ? "" : " already");
  if (!flags.dry_run) {
    context.restart_timeout();
    if (raises) result = request_change(context, "level_raise", Json::object());
    upgrades = for_each_service(context, upgrades, &failures, run_upgrade);
    for (const Json& each : upgrades)
      if (each["index"] != 0) text += "\n" + describe_upgrade(each);
  }
  if (result["level"] < kHighestLevel) failures.emplace_back(kFailed, why_level_stays(result));
  result["level_max"] = kHighestLevel;
  result["services"] = upgrades;
  tell(context, result, changes, text);
  if (failures.empty()) return kDone;
  int exit_code = kFailed;
  std::vector<std::string> reasons;
  for (const Failure& failure : failures) {
    if (failure.exit_code() == kUnknown) exit_code = kUnknown;
    reasons.emplace_back(failure.what());
  }
  throw Failure(exit_code, join(reasons, "; "));
}

}  // namespace

void add_service_change_commands(CLI::App& service, Context& context) {
  CLI::App* drop =
      service.add_subcommand("drop", "delete a service and all its data; cannot be undone");
  auto name = std::make_shared<std::string>();
  auto flags = std::make_shared<ChangeFlags>();
  drop->add_option("NAME", *name, "the service's name")->required();
  add_change_flags(drop, flags.get());
  drop->callback([&context, name, flags] {
    context.action = [&context, name, flags] { return drop_service(context, *name, *flags); };
  });
  CLI::App* rename = service.add_subcommand("rename", "rename a service");
  auto from = std::make_shared<std::string>();
  auto to = std::make_shared<std::string>();
  rename->add_option("NAME", *from, "the service's name")->required();
  rename->add_option("NEW", *to, "the new name")->required();
  rename->callback([&context, from, to] {
    context.action = [&context, from, to] { return rename_service(context, *from, *to); };
  });
  add_set_command(service, context);
  add_service_keys_command(service, context);
  add_service_transfer_commands(service, context);
}

void add_level_commands(CLI::App& app, Context& context) {
  CLI::App* level = app.add_subcommand("level", "show or raise the cluster feature level");
  level->require_subcommand(1);
  level->add_subcommand("show", "print the current level")->callback([&context] {
    context.action = [&context] { return show_level(context); };
  });
  CLI::App* raise = level->add_subcommand(
      "raise", "raise the level and upgrade the built-in services; cannot be undone");
  auto flags = std::make_shared<ChangeFlags>();
  add_change_flags(raise, flags.get());
  raise->callback([&context, flags] {
    context.action = [&context, flags] { return raise_level(context, *flags); };
  });
}

}  // namespace tools
