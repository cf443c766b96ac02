// row_numbers.cpp: parses INSERT statements and reserves row ids (row_numbers.hpp).
#include "row_numbers.hpp"

#include <algorithm>
#include <memory>

#include "statement.hpp"
#include "tokens.hpp"

namespace sql {
namespace {

constexpr int64_t kOwnedNs = 10'000'000'000;
constexpr size_t kOwnersMax = 1'000;
// Left free for rows that others add without a trial, when there are others.
constexpr int64_t kGap = 16;
// For the ids of transactions that were rolled back, below those that are still held.
constexpr int64_t kUnusedIdsMax = 1'024;

// Whether the rows have numbers that SQLite chooses, and none of the columns is that number.
bool is_number(sqlite3* db, const std::string& table, const std::string& column) {
  const char* type = nullptr;
  int is_key = 0;
  return sqlite3_table_column_metadata(db, "main", table.c_str(), column.c_str(), &type, nullptr,
                                       nullptr, &is_key, nullptr) == SQLITE_OK &&
         is_key != 0 && type != nullptr && sqlite3_stricmp(type, "INTEGER") == 0;
}

// Returns the first value of a SELECT with at most one parameter.
int64_t first_value(Engine& engine, const std::string& sql, const Packer& parameter = {}) {
  int64_t value = 0;
  Unpacker in(parameter.str());
  engine.run(sql, parameter.size() == 0 ? nullptr : &in, [&](const Prepared& one) {
    value = sqlite3_column_int64(one.made, 0);
    return false;
  });
  return value;
}

// The largest number that the table has had; nullopt without AUTOINCREMENT.
std::optional<int64_t> sequence_of(Engine& engine, const std::string& table) {
  int is_sequence = 0;
  sqlite3_table_column_metadata(engine.db().c(), "main", table.c_str(), "rowid", nullptr, nullptr,
                                nullptr, nullptr, &is_sequence);
  if (is_sequence == 0) return std::nullopt;
  Packer parameter;
  parameter.array(1);
  parameter.text(table);
  const char* const sql = "select seq from sqlite_sequence where name = ? collate nocase";
  return first_value(engine, sql, parameter);
}

// In a full-text table, docid is the row's number, and the table's own name takes commands.
bool is_full_text_column(Engine& engine, const std::string& table, const std::string& column) {
  if (sqlite3_stricmp(column.c_str(), "docid") != 0 &&
      sqlite3_stricmp(column.c_str(), table.c_str()) != 0)
    return false;
  return Statement(engine.db(),
                   "select 1 from sqlite_schema where name = ? collate nocase and "
                   "type = 'table' and rootpage = 0")
      .with(table)
      .step();
}

}  // namespace

std::optional<NumberedInsert> numbered(Engine& engine, std::string_view sql) {
  Tokens at(sql);
  const bool is_replace = at.skip("replace");
  if (!is_replace && !at.skip("insert")) return std::nullopt;
  const bool has_clause = !is_replace && at.skip("or");
  const bool ignores = has_clause && at.is("ignore");
  if (has_clause) at.next();
  if (!at.skip("into") || !at.is_name()) return std::nullopt;
  NumberedInsert out{at.name(), {}};
  at.next();
  if (at.skip(".")) {
    out.table = at.name();
    at.next();
  }
  if (at.skip("as")) at.next();
  sqlite3* const db = engine.db().c();
  if (!at.is("(") || !is_number(db, out.table, "rowid")) return std::nullopt;
  do {
    at.next();
    if (!at.is_name() || is_number(db, out.table, at.name())) return std::nullopt;
    if (engine.is_corrected() && is_full_text_column(engine, out.table, at.name()))
      return std::nullopt;
    at.next();
  } while (at.is(","));
  if (!at.is(")")) return std::nullopt;
  const size_t columns = at.end() - 1;
  at.next();
  if (!at.skip("values") || !at.skip_parentheses()) return std::nullopt;
  const size_t values = at.end() - 1;
  at.next();
  if (at.is(",")) return std::nullopt;  // more rows
  const int64_t last = sqlite3_last_insert_rowid(db);
  out.may_add_none = ignores || at.is("on");
  if (engine.is_corrected() && (out.may_add_none || last == 0)) out.ambiguous_number = last;
  out.sql = std::string(sql.substr(0, columns)) + ", rowid" +
            std::string(sql.substr(columns, values - columns)) + ", next_row_number()" +
            std::string(sql.substr(values));
  return out;
}

bool has_row(Engine& engine, const std::string& table, int64_t number) {
  Packer parameter;
  parameter.array(1);
  parameter.integer(number);
  const std::string sql = "select count(*) from " + quoted(table) + " where rowid = ?";
  return first_value(engine, sql, parameter) != 0;
}

bool claim_number(Engine& engine, const std::string& table, int64_t number) {
  SkippedIds* const skipped = engine.skipped_ids();
  const auto sequence = skipped != nullptr ? sequence_of(engine, table) : std::nullopt;
  if (!sequence) return true;
  const int64_t last = std::max<int64_t>(*sequence, 0);
  if (number <= last) return skipped->contains(table, number);
  skipped->skip(table, last + 1, number - 1);
  return true;
}

std::optional<int64_t> reserve_number(Engine& engine, const std::string& table, int64_t wanted) {
  const std::optional<int64_t> sequence = sequence_of(engine, table);
  if (!sequence) return std::nullopt;
  const int64_t last = std::max<int64_t>(
      {*sequence, first_value(engine, "select max(rowid) from " + quoted(table)), 0});
  if (std::max(last, wanted) > INT64_MAX / 2)
    return std::nullopt;  // a rollback must not exhaust the ids
  const int64_t number = std::max(wanted, last + 1);
  Packer values;
  values.array(2);
  values.integer(number);
  values.text(table);
  first_value(engine, "update sqlite_sequence set seq = ? where name = ? collate nocase", values);
  if (engine.changes() == 0)
    first_value(engine,
                "insert into sqlite_sequence select name, ? from sqlite_schema where type = "
                "'table' and name = ? collate nocase",
                values);
  engine.skipped_ids()->skip(table, last + 1, number);
  return number;
}

RowNumbers& RowNumbers::of(const std::string& service) {
  static std::mutex mutex;
  static std::map<std::string, std::unique_ptr<RowNumbers>> all;
  const std::lock_guard lock(mutex);
  std::unique_ptr<RowNumbers>& one = all[service];
  if (!one) one = std::make_unique<RowNumbers>();
  return *one;
}

void RowNumbers::written(uint64_t session, int64_t time_ns) {
  const std::lock_guard lock(mutex_);
  if (session != writer_) others_ns_ = written_ns_;
  writer_ = session;
  written_ns_ = time_ns;
}

RowNumbers::Owners& RowNumbers::held(Engine& engine, const std::string& table) {
  const uint32_t version = engine.db().schema_version();
  if (version != std::exchange(schema_version_, version)) {
    held_.clear();
    sole_writers_.clear();
    retired_.clear();
  }
  return held_[table];
}

void RowNumbers::release(uint64_t owner, int64_t kept_turn) {
  const std::lock_guard lock(mutex_);
  for (auto& [table, owners] : held_) {
    const auto mine = owners.find(owner);
    if (mine != owners.end() && (kept_turn == 0 || mine->second.turn < kept_turn))
      owners.erase(mine);
  }
}

void RowNumbers::retire(uint64_t owner, uint32_t last_change) {
  const std::lock_guard lock(mutex_);
  for (auto& [table, owners] : held_) {
    const auto mine = owners.extract(owner);
    if (!mine) continue;
    Retired& retired = retired_[table];
    retired = {std::max(retired.most, mine.mapped().most), last_change};
  }
}

void RowNumbers::Held::add(int64_t number, const Program& program) {
  count += number > most ? 1 : 0;
  most = std::max(most, number);
  time_ns = program.time_ns;
  turn = std::max(turn, program.turn);
}

void RowNumbers::hold(Engine& engine, const std::string& table, const Program& program,
                      int64_t number) {
  if (number > IdAllocator::kIdMax) return;
  const std::lock_guard lock(mutex_);
  Held& mine = held(engine, table)[program.name];
  if (mine.most == 0) mine.first = number;
  mine.add(number, program);
}

int64_t RowNumbers::next(Engine& engine, const NumberedInsert& insert, const Program& program) {
  const std::string& table = insert.table;
  const uint64_t owner = program.name, session = program.session;
  const int64_t largest = first_value(engine, "select max(rowid) from " + quoted(table));
  const int64_t highest = std::max(largest, sequence_of(engine, table).value_or(largest));
  const int64_t usual = std::min(highest, INT64_MAX - 1) + 1;
  if (usual > IdAllocator::kIdMax) return usual;
  int64_t number = usual;

  const std::lock_guard lock(mutex_);
  const int64_t old = program.time_ns - kOwnedNs;
  Owners& all = held(engine, table);
  std::erase_if(all, [old](const auto& one) { return one.second.time_ns < old; });
  if (all.size() >= kOwnersMax) all.clear();
  // Leave no gap for a sole writer: the first key of a new table should not be 17.
  auto& [writer, last] = sole_writers_[table];
  const bool is_alone = usual == 1 || (writer == session && usual <= last + 1);
  const bool has_others =
      !is_alone && (others_ns_ >= old || (writer_ != session && written_ns_ >= old));
  Held& mine = all[owner];
  if (has_others && mine.most != 0 && number <= mine.most + 1)  // nobody has added rows since
    number = std::max(number, mine.first);
  else
    mine.first = number += has_others ? kGap : 0;
  const int64_t reserved = engine.ids().highest_reserved(table);
  // A trial needs no right to write, and its ids follow any explicit id that it has inserted. So
  // others skip only about as many ids as were handed out.
  int64_t reach = std::max(number, reserved) + kUnusedIdsMax;
  for (const auto& each : all) reach += each.second.count + kGap;
  for (const auto& [other, theirs] : all)
    if (other != owner && theirs.most <= reach) number = std::max(number, theirs.most + 1);
  if (const auto retired = retired_.find(table);
      retired != retired_.end() && program.last_change <= retired->second.last_change)
    number = std::max(number, retired->second.most + 1);
  if (reserved != 0) number = std::max(number, reserved + 1);
  if (number != usual && number == insert.ambiguous_number) ++number;
  writer = session;
  last = is_alone ? number : 0;
  mine.add(number, program);
  return number;
}

}  // namespace sql
