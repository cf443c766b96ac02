// sql_import.cpp: see sql_import.hpp.
#include "cli/sql/sql_import.hpp"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <utility>

#include "cli/csv/text_encoding.hpp"
#include "cli/sql/csv_table.hpp"
#include "cli/sql/dump.hpp"
#include "cli/sql/import_sending.hpp"
#include "cli/sql/sql_batches.hpp"
#include "cli/sql/sql_script.hpp"
#include "cli/sql/sqlite_import.hpp"
#include "cli/sql/statements.hpp"
#include "cli/table/import_file.hpp"
#include "tools/common/packing.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

constexpr std::string_view kSqliteMark{"SQLite format 3\0", 16};

bool ends_with_any(const std::string& path, std::initializer_list<const char*> endings) {
  return std::ranges::any_of(endings, [&](const char* each) { return path.ends_with(each); });
}

bool is_sqlite(const std::string& path) {
  // Bytes read from a pipe here would be missing from the import.
  if (std::error_code ignored; !std::filesystem::is_regular_file(path, ignored)) return false;
  char begin[kSqliteMark.size()];
  std::ifstream file(path, std::ios::binary);
  const auto size = static_cast<size_t>(file.read(begin, sizeof begin).gcount());
  if (std::string_view(begin, size) == kSqliteMark) return true;
  if (!file.is_open() || !ends_with_any(path, {".db", ".db3", ".s3db", ".sqlite", ".sqlite3"}))
    return false;
  if (size == 0) throw Failure(kUsage, path + " is empty: there is nothing to import");
  throw Failure(kUsage,
                path + " is not an SQLite file, or is encrypted and must be decrypted first");
}

// Ignores letter case.
bool begins_with_any(const char* text, std::initializer_list<const char*> prefixes) {
  return std::ranges::any_of(
      prefixes, [text](const char* each) { return strncasecmp(text, each, strlen(each)) == 0; });
}

size_t after_sql_comments(std::string_view text) {
  for (size_t at = 0;;) {
    at = std::min(text.find_first_not_of(" \t\r\n", at), text.size());
    const std::string_view open = text.substr(at, 2), close = open == "--" ? "\n" : "*/";
    if (open != "--" && open != "/*") return at;
    at = std::min(text.find(close, at + 2), text.size()) + close.size();
  }
}

// Recognizes a dump by opening words that no CSV header starts with.
bool begins_with_sql(const std::string& text) {
  const char* start = &text[after_sql_comments(text)];
  return begins_with_any(
             start, {"PRAGMA ", "BEGIN;\n", "BEGIN;\r", "BEGIN TRANSACTION", "BEGIN IMMEDIATE",
                     "BEGIN EXCLUSIVE", "INSERT INTO ", "INSERT OR IGNORE ", "INSERT OR REPLACE ",
                     "REPLACE INTO ", "DELETE FROM "}) ||
         begins_with_any(start,
                         {"CREATE TABLE ", "CREATE VIRTUAL TABLE ", "CREATE VIEW ", "CREATE INDEX ",
                          "CREATE UNIQUE INDEX ", "CREATE TRIGGER ", "DROP TABLE ", "DROP VIEW ",
                          "DROP INDEX ", "DROP TRIGGER ", "ALTER TABLE "});
}

bool is_dump(const std::string& path, const std::string& text) {
  if (ends_with_any(path, {".csv", ".tsv"})) return false;
  if (ends_with_any(path, {".sql", ".dump"}) || begins_with_sql(text)) return true;
  if (path.ends_with(".txt")) return false;
  const size_t begin = std::min(text.find_first_not_of(" \r\n"), text.size());
  return begins_with_any(&text[begin], {"PRAGMA ", "BEGIN", "CREATE ", "INSERT ", "--", "/*"});
}

// A CSV header may begin with a bracket too, as in [id],[name].
bool is_json(std::string_view text) {
  const auto next = [&](size_t from) {
    return std::min(text.find_first_not_of(" \t\r\n\x1e", from), text.size());
  };
  size_t first = next(0);
  for (const std::string_view before : {"```", "//", "/*", "#"})  // a code fence or comments
    while (text.substr(first).starts_with(before)) first = next(text.find('\n', first));
  const size_t second = next(first + 1);
  if (second == text.size() || (text[first] != '{' && text[first] != '[')) return false;
  if (text[second] == '"' || text[second] == '{') return true;
  const std::string_view all = text.substr(first);
  return Json::accept(all.substr(0, all.find('\n'))) || Json::accept(all);
}

bool is_markup(const std::string& text) {
  const size_t at = std::min(text.find_first_not_of(" \t\r\n"), text.size());
  return begins_with_any(&text[at], {"<?xml", "<!doctype", "<html", "<table"});
}

// A dump is written for sqlite3, which has foreign keys off. It creates tables in any order, and
// deletes or replaces parent rows without their children.
bool needs_keys_off(const Statement& one) {
  std::istringstream in(one.text.substr(0, 64));
  std::string words;
  for (std::string word; in >> word;) words += word + " ";
  return begins_with_any(words.c_str(), {"create table", "drop table", "alter table", "delete ",
                                         "replace ", "insert or replace", "update or replace"});
}

// sqlite3 ignores this PRAGMA in a transaction, and an import leaves out BEGIN and COMMIT.
void remove_ignored_pragmas(std::vector<Statement>& statements) {
  std::vector<Statement> kept;
  bool is_in_block = false;
  for (Statement& one : statements) {
    if (one.kind == StatementKind::kBegin) is_in_block = true;
    if (one.kind == StatementKind::kCommit) is_in_block = false;
    const bool is_setting = one.kind == StatementKind::kSetting;
    if (!is_in_block || !is_setting || setting_of(one.text) != "foreign_keys")
      kept.push_back(std::move(one));
  }
  statements = std::move(kept);
}

// Only the last statement of an SQL string returns rows, so appending an empty query suppresses
// them.
std::string without_rows(const Statement& one) {
  const bool has_rows =
      one.kind == StatementKind::kQuery || strcasestr(one.text.c_str(), "returning") != nullptr;
  return has_rows ? one.text + "; select 1 where 0" : one.text;
}

void import_dump(const Context& context, SqlService& service, const std::string& text) {
  Script script = split_statements(text);
  if (!script.rest.text.empty()) script.statements.push_back(std::move(script.rest));
  auto& statements = script.statements;
  // sqlite3 writes ROLLBACK at the end of a dump that it could not finish.
  if (std::ranges::count(statements, StatementKind::kRollback, &Statement::kind) != 0)
    throw Failure(kUsage, "the dump ends with ROLLBACK: it is not complete");
  const Statement* begun = nullptr;
  for (const Statement& statement : statements) {
    if (statement.kind == StatementKind::kCommit) begun = nullptr;
    if (statement.kind != StatementKind::kBegin) continue;
    if (begun != nullptr) break;  // another dump follows a truncated one
    begun = &statement;
  }
  if (begun != nullptr)
    throw Failure(kUsage, "line " + std::to_string(begun->line) +
                              ": BEGIN has no COMMIT, so the dump is incomplete. Create or copy it "
                              "again. Nothing was imported");
  if (has_virtual_table(statements))
    throw Failure(
        kUsage,
        "the dump has a virtual table, as FTS5 makes them, and only the SQLite file itself "
        "has all of it: raftcs sql -s " +
            service.name() + " import FILE");
  if (std::any_of(statements.begin(), statements.end(), needs_keys_off)) {
    service.keep_setting("foreign_keys", "pragma foreign_keys = off");
    remove_ignored_pragmas(statements);
  }
  statements = for_the_service(std::move(statements));
  if (statements.empty()) throw Failure(kUsage, "the input has no statements");
  size_t shortened = SIZE_MAX;
  std::string shorter;
  ImportSource source{
      "",
      statements.size(),
      0,
      [&](size_t i, bool) {
        return pack_sql(i == shortened ? shorter : without_rows(statements[i]));
      },
      [&](size_t i) { return "line " + std::to_string(statements[i].line); },
      [&](size_t first, size_t end) { keep_settings(service, statements, first, end); }};
  source.meaning = [&](size_t i) { return pack_sql(statements[i].text); };
  source.shorten = [&](size_t i) {
    if (std::exchange(shortened, i) == i) return false;
    shorter = statements[i].text;
    const std::vector<std::string> staged = stage_literals(shorter);
    SqlBatches(service).send({[&](size_t part, bool) { return staged[part]; },
                              [](size_t, const std::vector<SqlResult>&) {}},
                             0, staged.size());
    return !staged.empty();
  };
  source.keeps_last_id = strcasestr(text.c_str(), SqlService::kLastId) != nullptr;
  send_import(service, source);
  if (context.json())
    print_json({{"statements", statements.size()}}, After::kDoing);
  else
    write_out("ran " + std::to_string(statements.size()) + " statements\n", After::kDoing);
}

// NULL in an INTEGER PRIMARY KEY gets a new row id, even if the column is NOT NULL.
std::vector<TableColumn> columns_of(SqlService& service, const std::string& table) {
  std::vector<TableColumn> columns;
  for (const Json& row :
       service.rows_of("select name, type, \"notnull\" and (not pk or exists (select 1 from "
                       "pragma_index_list(?) where origin = 'pk')), coalesce(dflt_value, '') "
                       "from pragma_table_info(?)",
                       {table, table}))
    columns.push_back({row.at(0), row.at(1), row.at(2) != 0, row.at(3)});
  return columns;
}

std::vector<UniqueKey> unique_keys_of(SqlService& service, const std::string& table) {
  std::map<std::string, UniqueKey> by_index;
  for (const Json& row : service.rows_of(
           "select i.name, coalesce(c.name, ''), c.coll from pragma_index_list(?) i, "
           "pragma_index_xinfo(i.name) c where i.\"unique\" and not i.partial and c.key "
           "union all select '', name, '' from pragma_table_info(?) where pk and not exists "
           "(select 1 from pragma_index_list(?) where origin = 'pk')",
           {table, table, table}))
    by_index[row.at(0).get<std::string>()].push_back({row.at(1), row.at(2)});
  std::vector<UniqueKey> keys;
  keys.reserve(by_index.size());
  for (auto& [name, key] : by_index) keys.push_back(std::move(key));
  return keys;
}

CsvTable checked_csv(const TextSource& text, const CsvOptions& options,
                     const std::vector<TableColumn>& existing, const std::vector<UniqueKey>& keys) {
  try {
    return {text, options, existing, keys};
  } catch (const Failure& failure) {
    throw Failure(failure.exit_code(), std::string(failure.what()) + ". Nothing was imported");
  }
}

std::string definition(const std::string& table, const std::vector<TableColumn>& columns) {
  std::string out;
  for (const TableColumn& column : columns)
    out += (out.empty() ? "" : ", ") + quoted_name(column.name) + " " + column.type;
  return quoted_name(table) + "(" + out + ")";
}

void import_csv(const Context& context, SqlService& service, const std::string& table,
                const TextSource& text, const CsvOptions& options) {
  const auto existing = columns_of(service, table);
  const CsvTable csv = checked_csv(text, options, existing, unique_keys_of(service, table));
  for (const std::string& note : csv.notes()) print_import_note(note);
  std::string names, marks;
  for (const TableColumn& column : csv.columns()) {
    names += (names.empty() ? "" : ",") + quoted_name(column.name);
    const bool fills = options.fills_defaults && column.is_required && !column.default_sql.empty();
    marks.append(marks.empty() ? "" : ",")
        .append(fills ? "coalesce(?, " + column.default_sql + ")" : "?");
  }
  const std::string insert =
      "insert into " + quoted_name(table) + "(" + names + ") values(" + marks + ")";
  const std::string made = definition(table, csv.columns());
  const std::string create = "create table if not exists " + made;
  const auto& all = csv.rows();
  const auto head = [&](bool has_sql) {
    std::string out;
    put_array(out, 2);
    has_sql ? put_text(out, insert) : put_nil(out);
    return out;
  };
  const auto statement = [&](size_t i, bool is_first) {
    return i == 0 ? pack_sql(create) : head(i == 1 || is_first) + all[i - 1].packed;
  };
  const auto place = [&](size_t i) {
    return "line " + std::to_string(all.empty() ? 1 : all[i == 0 ? 0 : i - 1].line);
  };
  ImportSource source{table, all.size() + 1, 1, statement, place};
  // The digest treats all values as strings, so that it matches that of an import begun by an
  // earlier release.
  source.meaning = [&](size_t i) {
    const CsvTable::Row& row = all[i - 1];
    return head(i == 1) + (row.as_strings.empty() ? row.packed : row.as_strings);
  };
  send_import(service, source);
  if (existing.empty()) print_import_note("created the table " + made);
  if (context.json())
    print_json({{"table", table}, {"rows", all.size()}, {"created", existing.empty()}},
               After::kDoing);
  else
    write_out("imported " + std::to_string(all.size()) + (all.size() == 1 ? " row" : " rows") +
                  " into " + table + "\n",
              After::kDoing);
}

}  // namespace

int import_file(const Context& context, SqlService& service, const ImportOptions& options) {
  const bool is_stream = options.file == "-";
  if (!is_stream && is_sqlite(options.file)) {
    if (!options.table.empty())
      throw Failure(kUsage, options.file +
                                " is an SQLite file: all of its tables are imported, under their "
                                "own names");
    return import_sqlite(context, service, options.file);
  }
  if (ends_with_any(options.file, {".json", ".jsonl", ".ndjson"}))
    throw Failure(kUsage, options.file + " is JSON: import takes an SQLite file, a dump or CSV");
  ImportFile file(is_stream ? "" : options.file);
  std::string bytes;
  for (size_t number = 0; bytes.size() == number * ImportFile::kBlockBytes; ++number)
    bytes += file.block(number);
  if (bytes.starts_with(kSqliteMark))
    throw Failure(kUsage, "this is an SQLite file: give its name instead of - or a pipe");
  const std::string text = utf8_of(bytes, options.csv.encoding);
  if (options.csv.separator.empty() && (is_json(text) || is_markup(text)))
    throw Failure(kUsage, std::string("the input is ") +
                              (is_markup(text) ? "XML or HTML" : "JSON") +
                              ": import takes an SQLite file, a dump or CSV. If it is CSV, give "
                              "--separator");
  if (options.table.empty() && is_dump(options.file, text)) {
    import_dump(context, service, text);
    return kDone;
  }
  if (options.table.empty() && is_stream)
    throw Failure(kUsage, "specify the target table: import - TABLE");
  if (begins_with_sql(text) && options.csv.separator.empty())
    throw Failure(kUsage,
                  "the input is SQL, not CSV: import it without a table name, from a file that "
                  "ends with .sql. If it is CSV, give --separator");
  const std::string stem = std::filesystem::path(options.file).stem();
  const TextSource source = [&] { return decoded_text(blocks_of(bytes), options.csv.encoding); };
  import_csv(context, service, options.table.empty() ? stem : options.table, source, options.csv);
  return kDone;
}

}  // namespace tools
