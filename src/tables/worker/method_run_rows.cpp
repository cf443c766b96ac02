// method_run_rows.cpp: the functions of raftcs_txn_t that read and write rows.
#include <algorithm>

#include "tables/c_values/value_method.hpp"
#include "tables/rows/tasks.hpp"
#include "tables/types/keys.hpp"
#include "tables/worker/fetched_values.hpp"
#include "tables/worker/method_run.hpp"

namespace raftcs::tables {
namespace {

bool are_fetch_flags(uint32_t flags, bool is_index) {
  if (is_index) flags &= ~uint32_t{RAFTCS_FETCH_ONE};
  const uint32_t parts = flags & ~uint32_t{RAFTCS_FETCH_PICKLE};
  return parts == RAFTCS_FETCH_KEYS || parts == RAFTCS_FETCH_ROWS ||
         parts == (RAFTCS_FETCH_KEYS | RAFTCS_FETCH_ROWS) ||
         parts == (RAFTCS_FETCH_ONE | RAFTCS_FETCH_ROWS);
}

}  // namespace

Result<const Table*> MethodRun::table_at(uint32_t index) const {
  if (deadline_.has_passed()) return {RAFTCS_ERR_TIMED_OUT, "its deadline has passed"};
  if (values_ && values_->excludes(caller_, index))
    return {RAFTCS_ERR_BAD_STATE, "it uses table '" + definition_.tables[index].name +
                                      "' through both raftcs_table and the functions of "
                                      "raftcs_txn_t; use one of them"};
  if (index < definition_.tables.size()) return &definition_.tables[index];
  if (const TableIndex* other = index_at(index))
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "'" + other->name + "' is an index; read it with fetch, and write to its table"};
  return {RAFTCS_ERR_INVALID_ARGUMENT, "there is no table number " + std::to_string(index)};
}

// Sets `buffers_.stored_key`.
Result<const Table*> MethodRun::locate(uint32_t index, const void* key, size_t key_len) {
  Result<const Table*> table = table_at(index);
  if (!table) return table;
  RCS_TRY(encode_key(**table, view_of(key, key_len), KeyUse::whole, &buffers_.stored_key));
  return table;
}

RowOrigins* MethodRun::origins_of(const Table& table) {
  if (!table.row.has_unknown || method_.kind == Method::Kind::query) return nullptr;
  if (origins_ == nullptr) origins_ = std::make_unique<RowOrigins>(tables_);
  return origins_.get();
}

// --- single rows --------------------------------------------------------------------------------

Status MethodRun::give_row(const Table& table, const store::Row& row, Layout layout,
                           raftcs_row_t* out_row) {
  buffers_.row.clear();
  RCS_TRY(append_row(table, row, layout, &buffers_.row));
  RowOrigins* origins = origins_of(table);
  *out_row = {.value = packed_of(buffers_.row),
              .origin = origins == nullptr ? 0 : origins->given_out(table, row)};
  return Status::ok();
}

Status MethodRun::find(uint32_t index, const void* key, size_t key_len, Layout layout,
                       raftcs_row_t* out_row) {
  RCS_ASSIGN(table, locate(index, key, key_len));
  const Overlay::Value stored = tables_.get(buffers_.stored_key);
  if (!stored) return no_row();
  if (out_row == nullptr) return Status::ok();
  return give_row(*table, {buffers_.stored_key, *stored}, layout, out_row);
}

// Methods that are written by hand fetch several rows before they read them. They may fetch any
// number, so the oldest rows go.
raftcs_packed_t MethodRun::keep_lent_row() {
  constexpr uint64_t kLentBytesMax = 16 << 20;
  constexpr size_t kLentRowsMax = 100'000;
  if (!lent_) lent_ = std::make_unique<LentRows>();
  while (lent_->rows.size() > kLentRowsMax ||
         (!lent_->rows.empty() && lent_->bytes - lent_->rows.front().size() >= kLentBytesMax)) {
    lent_->bytes -= lent_->rows.front().size();
    lent_->rows.pop_front();
  }
  lent_->bytes += buffers_.row.size();
  return packed_of(lent_->rows.emplace_back(buffers_.row));
}

Status MethodRun::get(uint32_t index, const void* key, size_t key_len, raftcs_packed_t* out_row) {
  raftcs_row_t row{};
  RCS_TRY(find(index, key, key_len, Layout::by_name, out_row == nullptr ? nullptr : &row));
  if (out_row != nullptr) *out_row = keep_lent_row();
  return Status::ok();
}

Status MethodRun::get_row(uint32_t index, const void* key, size_t key_len, raftcs_row_t* out_row) {
  return find(index, key, key_len, Layout::by_position, out_row);
}

Status MethodRun::put(uint32_t index, const void* key, size_t key_len, const void* row,
                      size_t row_len) {
  return put_row(index, key, key_len, row, row_len, RAFTCS_ORIGIN_UNKNOWN);
}

Status MethodRun::put_row(uint32_t index, const void* key, size_t key_len, const void* row,
                          size_t row_len, uint64_t origin) {
  RCS_TRY(check_writable());
  RCS_ASSIGN(table, locate(index, key, key_len));
  RowWrite write{.stored_key = buffers_.stored_key, .row = view_of(row, row_len)};
  std::string continued;
  if (RowOrigins* origins = origins_of(*table)) {
    // The writer reports an invalid row.
    if (std::string named; canonicalize(table->row, write.row, &named, {write.source}).is_ok()) {
      RCS_ASSIGN(stored, origins->continued_by(*table, write.stored_key, named, origin));
      write.continues = continued = std::move(stored);
    }
  }
  if (origins_ != nullptr) origins_->wrote_to(*table);
  if (const auto done = buffers_.writer.put(*table, write, batch_.limits, &tables_); !done)
    return note_index_wait(done.status());
  return check_size();
}

Status MethodRun::erase(uint32_t index, const void* key, size_t key_len) {
  RCS_TRY(check_writable());
  RCS_ASSIGN(table, locate(index, key, key_len));
  const Overlay::Value row = tables_.get(buffers_.stored_key);
  if (!row) return no_row();
  if (RowOrigins* origins = origins_of(*table)) origins->erased(buffers_.stored_key);
  RCS_TRY(buffers_.writer.erase(*table, buffers_.stored_key, *row, &tables_));
  return check_size();
}

Status MethodRun::count(uint32_t index, uint64_t* out_count) {
  RCS_ASSIGN(table, table_at(index_at(index) != nullptr ? index_at(index)->table : index));
  if (out_count != nullptr) *out_count = count_rows(tables_, table->space);
  return Status::ok();
}

// Moves the fields that the code lacks to the rows that they turn out to belong to.
Status MethodRun::complete_moves() {
  const RowOrigins::Ending ending = origins_->finish(batch_.cluster_level == kHarnessLevel);
  add_note(ending.warning);
  for (const RowOrigins::Correction& move : ending.corrections) {
    std::string row;
    RCS_TRY(append_row(*move.table, {move.key, tables_.get(move.key).value_or("")}, Layout::by_name,
                       &row));
    const RowWrite write{.stored_key = move.key, .row = row, .continues = move.continues};
    RCS_TRY(buffers_.writer.put(*move.table, write, batch_.limits, &tables_).status());
  }
  return check_size();
}

// --- scans --------------------------------------------------------------------------------------

void MethodRun::warn_of_swapped_bounds(const std::string& scanned) {
  if (batch_.cluster_level != kHarnessLevel) return;
  add_note("a reversed scan of " + scanned +
           " is empty, because its start is above its stop. Give the lower bound first, as in a "
           "forward scan");
}

// The part of the range that follows the key `after` in its direction.
Result<KeyRange> MethodRun::rest_of(const Table& table, const raftcs_range_t* range,
                                    const void* after, size_t after_len) {
  if (range != nullptr && range->struct_size < sizeof *range)
    return {RAFTCS_ERR_INVALID_ARGUMENT, "set struct_size in the range of a scan"};
  const raftcs_range_t wanted = range != nullptr ? *range : raftcs_range_t{};
  RCS_ASSIGN(keys, key_range_of(table, wanted));
  if (keys.has_swapped_bounds && wanted.reverse != 0)
    warn_of_swapped_bounds("table '" + table.name + "'");
  if (after == nullptr) return keys;
  RCS_ASSIGN(last, encode_key(table, view_of(after, after_len), KeyUse::whole));
  if (wanted.reverse != 0)
    keys.high = std::min(keys.high, last);
  else
    keys.low = std::max(keys.low, last + '\0');
  return keys;
}

Status MethodRun::scan(uint32_t index, const raftcs_range_t* range, const void* after,
                       size_t after_len, raftcs_packed_t* out_key, raftcs_packed_t* out_row) {
  RCS_ASSIGN(table, table_at(index));
  RCS_ASSIGN(keys, rest_of(*table, range, after, after_len));
  const bool is_reversed = range != nullptr && range->reverse != 0;
  auto row = is_reversed ? tables_.last(keys.low, keys.high) : tables_.first(keys.low, keys.high);
  while (row && is_skipped(*table, *row, out_row != nullptr))
    row = is_reversed ? tables_.last(keys.low, row->key)
                      : tables_.first(std::string(row->key) + '\0', keys.high);
  if (!row) return no_row();
  buffers_.key.clear();
  RCS_TRY(append_row_key(*table, row->key, &buffers_.key));
  if (out_key != nullptr) *out_key = packed_of(buffers_.key);
  if (out_row == nullptr) return Status::ok();
  raftcs_row_t given{};
  RCS_TRY(give_row(*table, *row, Layout::by_name, &given));
  *out_row = given.value;
  return Status::ok();
}

Status MethodRun::fetch(uint32_t index, const raftcs_range_t* range, const void* after,
                        size_t after_len, raftcs_row_batch_t* batch) {
  const bool is_index = index_at(index) != nullptr;
  if (batch == nullptr || batch->struct_size < offsetof(raftcs_row_batch_t, scan) ||
      batch->rows_max == 0 || !are_fetch_flags(batch->flags, is_index))
    return {RAFTCS_ERR_INVALID_ARGUMENT, "set struct_size, flags and rows_max in a batch of rows"};
  batch->count = 0;
  batch->first_origin = 0;
  if (is_index)
    return fetch_indexed(index, range,
                         after == nullptr ? std::nullopt : std::optional(view_of(after, after_len)),
                         batch);
  if ((batch->flags & RAFTCS_FETCH_ONE) != 0) {
    batch->has_ended = 1;
    raftcs_row_t row{};
    RCS_TRY(get_row(index, after, after_len, &row));
    give_values(&buffers_, batch);
    batch->count = 1;
    batch->first_origin = row.origin;
    batch->last_key = {};
    return Status::ok();
  }
  RCS_ASSIGN(table, table_at(index));
  RCS_ASSIGN(keys, rest_of(*table, range, after, after_len));
  FetchedBatch rows(*table, origins_of(*table), &buffers_, batch);
  const bool is_reversed = range != nullptr && range->reverse != 0;
  const bool has_ended = tables_.scan(keys.low, keys.high, is_reversed,
                                      [&rows](const store::Row& row) { return rows.take(row); });
  return rows.finish(has_ended, rows.last_key());
}

}  // namespace raftcs::tables
