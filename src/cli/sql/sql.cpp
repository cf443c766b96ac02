// sql.cpp: the `raftcs sql` command, which runs SQL on an org.raftcs.sql service.
#include <unistd.h>

#include <cstdio>
#include <memory>

#include "cli/context.hpp"
#include "cli/csv/text_encoding.hpp"
#include "cli/sql/sql_engine.hpp"
#include "cli/sql/sql_export.hpp"
#include "cli/sql/sql_follow.hpp"
#include "cli/sql/sql_import.hpp"
#include "cli/sql/sql_script.hpp"
#include "cli/sql/sql_shell.hpp"
#include "cli/sql/sql_values.hpp"

namespace tools {

namespace {

struct SqlOptions {
  std::string service = "sql";
  std::string sql;
  std::string name;  // the command's idempotency key
  std::vector<std::string> parameters;
  NumberBinding binding = NumberBinding::kUnstated;
  Freshness fresh;
  ImportOptions import;
  ExportOptions to;
  SqlFollowOptions follow;
  bool no_header = false;
};

std::vector<Statement> statements_of(const std::string& text) {
  Script script = split_statements(text);
  if (!script.rest.text.empty()) script.statements.push_back(std::move(script.rest));
  return std::move(script.statements);
}

int run_script(const Context& context, SqlService& service) {
  std::vector<Statement> statements = statements_of(utf8_of(read_in(), std::nullopt));
  std::erase_if(statements, [](const Statement& one) { return makes_table_of_sqlite(one.text); });
  SqlRunner(context, service, false).run(statements);
  return kDone;
}

int run_sql(const Context& context, const SqlOptions& options) {
  SqlService service(context, options.service, options.fresh);
  if (!options.name.empty() && options.sql.empty())
    throw Failure(kUsage, "--name is for one statement, which is given as an argument");
  if (options.sql.empty())
    return isatty(STDIN_FILENO) == 1 ? run_sql_shell(context, service)
                                     : run_script(context, service);
  if (options.sql.starts_with('.')) {
    run_dot_command(service, options.sql);
    return kDone;
  }
  const std::vector<Statement> statements = statements_of(options.sql);
  if (!options.name.empty() && statements.size() != 1)
    throw Failure(kUsage, "--name is for one statement, but the input has " +
                              std::to_string(statements.size()));
  const auto is_setting = [](const Statement& one) { return one.kind == StatementKind::kSetting; };
  if (!statements.empty() && std::all_of(statements.begin(), statements.end(), is_setting))
    std::fprintf(stderr,
                 "raftcs: this PRAGMA lasts only for one 'raftcs sql' command: put the statements "
                 "that need it in the same command\n");
  service.name_command(options.name);
  SqlRunner runner(context, service, false);
  if (statements.size() != 1) {
    if (!options.parameters.empty())
      throw Failure(kUsage,
                    "values are for the question marks of one statement, but the input has " +
                        std::to_string(statements.size()));
    runner.run(statements);
    return kDone;
  }
  const Statement& only = statements.front();
  runner.run(only.kind, bind_values(service, only, options.parameters, options.binding));
  return kDone;
}

void add_import(CLI::App& sql, Context& context, const std::shared_ptr<SqlOptions>& options) {
  CLI::App* command =
      sql.add_subcommand("import", "import an SQLite file, an SQL dump or a CSV file");
  ImportOptions& import = options->import;
  command->add_option("FILE", import.file, "the file, or - for standard input")->required();
  command->add_option("TABLE", import.table,
                      "target table for CSV, created if missing; default: the file's name");
  add_csv_options(*command, import.csv, nullptr);
  command->add_flag("--keep-empty-rows", import.csv.keeps_empty_rows,
                    "a line of separators only is a row of NULLs");
  command->add_flag("--no-header", options->no_header,
                    "the first line has values, not the names of the columns");
  command->callback([&context, options] {
    context.needed_role = "read and the role write";
    options->import.csv.has_header = !options->no_header;
    options->import.csv.file_name = options->import.file;
    context.action = [&context, options] {
      SqlService service(context, options->service);
      return import_file(context, service, options->import);
    };
  });
}

void add_export(CLI::App& sql, Context& context, const std::shared_ptr<SqlOptions>& options) {
  CLI::App* command = sql.add_subcommand("export", "export the live database as an SQLite file");
  command->add_option("FILE", options->to.file, "a new file")->required();
  command->add_flag("--force", options->to.replaces, "replace a file of this name");
  command->add_flag("--checkpoint", options->to.takes_checkpoint,
                    "Export the last checkpoint, which may lack recent commands. Needs no leader.");
  command->add_flag(
      "--salvage", options->to.salvages,
      "As --checkpoint, but skip corrupt pages. Exit with 1 if a table is incomplete.");
  command->callback([&context, options] {
    context.needed_role = "admin";
    context.action = [&context, options] {
      return export_service(context, options->service, options->to);
    };
  });
}

void add_follow(CLI::App& sql, Context& context, const std::shared_ptr<SqlOptions>& options) {
  CLI::App* command =
      sql.add_subcommand("follow", "print the changes of rows, one per line, until interrupted");
  SqlFollowOptions& follow = options->follow;
  command->add_option("TABLE", follow.tables, "default: all tables");
  add_number(command, "--from", follow.from, "resume after this version")->type_name("VERSION");
  add_number(command, "--count", follow.count, "exit after this many changes");
  command->add_option("--for", follow.seconds, "exit after this many seconds")
      ->type_name("SECONDS")
      ->check(CLI::Range(0.0, 1e9));
  command->callback([&context, options] {
    context.action = [&context, options] {
      return follow_tables(context, options->service, options->follow);
    };
  });
}

}  // namespace

void add_sql_command(CLI::App& app, Context& context) {
  auto options = std::make_shared<SqlOptions>();
  CLI::App* sql = app.add_subcommand("sql", "run SQL on a replicated SQLite database");
  sql->add_option("-s,--service", options->service, "name of the sql service");
  CLI::Option* text = sql->add_option(
      "SQL", options->sql, "statements; default: standard input, or a shell on a terminal");
  sql->add_option("VALUE", options->parameters, "values for the ? parameters");
  sql->add_flag_callback(
      "--text", [options] { options->binding = NumberBinding::kText; }, "bind all values as text");
  sql->add_flag_callback(
         "--numbers", [options] { options->binding = NumberBinding::kNumbers; },
         "bind the values that are decimal numbers as numbers")
      ->excludes("--text");
  add_name(sql, &options->name);
  add_freshness(sql, &options->fresh);
  sql->callback([&context, options, sql] {
    if (!sql->get_subcommands().empty()) return;
    context.action = [&context, options] { return run_sql(context, *options); };
  });
  add_import(*sql, context, options);
  add_export(*sql, context, options);
  add_follow(*sql, context, options);
  add_upgrade_engine_command(*sql, context);
  // After a statement, a word such as "import" is a parameter value rather than a subcommand.
  sql->validate_positionals();  // makes the callback below run during parsing
  text->each([sql](const std::string&) {
    for (const char* name : {"import", "export", "follow", "upgrade-engine"})
      sql->get_subcommand(name)->disabled();
  });
}

}  // namespace tools
