// service_changes.cpp: `raftcs service drop`, `rename`, `set`, and `raftcs level`, which they need.
#include <unistd.h>

#include <cstdio>

#include "raftcs/context.hpp"
#include "raftcs/service/service_keys.hpp"

namespace tools {
namespace {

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

struct Wish {
  bool dry_run = false;
  bool yes = false;
};

void add_wish(CLI::App* command, Wish* wish) {
  command->add_flag("--dry-run", wish->dry_run, "show the effect without making the change");
  command->add_flag("--yes", wish->yes, "do not ask for confirmation");
}

int drop_service(const Context& context, const std::string& name, const Wish& wish) {
  const Json plan = request_change(context, "service_drop", {{"name", name}, {"dry_run", true}});
  const std::string what = "service " + name + " of type " + plan.value("type", "") + " holds " +
                           (plan.value("bytes_are_all", true) ? "" : "more than ") +
                           cell_of(plan["bytes"]) + " bytes";
  if (wish.dry_run) return tell(context, plan, false, what);
  if (!wish.yes) {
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
  const auto level = plan.value("level", uint64_t{0});
  std::vector<std::string> older;
  bool has_newer = false;
  for (const Json& member : plan.value("members", Json::array())) {
    const auto max = member.value("max", uint64_t{0});
    if (max == level) older.push_back("member " + cell_of(member.at("id")));
    has_newer = has_newer || max > level;
  }
  if (!has_newer) return "the cluster is at level " + std::to_string(level) + " already";
  return "the cluster stays at level " + std::to_string(level) +
         ", because not every member supports a higher one. Upgrade " + join(older, " and ") +
         ", and repeat this command";
}

int raise_level(const Context& context, const Wish& wish) {
  const Json plan = request_change(context, "level_raise", {{"dry_run", true}});
  const std::string to = cell_of(plan["level"]);
  const bool changes = plan["level"] != plan["from"];
  if (!changes) return tell(context, plan, false, why_level_stays(plan));
  const std::string is_final =
      "level " + to +
      ". That is final: members of older releases of raftcs can no longer participate";
  if (wish.dry_run) return tell(context, plan, false, "the cluster would go to " + is_final);
  if (!wish.yes) {
    if (!is_wanted("The cluster will go to " + is_final + ". Continue?"))
      throw Failure(kFailed, "nothing was changed");
    context.restart_timeout();
  }
  return tell(context, request_change(context, "level_raise", Json::object()), true,
              "the cluster is at level " + to);
}

}  // namespace

void add_service_change_commands(CLI::App& service, Context& context) {
  CLI::App* drop =
      service.add_subcommand("drop", "delete a service and all its data; cannot be undone");
  auto name = std::make_shared<std::string>();
  auto wish = std::make_shared<Wish>();
  drop->add_option("NAME", *name, "the service's name")->required();
  add_wish(drop, wish.get());
  drop->callback([&context, name, wish] {
    context.action = [&context, name, wish] { return drop_service(context, *name, *wish); };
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
      "raise", "raise the level to the highest that all members support; cannot be undone");
  auto wish = std::make_shared<Wish>();
  add_wish(raise, wish.get());
  raise->callback([&context, wish] {
    context.action = [&context, wish] { return raise_level(context, *wish); };
  });
}

}  // namespace tools
