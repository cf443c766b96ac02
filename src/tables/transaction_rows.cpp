// transaction_rows.cpp: the functions of raftcs_txn_t that read and write rows.
#include <algorithm>

#include "tables/chunk.hpp"
#include "tables/keys.hpp"
#include "tables/pickle.hpp"
#include "tables/transaction.hpp"
#include "tables/value_method.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kFetchBytesMax = 64 << 10;  // a batch ends with the row that exceeds this

Status no_row() { return {RAFTCS_ERR_NOT_FOUND, {}}; }

raftcs_packed_t packed_of(const std::string& value) { return {value.data(), value.size()}; }

bool are_fetch_flags(uint32_t flags) {
  const uint32_t parts = flags & ~uint32_t{RAFTCS_FETCH_PICKLE};
  return parts == RAFTCS_FETCH_KEYS || parts == RAFTCS_FETCH_ROWS ||
         parts == (RAFTCS_FETCH_KEYS | RAFTCS_FETCH_ROWS) ||
         parts == (RAFTCS_FETCH_ONE | RAFTCS_FETCH_ROWS);
}

// Gives out `buffers->row` in the form that the batch asks for. Overwrites `buffers->key`.
void give_values(Transaction::Buffers* buffers, raftcs_row_batch_t* batch) {
  if ((batch->flags & RAFTCS_FETCH_PICKLE) != 0) {
    buffers->key.clear();
    append_pickle(buffers->row, &buffers->key);
    buffers->row.swap(buffers->key);
  }
  batch->values = packed_of(buffers->row);
}

// Appends the keys and rows of a batch to a string.
class FetchedValues {
 public:
  FetchedValues(const Table& table, uint32_t flags, std::string* out)
      : table_(table),
        has_keys_((flags & RAFTCS_FETCH_KEYS) != 0),
        has_rows_((flags & RAFTCS_FETCH_ROWS) != 0),
        is_plain_(has_rows_ && table.row.is_flat && !table.has_unknown_choices &&
                  table.row.fields.size() < 16 &&
                  (!has_keys_ || table.key.kind == Type::Kind::integer)),
        whole_row_tag_(static_cast<char>(0x90 + table.row.fields.size())),
        out_(*out) {}

  // False: this code cannot read the row, and nothing of it was added.
  [[gnu::flatten]] bool add(const store::Row& row) {
    constexpr size_t kIntegerBytesMax = 9;
    if (!is_plain_ || row.value.front() != whole_row_tag_ ||
        !copied_.has_room(kIntegerBytesMax + row.value.size()))
      return convert(row);
    if (has_keys_) pack_key_integer(row.key.substr(store::kSpaceBytes), &copied_);
    copied_.write(row.value);
    return true;
  }
  size_t size() const { return out_.size() + copied_.size(); }
  void flush() {
    if (copied_.size() != 0) out_ += copied_.take();
  }
  const Status& unreadable() const { return unreadable_; }

 private:
  [[gnu::noinline]] bool convert(const store::Row& row) {
    flush();
    const size_t before = out_.size();
    Status status = append(row);
    if (status.is_ok()) return true;
    unreadable_ = std::move(status);
    out_.resize(before);
    return false;
  }
  Status append(const store::Row& row) {
    if (has_keys_) {
      RCS_TRY(append_row_key(table_, row.key, &out_));
    } else if (std::string unused; table_.has_unknown_choices) {
      RCS_TRY(append_row_key(table_, row.key, &unused));
    }
    return has_rows_ ? append_row(table_, row, Layout::by_position, &out_) : Status::ok();
  }

  const Table& table_;
  const bool has_keys_, has_rows_;
  const bool is_plain_;  // a row that has all its fields is only copied
  const char whole_row_tag_;
  std::string& out_;
  Status unreadable_;
  Chunk copied_;
};

}  // namespace

Result<const Table*> Transaction::table_at(uint32_t index) const {
  if (deadline_.has_passed()) return {RAFTCS_ERR_TIMED_OUT, "its deadline has passed"};
  if (values_ && values_->excludes(caller_, index))
    return {RAFTCS_ERR_BAD_STATE, "it uses table '" + definition_.tables[index].name +
                                      "' through both raftcs_table and the functions of "
                                      "raftcs_txn_t; use one of them"};
  if (index < definition_.tables.size()) return &definition_.tables[index];
  return {RAFTCS_ERR_INVALID_ARGUMENT, "there is no table number " + std::to_string(index)};
}

// Sets `buffers_.stored_key`.
Result<const Table*> Transaction::locate(uint32_t index, const void* key, size_t key_len) {
  Result<const Table*> table = table_at(index);
  if (!table) return table;
  RCS_TRY(encode_key(**table, view_of(key, key_len), KeyUse::whole, &buffers_.stored_key));
  return table;
}

RowOrigins* Transaction::origins_of(const Table& table) {
  if (!table.row.has_unknown || method_.kind == Method::Kind::query) return nullptr;
  if (origins_ == nullptr) origins_ = std::make_unique<RowOrigins>(tables_);
  return origins_.get();
}

// --- single rows --------------------------------------------------------------------------------

Status Transaction::give_row(const Table& table, const store::Row& row, Layout layout,
                             raftcs_row_t* out_row) {
  buffers_.row.clear();
  RCS_TRY(append_row(table, row, layout, &buffers_.row));
  RowOrigins* origins = origins_of(table);
  *out_row = {.value = packed_of(buffers_.row),
              .origin = origins == nullptr ? 0 : origins->given_out(table, row)};
  return Status::ok();
}

Status Transaction::find(uint32_t index, const void* key, size_t key_len, Layout layout,
                         raftcs_row_t* out_row) {
  RCS_ASSIGN(table, locate(index, key, key_len));
  const Overlay::Value stored = tables_.get(buffers_.stored_key);
  if (!stored) return no_row();
  if (out_row == nullptr) return Status::ok();
  return give_row(*table, {buffers_.stored_key, *stored}, layout, out_row);
}

// Methods that are written by hand fetch several rows before they read them. Bindings of release
// 0.5 fetch any number, so the oldest rows go.
raftcs_packed_t Transaction::keep_lent_row() {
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

Status Transaction::get(uint32_t index, const void* key, size_t key_len, raftcs_packed_t* out_row) {
  raftcs_row_t row{};
  RCS_TRY(find(index, key, key_len, Layout::by_name, out_row == nullptr ? nullptr : &row));
  if (out_row != nullptr) *out_row = keep_lent_row();
  return Status::ok();
}

Status Transaction::get_row(uint32_t index, const void* key, size_t key_len,
                            raftcs_row_t* out_row) {
  return find(index, key, key_len, Layout::by_position, out_row);
}

Status Transaction::put(uint32_t index, const void* key, size_t key_len, const void* row,
                        size_t row_len) {
  return put_row(index, key, key_len, row, row_len, kOriginUnsupported);
}

Status Transaction::put_row(uint32_t index, const void* key, size_t key_len, const void* row,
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
    return done.status();
  return check_size();
}

Status Transaction::erase(uint32_t index, const void* key, size_t key_len) {
  RCS_TRY(check_writable());
  RCS_ASSIGN(table, locate(index, key, key_len));
  const Overlay::Value row = tables_.get(buffers_.stored_key);
  if (!row) return no_row();
  if (RowOrigins* origins = origins_of(*table)) origins->erased(buffers_.stored_key);
  tables_.replace(buffers_.stored_key, row, std::nullopt);
  add_to_count(&tables_, table->space, -1);
  return check_size();
}

Status Transaction::count(uint32_t index, uint64_t* out_count) {
  RCS_ASSIGN(table, table_at(index));
  if (out_count != nullptr) *out_count = count_rows(tables_, table->space);
  return Status::ok();
}

// Moves the fields that the code lacks to the rows that they turn out to belong to.
Status Transaction::complete_moves() {
  RCS_ASSIGN(ending, origins_->finish());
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

// The part of the range that follows the key `after` in its direction.
Result<KeyRange> Transaction::rest_of(const Table& table, const raftcs_range_t* range,
                                      const void* after, size_t after_len) {
  if (range != nullptr && range->struct_size < sizeof *range)
    return {RAFTCS_ERR_INVALID_ARGUMENT, "set struct_size in the range of a scan"};
  const raftcs_range_t wanted = range != nullptr ? *range : raftcs_range_t{};
  RCS_ASSIGN(keys, key_range_of(table, wanted));
  if (keys.has_swapped_bounds && wanted.reverse != 0)
    add_note("a reversed scan of table '" + table.name +
             "' is empty, because its start is above its stop. Give the lower bound first, as in a "
             "forward scan");
  if (after == nullptr) return keys;
  RCS_ASSIGN(last, encode_key(table, view_of(after, after_len), KeyUse::whole));
  if (wanted.reverse != 0)
    keys.high = std::min(keys.high, last);
  else
    keys.low = std::max(keys.low, last + '\0');
  return keys;
}

Status Transaction::scan(uint32_t index, const raftcs_range_t* range, const void* after,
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

// A row that this code cannot read ends the batch, so it fails only a method that gets that far.
Status Transaction::fetch(uint32_t index, const raftcs_range_t* range, const void* after,
                          size_t after_len, raftcs_row_batch_t* batch) {
  if (batch == nullptr || batch->struct_size < sizeof *batch || batch->rows_max == 0 ||
      !are_fetch_flags(batch->flags))
    return {RAFTCS_ERR_INVALID_ARGUMENT, "set struct_size, flags and rows_max in a batch of rows"};
  batch->count = 0;
  batch->first_origin = 0;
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
  const bool has_rows = (batch->flags & RAFTCS_FETCH_ROWS) != 0;
  RowOrigins* const origins = has_rows ? origins_of(*table) : nullptr;
  // A row that has an origin counts as read, so it must not be fetched ahead.
  const uint32_t rows_max = origins != nullptr ? 1 : batch->rows_max;
  buffers_.row.clear();
  FetchedValues values(*table, batch->flags, &buffers_.row);
  std::string_view last_key;
  const auto take = [&, &of = *table](const store::Row& row) {
    if (of.skips_unreadable && is_skipped(of, row, has_rows)) return true;
    if (!values.add(row)) return false;
    if (origins != nullptr) batch->first_origin = origins->given_out(of, row);
    last_key = row.key;
    return ++batch->count < rows_max && values.size() < kFetchBytesMax;
  };
  const bool is_reversed = range != nullptr && range->reverse != 0;
  batch->has_ended = tables_.scan(keys.low, keys.high, is_reversed, std::cref(take)) ? 1 : 0;
  values.flush();
  give_values(&buffers_, batch);
  if (batch->count == 0) return values.unreadable().is_ok() ? no_row() : values.unreadable();
  buffers_.key.clear();
  RCS_TRY(append_row_key(*table, last_key, &buffers_.key));
  batch->last_key = packed_of(buffers_.key);
  return Status::ok();
}

}  // namespace raftcs::tables
