// service.cpp: `raftcs service list` and `skip`: which versions run, and going past an entry that
// no plugin can run.
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "cli/context.hpp"

namespace tools {

// Asks for confirmation on a terminal. A script is not asked.
bool is_wanted(const std::string& question) {
  if (isatty(STDIN_FILENO) == 0 || isatty(STDERR_FILENO) == 0) return true;
  std::fprintf(stderr, "%s [y/N] ", question.c_str());
  const int answer = std::getchar();
  return answer == 'y' || answer == 'Y';
}

namespace {

std::string range_of(const Json& member) {
  if (!member.contains("min")) return "-";
  return cell_of(member["min"]) + "-" + cell_of(member["max"]) +
         (member.value("replaced", false) ? " (restart it)" : "");
}

// "1-2" where all members have the same, else "1: 1-2, 2: 1-1, 3: -".
std::string members_cell(const Json& members) {
  std::string each;
  bool equal = true;
  for (const Json& m : members) {
    equal = equal && range_of(m) == range_of(members.front());
    each += (each.empty() ? "" : ", ") + cell_of(m["id"]) + ": " + range_of(m);
  }
  return equal && !members.empty() ? range_of(members.front()) : each;
}

// "to 2: 40 %, to 3: 5 %"
std::string transfers_cell(const Json& transfers) {
  std::string text;
  for (const Json& each : transfers) {
    const std::string way = each.contains("to") ? "to" : "from";
    const auto percent = static_cast<int>(100 * each.value("done", 0.0) / each.value("bytes", 1.0));
    text += (text.empty() ? "" : ", ") + way + " " + cell_of(each[way]) + ": " +
            std::to_string(percent) + " %";
  }
  return text;
}

int list_services(const Context& context) {
  Session session(context.endpoint_list(), context.left_ms());
  Json rows =
      parse_reply(session.admin({}, "services", Json{{"members", true}}.dump()), "services");
  if (context.json()) {
    print_json(rows);
    return kDone;
  }
  for (Json& row : rows) {
    if (row.contains("members")) row["members"] = members_cell(row["members"]);
    if (row.contains("fault"))
      row["phase"] = cell_of(row["phase"]) + " (" + cell_of(row["fault"]["code"]) + ")";
    if (row.contains("code")) row["code"] = cell_of(row["code"]["state"]);
    if (row.contains("timers")) row["timers"] = cell_of(row["timers"]["count"]);
    if (row.contains("watches")) row["watches"] = cell_of(row["watches"]["watchers"]);
    if (row.contains("indexes")) row["indexes"] = row["indexes"].size();
    if (row.contains("transfers")) row["transfers"] = transfers_cell(row["transfers"]);
  }
  write_out(table_of(rows, {"number", "name", "type", "version", "members", "phase", "lag",
                            "size_bytes", "replies", "transfers"}));
  return kDone;
}

// Skips an entry of a decoupled service, which blocks no other service and resumes at once.
int refuse_entry(const Context& context, Session& session, const std::string& name, uint64_t index,
                 bool force) {
  const Json args{{"name", name}, {"index", index}};
  Json request = args;
  if (force) request["force"] = true;
  parse_reply(session.admin({}, "service_refuse", request.dump()), "service skip");
  if (context.json())
    print_json(args, After::kDoing);
  else
    std::fprintf(stderr,
                 "service %s continues without its commands of entry %llu. They are answered "
                 "NOT_FOUND: not applied\n",
                 name.c_str(), static_cast<unsigned long long>(index));
  return kDone;
}

// Does nothing unless all members have stopped at the entry; then tells each to skip it. A member
// that was not reached stays halted, and running the command again completes the skip.
int skip_entry(const Context& context, const std::string& name, uint64_t index, bool force) {
  Session session(context.endpoint_list(), context.left_ms());
  const raftcs::Event listed = session.admin({}, "services");  // fails if the nodes have halted
  for (const Json& service : listed.ok() ? parse_reply(listed, "services") : Json())
    if (service.value("name", "") == name &&
        (service.value("apart", false) || service.value("tables", false)))
      return refuse_entry(context, session, name, index, force);
  const Json members = parse_reply(session.admin({}, "members"), "members");
  struct Step {
    Json request;
    int exit_code;
    const char* failed;
  };
  // A hung call may still return. It must not take effect on only one member.
  const Step steps[] = {
      {{{"dry_run", true}},
       kFailed,
       "Nothing was done: all members must have halted at that entry"},
      {{{"dry_run", true}, {"hold", true}},
       kFailed,
       "Nothing is skipped. Restart the members that make no progress"},
      {{{"dry_run", false}}, kUnknown, "Others will skip the entry: give the same command again"}};
  for (const Step& step : steps)
    for (const Json& member : members) {
      Json args{{"name", name}, {"index", index}};
      args.update(step.request);
      const raftcs::Event reply =
          session.admin(member.value("client_address", ""), "service_skip", args.dump());
      if (reply.ok()) continue;
      // After the first step, the advice is about what the other members have already done.
      if (&step == steps && reply.status() == RAFTCS_ERR_PERMISSION_DENIED)
        expect_ok(reply, "member " + cell_of(member["id"]));
      throw Failure(step.exit_code, "member " + cell_of(member["id"]) + ": " +
                                        describe(reply.status(), reply.text()) + ". " +
                                        step.failed);
    }
  if (context.json())
    print_json({{"name", name}, {"index", index}}, After::kDoing);
  else
    std::fprintf(stderr,
                 "restart all servers: they skip service %s at entry %llu. Its commands there are "
                 "answered NOT_FOUND: not applied\n",
                 name.c_str(), static_cast<unsigned long long>(index));
  return kDone;
}

}  // namespace

void add_service_skip_command(CLI::App& service, Context& context) {
  CLI::App* command = service.add_subcommand(
      "skip", "discard a service's commands in a log entry that it cannot apply; a last resort");
  auto name = std::make_shared<std::string>();
  auto index = std::make_shared<uint64_t>(0);
  command->add_option("NAME", *name, "the service's name")->required();
  add_number(command, "INDEX", *index, "the log index, as raftcs status reports it")->required();
  auto force = std::make_shared<bool>(false);
  command->add_flag("--force", *force, "skip the commands even if a client may have seen them");
  command->callback([&context, name, index, force] {
    context.needed_role = "admin";
    context.action = [&context, name, index, force] {
      return skip_entry(context, *name, *index, *force);
    };
  });
}

void add_service_list_command(CLI::App& service, Context& context) {
  service.add_subcommand("list", "list the services with their versions, phase, lag and size")
      ->callback([&context] { context.action = [&context] { return list_services(context); }; });
}

}  // namespace tools
