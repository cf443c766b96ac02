// fetched_values.hpp: fills a raftcs_row_batch_t, from a table or through an index.
#pragma once

#include "tables/types/chunk.hpp"
#include "tables/types/keys.hpp"
#include "tables/types/pickle.hpp"
#include "tables/worker/method_run.hpp"

namespace raftcs::tables {

constexpr size_t kFetchBytesMax = 64 << 10;  // a batch ends with the row that exceeds this

inline Status no_row() { return {RAFTCS_ERR_NOT_FOUND, {}}; }

inline raftcs_packed_t packed_of(const std::string& value) { return {value.data(), value.size()}; }

// Gives out `buffers->row` in the form that the batch asks for. Overwrites `buffers->key`.
inline void give_values(MethodRun::Buffers* buffers, raftcs_row_batch_t* batch) {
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

// A row that this code cannot read ends the batch, so it fails only a method that gets that far.
class FetchedBatch {
 public:
  // A row that has an origin counts as read, so it must not be fetched ahead.
  FetchedBatch(const Table& table, RowOrigins* origins, MethodRun::Buffers* buffers,
               raftcs_row_batch_t* batch)
      : table_(table),
        has_rows_((batch->flags & RAFTCS_FETCH_ROWS) != 0),
        is_lookup_((batch->flags & RAFTCS_FETCH_ONE) != 0),
        skips_unreadable_(table.skips_unreadable && !is_lookup_),
        origins_(has_rows_ ? origins : nullptr),
        rows_max_(origins_ != nullptr || is_lookup_ ? 1 : batch->rows_max),
        buffers_(*buffers),
        batch_(*batch),
        values_(table, batch->flags, &buffers->row) {
    buffers->row.clear();
  }

  // Returns whether the batch wants a further row.
  bool take(const store::Row& row) {
    if (skips_unreadable_ && is_skipped(table_, row, has_rows_)) return true;
    if (!values_.add(row)) return false;
    if (origins_ != nullptr) batch_.first_origin = origins_->given_out(table_, row);
    last_key_ = row.key;
    return ++batch_.count < rows_max_ && values_.size() < kFetchBytesMax;
  }
  std::string_view last_key() const { return last_key_; }  // valid as long as that row's key

  Status finish(bool has_ended, std::string_view last_stored_key) {
    batch_.has_ended = has_ended || is_lookup_ ? 1 : 0;
    values_.flush();
    give_values(&buffers_, &batch_);
    if (batch_.count == 0) return values_.unreadable().is_ok() ? no_row() : values_.unreadable();
    buffers_.key.clear();
    RCS_TRY(append_row_key(table_, last_stored_key, &buffers_.key));
    batch_.last_key = packed_of(buffers_.key);
    return Status::ok();
  }

 private:
  const Table& table_;
  const bool has_rows_, is_lookup_, skips_unreadable_;
  RowOrigins* const origins_;
  const uint32_t rows_max_;
  MethodRun::Buffers& buffers_;
  raftcs_row_batch_t& batch_;
  std::string_view last_key_;
  FetchedValues values_;
};

}  // namespace raftcs::tables
