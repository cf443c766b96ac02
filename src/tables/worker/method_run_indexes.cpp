// method_run_indexes.cpp: how a method reads rows through an index.
#include "tables/types/index_fields.hpp"
#include "tables/worker/fetched_values.hpp"
#include "tables/worker/method_run.hpp"

namespace raftcs::tables {

const TableIndex* MethodRun::index_at(uint32_t number) const {
  const size_t tables = definition_.tables.size();
  if (number < tables || number - tables >= definition_.indexes.size()) return nullptr;
  return &definition_.indexes[number - tables];
}

// Methods ignore BUSY, which a push may return.
Status MethodRun::note_index_wait(Status status) {
  if (status.code() != RAFTCS_ERR_BUSY) return status;
  if (failure_.empty()) awaits_index_ = true;
  return {RAFTCS_ERR_BAD_STATE, status.text()};
}

Status MethodRun::fetch_indexed(uint32_t number, const raftcs_range_t* range,
                                std::optional<std::string_view> after, raftcs_row_batch_t* batch) {
  if (batch->struct_size < sizeof *batch ||
      (range != nullptr && range->struct_size < sizeof *range))
    return {RAFTCS_ERR_INVALID_ARGUMENT, "set struct_size in the range and the batch of an index"};
  // A failed write may have reached only some of the indexes, and the method may have caught it.
  if (!failure_.empty()) return {RAFTCS_ERR_BAD_STATE, "the call has failed"};
  const TableIndex& index = *index_at(number);
  RCS_ASSIGN(table, table_at(index.table));
  const StoredIndex* stored = buffers_.writer.indexes.catalog().find(index);
  RCS_TRY(note_index_wait(check_index_ready(stored, index.name)));
  if ((batch->flags & RAFTCS_FETCH_ONE) != 0) {
    RCS_ASSIGN(entries, unique_range_of(*table, index, stored->prefix, after.value_or("")));
    IndexScan lookup(number, std::move(entries), false);
    return fill_batch(*table, &lookup, batch);
  }
  if (!after) {
    const raftcs_range_t wanted = range != nullptr ? *range : raftcs_range_t{};
    RCS_ASSIGN(entries, index_range_of(*table, index, stored->prefix, wanted));
    if (entries.has_swapped_bounds && wanted.reverse != 0)
      warn_of_swapped_bounds("index '" + index.name + "'");
    scans_.emplace_back(number, std::move(entries), wanted.reverse != 0);
    batch->scan = scans_.size();
    return fill_batch(*table, &scans_.back(), batch);
  }
  RCS_ASSIGN(last, encode_key(*table, *after, KeyUse::whole));
  IndexScan* scan = batch->scan - 1 < scans_.size() ? &scans_[batch->scan - 1] : nullptr;
  if (scan == nullptr || scan->index() != number ||
      !scan->continue_after(std::string_view(last).substr(store::kSpaceBytes),
                            method_.kind != Method::Kind::query))
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "continue a scan of an index with its number, after a key of its last batch"};
  return fill_batch(*table, scan, batch);
}

Status MethodRun::fill_batch(const Table& table, IndexScan* scan, raftcs_row_batch_t* batch) {
  FetchedBatch rows(table, origins_of(table), &buffers_, batch);
  std::string& key = buffers_.stored_key;
  std::string_view last_key;
  bool is_corrupt = false;
  const auto take = [&](const store::Row& entry) {
    if (scan->has_given(row_key_in(entry))) return true;
    key = store::key_in(table.space, row_key_in(entry));
    const Overlay::Value row = tables_.get(key);
    is_corrupt = !row;
    const uint32_t before = batch->count;
    const bool wants_more = row && rows.take({key, *row});
    if (batch->count != before) {
      scan->add_to_batch(entry);
      last_key = row_key_in(entry);
    }
    return wants_more;
  };
  const KeyRange rest = scan->rest();
  const bool has_ended = tables_.scan(rest.low, rest.high, scan->is_reversed(), std::cref(take));
  if (is_corrupt)
    return {RAFTCS_ERR_CORRUPT,
            "an index of table '" + table.name + "' has an entry without a row"};
  return rows.finish(has_ended, store::key_in(table.space, last_key));
}

}  // namespace raftcs::tables
