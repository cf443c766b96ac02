// sqlite_salvage.cpp: see sqlite_salvage.hpp.
#include "cli/sql/sqlite_salvage.hpp"

#include <sqlite3.h>

#include <algorithm>
#include <memory>
#include <optional>

#include "cli/process/interrupt.hpp"
#include "cli/sql/statements.hpp"
#include "tools/common/api.hpp"
#include "tools/common/payload.hpp"

namespace tools {

namespace {

// A connection whose reads of corrupt bytes fail. SQLite has no checksums, so it would take any
// filler in the last page of a long value for data.
class SalvageDatabase {
 public:
  using Query = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

  SalvageDatabase(const std::string& path, int flags, const std::vector<ByteRange>& corrupt)
      : corrupt_(corrupt) {
    sqlite3* db = nullptr;
    const std::string name = path.starts_with('/') ? path : "./" + path;  // never a URI
    const int code = sqlite3_open_v2(name.c_str(), &db, flags, nullptr);
    db_.reset(db);
    if (code != SQLITE_OK) fail();
    sqlite3_file* file = nullptr;
    sqlite3_file_control(db, "main", SQLITE_FCNTL_FILE_POINTER, &file);
    methods_ = {*file->pMethods, file->pMethods, &corrupt_};
    methods_.own.xRead = &read_intact;
    file->pMethods = &methods_.own;
  }
  SalvageDatabase(const SalvageDatabase&) = delete;
  SalvageDatabase& operator=(const SalvageDatabase&) = delete;

  std::string error() const { return terminal_text(sqlite3_errmsg(db_.get())); }
  [[noreturn]] void fail() const { throw Failure(kFailed, "the salvage failed: " + error()); }

  // Returns null if the statement does not compile.
  Query try_query(const std::string& sql, const std::vector<std::string>& texts = {}) const {
    sqlite3_stmt* made = nullptr;
    if (sqlite3_prepare_v2(db_.get(), sql.c_str(), -1, &made, nullptr) == SQLITE_OK)
      for (size_t i = 0; i < texts.size(); ++i)
        sqlite3_bind_text(made, static_cast<int>(i + 1), texts[i].c_str(), -1, SQLITE_TRANSIENT);
    return {made, &sqlite3_finalize};
  }
  Query query(const std::string& sql, const std::vector<std::string>& texts = {}) const {
    Query made = try_query(sql, texts);
    if (!made) fail();
    return made;
  }
  // Returns false if the statement is invalid here. Other errors, such as a full disk, throw.
  bool try_run(const std::string& sql) const {
    const int code = sqlite3_exec(db_.get(), sql.c_str(), nullptr, nullptr, nullptr);
    if (code != SQLITE_OK && code != SQLITE_ERROR) fail();
    return code == SQLITE_OK;
  }
  std::vector<std::vector<std::string>> run(const std::string& sql,
                                            const std::vector<std::string>& texts = {}) const {
    const Query rows = query(sql, texts);
    std::vector<std::vector<std::string>> all;
    for (int code; (code = sqlite3_step(rows.get())) != SQLITE_DONE;) {
      if (code != SQLITE_ROW) fail();
      std::vector<std::string>& row = all.emplace_back();
      for (int i = 0; i < sqlite3_column_count(rows.get()); ++i) {
        const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(rows.get(), i));
        row.emplace_back(text == nullptr ? "" : text);
      }
    }
    return all;
  }
  // Returns false if the step hit a corrupt page.
  bool is_readable(int code) const {
    if (interrupted()) throw Failure(kFailed, "interrupted: the partial export was discarded");
    if (code != SQLITE_ROW && code != SQLITE_DONE && code != SQLITE_CORRUPT) fail();
    return code != SQLITE_CORRUPT;
  }

 private:
  struct Methods {
    sqlite3_io_methods own;  // must be first: the file's pMethods is cast back to Methods
    const sqlite3_io_methods* original;
    const std::vector<ByteRange>* corrupt;
  };
  static int read_intact(sqlite3_file* file, void* out, int size, sqlite3_int64 offset) {
    const auto* methods = reinterpret_cast<const Methods*>(file->pMethods);
    const auto next = std::ranges::upper_bound(*methods->corrupt, static_cast<uint64_t>(offset), {},
                                               &ByteRange::end);
    if (next != methods->corrupt->end() && next->begin < static_cast<uint64_t>(offset + size))
      return SQLITE_CORRUPT;
    return methods->original->xRead(file, out, size, offset);
  }

  const std::vector<ByteRange> corrupt_;
  Methods methods_{};
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> db_{nullptr, &sqlite3_close_v2};
};

// Copies the rows of one table. Without a rowid it stops at the first corrupt page.
class TableSalvage {
 public:
  TableSalvage(const SalvageDatabase& from, const std::string& name) : from_(from), name_(name) {
    std::vector<std::string> aliases{"rowid", "_rowid_", "oid"};
    for (const auto& column :
         from.run("select name, lower(name), hidden from pragma_table_xinfo(?)", {name})) {
      std::erase(aliases, column[1]);
      if (column[2] == "0") columns_.push_back(quoted_name(column[0]));  // skip generated columns
    }
    // A WITHOUT ROWID table is stored in its primary key, which has no entry in the schema.
    const auto key = from.run(
        "select name from pragma_index_list(?) where origin = 'pk'"
        " and name not in (select name from sqlite_schema)",
        {name});
    source_ = quoted_name(name) + (key.empty() ? " not indexed" : " indexed by ");
    if (!key.empty()) source_ += quoted_name(key[0][0]);
    if (key.empty() && !aliases.empty()) rowid_ = aliases.front();
  }

  std::string columns() const { return join(columns_, ","); }

  SalvagedTable copy_to(const SalvageDatabase& to) const {
    const std::string names = (rowid_.empty() ? "" : rowid_ + ",") + columns();
    const auto rows = from_.query("select " + names + " from " + source_ +
                                  (rowid_.empty() ? "" : " where " + rowid_ + " >= ? order by 1"));
    const int count = sqlite3_column_count(rows.get());
    const auto insert =
        to.query("insert into " + quoted_name(name_) + "(" + names + ") values(" +
                 join(std::vector<std::string>(static_cast<size_t>(count), "?"), ",") + ")");
    SalvagedTable table{name_, 0, true};
    for (std::optional<int64_t> next = INT64_MIN; next;) {
      int code = seek(rows.get(), *next);
      for (; from_.is_readable(code) && code == SQLITE_ROW; code = sqlite3_step(rows.get())) {
        for (int i = 0; i < count; ++i)
          sqlite3_bind_value(insert.get(), i + 1, sqlite3_column_value(rows.get(), i));
        if (sqlite3_step(insert.get()) != SQLITE_DONE) to.fail();
        sqlite3_reset(insert.get());
        ++table.rows;
        next = sqlite3_column_int64(rows.get(), 0);
        if (rowid_.empty()) continue;
        if (*next == INT64_MAX) return table;
        ++*next;
      }
      if (code == SQLITE_DONE) break;
      table.is_complete = false;
      next = rowid_.empty() ? std::nullopt : next_readable(rows.get(), *next);
    }
    return table;
  }

 private:
  int seek(sqlite3_stmt* rows, int64_t rowid) const {
    sqlite3_reset(rows);
    if (!rowid_.empty()) sqlite3_bind_int64(rows, 1, rowid);
    return sqlite3_step(rows);
  }

  // Finds a rowid after `bad` from which a scan works again, by exponential and then binary search.
  std::optional<int64_t> next_readable(sqlite3_stmt* rows, int64_t bad) const {
    const auto at = [bad](uint64_t distance) {
      return static_cast<int64_t>(static_cast<uint64_t>(bad) + distance);
    };
    const auto works = [&](uint64_t distance) {
      return from_.is_readable(seek(rows, at(distance)));
    };
    const uint64_t room = uint64_t{INT64_MAX} - static_cast<uint64_t>(bad);
    // Rowids usually begin at 1, so the huge steps from the lowest one would skip all of them.
    if (bad == INT64_MIN && !works(uint64_t{1} << 63)) return next_readable(rows, 0);
    uint64_t low = 0, high = 0;
    do {
      if (high == room) return std::nullopt;
      low = high;
      high = low >= room / 2 ? room : 2 * low + 1;
    } while (!works(high));
    while (high - low > 1) {
      const uint64_t middle = low + (high - low) / 2;
      (works(middle) ? high : low) = middle;
    }
    return at(high);
  }

  const SalvageDatabase& from_;
  const std::string name_;
  std::vector<std::string> columns_;
  std::string source_;
  std::string rowid_;
};

}  // namespace

Salvaged salvage_sqlite(const std::string& from, const std::vector<ByteRange>& corrupt,
                        const std::string& to) {
  const SalvageDatabase source(from, SQLITE_OPEN_READONLY, corrupt);
  if (!source.try_query("select 1 from sqlite_schema"))
    throw Failure(kFailed, "the database's schema is unreadable (" + source.error() +
                               "), so no table can be salvaged: restore a backup");
  source.try_run("pragma mmap_size=0; pragma trusted_schema=off; begin");
  const SalvageDatabase copy(to, SQLITE_OPEN_READWRITE, {});
  copy.try_run(
      "pragma journal_mode=memory; pragma synchronous=off; pragma foreign_keys=off;"
      "pragma ignore_check_constraints=on; begin");
  const auto objects = [&](const std::string& condition) {
    return source.run(
        "select name, sql, type from sqlite_schema where sql is not null"
        " and name not like 'sqlite\\_%' escape '\\' and " +
        condition + " order by rowid");
  };
  Salvaged salvaged;
  for (const auto& table : objects("type = 'table' and rootpage > 0")) {
    const TableSalvage rows(source, table[0]);
    if (!copy.try_run(table[1])) {  // it uses a function that only the service has
      salvaged.warnings.push_back(
          "table " + terminal_text(table[0]) +
          " has lost its types, constraints and generated columns: " + copy.error());
      copy.run("create table " + quoted_name(table[0]) + "(" + rows.columns() + ")");
    }
    salvaged.tables.push_back(rows.copy_to(copy));
  }
  if (copy.try_query("select 1 from sqlite_sequence")) {
    copy.run("delete from sqlite_sequence");
    const SalvagedTable counters = TableSalvage(source, "sqlite_sequence").copy_to(copy);
    if (!counters.is_complete) {
      salvaged.tables.push_back(counters);
      salvaged.warnings.push_back("AUTOINCREMENT counters are lost, so ids may be used again");
    }
  }
  // The data of a virtual table is in ordinary tables, which CREATE would try to make again.
  copy.run("pragma writable_schema=on");
  for (const auto& table : objects("type = 'table' and rootpage = 0"))
    copy.run("insert into sqlite_schema values('table', ?1, ?1, 0, ?2)", {table[0], table[1]});
  copy.run("pragma writable_schema=reset");
  for (const auto& object : objects("type <> 'table'"))
    if (!copy.try_run(object[1]))
      salvaged.warnings.push_back(object[2] + " " + terminal_text(object[0]) +
                                  " is left out: " + copy.error());
  for (const std::string pragma : {"pragma user_version", "pragma application_id"})
    copy.run(pragma + "=" + source.run(pragma)[0][0]);
  copy.run("commit");
  return salvaged;
}

}  // namespace tools
