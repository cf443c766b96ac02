// sweep.cpp: see sweep.hpp.
#include "tables/rows/sweep.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "tables/schema/stored_rows.hpp"
#include "tables/schema/stored_schema.hpp"

namespace raftcs::tables {
namespace {

using store::kSweepPrefix;

// A step is made in the event loop, so it must take no longer than a batch of commands.
constexpr uint64_t kSweptRowsMax = 2000, kSweptBytesMax = 256 << 10;
constexpr uint64_t kWriteHeadBytesMax = 8;
constexpr uint64_t kPositionBytesMax =
    store::kKeyBytesMax + kSweepPrefix.size() + kWriteHeadBytesMax;

std::optional<store::Row> first_sweep(const store::Tree& applied) {
  const std::optional<store::Row> row = applied.first_from(kSweepPrefix);
  return row && row->key.starts_with(kSweepPrefix) ? row : std::nullopt;
}

// A row that exceeds `bytes_max` stays as it is. It was stored under a higher limit.
void sweep_row(const Table& table, const store::Row& row, uint64_t bytes_max, ByteWriter* writes) {
  if (table.is_dropped) return store::append_write(writes, row.key, std::nullopt);
  std::string cleared;
  Out out(&cleared);
  clear_dropped_fields(table.row, row.value, &out);
  if (cleared != row.value && kWriteHeadBytesMax + row.key.size() + cleared.size() <= bytes_max)
    store::append_write(writes, row.key, cleared);
}

// Returns the position of the next step, or nothing at the end of the table.
std::optional<std::string_view> sweep_rows(const store::Tree& applied, const Table& table,
                                           const std::string& space, std::string_view position,
                                           uint64_t bytes_max, ByteWriter* writes) {
  std::optional<std::string_view> next;
  uint64_t rows = 0, bytes = 0;
  applied.for_each_from(space + std::string(position), [&](const store::Row& row) {
    if (!row.key.starts_with(space)) return false;
    bytes += kWriteHeadBytesMax + row.key.size() + row.value.size();
    if (++rows > kSweptRowsMax || (rows > 1 && bytes > std::min(bytes_max, kSweptBytesMax)))
      next = row.key.substr(space.size());
    else
      sweep_row(table, row, bytes_max, writes);
    return !next;
  });
  if (!next && table.is_dropped)
    store::append_write(writes, store::key_in(store::Space::counts, space), std::nullopt);
  return next;
}

// The entries of an index, and expired idempotency keys, go as the rows of a dropped table do.
std::optional<Table> swept_table(const store::Tree& applied, std::string_view prefix) {
  if (prefix.starts_with(store::key_in(store::Space::index_entries)) ||
      prefix == store::key_in(store::Space::imported_keys))
    return Table{.name = {}, .is_dropped = true};
  auto tables = read_schema(applied.get(store::kSchemaKey).value_or(""));
  const uint64_t place =
      store::number_in(prefix) - static_cast<uint64_t>(store::Space::first_table);
  if (!tables || place >= tables->size()) return std::nullopt;
  return std::move((*tables)[place]);
}

}  // namespace

void start_sweep(std::string_view prefix, ByteWriter* writes) {
  store::append_write(writes, std::string(kSweepPrefix).append(prefix), "");
}

bool needs_sweep(const store::Tree& applied) { return first_sweep(applied).has_value(); }

Bytes sweep_step(const store::Tree& applied, const Limits& limits) {
  const std::optional<store::Row> sweep = first_sweep(applied);
  if (!sweep) return {};
  const std::string prefix(sweep->key.substr(kSweepPrefix.size()));
  const std::optional<Table> table = swept_table(applied, prefix);
  RCS_CHECK(table.has_value());  // one transaction has written the schema and the sweep
  const uint64_t bytes_max =
      std::max(limits.transaction_bytes, kPositionBytesMax) - kPositionBytesMax;
  ByteWriter writes;
  std::optional<std::string_view> next;
  if (table) next = sweep_rows(applied, *table, prefix, sweep->value, bytes_max, &writes);
  store::append_write(&writes, sweep->key, next);
  return writes.take_bytes();
}

}  // namespace raftcs::tables
