// admin.cpp: leader, snapshots, sessions, services and plugins: one admin verb each.
#include <cstdio>

#include "cli/cluster/leader_lease.hpp"
#include "cli/context.hpp"

namespace tools {

namespace {

Json ask(const Context& context, const std::string& endpoint, const std::string& verb,
         const Json& args = Json::object()) {
  Session session(context.endpoint_list(), context.left_ms());
  return parse_reply(session.admin(endpoint, verb, args.dump()), verb);
}

// The list in an answer: the answer itself, or its member `name`.
Json list_in(const Json& answer, const std::string& name) {
  if (answer.is_array()) return answer;
  if (answer.is_object() && answer.contains(name) && answer[name].is_array()) return answer[name];
  throw Failure(kFailed, "the server's answer has no list \"" + name + "\"");
}

int print_list(const Context& context, const std::string& verb, const std::string& name,
               const std::vector<std::string>& columns, const std::string& endpoint = {}) {
  Json answer = ask(context, endpoint, verb);
  if (context.json()) {
    print_json(answer);
  } else {
    write_out(table_of(list_in(answer, name), columns));
  }
  return kDone;
}

int print_answer(const Context& context, const Json& answer, const std::string& sentence) {
  if (context.json()) {
    print_json(answer, After::kDoing);
  } else {
    std::fprintf(stderr, "%s\n", sentence.c_str());
  }
  return kDone;
}

int show_leader(const Context& context) {
  Json status = ask(context, {}, "status");
  uint64_t id = status.value("leader", uint64_t{0});
  if (id == 0) throw Failure(kUnavailable, "the cluster has no leader at the moment");
  if (context.json()) {
    print_json({{"leader", id}, {"leader_address", status.value("leader_address", "")}});
  } else {
    write_out(std::to_string(id) + "\t" + status.value("leader_address", "") + "\n");
  }
  return kDone;
}

void add_leader_commands(CLI::App& app, Context& context) {
  CLI::App* leader = app.add_subcommand("leader", "show or transfer leadership, or set its lease");
  leader->require_subcommand(1);
  leader->add_subcommand("show", "print the leader's id and client address")->callback([&context] {
    context.action = [&context] { return show_leader(context); };
  });
  CLI::App* transfer = leader->add_subcommand("transfer", "transfer leadership to another member");
  auto id = std::make_shared<uint64_t>(0);
  add_number(transfer, "ID", *id, "the new leader; default: the best candidate");
  transfer->callback([&context, id] {
    context.action = [&context, id] {
      // The server answers before this client gives up, so that the answer is the outcome.
      Json args{{"timeout_ms", std::max<int64_t>(context.left_ms() * 9 / 10, 1)}};
      if (*id != 0) args["to"] = *id;
      Json answer = ask(context, {}, "transfer", args);
      return print_answer(context, answer, "node " + cell_of(answer["leader"]) + " leads");
    };
  });
  add_leader_lease_command(*leader, context);
}

void add_service_commands(CLI::App& app, Context& context) {
  CLI::App* service =
      app.add_subcommand("service", "manage services (instances of state machines)");
  service->require_subcommand(1);
  add_service_list_command(*service, context);
  add_service_describe_command(*service, context);
  add_service_upgrade_command(*service, context);
  add_service_skip_command(*service, context);
  add_service_change_commands(*service, context);
  CLI::App* create = service->add_subcommand("create", "create a service on all nodes");
  auto name = std::make_shared<std::string>();
  auto type = std::make_shared<std::string>();
  create->add_option("NAME", *name, "the service's name")->required();
  create->add_option("TYPE", *type, "id of the state machine type (raftcs plugin list)")
      ->required();
  create->callback([&context, name, type] {
    context.action = [&context, name, type] {
      Json answer = ask(context, {}, "service_create", {{"name", *name}, {"type", *type}});
      std::string text = "created service " + *name;
      if (const std::string silent = answer.value("not_asked", ""); !silent.empty())
        text += ". It cannot run on members that lack its plugin, and not all could be checked: " +
                silent;
      return print_answer(context, answer, text);
    };
  });
}

// All sessions, page by page: there may be 100,000.
Json sessions_of(const Context& context) {
  constexpr uint64_t kPageRows = 1000;
  Session session(context.endpoint_list(), context.timeout_ms);
  Json all = Json::array();
  for (uint64_t after = 0;;) {
    const Json args{{"after", after}, {"limit", kPageRows}};
    const Json answer = parse_reply(session.admin({}, "sessions", args.dump()), "sessions");
    const Json page = list_in(answer, "sessions");
    if (page.empty()) return all;
    all.insert(all.end(), page.begin(), page.end());
    after = page.back().value("number", uint64_t{0});
  }
}

void add_session_commands(CLI::App& app, Context& context) {
  CLI::App* session = app.add_subcommand("session", "inspect client sessions");
  session->require_subcommand(1);
  session->add_subcommand("list", "list the open sessions")->callback([&context] {
    context.action = [&context] {
      const Json all = sessions_of(context);
      if (context.json())
        print_json(all);
      else
        write_out(table_of(all, {"number", "name", "id", "connected_here", "timeout_ms"}));
      return kDone;
    };
  });
}

void add_plugin_commands(CLI::App& app, Context& context) {
  const char* text = "list the state machine types loaded by the leader";
  CLI::App* plugin = app.add_subcommand("plugin", text);
  plugin->require_subcommand(1);
  CLI::App* list = plugin->add_subcommand("list", text);
  auto here = std::make_shared<bool>(false);
  list->add_flag("--here", *here, "ask the first endpoint instead of the leader");
  list->callback([&context, here] {
    context.action = [&context, here] {
      const std::string endpoint = *here ? context.endpoint_list().front() : "";
      return print_list(context, "plugins", "plugins",
                        {"name", "version", "types", "file", "state"}, endpoint);
    };
  });
}

}  // namespace

void add_admin_commands(CLI::App& app, Context& context) {
  add_leader_commands(app, context);
  CLI::App* snapshot =
      app.add_subcommand("snapshot", "write a snapshot now, at the first endpoint given");
  snapshot->callback([&context] {
    context.action = [&context] {
      Json answer = ask(context, context.endpoint_list().front(), "snapshot");
      if (answer.value("needs_replay", false))
        std::fprintf(stderr,
                     "raftcs: warning: the snapshot keeps commands to replay (services: %s), so "
                     "a restart needs plugins with the same behaviour. See 'raftcs status'\n",
                     answer["replayed"].dump().c_str());
      return print_answer(context, answer, "snapshot: " + answer.dump());
    };
  });
  CLI::App* drain = app.add_subcommand(
      "drain", "move leadership away from the first endpoint's node, for maintenance");
  auto off = std::make_shared<bool>(false);
  drain->add_flag("--off", *off, "let the node lead again");
  drain->callback([&context, off] {
    context.action = [&context, off] {
      Json answer = ask(context, context.endpoint_list().front(), "drain", {{"on", !*off}});
      return print_answer(context, answer,
                          *off ? "the node may lead again"
                               : "the node is not the leader; stop it, or: raftcs drain --off");
    };
  });
  add_session_commands(app, context);
  add_service_commands(app, context);
  add_level_commands(app, context);
  add_plugin_commands(app, context);
}

}  // namespace tools
