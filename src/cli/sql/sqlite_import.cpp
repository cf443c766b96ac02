// sqlite_import.cpp: see sqlite_import.hpp.
#include "cli/sql/sqlite_import.hpp"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "cli/sql/import_sending.hpp"
#include "cli/sql/sql_batches.hpp"
#include "cli/sql/sqlite_contents.hpp"
#include "tools/common/payload.hpp"

namespace tools {

namespace {

constexpr size_t kNamesShownMax = 5;

// Rejects the import if the service already uses one of the file's names, or has a conflicting
// user_version or application_id.
void check_place(SqlService& service, const SqliteFile& file) {
  std::set<std::string> there;
  for (const Json& row : service.rows_of("select lower(name) from sqlite_schema"))
    there.insert(row.at(0));
  auto names = file.rows(
      "select lower(name), name from sqlite_schema where name not like 'sqlite\\_%' escape '\\'");
  std::vector<std::string> taken;
  while (names.next())
    if (there.contains(names.text(0))) taken.push_back(terminal_text(names.text(1)));
  if (!taken.empty()) {
    const size_t more = taken.size() - std::min(taken.size(), kNamesShownMax);
    taken.resize(taken.size() - more);
    throw Failure(kUsage,
                  "service " + service.name() + " has these already: " + join(taken, ", ") +
                      (more > 0 ? " and " + std::to_string(more) + " more" : "") +
                      ". Import the file into a service of its own (raftcs service create NAME "
                      "org.raftcs.sql), or drop them first. Nothing was imported");
  }
  for (const char* name : {"user_version", "application_id"}) {
    const std::string query = std::string("pragma ") + name;
    const int64_t own = file.number(query);
    const int64_t other = service.rows_of(query).at(0).at(0);
    if (own != 0 && other != 0 && own != other)
      throw Failure(kUsage, std::string("the file has ") + name + " " + std::to_string(own) +
                                ", and service " + service.name() + " has " +
                                std::to_string(other) + ": to take that of the file, first set \"" +
                                query + " = 0\" in the service. Nothing was imported");
  }
}

// Runs all statements except the row inserts as a query, whose changes are discarded.
void try_schema(SqlService& service, const std::vector<SqlitePart>& parts) {
  std::vector<const SqlitePart*> tried;
  std::vector<std::string> statements;
  for (const SqlitePart& part : parts) {
    if (!part.values.empty()) continue;
    tried.push_back(&part);
    statements.push_back(pack_sql(part.sql));
  }
  if (statements.empty()) return;
  try {
    (void)service.run_query(statements.data(), statements.size());
  } catch (const SqlRefusal& refusal) {
    // If the schema is too large to try at once, errors show during the import.
    if (refusal.why() != SqlRefusal::kRefused || refusal.statement() >= tried.size()) return;
    throw Failure(kUsage, "the service does not support the " +
                              terminal_text(tried[refusal.statement()]->what) + " of this file: " +
                              refusal.what() + ". Drop it in a copy of the file, and import that");
  }
}

void check_rows(const SqliteFile& file, const std::vector<SqlitePart>& parts) {
  for (const SqlitePart& part : parts)
    if (part.values.starts_with("select rowid") &&
        file.number(part.values + " where rowid = 9223372036854775807") != 0)
      throw Failure(kUsage, terminal_text(part.what) +
                                " has a row with the number 9223372036854775807, which the service "
                                "does not take: give it another rowid in a copy of the file");
}

}  // namespace

int import_sqlite(const Context& context, SqlService& service, const std::string& path) {
  const SqliteFile file(path);
  file.check();
  const std::vector<SqlitePart> parts = parts_of(file);
  if (parts.size() < 2) throw Failure(kUsage, terminal_text(path) + " is an empty database");
  check_rows(file, parts);
  SqliteStatements statements(file, parts);
  // Constraints are off, so that rows are copied unchanged and in any order.
  service.keep_setting("FOREIGN_KEYS", "pragma foreign_keys=off");
  service.keep_setting("IGNORE_CHECK_CONSTRAINTS", "pragma ignore_check_constraints=on");
  send_import(service,
              {.into = "",
               .count = statements.count(),
               .unread = 0,
               .statement = [&](size_t i, bool first) { return statements.statement(i, first); },
               .place = [&](size_t i) { return statements.place(i); },
               .on_done = {},
               .check =
                   [&] {
                     check_place(service, file);
                     try_schema(service, parts);
                   },
               .shorten =
                   [&](size_t i) {
                     const std::vector<std::string> values = statements.shorten(i);
                     SqlBatches(service).send({[&](size_t n, bool) { return values[n]; },
                                               [](size_t, const std::vector<SqlResult>&) {}},
                                              0, values.size());
                     return !values.empty();
                   },
               .meaning = [&](size_t i) { return statements.meaning(i); }});
  const int64_t tables = file.number(
      "select count(*) from pragma_table_list where schema = 'main' and type in ('table', "
      "'virtual') and name not like 'sqlite\\_%' escape '\\'");
  const size_t rows = statements.rows();
  if (context.json())
    print_json({{"tables", tables}, {"rows", rows}}, After::kDoing);
  else
    write_out("imported " + std::to_string(rows) + (rows == 1 ? " row in " : " rows in ") +
                  std::to_string(tables) + (tables == 1 ? " table\n" : " tables\n"),
              After::kDoing);
  return kDone;
}

}  // namespace tools
