// sql_shell.cpp: see sql_shell.hpp.
#include "cli/sql/sql_shell.hpp"

#include <strings.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <sstream>

#include "cli/sql/line_input.hpp"
#include "cli/sql/sql_output.hpp"
#include "cli/sql/sql_script.hpp"
#include "cli/sql/sql_transaction.hpp"
#include "cli/sql/statements.hpp"
#include "tools/common/payload.hpp"

namespace tools {

namespace {

constexpr const char* kShellHelp =
    ".tables           names of the tables and views\n"
    ".schema [TABLE]   their CREATE statements\n"
    ".help             this list\n"
    ".quit             exit the shell, as Ctrl-D does\n"
    "All else is SQL, and ends with a semicolon. COMMIT is refused\n"
    "if another client has changed what the transaction read.\n";

// Runs a query, inside the open transaction if there is one.
using Ask = std::function<Json(const std::string& sql)>;

void print_tables(const Ask& ask) {
  std::string out;
  for (const Json& row : ask("select name from sqlite_schema where type in ('table', 'view')"
                             " and name not like 'sqlite^_%' escape '^' order by name"))
    out += terminal_text(row.at(0).get<std::string>()) + "\n";
  write_out(out);
}

// Omits SQLite's internal tables, so that the output can be loaded again.
void print_schema(const Ask& ask, const std::string& table) {
  std::string out;
  for (const Json& row :
       ask("select sql, tbl_name from sqlite_schema where sql is not null"
           " and name not like 'sqlite^_%' escape '^'"
           " and name not in (select name from pragma_table_list where type = 'shadow')"
           " order by rowid")) {
    if (!table.empty() && strcasecmp(row.at(1).get<std::string>().c_str(), table.c_str()) != 0)
      continue;
    std::istringstream lines(row.at(0).get<std::string>() + ";");
    for (std::string line; std::getline(lines, line);) {
      std::replace(line.begin(), line.end(), '\t', ' ');
      out += terminal_text(line) + "\n";
    }
  }
  write_out(out);
}

std::string history_file() {
  const char* const home = getenv("HOME");
  return home == nullptr ? "" : std::string(home) + "/.raftcs_sql_history";
}

bool run_dot_command(const Ask& ask, const std::string& line) {
  std::istringstream words(line);
  std::string command, argument;
  words >> command >> argument;
  if (command == ".quit" || command == ".exit") return false;
  if (command == ".tables")
    print_tables(ask);
  else if (command == ".schema")
    print_schema(ask, argument);
  else if (command == ".help")
    write_out(kShellHelp);
  else
    throw Failure(kUsage, terminal_text(command) + " is not a known command; see .help");
  return true;
}

// Holds the input typed so far, and the open transaction if there is one.
class SqlShell {
 public:
  SqlShell(const Context& context, SqlService& service)
      : context_(context), service_(service), runner_(context, service, true) {}

  std::string prompt() const {
    return service_.name() + (transaction_ ? "*" : "") + (typed_.empty() ? "> " : "...> ");
  }
  void forget_line() { typed_.clear(); }
  // Rolls back, so that others need not wait for the lock to expire.
  void leave() {
    if (!transaction_) return;
    transaction_->run("rollback");
    std::fprintf(stderr, "without COMMIT, nothing has changed\n");
  }

  // Handles one line of input. Returns false if the shell should exit.
  bool take(const std::string& line) {
    if (typed_.empty() && line.starts_with('.'))
      return run_dot_command([this](const std::string& sql) { return rows_of(sql); }, line);
    typed_ += line + "\n";
    const Script script = split_statements(typed_);
    if (!script.rest.text.empty()) return true;
    typed_.clear();
    if (!transaction_ && !leaves_open(script.statements)) {
      runner_.run(script.statements);
      return true;
    }
    for (const Statement& statement : script.statements) run(statement);
    return true;
  }

 private:
  static bool leaves_open(const std::vector<Statement>& statements) {
    bool is_open = false;
    for (const Statement& statement : statements) {
      if (is_about_savepoint(statement.text)) return true;  // savepoints are handled one by one
      if (statement.kind == StatementKind::kBegin) is_open = true;
      if (statement.kind == StatementKind::kCommit || statement.kind == StatementKind::kRollback)
        is_open = false;
    }
    return is_open;
  }

  Json rows_of(const std::string& sql) {
    if (!transaction_) return service_.rows_of(sql);
    SqlResult all = in_transaction([&] { return transaction_->run(sql); });
    while (!all.next.is_null()) all.append(next_part());
    return std::move(all.rows);
  }

  // As in SQLite, a savepoint outside a transaction begins one, and releasing it commits.
  void run(const Statement& statement) {
    const bool controls =
        is_about_savepoint(statement.text) || statement.kind == StatementKind::kBegin ||
        statement.kind == StatementKind::kCommit || statement.kind == StatementKind::kRollback;
    if (!transaction_ && !controls) return runner_.run({statement});
    if (!transaction_) transaction_.emplace(service_);
    SqlResult part = in_transaction([&] { return transaction_->run(statement.text); });
    if (controls) return;
    if (part.columns.empty()) return runner_.print(part, After::kAsking);
    SqlOutput output(context_.output, part.columns);
    write_out(output.add(part.rows));
    while (!part.next.is_null()) {
      part = next_part();
      write_out(output.add(part.rows));
    }
  }

  SqlResult next_part() {
    return in_transaction([&] { return transaction_->next_part(); });
  }

  SqlResult in_transaction(const std::function<SqlResult()>& step) {
    const bool was_open = transaction_->is_open();
    try {
      SqlResult result = step();
      if (!transaction_->is_open()) transaction_.reset();
      return result;
    } catch (const Failure& failure) {
      const bool is_refused = dynamic_cast<const SqlRefusal*>(&failure) != nullptr;
      if (!transaction_->is_open()) transaction_.reset();
      if (was_open && !transaction_ && is_refused)
        throw Failure(kUsage, std::string(failure.what()) + ". The transaction was rolled back");
      throw;
    }
  }

  const Context& context_;
  SqlService& service_;
  SqlRunner runner_;
  std::string typed_;
  std::optional<SqlTransaction> transaction_;
};

}  // namespace

bool run_dot_command(SqlService& service, const std::string& line) {
  return run_dot_command([&](const std::string& sql) { return service.rows_of(sql); }, line);
}

int run_sql_shell(const Context& context, SqlService& service) {
  service.rows_of("select 1");  // reports connection errors before the first prompt
  std::fprintf(stderr, "service %s; .help lists the dot commands\n", service.name().c_str());
  LineInput input(history_file());
  SqlShell shell(context, service);
  while (true) {
    bool is_given_up = false;
    const auto line = input.read(shell.prompt(), &is_given_up);
    if (is_given_up || !line) std::fputc('\n', stderr);
    if (is_given_up) {
      shell.forget_line();
      continue;
    }
    try {
      if (!line || !shell.take(*line)) break;
    } catch (const Failure& failure) {
      std::fprintf(stderr, "%s\n", escape_controls(failure.what()).c_str());
      // The session may have expired, so the next statement opens a new one.
      if (failure.exit_code() == kUnknown || failure.exit_code() == kUnavailable)
        service.disconnect();
    }
  }
  shell.leave();
  return kDone;
}

}  // namespace tools
