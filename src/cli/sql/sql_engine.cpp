// sql_engine.cpp: see sql_engine.hpp.
//
// All SQL services move together: one member leads them all, and it has only one engine. The log
// holds the progress, so the command can be interrupted and repeated.
#include "cli/sql/sql_engine.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>
#include <set>
#include <sstream>

#include "cli/backup/backup_fetch.hpp"
#include "cli/sql/sql_replicas.hpp"
#include "cli/sql/sql_service.hpp"
#include "tools/common/payload.hpp"

namespace tools {
namespace {

constexpr int kEnginePollUs = 100'000;
constexpr int64_t kEngineRetryMs = 2'000, kEngineProgressMs = 10'000, kEngineMoveMs = 3'600'000;
constexpr int kPortableMathFrom = 6, kCorrectedDurationsFrom = 10;

// Finds expression indexes and partial indexes whose SQL, or whose table's SQL, calls a function
// whose results have changed.
constexpr std::string_view kMathIndexes = R"sql(
    select printf('reindex main."%w"', i.name)
    from sqlite_schema t, pragma_index_list(t.name) i join sqlite_schema s on s.name = i.name
    where t.type = 'table' and t.rootpage != 0 and s.type = 'index'
      and lower(t.sql || ifnull(s.sql, '')) regexp
        '\W(a?(sin|cos|tan)h?|atan2|cot|exp|ln|log(2|10)?|pow(er)?|django_format_dtdelta)\W*\('
      and (i.partial or exists (
        select 1 from pragma_index_xinfo(i.name) c where c.cid = -2 or c.cid in (
          select cid from pragma_table_xinfo(t.name) where hidden = 2))))sql";

struct EngineOptions {
  std::optional<uint64_t> member;
  bool dry_run = false, yes = false;
};

std::array<int, 3> sqlite_version_of(const SqlMember& member) {
  std::array<int, 3> version{};
  if (member.replicas.empty()) return version;
  std::istringstream in(member.replicas.begin()->second.engine);
  std::string word;
  char point = 0;
  in >> word >> version[0] >> point >> version[1] >> point >> version[2];
  return version;
}

bool has_other_engine(const SqlMember& member, const SqlMember& target) {
  return std::ranges::any_of(member.replicas, [&](const auto& each) {
    const auto theirs = target.replicas.find(each.first);
    return theirs != target.replicas.end() && theirs->second.engine != each.second.engine;
  });
}

// Choosing the newest engine ensures that repeating the command never moves the services back.
uint64_t member_with_newest_engine(const std::vector<SqlMember>& members) {
  const std::string choose = ". Choose the member whose engine to use with --member ID";
  const SqlMember& newest = *std::ranges::max_element(members, {}, [](const SqlMember& member) {
    return std::pair(sqlite_version_of(member), member.is_voter);
  });
  for (const SqlMember& member : members) {
    if (!member.error.empty())
      throw Failure(kUnavailable, "cannot ask " + member.label() + ": " + member.error + choose);
    if (sqlite_version_of(member) == sqlite_version_of(newest) && has_other_engine(member, newest))
      throw Failure(kUsage, newest.label() + " and " + member.label() +
                                " have different builds of one SQLite version" + choose);
  }
  return newest.id;
}

// A member that has just started does not know yet whether it can run its replicas.
void await_verdicts(const Context& context, SqlMember& member, uint64_t commit) {
  const auto is_starting = [](const auto& each) {
    return each.second.phase == "restoring" && each.second.fault.empty() &&
           (each.second.change.index == 0 || each.second.change.is_confirmed);
  };
  context.restart_timeout();
  while (member.error.empty() &&
         (member.applied < commit || std::ranges::any_of(member.replicas, is_starting))) {
    if (context.left_ms() <= 1) {
      member.error = "it is still catching up";
      return member.replicas.clear();
    }
    usleep(kEnginePollUs);
    member.refresh(context);
  }
}

bool is_moving(const SqlReplica& replica) { return replica.change.engine == replica.engine; }

void check_checkpoint_source(const std::vector<SqlMember>& members, const std::string& name) {
  for (const SqlMember& member : members) {
    const auto found = member.replicas.find(name);
    if (found == member.replicas.end()) continue;
    const SqlReplica& replica = found->second;
    if (replica.fault.empty() || (replica.fault == "engine_mismatch" && replica.replay_index == 0))
      return;
  }
  throw Failure(kFailed, "nothing was changed: service " + name +
                             " has commands after its last checkpoint, and no member can run them. "
                             "Start one member with the previous sql.so. If it is the only member, "
                             "stop it cleanly and install the new file. Then repeat this command");
}

std::set<std::string> services_to_move(const std::vector<SqlMember>& members,
                                       const SqlMember& target) {
  std::set<std::string> names;
  for (const auto& [name, replica] : target.replicas) {
    if (is_moving(replica)) {
      if (!replica.change.is_confirmed) names.insert(name);
    } else if (replica.fault == "engine_mismatch") {
      check_checkpoint_source(members, name);
      names.insert(name);
    } else if (!replica.fault.empty()) {
      throw Failure(kFailed, "nothing was changed: first repair service " + name + " on " +
                                 target.label() + ": " + replica.fault_text);
    }
  }
  return names;
}

raftcs::Event ask_engine_leader(const Context& context, const char* verb, const Json& args) {
  return Session(context.endpoint_list(), context.timeout_ms).admin("", verb, args.dump());
}

void propose_move(const Context& context, const SqlMember& target, const std::string& name,
                  bool dry_run) {
  const Json args{{"name", name}, {"plugin", target.plugin}, {"dry_run", dry_run}};
  parse_reply(ask_engine_leader(context, "engine_change", args), "sql upgrade-engine");
}

[[noreturn]] void cancel_moves(const Context& context, const SqlMember& target,
                               const std::set<std::string>& names, std::string text) {
  for (const auto& [name, replica] : target.replicas) {
    if (!names.contains(name) || !is_moving(replica)) continue;
    const Json args{{"name", name}, {"index", replica.change.index}};
    text += ". Service " + name;
    if (replica.change.is_confirmed)
      text += " has moved; to move it back, name a member with the previous engine in --member";
    else if (ask_engine_leader(context, "service_refuse", args).ok())
      text += " stays with the previous engine";
    else
      text += " is still moving. To cancel that: raftcs service skip " + name + " " +
              std::to_string(replica.change.index);
  }
  throw Failure(kFailed, text);
}

enum class MoveStage { unproposed, rebuilding, unconfirmed, done };

MoveStage stage_of(const SqlReplica& replica) {
  if (!is_moving(replica)) return MoveStage::unproposed;
  if (!replica.change.is_applied) return MoveStage::rebuilding;
  return replica.change.is_confirmed ? MoveStage::done : MoveStage::unconfirmed;
}

void move_services(const Context& context, SqlMember& target, const std::set<std::string>& names) {
  const int64_t begin_ms = mono_ms();
  int64_t propose_ms = 0, transfer_ms = 0, progress_ms = begin_ms + kEngineProgressMs;
  const auto is_due = [](int64_t* at_ms, int64_t interval_ms) {
    if (mono_ms() < *at_ms) return false;
    *at_ms = mono_ms() + interval_ms;
    return true;
  };
  std::set<std::string> proposed;
  for (; target.error.empty() && mono_ms() - begin_ms < kEngineMoveMs; target.refresh(context)) {
    MoveStage slowest = MoveStage::done;
    const bool proposes = is_due(&propose_ms, kEngineRetryMs);
    const bool reports = is_due(&progress_ms, kEngineProgressMs);
    for (const auto& [name, replica] : target.replicas) {
      if (!names.contains(name)) continue;
      const MoveStage stage = stage_of(replica);
      slowest = std::min(slowest, stage);
      if (stage != MoveStage::unproposed)
        proposed.insert(name);
      else if (proposed.contains(name))
        throw Failure(kFailed, "the move of service " + name + " was cancelled");
      else if (proposes)
        propose_move(context, target, name, false);
      if (stage != MoveStage::rebuilding) continue;
      if (replica.phase == "halted" && replica.fault_index == replica.change.index)
        cancel_moves(context, target, names, replica.fault_text);
      if (reports)
        std::fprintf(stderr, "raftcs: waiting for service %s on %s: %s\n", name.c_str(),
                     target.label().c_str(),
                     (replica.fault.empty() ? replica.phase : replica.fault_text).c_str());
    }
    if (slowest == MoveStage::done) return;
    // The transfer only shortens the pause: a leader with halted replicas hands over by itself.
    if (slowest == MoveStage::unconfirmed && is_due(&transfer_ms, kEngineRetryMs))
      (void)ask_engine_leader(context, "transfer", {{"to", target.id}});
    usleep(kEnginePollUs);
  }
  throw Failure(kUnknown, target.label() + " has not finished the move: " +
                              (target.error.empty() ? "an hour has passed" : target.error) +
                              ". The move continues; repeat this command to wait for it");
}

void report_engines(const Context& context, const std::vector<SqlMember>& members,
                    const SqlMember& target, const std::set<std::string>& names, bool dry_run) {
  Json json{{"services", Json::array()}, {"members_to_upgrade", Json::array()}};
  std::string text = target.replicas.empty() ? "there is no SQL service\n" : "";
  for (const auto& [name, replica] : target.replicas) {
    const uint64_t index = is_moving(replica) ? replica.change.index : 0;
    const bool changes = names.contains(name);
    json["services"].push_back(
        {{"name", name}, {"engine", replica.engine}, {"changed", changes}, {"index", index}});
    text += "service " + name;
    if (!changes)
      text += " already runs " + replica.engine + "\n";
    else if (dry_run)
      text += " would move to " + replica.engine + "\n";
    else
      text += " runs " + replica.engine + " from log index " + std::to_string(index) + "\n";
  }
  for (const SqlMember& member : members) {
    if (!has_other_engine(member, target)) continue;
    json["members_to_upgrade"].push_back(member.id);
    text += member.label() + " has another engine: upgrade it next\n";
  }
  const After after = dry_run ? After::kAsking : After::kDoing;
  context.json() ? print_json(json, after) : write_out(text, after);
}

int upgrade_engine(const Context& context, const EngineOptions& options) {
  const uint64_t commit = leader_status(context).value("commit", uint64_t{0});
  std::vector<SqlMember> members = sql_members(context);
  if (members.empty()) throw Failure(kUnavailable, "the server knows no members yet; try again");
  for (SqlMember& member : members) await_verdicts(context, member, commit);
  const uint64_t id = options.member ? *options.member : member_with_newest_engine(members);
  const auto target = std::ranges::find(members, id, &SqlMember::id);
  if (target == members.end() || !target->is_voter)
    throw Failure(kUsage, "member " + std::to_string(id) +
                              " is not a voter with data, so it cannot lead the SQL services; "
                              "see: raftcs member list");
  if (!target->error.empty())
    throw Failure(kUnavailable, "cannot ask " + target->label() + ": " + target->error);
  const std::set<std::string> names = services_to_move(members, *target);
  for (const std::string& name : names) propose_move(context, *target, name, true);
  if (!names.empty() && !options.dry_run) {
    if (!options.yes &&
        !is_wanted("The SQL services will move to " + target->replicas.at(*names.begin()).engine +
                   ", and halt on members that have another engine. Continue?"))
      throw Failure(kFailed, "nothing was changed");
    move_services(context, *target, names);
  }
  report_engines(context, members, *target, names, options.dry_run);
  return kDone;
}

}  // namespace

void add_upgrade_engine_command(CLI::App& sql, Context& context) {
  CLI::App* command = sql.add_subcommand(
      "upgrade-engine", "Move all SQL services to the newest SQLite that a member has.");
  command->footer(
      "Upgrade all members but one, run this command, then upgrade the last member.\n"
      "A single node: stop it cleanly, upgrade it, start it, then run this command.");
  auto options = std::make_shared<EngineOptions>();
  add_number(command, "--member", options->member, "Use the SQLite of this member instead.")
      ->type_name("ID");
  command->add_flag("--dry-run", options->dry_run, "Show the plan and change nothing.");
  command->add_flag("--yes", options->yes, "Do not ask for confirmation.");
  command->callback([&context, &sql, options] {
    if (!options->dry_run) context.needed_role = "admin";
    context.action = [&context, options, has_service = sql.count("--service") > 0] {
      if (has_service) throw Failure(kUsage, "all SQL services move together: omit --service");
      return upgrade_engine(context, *options);
    };
  });
}

void rebuild_math_indexes(const Context& context, const Json& upgrade) {
  const auto passes = [&](int version) {
    return upgrade["from"] < version && upgrade["version"] >= version;
  };
  if (upgrade.value("type", "") != "org.raftcs.sql" ||
      !(passes(kPortableMathFrom) || passes(kCorrectedDurationsFrom)))
    return;
  try {
    SqlService service(context, upgrade.value("name", ""));
    for (const Json& row : service.rows_of(kMathIndexes)) {
      const std::string statement = pack_sql(row.at(0).get<std::string>());
      context.restart_timeout();
      service.run_command(&statement, 1);
    }
  } catch (const Failure& failure) {
    std::fprintf(stderr,
                 "raftcs: warning: cannot rebuild the indexes on math functions: %s. Run REINDEX "
                 "for each index that PRAGMA integrity_check reports\n",
                 escape_controls(failure.what()).c_str());
  }
}

}  // namespace tools
