// raftcs: the command line for a running cluster.
//
// Data goes to stdout, everything for people to stderr. Exit codes: 0 done, 1 definitely
// failed, 2 usage, 3 outcome unknown, 4 unavailable and not sent.
#include <algorithm>
#include <csignal>
#include <cstdio>

#include "tools/common/standard_streams.hpp"
#include "tools/common/payload.hpp"
#include "cli/context.hpp"
#include "cli/help.hpp"

namespace {

// To CLI11 the argument "++" ends a subcommand, and "[a,b]" is a list of two values. Nothing turns
// that off. Here they are values as any other: they go in behind a mark, and come out as they were.
constexpr char kMark = '\x01';

bool needs_mark(std::string_view argument) {
  return argument == "++" || argument.starts_with(kMark) ||
         (argument.starts_with('[') && argument.ends_with(']'));
}

void remove_marks(CLI::App& app) {
  for (CLI::Option* option : app.get_options()) {
    if (option->get_type_size_max() == 0) continue;  // a flag
    option->transform(
        [](const std::string& value) { return value.substr(value.starts_with(kMark) ? 1 : 0); });
  }
  for (CLI::App* command : app.get_subcommands({})) remove_marks(*command);
}

// Call this last: with fallthrough, CLI11 2.7 treats a parent's options as the subcommand's own.
void accept_parent_options(CLI::App& app) {
  for (CLI::App* command : app.get_subcommands({})) accept_parent_options(*command);
  app.fallthrough();
}

// Does the command that these words name end with a list of values?
bool takes_list(CLI::App& app, const std::vector<std::string>& words) {
  CLI::App* command = &app;
  for (const std::string& word : words)
    for (CLI::App* inner : command->get_subcommands({}))
      if (inner->get_name() == word) command = inner;
  for (const CLI::Option* option : command->get_options())
    if (option->get_positional() && option->get_items_expected_max() > 1) return true;
  return false;
}

void parse(CLI::App& app, int argc, char** argv) {
  remove_marks(app);
  accept_parent_options(app);
  std::vector<std::string> marked(argv, argv + argc);
  std::vector<const char*> arguments;
  // Once a list has a value, CLI11 takes "--" for the end of the command. So the words after it are
  // marked as values instead.
  const auto dashes = std::find(marked.begin(), marked.end(), "--");
  const bool ends_options = dashes != marked.end() && takes_list(app, {marked.begin(), dashes});
  for (std::string& argument : marked) {
    if (ends_options && &argument == &*dashes) continue;
    if (needs_mark(argument) || (ends_options && &argument > &*dashes))
      argument.insert(0, 1, kMark);
    arguments.push_back(argument.c_str());
  }
  app.parse(static_cast<int>(arguments.size()), arguments.data());
}

int parse_and_run(int argc, char** argv) {
  tools::Context context;
  CLI::App app("raftcs: commands for a raftcs cluster");
  app.require_subcommand(0, 1);
  app.footer(
      "Exit codes: 0 done, 1 definitely failed, 2 usage, 3 outcome unknown,\n"
      "4 unavailable and not sent. Values that begin with a dash go after \"--\".");
  app.add_option("-e,--endpoints", context.endpoints,
                 "client addresses of some or all servers, HOST:PORT[,HOST:PORT...]")
      ->envname("RAFTCS_ENDPOINTS")
      ->type_name("ENDPOINTS")
      ->take_last();
  app.add_option("-o,--output", context.output, "table or json; for sql also csv")
      ->check(CLI::IsMember({"table", "json", "csv"}))
      ->take_last();
  tools::add_number(&app, "--timeout", context.timeout_ms, "how long to wait for an answer")
      ->type_name("MS")
      ->check(CLI::Range(1, 86'400'000))
      ->take_last();
  std::string key, server_keys, stage, reads;
  app.add_option("--key", key, "this client's secret key file; see raftcs keygen")
      ->envname("RAFTCS_KEY")
      ->type_name("FILE")
      ->take_last();
  app.add_option("--server-key", server_keys,
                 "the servers' public keys, or files that contain them")
      ->envname("RAFTCS_SERVER_KEY")
      ->type_name("FILE,...")
      ->take_last();
  app.add_option("--stage", stage, "security.stage, while keys are rolled out: prepare or switch")
      ->envname("RAFTCS_STAGE")
      ->check(CLI::IsMember({"prepare", "switch", "done"}))
      ->take_last();
  app.add_option("--reads", reads, "where to send queries: leader or nearest")
      ->envname("RAFTCS_READS")
      ->check(CLI::IsMember({"leader", "nearest"}))
      ->take_last();
  bool version = false;
  app.add_flag("--version", version, "print the version");
  tools::add_status_command(app, context);
  tools::add_top_command(app, context);
  tools::add_explain_command(app, context);
  tools::add_member_commands(app, context);
  tools::add_admin_commands(app, context);
  tools::add_call_command(app, context);
  tools::add_invoke_command(app, context);
  tools::add_table_commands(app, context);
  tools::add_timer_commands(app, context);
  tools::add_deployment_commands(app, context);
  tools::add_new_command(app, context);
  tools::add_dev_command(app, context);
  tools::add_kv_commands(app, context);
  tools::add_queue_commands(app, context);
  tools::add_sql_command(app, context);
  tools::add_lock_command(app, context);
  tools::add_log_commands(app, context);
  tools::add_replay_command(app, context);
  tools::add_backup_commands(app, context);
  tools::add_recover_command(app, context);
  tools::add_init_cluster_command(app, context);
  tools::add_keygen_command(app, context);
  tools::add_help(app, context);
  try {
    parse(app, argc, argv);
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return app.exit(error);
    throw tools::Failure(tools::kUsage, tools::usage_error(app, error));
  }
  if (context.output == "csv" && !app.got_subcommand("sql"))
    throw tools::Failure(tools::kUsage, "-o csv is for raftcs sql alone");
  context.has_timeout = app.count("--timeout") != 0;
  tools::use_keys(key, server_keys, stage);
  tools::use_reads(reads);
  if (version) {
    tools::write_out("raftcs " + tools::version_text() + "\n");
    return tools::kDone;
  }
  if (!context.action) {
    throw tools::Failure(tools::kUsage, "a command is required; raftcs --help lists them");
  }
  try {
    tools::KeptConnections kept;
    return context.action();
  } catch (const tools::Denied& denied) {
    if (context.needed_role.empty()) throw;
    throw tools::Failure(denied.exit_code(), "this command needs the role " + context.needed_role +
                                                 ". One of its steps was denied: " + denied.what());
  }
}

}  // namespace

int main(int argc, char** argv) {
  tools::occupy_standard_streams();
  signal(SIGCHLD, SIG_DFL);  // if it stayed ignored, the exit status of children would be lost
  signal(SIGPIPE, SIG_IGN);  // whoever reads us is gone: a write that fails says so
  try {
    return parse_and_run(argc, argv);
  } catch (const tools::Failure& failure) {
    std::fprintf(stderr, "raftcs: %s\n", tools::escape_controls(failure.what()).c_str());
    return failure.exit_code();
  } catch (const std::exception& error) {
    std::fprintf(stderr, "raftcs: %s\n", tools::escape_controls(error.what()).c_str());
    return tools::kFailed;
  }
}
