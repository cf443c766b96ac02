// value_table.cpp: the handles of a table's rows, partial keys and scans, and when rows are stored.
#include "tables/c_values/value_table.hpp"

#include <algorithm>
#include <utility>

#include "tables/c_values/value_access.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables::values {
namespace {

constexpr uint32_t kFirstBatchRows = 2, kBatchRowsMax = 1024;
constexpr uint64_t kNoOrigin = RAFTCS_ORIGIN_UNKNOWN;

// The transaction has recorded the reason, which takes precedence over any later one.
Status status_from_txn(raftcs_status_t code) { return {code, {}}; }

raftcs_packed_t packed_or_null(const std::string& packed) {
  return {packed.empty() ? nullptr : packed.data(), packed.size()};
}

std::string_view view_of(raftcs_packed_t packed) {
  return {static_cast<const char*>(packed.data), packed.len};
}

}  // namespace

// --- handles ------------------------------------------------------------------------------------

// The root of a handle that stands for a table, a partial key or a row.
class TableValues::KeyedRoot : public Root {
 public:
  explicit KeyedRoot(TableValues& of) : Root(""), owner(of) {}

  std::string label() const override {
    if (value->key.empty()) return "table '" + owner.table_.name + "'";
    return owner.table_.name + "[" + literal_of(value->key) + "]";
  }
  Result<Value*> scan(const ScanRequest& request) override {
    return owner.start_scan(*value, request);
  }

  TableValues& owner;
  Value* value = nullptr;
  uint64_t open_handles = 0;  // lookups that have returned it, and that were not released yet
};

// The rows under a partial key. With an empty key it is the table itself, which never expires.
class TableValues::Range final : public KeyedRoot {
 public:
  using KeyedRoot::KeyedRoot;

  Result<Value*> at(std::span<const Scalar> key) override { return owner.look_up(value->key, key); }
  Result<uint64_t> count() override { return owner.count_under(*value); }
  Result<bool> erase() override {
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            label() + " is not a row; give the whole key, or erase each row in a scan"};
  }
  Status release() override {
    if (value == owner.handle_ || --open_handles != 0) return Status::ok();
    owner.ranges_.erase(value->key);
    owner.pool_.expire(value);
    return Status::ok();
  }
};

// One row, from the first ref() of its key to the last unref(), which expires its handle.
//
//   event                      `stored` becomes     `is_changed` becomes
//   ref() creates it           unread               false
//   load(), assign_stored()    absent or present
//   begin_write()                                   true
//   TableValues::store()       present              false
//   erase()                    absent               false
//
// An origin identifies the stored row whose undeclared fields a value keeps (raftcs_row_t).
class TableValues::Row final : public KeyedRoot {
 public:
  enum class Stored : uint8_t { unread, absent, present };  // in the transaction's table
  using KeyedRoot::KeyedRoot;

  const Type* key_type() const override { return &owner.table_.key; }

  Status assign_stored(std::string_view packed, uint64_t row_origin) {
    stored = Stored::present;
    set_origins(row_origin);
    return replace(value, packed);
  }

  // A row that this command has inserted gets an origin only when it is read back.
  Result<uint64_t> origin() override {
    if (origin_to_store_ != kNoOrigin || !owner.table_.row.has_unknown || owner.is_query_)
      return origin_to_store_;
    std::string packed;
    Out out(&packed);
    if (!encode(value, {}, &out).is_ok()) return origin_to_store_;  // it is still incomplete
    if (is_changed) RCS_TRY(owner.store(this));
    raftcs_row_t row{};
    RCS_TRY(status_from_txn(owner.txn_.get_row(&owner.txn_, owner.table_number_, value->key.data(),
                                               value->key.size(), &row)));
    set_origins(row.origin);
    return row.origin;
  }
  // A new value keeps the undeclared fields that were stored under this key.
  void replaced(uint64_t row_origin) override {
    origin_to_store_ = row_origin != kNoOrigin ? row_origin : origin_as_read_;
  }
  uint64_t origin_to_store() const { return origin_to_store_; }

  // A row is read only when its value is used. So erasing it, or bounding a scan, reads nothing.
  Status load() override {
    if (stored != Stored::unread) return Status::ok();
    raftcs_row_t row{};
    const raftcs_status_t code = owner.txn_.get_row(&owner.txn_, owner.table_number_,
                                                    value->key.data(), value->key.size(), &row);
    if (code == RAFTCS_OK) return assign_stored(view_of(row.value), row.origin);
    stored = Stored::absent;
    return code == RAFTCS_ERR_NOT_FOUND ? Status::ok() : status_from_txn(code);
  }

  Status begin_write(const Field* field) override {
    RCS_TRY(check_writable());
    if (stored == Stored::absent && !is_changed) owner.new_rows_.emplace(stored_key, this);
    if (may_change_index(field)) owner.rows_with_stale_index_.try_emplace(stored_key, this);
    is_changed = true;
    return Status::ok();
  }

  Result<bool> erase() override {
    RCS_TRY(check_writable());
    const raftcs_status_t code =
        owner.txn_.erase(&owner.txn_, owner.table_number_, value->key.data(), value->key.size());
    if (code != RAFTCS_OK && code != RAFTCS_ERR_NOT_FOUND) return status_from_txn(code);
    const bool was_new = owner.new_rows_.erase(stored_key) != 0;
    owner.rows_with_stale_index_.erase(stored_key);
    ++owner.write_count_;
    stored = Stored::absent;
    is_changed = false;
    set_origins(kNoOrigin);
    RCS_TRY(unset(value));
    return code == RAFTCS_OK || was_new;
  }

  Status release() override {
    if (open_handles == 0) return Status::ok();  // only scans refer to it
    --open_handles;
    return owner.unref(this);
  }

  std::string_view stored_key;  // the key in `shared_rows_`; empty if the handle is not shared
  Stored stored = Stored::unread;
  bool is_changed = false;
  uint64_t references = 0;  // its open handles, and the scans whose current row it is

 private:
  bool may_change_index(const Field* field) const {
    return owner.indexed_slots_ && (field == nullptr || value->presence != Value::Presence::set ||
                                    owner.indexed_slots_->contains(field->slot));
  }

  Status check_writable() const {
    if (!owner.is_query_) return Status::ok();
    return {RAFTCS_ERR_BAD_STATE, "a query cannot change " + label() +
                                      "; make it a command, or change a raftcs_copy of the row"};
  }

  void set_origins(uint64_t row_origin) { origin_to_store_ = origin_as_read_ = row_origin; }

  uint64_t origin_as_read_ = kNoOrigin;   // of the row that is stored under this key
  uint64_t origin_to_store_ = kNoOrigin;  // differs once another row is assigned to this one
};

// --- scans --------------------------------------------------------------------------------------

raftcs_range_t ScanBounds::range() const {
  return {.struct_size = sizeof(raftcs_range_t),
          .reverse = is_reversed ? 1u : 0u,
          .start = packed_or_null(start),
          .stop = packed_or_null(stop),
          .prefix = packed_or_null(prefix)};
}

// A scan. It fetches rows in growing batches, and holds one reference to its current row. Any write
// to the table discards the batch, and the scan then fetches again after `last_key_`.
class TableValues::RowCursor final : public Cursor {
 public:
  RowCursor(TableValues& owner, Value* handle, ScanBounds bounds, StringLifetime strings)
      : owner_(owner), handle_(handle), bounds_(std::move(bounds)), strings_(strings) {}

  std::string label() const override { return "the scan of table '" + owner_.table_.name + "'"; }
  Value* current() const override { return row_ != nullptr ? row_->value : nullptr; }

  Result<bool> next() override {
    if (stage_ == Stage::ended) return false;
    if (row_ != nullptr) RCS_TRY(owner_.unref(std::exchange(row_, nullptr)));
    if (!owner_.new_rows_.empty()) RCS_TRY(owner_.store_new_rows());
    if (bounds_.source != owner_.table_number_) RCS_TRY(owner_.store_rows_with_stale_index());
    if (write_count_of_batch_ != owner_.write_count_) discard_batch();
    if (unread_.empty() && stage_ == Stage::fetching) RCS_TRY(fetch());
    if (unread_.empty()) {
      stage_ = Stage::ended;
      batch_ = std::string();
      batch_.shrink_to_fit();
      return false;
    }
    In in(unread_);
    last_key_ = in.value();
    const std::string_view packed = in.value();
    unread_ = in.rest();
    const uint64_t origin = next_origin_ == kNoOrigin ? kNoOrigin : next_origin_++;
    // Rows cannot change in a query, so its scans need not share them.
    std::string stored_key;
    if (!owner_.is_query_)
      RCS_TRY(encode_key(owner_.table_, last_key_, KeyUse::whole, &stored_key));
    row_ = owner_.ref(last_key_, std::move(stored_key));
    if (strings_ == StringLifetime::call) Pool::keep_strings(row_->value);
    if (row_->stored == Row::Stored::unread) RCS_TRY(row_->assign_stored(packed, origin));
    return true;
  }

  Status release() override {
    if (row_ != nullptr) RCS_TRY(owner_.unref(std::exchange(row_, nullptr)));
    owner_.pool_.expire(handle_);
    return Status::ok();
  }

 private:
  enum class Stage : uint8_t { fetching, last_batch, ended };

  // Batches start small again, so a scan that writes at each step stays linear.
  void discard_batch() {
    unread_ = {};
    stage_ = Stage::fetching;
    rows_max_ = kFirstBatchRows;
    write_count_of_batch_ = owner_.write_count_;
  }

  Status fetch() {
    const raftcs_range_t range = bounds_.range();
    const raftcs_packed_t after = packed_or_null(last_key_);
    raftcs_row_batch_t batch{};
    batch.struct_size = sizeof batch;
    batch.flags = RAFTCS_FETCH_KEYS | RAFTCS_FETCH_ROWS;
    batch.rows_max = std::exchange(rows_max_, std::min(2 * rows_max_, kBatchRowsMax));
    batch.scan = index_scan_;
    const raftcs_status_t code =
        owner_.txn_.fetch(&owner_.txn_, bounds_.source, &range, after.data, after.len, &batch);
    if (code != RAFTCS_OK)
      return code == RAFTCS_ERR_NOT_FOUND ? Status::ok() : status_from_txn(code);
    batch_ = view_of(batch.values);
    unread_ = batch_;
    index_scan_ = batch.scan;
    next_origin_ = batch.first_origin;
    if (batch.has_ended != 0) stage_ = Stage::last_batch;
    return Status::ok();
  }

  TableValues& owner_;
  Value* const handle_;
  const ScanBounds bounds_;
  const StringLifetime strings_;
  Stage stage_ = Stage::fetching;
  Row* row_ = nullptr;
  std::string last_key_;
  std::string batch_;
  std::string_view unread_;           // the rest of `batch_`
  uint64_t next_origin_ = kNoOrigin;  // a batch's rows have consecutive origins
  uint64_t index_scan_ = 0;           // as the last fetch has returned it
  uint64_t write_count_of_batch_ = 0;
  uint32_t rows_max_ = kFirstBatchRows;
};

Result<std::string> TableValues::bound_of(const Value* handle) const {
  if (handle == nullptr) return std::string();
  const auto* root = dynamic_cast<const KeyedRoot*>(handle->root.get());
  if (root != nullptr && &root->owner == this && !handle->key.empty()) return handle->key;
  return {RAFTCS_ERR_INVALID_ARGUMENT, "a bound of a scan is a row or a partial key of table '" +
                                           table_.name + "', not " + label_of(*handle)};
}

Result<Value*> TableValues::start_scan(const Value& prefix, const ScanRequest& request) {
  const bool has_text_keys =
      table_.key.format == Type::Format::none &&
      (table_.key.kind == Type::Kind::text || table_.key.kind == Type::Kind::bytes);
  if (request.is_by_prefix && (!has_text_keys || prefix.key.empty()))
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "RAFTCS_SCAN_PREFIX needs a row whose key is a str or bytes, not " + label_of(prefix)};
  RCS_ASSIGN(start, bound_of(request.start));
  RCS_ASSIGN(stop, bound_of(request.stop));
  return make_scan({.source = table_number_,
                    .prefix = prefix.key,
                    .start = std::move(start),
                    .stop = std::move(stop),
                    .is_reversed = request.is_reversed},
                   request.strings);
}

Value* TableValues::make_scan(ScanBounds bounds, StringLifetime strings) {
  Value* handle = pool_.make(nullptr, nullptr);
  handle->cursor = std::make_unique<RowCursor>(*this, handle, std::move(bounds), strings);
  return handle;
}

Result<uint64_t> TableValues::count_under(const Value& prefix) {
  uint64_t count = 0;
  if (prefix.key.empty()) {
    RCS_TRY(status_from_txn(txn_.count(&txn_, table_number_, &count)));
    return count + new_rows_.size();
  }
  RCS_ASSIGN(stored_prefix, encode_key(table_, prefix.key, KeyUse::prefix));
  for (auto row = new_rows_.lower_bound(stored_prefix);
       row != new_rows_.end() && row->first.starts_with(stored_prefix); ++row)
    ++count;
  RCS_ASSIGN(stored, count_stored({.source = table_number_, .prefix = prefix.key}));
  return count + stored;
}

Result<uint64_t> TableValues::count_stored(const ScanBounds& bounds) {
  if (bounds.source != table_number_) RCS_TRY(store_rows_with_stale_index());
  uint64_t count = 0;
  const raftcs_range_t range = bounds.range();
  raftcs_row_batch_t batch{};
  batch.struct_size = sizeof batch;
  batch.flags = RAFTCS_FETCH_KEYS;
  batch.rows_max = kBatchRowsMax;
  for (std::string last_key; batch.has_ended == 0; last_key = view_of(batch.last_key)) {
    const raftcs_packed_t after = packed_or_null(last_key);
    const raftcs_status_t code =
        txn_.fetch(&txn_, bounds.source, &range, after.data, after.len, &batch);
    if (code == RAFTCS_ERR_NOT_FOUND) break;
    RCS_TRY(status_from_txn(code));
    count += batch.count;
  }
  return count;
}

// --- rows ---------------------------------------------------------------------------------------

TableValues::TableValues(Pool& pool, raftcs_txn_t& txn, const Table& table, uint32_t number,
                         bool is_query)
    : pool_(pool), txn_(txn), table_(table), table_number_(number), is_query_(is_query) {
  handle_ = open_range({});
}

Value* TableValues::open_range(std::string_view prefix) {
  auto place = ranges_.find(prefix);
  if (place == ranges_.end()) {
    auto owned = std::make_unique<Range>(*this);
    Range* range = owned.get();
    range->value = pool_.make_root(nullptr, std::move(owned));
    range->value->key = prefix;
    place = ranges_.emplace(range->value->key, range).first;
  }
  ++place->second->open_handles;
  return place->second->value;
}

// `prefix` is empty, or the array of the leading elements of a tuple.
Result<Value*> TableValues::look_up(std::string_view prefix, std::span<const Scalar> key) {
  const bool is_tuple = table_.key.kind == Type::Kind::tuple;
  const size_t whole_count = is_tuple ? table_.key.parts.size() : 1;
  In before(prefix);
  size_t count = prefix.empty() ? 0 : before.array();
  if (count + key.size() > whole_count)
    return {RAFTCS_ERR_INVALID_ARGUMENT, "a key of table '" + table_.name + "' is " +
                                             text_of(table_.key) + ", and has too many elements"};
  std::string packed;
  Out out(&packed);
  if (is_tuple) out.array(count + key.size()).raw(before.rest());
  for (const Scalar& element : key) {
    const auto label = [&] {
      return (is_tuple ? "element " + std::to_string(count) + " of " : std::string()) +
             "the key of table '" + table_.name + "'";
    };
    RCS_ASSIGN(canonical,
               check_scalar(is_tuple ? table_.key.parts[count] : table_.key, element, label));
    out.raw(canonical);
    ++count;
  }
  if (count < whole_count) return open_range(packed);
  RCS_ASSIGN(stored_key, encode_key(table_, packed, KeyUse::whole));
  Row* row = ref(packed, std::move(stored_key));
  ++row->open_handles;
  return row->value;
}

TableValues::Row* TableValues::ref(std::string_view key, std::string stored_key) {
  const auto place = stored_key.empty() ? shared_rows_.end() : shared_rows_.lower_bound(stored_key);
  if (place != shared_rows_.end() && place->first == stored_key) {
    ++place->second->references;
    return place->second;
  }
  auto owned = std::make_unique<Row>(*this);
  Row* row = owned.get();
  row->value = pool_.make_root(&table_.row, std::move(owned));
  row->value->key = key;
  row->references = 1;
  if (!stored_key.empty())
    row->stored_key = shared_rows_.emplace_hint(place, std::move(stored_key), row)->first;
  return row;
}

Status TableValues::unref(Row* row) {
  if (--row->references != 0) return Status::ok();
  if (row->is_changed) RCS_TRY(store(row));
  if (!row->stored_key.empty()) shared_rows_.erase(shared_rows_.find(row->stored_key));
  pool_.expire(row->value);
  return Status::ok();
}

Status TableValues::store(Row* row) {
  std::string packed;
  Out out(&packed);
  RCS_TRY(encode(row->value, {}, &out));
  const std::string& key = row->value->key;
  RCS_TRY(status_from_txn(txn_.put_row(&txn_, table_number_, key.data(), key.size(), packed.data(),
                                       packed.size(), row->origin_to_store())));
  new_rows_.erase(row->stored_key);
  if (!rows_with_stale_index_.empty()) rows_with_stale_index_.erase(row->stored_key);
  row->stored = Row::Stored::present;
  row->is_changed = false;
  ++write_count_;
  return Status::ok();
}

Status TableValues::store_new_rows() {
  while (!new_rows_.empty())
    if (const Status stored = store(new_rows_.begin()->second); !stored.is_ok())
      return stored.with_context("a new row must be complete before a scan of its table steps");
  return Status::ok();
}

Status TableValues::store_changes() {
  for (const auto& [key, row] : shared_rows_)
    if (row->is_changed) RCS_TRY(store(row));
  return Status::ok();
}

// --- rows through indexes -----------------------------------------------------------------------

void TableValues::open_index(const TableIndex& index) {
  if (!indexed_slots_) indexed_slots_.emplace();
  for (const IndexColumn& column : index.layout.columns)
    if (!column.steps.empty()) indexed_slots_->insert(column.steps.front().slot);
  for (const auto& [key, row] : shared_rows_)
    if (row->is_changed) rows_with_stale_index_.try_emplace(key, row);
}

Status TableValues::store_rows_with_stale_index() {
  while (!rows_with_stale_index_.empty())
    if (const Status stored = store(rows_with_stale_index_.begin()->second); !stored.is_ok())
      return stored.with_context("a row must be complete before an index of its table is read");
  return Status::ok();
}

// It fetches only the key, because the call may hold the row already.
Result<Value*> TableValues::find_unique(uint32_t index, std::string_view fields) {
  RCS_TRY(store_rows_with_stale_index());
  raftcs_row_batch_t batch{};
  batch.struct_size = sizeof batch;
  batch.flags = RAFTCS_FETCH_ONE | RAFTCS_FETCH_KEYS;
  batch.rows_max = 1;
  const raftcs_status_t code =
      txn_.fetch(&txn_, index, nullptr, fields.data(), fields.size(), &batch);
  if (code == RAFTCS_ERR_NOT_FOUND) return static_cast<Value*>(nullptr);
  RCS_TRY(status_from_txn(code));
  RCS_ASSIGN(stored_key, encode_key(table_, view_of(batch.values), KeyUse::whole));
  Row* row = ref(view_of(batch.values), std::move(stored_key));
  ++row->open_handles;
  return row->value;
}

}  // namespace raftcs::tables::values
