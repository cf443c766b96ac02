// sqlite_contents.cpp: see sqlite_contents.hpp.
#include "cli/sql/sqlite_contents.hpp"

#include <strings.h>

#include <algorithm>
#include <regex>
#include <utility>

#include "cli/sql/statements.hpp"
#include "tools/common/api.hpp"
#include "tools/common/packing.hpp"
#include "tools/common/payload.hpp"

namespace tools {

namespace {

// The buffer must hold a whole command of up to 32 MiB, because its statements are read twice.
constexpr size_t kReadBytesMax = 48 << 20;

// These sizes also work if the command limit is far below its default of 1 MiB.
constexpr size_t kLargeValueBytes = 1 << 10;
constexpr size_t kValuePartBytes = 16 << 10;
// The staging table for large values. Its name differs from those that ImportProgress uses.
constexpr const char* kValues = "raftcs_import";

struct Object {
  std::string type;  // from PRAGMA table_list for tables, and otherwise from the schema
  std::string name;
  std::string sql;
  bool has_row_numbers = false;
};

// An empty `sql` makes the statement reuse the previous statement's text.
std::string packed(const std::string& sql, const std::string& values) {
  std::string out;
  put_array(out, values.empty() ? 1 : 2);
  if (sql.empty())
    put_nil(out);
  else
    put_text(out, sql);
  return out + values;
}

// Omits the tables of an unfinished import, which must not be imported again.
std::vector<Object> objects_of(const SqliteFile& file) {
  auto found = file.rows(
      "select coalesce(l.type, s.type), s.name, s.sql, l.wr = 0 from sqlite_schema s"
      " left join pragma_table_list l on l.schema = 'main' and l.name = s.name and s.type = 'table'"
      " where s.sql is not null and s.name not like 'sqlite\\_%' escape '\\'"
      " and s.name not like 'raftcs\\_import%' escape '\\' order by s.rowid");
  std::vector<Object> objects;
  while (found.next())
    objects.push_back({found.text(0), found.text(1), found.text(2), found.integer(3) != 0});
  return objects;
}

bool is_same(const std::string& a, const std::string& b) {
  return strcasecmp(a.c_str(), b.c_str()) == 0;
}

// A contentless FTS table has only an index, so its text cannot be copied.
bool is_without_content(const std::string& sql) {
  static const std::regex empty(R"(content\s*=\s*(''|""))", std::regex::icase);
  return std::regex_search(sql, empty);
}

SqlitePart rows_of(const SqliteFile& file, const Object& table) {
  std::vector<std::string> columns;
  auto found = file.rows("select name, hidden from pragma_table_xinfo(?)", {table.name});
  std::vector<std::string> all;
  while (found.next()) {
    all.push_back(found.text(0));
    // Skip generated columns.
    if (found.integer(1) == 0) columns.push_back(quoted_name(all.back()));
  }
  if (table.has_row_numbers)
    for (const char* name : {"rowid", "_rowid_", "oid"}) {
      if (std::any_of(all.begin(), all.end(),
                      [&](const auto& each) { return is_same(each, name); }))
        continue;
      columns.insert(columns.begin(), name);
      break;
    }
  const std::string names = join(columns, ",");
  std::string marks;
  for (size_t i = 0; i < columns.size(); ++i) marks += i == 0 ? "?" : ",?";
  const std::string name = quoted_name(table.name);
  // Avoid indexes, so that a resumed import reads the rows in the same order.
  return {"table " + table.name, "insert into " + name + "(" + names + ") values(" + marks + ")",
          "select " + names + " from " + name + " not indexed"};
}

// Only a virtual table's module, such as FTS5, may write its shadow tables. So the rows are
// inserted through the virtual table.
void add_virtual(const SqliteFile& file, const std::vector<Object>& objects, const Object& table,
                 std::vector<SqlitePart>* parts) {
  const auto has = [&](const auto& which) {
    return std::any_of(objects.begin(), objects.end(), which);
  };
  if (!has([&](const Object& each) {
        return each.type == "shadow" && each.name.starts_with(table.name + "_");
      }))
    return;  // without shadow tables, it stores no data itself
  if (is_without_content(table.sql))
    throw Failure(kUsage,
                  "table " + terminal_text(table.name) +
                      " is a contentless full-text index (content=''), so it cannot be rebuilt. "
                      "Drop it in a copy of the file, import that, and repopulate it");
  const std::string settings = table.name + "_config";  // FTS5 keeps its options here
  const std::string name = quoted_name(table.name);
  if (has([&](const Object& each) { return each.name == settings; }))
    parts->push_back({"settings of " + table.name,
                      "insert into " + name + "(" + name + ", rank) values(?,?)",
                      "select k, v from " + quoted_name(settings) + " where k <> 'version'"});
  parts->push_back(rows_of(file, table));
}

// Copies one of SQLite's internal tables, which exist only when another table needs them.
void add_own(const SqliteFile& file, const std::string& table, const std::string& key,
             const std::string& columns, std::vector<SqlitePart>* parts) {
  if (file.number("select count(*) from sqlite_schema where name = ?", {table}) == 0) return;
  const std::string from =
      " from " + table + " where " + key + " in (select name from sqlite_schema)";
  const std::string marks = columns.find(',') == columns.rfind(',') ? "?,?" : "?,?,?";
  parts->push_back(
      {table, "delete from " + table + " where " + key + " = ?", "select distinct " + key + from});
  parts->push_back({table, "insert into " + table + "(" + columns + ") values(" + marks + ")",
                    "select " + columns + from});
}

}  // namespace

std::vector<SqlitePart> parts_of(const SqliteFile& file) {
  const std::vector<Object> objects = objects_of(file);
  std::vector<SqlitePart> before, rows, virtual_rows, after;
  for (const Object& each : objects) {
    if (each.type == "shadow") continue;  // its virtual table creates it
    const bool is_late = each.type == "view" || each.type == "trigger";
    const std::string type = each.type == "virtual" ? "table" : each.type;
    (is_late ? after : before).push_back({type + " " + each.name, each.sql, ""});
    if (each.type == "table") rows.push_back(rows_of(file, each));
    if (each.type == "virtual") add_virtual(file, objects, each, &virtual_rows);
  }
  std::vector<SqlitePart> all = std::move(before);
  std::move(rows.begin(), rows.end(), std::back_inserter(all));
  std::move(virtual_rows.begin(), virtual_rows.end(), std::back_inserter(all));
  add_own(file, "sqlite_sequence", "name", "name,seq", &all);
  if (file.number("select count(*) from sqlite_schema where name = 'sqlite_stat1'") != 0) {
    all.push_back({"statistics", "analyze sqlite_schema", ""});
    add_own(file, "sqlite_stat1", "tbl", "tbl,idx,stat", &all);
  }
  // Triggers are created last, so that they do not fire for the imported rows.
  for (const char* type : {"view", "trigger"})
    for (SqlitePart& part : after)
      if (part.what.starts_with(type)) all.push_back(std::move(part));
  for (const std::string name : {"user_version", "application_id"})
    if (const int64_t value = file.number("pragma " + name); value != 0)
      all.push_back({name, "pragma " + name + "=" + std::to_string(value), ""});
  all.push_back({"", "drop table if exists " + std::string(kValues), ""});
  return all;
}

SqliteStatements::SqliteStatements(const SqliteFile& file, std::vector<SqlitePart> parts)
    : file_(file), parts_(std::move(parts)), begins_{0} {
  for (const SqlitePart& part : parts_) {
    const size_t rows =
        part.values.empty()
            ? 1
            : static_cast<size_t>(file_.number("select count(*) from (" + part.values + ")"));
    begins_.push_back(begins_.back() + rows);
  }
}

size_t SqliteStatements::rows() const {
  size_t rows = 0;
  for (size_t i = 0; i < parts_.size(); ++i)
    if (!parts_[i].values.empty() && parts_[i].what.starts_with("table "))
      rows += begins_[i + 1] - begins_[i];
  return rows;
}

void SqliteStatements::go_to(size_t i) {
  const auto next = std::upper_bound(begins_.begin(), begins_.end(), i);
  part_ = static_cast<size_t>(next - begins_.begin()) - 1;
  row_ = 0;
  reading_.clear();
  held_.clear();
  held_bytes_ = 0;
  first_held_ = begins_[part_];
}

void SqliteStatements::read_on() {
  const size_t count = begins_[part_ + 1] - begins_[part_];
  if (row_ == count) {
    ++part_;
    row_ = 0;
    reading_.clear();
    return;
  }
  std::string values;
  if (!parts_[part_].values.empty()) {
    if (reading_.empty()) reading_.push_back(file_.rows(parts_[part_].values));
    if (!reading_.back().next())
      throw Failure(kUsage, terminal_text(file_.path()) + " has fewer rows than it had");
    values = reading_.back().packed();
  }
  held_bytes_ += values.size() + sizeof(Row);
  held_.push_back({part_, row_++, std::move(values), {}, {}});
  for (; held_bytes_ > kReadBytesMax && held_.size() > 2; ++first_held_) {
    held_bytes_ -= held_.front().values.size() + sizeof(Row);
    held_.pop_front();
  }
}

SqliteStatements::Row& SqliteStatements::at(size_t i) {
  if (i < first_held_) go_to(i);
  while (i >= first_held_ + held_.size()) read_on();
  return held_[i - first_held_];
}

std::string SqliteStatements::statement(size_t i, bool is_first) {
  const Row& row = at(i);
  // A shortened row has its own statement, which reads the large values from the staging table.
  if (!row.sql.empty()) return packed(row.sql, row.rest);
  // A statement without text reuses the previous statement's text.
  const bool follows_own = i > first_held_ && !held_[i - 1 - first_held_].sql.empty();
  const bool has_text = is_first || follows_own || row.number == 0;
  return packed(has_text ? parts_[row.part].sql : "", row.values);
}

std::string SqliteStatements::meaning(size_t i) {
  const Row& row = at(i);
  return packed(row.number == 0 ? parts_[row.part].sql : "", row.values);
}

std::vector<std::string> SqliteStatements::shorten(size_t i) {
  Row& row = at(i);
  const SqlitePart& part = parts_[row.part];
  if (!row.sql.empty() || part.values.empty()) return {};
  const std::string table = kValues;
  std::vector<std::string> statements{
      // A WITHOUT ROWID table would end the change feeds of all tables.
      packed(
          "create table if not exists " + table + "(place, part, bytes, primary key(place, part))",
          {}),
      packed("delete from " + table, {})};
  const size_t marks = part.sql.rfind("values(");
  std::string sql = part.sql.substr(0, marks) + "values(";
  std::string small;
  size_t place = 0, small_count = 0;
  for (Unpacked value(row.values); value.next(); ++place) {
    if (place > 0) sql += ",";
    if (value.bytes().size() <= kLargeValueBytes) {
      sql += "?";
      small += value.value();
      ++small_count;
      continue;
    }
    sql += "(select cast(group_concat(bytes, '') as " +
           std::string(value.is_text() ? "text" : "blob") + ") from (select bytes from " + table +
           " where place = " + std::to_string(place) + " order by part))";
    for (size_t at = 0; at < value.bytes().size(); at += kValuePartBytes) {
      std::string values;
      put_array(values, 3);
      put_integer(values, static_cast<int64_t>(place));
      put_integer(values, static_cast<int64_t>(at / kValuePartBytes));
      put_blob(values, value.bytes().substr(at, kValuePartBytes));
      statements.push_back(packed("insert into " + table + " values(?,?,?)", values));
    }
  }
  if (small_count == place) return {};
  put_array(row.rest, small_count);
  row.rest += small;
  row.sql = sql + ")";
  return statements;
}

std::string SqliteStatements::place(size_t i) {
  const Row& row = at(i);
  const SqlitePart& part = parts_[row.part];
  const std::string what = terminal_text(part.what);
  return part.values.empty() ? what : "row " + std::to_string(row.number + 1) + " of " + what;
}

}  // namespace tools
