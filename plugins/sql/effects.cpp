// effects.cpp: hashes the rows that a statement returns or changes.
#include "effects.hpp"

#include <array>
#include <functional>
#include <memory>

namespace sql {
namespace {

uint64_t hash_of(std::string_view bytes) { return std::hash<std::string_view>()(bytes); }

uint64_t hash_of(sqlite3_value* cell) {
  // The conversion below changes the value, which SQLite is about to store.
  const std::unique_ptr<sqlite3_value, void (*)(sqlite3_value*)> copy(sqlite3_value_dup(cell),
                                                                      sqlite3_value_free);
  if (!copy) return 0;
  const int type = sqlite3_value_numeric_type(copy.get());
  if (type == SQLITE_FLOAT) {  // with the digits that SQLite keeps in a text column
    std::array<char, 32> text{};
    return hash_of(
        sqlite3_snprintf(text.size(), text.data(), "%.15g", sqlite3_value_double(copy.get())));
  }
  const auto* bytes = static_cast<const char*>(sqlite3_value_blob(copy.get()));
  if (bytes == nullptr) return static_cast<uint64_t>(type);
  return hash_of({bytes, static_cast<size_t>(sqlite3_value_bytes(copy.get()))});
}

uint64_t hash_of_change(sqlite3* db, int what, const char* table, int64_t old_row_id) {
  std::vector<uint64_t> parts{hash_of(table), static_cast<uint64_t>(what),
                              static_cast<uint64_t>(old_row_id)};
  for (int column = 0; column < sqlite3_preupdate_count(db); ++column) {
    sqlite3_value* cell = nullptr;
    if (what != SQLITE_INSERT && sqlite3_preupdate_old(db, column, &cell) == SQLITE_OK)
      parts.push_back(hash_of(cell));
    if (what != SQLITE_DELETE && sqlite3_preupdate_new(db, column, &cell) == SQLITE_OK)
      parts.push_back(hash_of(cell));
  }
  return hash_of({reinterpret_cast<const char*>(parts.data()), parts.size() * sizeof(uint64_t)});
}

// The order of a result counts, so each cell is hashed with all before it.
uint64_t hash_with_row(uint64_t before, const Prepared& row) {
  for (int column = 0; column < row.width; ++column) {
    const std::array parts{before, hash_of(sqlite3_column_value(row.made, column))};
    before = hash_of({reinterpret_cast<const char*>(parts.data()), sizeof parts});
  }
  return before;
}

}  // namespace

void add_effects(const Host& host, const raftcs_sm::Query& query, const std::vector<Step>& steps,
                 Packer* out) {
  uint64_t digest = 0;
  Recorder recorder([&](sqlite3* db, int what, const char* table, int64_t old_row_id) {
    try {
      digest += hash_of_change(db, what, table, old_row_id);
    } catch (const std::bad_alloc&) {
      StatementMemory::report_shortage();
    }
  });
  // The hook changes how SQLite compiles statements, so it gets a connection of its own.
  Engine engine(host, query.apply_version, &recorder);
  out->array(steps.size());
  for (Step step : steps) {
    digest = 0;
    uint64_t returned = 0;
    engine.counts() = {};
    try {
      engine.transaction(query, [&] {
        set_time_and_seed(engine, step);
        engine.run(step.sql, step.parameters ? &*step.parameters : nullptr,
                   [&](const Prepared& row) {
                     returned = hash_with_row(returned, row);
                     return true;
                   });
      });
      out->array(2);
      out->integer(engine.counts().changes);
      out->integer(static_cast<int64_t>(digest + returned));
    } catch (const raftcs_sm::Sqlite::Refused&) {
      out->nil();
    }
  }
}

}  // namespace sql
