// table_access.hpp: the part of a table that does not depend on its types.
//
// Used by raftcs_table_service.hpp. Keys and rows are encoded here. These classes are not
// templates, so a plugin compiles them once however many tables it has.
#ifndef RAFTCS_TABLE_ACCESS_HPP
#define RAFTCS_TABLE_ACCESS_HPP

#include <pthread.h>

#include <atomic>
#include <memory>

#include "../raftcs_service_classes.hpp"
#include "key_map.hpp"
#include "table_codec.hpp"
#include "table_origins.hpp"

namespace raftcs::detail::typed {

class RawTable;

inline std::string_view view_of(raftcs_packed_t value) {
  return {static_cast<const char*>(value.data), value.len};
}

// Where an object that a method can see was read.
struct Source {
  RawTable* table = nullptr;
  std::string key;
  const void* object = nullptr;
  uint64_t origin = 0;
};

// A row to which at() or [] has returned a reference. It lives as long as the call.
struct HeldRow : Source {
  [[gnu::noinline]] HeldRow() = default;
  // With `= default`, g++ 12 reports it as undefined in a plugin that holds no row.
  [[gnu::noinline]] virtual ~HeldRow() {}
  virtual std::string_view encode(RowWriter& writer) const = 0;
  // Empty if a value is out of range, which the method may still correct.
  [[gnu::cold]] std::string_view encode_if_valid(RowWriter& writer) const {
    try {
      return encode(writer);
    } catch (const std::out_of_range&) {
      return {};
    }
  }
  void set_stored(std::string_view bytes) {
    assign(stored, bytes);
    is_stored_new = true;
  }

  std::string stored;            // its encoding when it was last read or written
  bool is_pending = false;       // [] has made it, and the library does not have it yet
  bool has_placeholder = false;  // the library has only its initial value, for a scan
  bool is_stored_new = false;    // the table's RowObserver has not read `stored` yet
  uint32_t observed_at = 0;      // its position there
  HeldRow* older = nullptr;
  HeldRow* next_pending = nullptr;
};

// Follows the tracked rows of a table with indexes. It is virtual so that only its users compile
// it.
class RowObserver {
 public:
  virtual void tracked(HeldRow& row) = 0;
  virtual void untracked(HeldRow& row) = 0;

 protected:
  ~RowObserver() = default;
};

// What a scan needs of an index.
class RawIndex {
 public:
  // Writes the changed rows back. A scan that continues gives its number, and its last row if that
  // is tracked.
  virtual void prepare_read(uint64_t scan, HeldRow* yielded) = 0;

  uint32_t number = 0;

 protected:
  ~RawIndex() = default;
};

// The copy of a temporary's row, to which the method may keep a reference.
struct KeptCopy {
  [[gnu::noinline]] virtual ~KeptCopy() {}

  KeptCopy* older = nullptr;
};

// What the tables of a service share during one call.
class TableCall {
 public:
  // It may outlive the call. Only `thread` may use `call`, which is null after the end.
  struct Handle {
    pthread_t thread;
    TableCall* call;
    std::atomic<size_t> users{1};

    [[gnu::noinline]] void release() {
      if (users.fetch_sub(1, std::memory_order_acq_rel) == 1) delete this;
    }
  };

  explicit TableCall(raftcs_txn_t* of) : txn(of) {}
  TableCall(const TableCall&) = delete;
  ~TableCall() {
    if (handle_ != nullptr) {
      handle_->call = nullptr;
      handle_->release();
    }
    while (kept_ != nullptr) delete std::exchange(kept_, kept_->older);
    for (size_t at = 0; latest_ != nullptr && at < kLatestCopies; ++at) delete latest_[at];
    delete[] latest_;
    while (held_ != nullptr) delete std::exchange(held_, held_->older);
  }

  void note(std::string_view text) const { txn->note(txn, text.data(), text.size()); }
  bool is_query() const { return txn->index == 0; }
  bool has_handle(const Handle* handle) const { return handle != nullptr && handle == handle_; }
  // The caller must release it.
  Handle* share_handle() {
    if (handle_ == nullptr) handle_ = new Handle{pthread_self(), this};
    handle_->users.fetch_add(1, std::memory_order_relaxed);
    return handle_;
  }
  void own(HeldRow* row) { row->older = std::exchange(held_, row); }
  // A loop over a large table must not keep every row. So beyond a limit, only the latest stay.
  [[gnu::noinline]] void own(KeptCopy* copy, size_t bytes) {
    kept_bytes_ += bytes;
    if (kept_bytes_ <= kKeptBytesMax) {
      copy->older = std::exchange(kept_, copy);
      return;
    }
    if (latest_ == nullptr) latest_ = new KeptCopy*[kLatestCopies]();
    delete std::exchange(latest_[latest_count_++ % kLatestCopies], copy);
  }

  void set_origin(Source& source, uint64_t origin) {
    if (origin != 0) remember_origin(source, origin);
  }
  void forget_origin(const void* object) {
    if (Source* const source = with_origin_.find(address_key(object))) source->origin = 0;
  }
  // Null unless the object has an origin.
  const Source* source_of(const void* object) const {
    const Source* const source = with_origin_.find(address_key(object));
    return source != nullptr && source->origin != 0 ? source : nullptr;
  }

  raftcs_txn_t* const txn;
  RowWriter keys, rows;
  bool has_origins = false;  // it has read a row with stored fields that the code lacks

 private:
  static constexpr size_t kKeptBytesMax = 16 << 20, kLatestCopies = 64;

  [[gnu::noinline]] void remember_origin(Source& source, uint64_t origin) {
    has_origins = true;
    source.origin = origin;
    Source& kept = with_origin_[address_key(source.object)];
    kept.table = source.table;
    assign(kept.key, source.key);
    kept.object = source.object;
    kept.origin = origin;
  }

  Handle* handle_ = nullptr;
  KeptCopy* kept_ = nullptr;
  KeptCopy** latest_ = nullptr;  // null, or an array of kLatestCopies
  size_t kept_bytes_ = 0, latest_count_ = 0;
  HeldRow* held_ = nullptr;
  KeyMap<Source> with_origin_;  // by the object's address; a forgotten one has the origin 0
};

// The source of a copy that the method owns. The copy may outlive the call or go to another thread,
// so the call never points to a loan. A copy of a loan has not started.
class Loan : public Source {
 public:
  Loan() = default;
  Loan(const Loan&) noexcept : Source() {}
  Loan& operator=(const Loan&) noexcept {
    end();
    return *this;
  }
  [[gnu::noinline]] ~Loan() { end(); }

  bool is_active() const {
    return handle_ != nullptr && pthread_equal(handle_->thread, pthread_self()) != 0 &&
           handle_->call != nullptr;
  }
  void start(TableCall& call) {
    if (!call.has_handle(handle_)) replace_handle(call.share_handle());
    call.set_origin(*this, origin);
  }
  void end() {
    if (origin != 0 && is_active()) handle_->call->forget_origin(object);
    replace_handle(nullptr);
  }

 private:
  void replace_handle(TableCall::Handle* next) {
    if (handle_ != nullptr) handle_->release();
    handle_ = next;
  }

  TableCall::Handle* handle_ = nullptr;
};

template <class Value>
struct Kept final : KeptCopy {
  explicit Kept(const Value& from) : value(from) {}

  const Value value;
  Loan loan;
};

// A *tracked* row is one that a command can change through a reference. It is newer than the
// library's row until the command ends.
class RawTable {
 public:
  // The row of a key: a tracked one, a stored one, or none.
  struct Found {
    HeldRow* tracked = nullptr;
    raftcs_row_t row{};
    bool exists() const { return tracked != nullptr || row.value.data != nullptr; }
  };

  [[gnu::noinline]] RawTable() = default;
  [[gnu::noinline]] ~RawTable() = default;

  // Tables with the same type of row have the same `row_type`.
  void attach(TableCall* to, uint32_t number, std::string_view table_name, const void* row_type) {
    call_ = to;
    number_ = number;
    name_ = table_name;
    row_type_ = row_type;
  }
  TableCall& call() const {
    if (call_ == nullptr) throw_detached();
    return *call_;
  }
  std::string_view name() const { return name_; }
  [[noreturn]] void throw_missing() const {
    throw std::out_of_range(joined({"table '", name_, "' has no such key"}));
  }

  // Returns the table's observer, which is the first one that was offered.
  RowObserver& observe(RowObserver& offered) {
    if (observer_ == nullptr) observer_ = &offered;
    return *observer_;
  }

  [[gnu::noinline]] Found find(std::string_view key) {
    if (HeldRow* const row = tracked(key))
      return {.tracked = row, .row = {.value = {}, .origin = row->origin}};
    return {.row = read(key)};
  }
  bool contains(std::string_view key) const {
    return tracked(key) != nullptr ||
           check_txn(txn()->get_row(txn(), number_, key.data(), key.size(), nullptr));
  }
  size_t size() const {
    uint64_t count = 0;
    check_txn(txn()->count(txn(), number_, &count));
    return count + pending_count_;
  }

  // Returns the tracked row of the key, if any, to which the caller must assign the object.
  [[gnu::noinline]] HeldRow* put(std::string_view key, std::string_view row, const void* object) {
    HeldRow* const held = tracked(key);
    if (held != nullptr) prepare_write(*held);
    const uint64_t origin = follow(key, row, object);
    write(key, row, origin);
    if (held == nullptr) return nullptr;
    held->set_stored(row);
    call_->set_origin(*held, origin);
    return held;
  }
  bool erase(std::string_view key) {
    ++version_;
    HeldRow* const held = untrack(key);
    if (held != nullptr && end_pending(*held)) return true;
    if (!moves_.empty()) moves_.erased(key);
    return remove(key);
  }

  // References to the row follow it.
  void rename(HeldRow& row, std::string_view to) {
    ensure_origin(row);
    HeldRow* const replaced = tracked(to);
    if (replaced != nullptr) prepare_write(*replaced);
    untrack(to);
    const std::string_view bytes = row.encode(call_->rows);
    put(to, bytes, row.object);
    erase(row.key);
    hold(row, to, bytes, row.origin);
    add_tracked(row);
  }

  [[gnu::noinline]] void lend(Loan& loan, std::string_view key, const void* copy, uint64_t origin) {
    loan.table = this;
    assign(loan.key, key);
    loan.object = copy;
    loan.origin = origin;
    loan.start(*call_);
  }
  // Gives the call a copy of a lent row. `bytes` estimates its size.
  [[gnu::noinline]] void keep(KeptCopy* copy, size_t bytes, Loan& loan, const void* row,
                              const Loan& from) {
    call().own(copy, bytes);
    if (from.origin != 0 && from.is_active()) lend(loan, from.key, row, from.origin);
  }
  // `is_verbatim`: the bytes that were found are the row's encoding.
  [[gnu::noinline]] void track(HeldRow& row, std::string_view key, const Found& found,
                               bool is_verbatim) {
    const std::string_view bytes = is_verbatim ? view_of(found.row.value) : row.encode(call_->rows);
    hold(row, key, bytes, found.row.origin);
    add_tracked(row);
    if (found.exists()) return;
    // Writing it later saves a write, and lets the library recognize a row that has moved here.
    row.is_pending = true;
    (last_pending_ == nullptr ? first_pending_ : last_pending_->next_pending) = &row;
    last_pending_ = &row;
    ++pending_count_;
    ++version_;
  }
  // A row that this command has inserted gets an origin only when it is read back.
  void ensure_origin(HeldRow& row) {
    if (prepare_write(row)) {
      row.set_stored(row.encode(call_->rows));
      write(row.key, row.stored);
    }
    if (row.origin == 0) call_->set_origin(row, read(row.key).origin);
  }

  // A constant table returns references to snapshots, and keeps one for each value of a row.
  [[gnu::noinline]] HeldRow* find_snapshot(std::string_view key, const Found& found) const {
    HeldRow* const* const kept = snapshots_.find(key);
    if (kept == nullptr || (*kept)->stored != bytes_of(found)) return nullptr;
    call_->set_origin(**kept, found.row.origin);
    return *kept;
  }
  void keep_snapshot(HeldRow& row, std::string_view key, const Found& found) {
    hold(row, key, bytes_of(found), found.row.origin);
    snapshots_[row.key] = &row;
  }

  // Returns the row's encoding.
  std::string_view write_if_changed(HeldRow& row) {
    const std::string_view now = row.encode(call_->rows);
    if (!prepare_write(row) && now == row.stored) return now;
    write(row.key, now);
    return now;
  }
  [[gnu::noinline]] void write_back() {
    for (const auto* entry = tracked_.first(); entry != nullptr; entry = entry->following())
      if (entry->value != nullptr) write_if_changed(*entry->value);
  }

 private:
  friend class Cursor;
  static constexpr uint64_t kUnknownOrigin = RAFTCS_ORIGIN_UNKNOWN, kNoOrigin = RAFTCS_ORIGIN_NONE;

  [[noreturn]] static void throw_detached() {
    throw std::logic_error("a table works only inside a method, and if RAFTCS_TABLES lists it");
  }
  raftcs_txn_t* txn() const { return call().txn; }
  HeldRow* tracked(std::string_view key) const {
    HeldRow* const* const row = tracked_.find(key);
    return row == nullptr ? nullptr : *row;
  }
  void add_tracked(HeldRow& row) {
    tracked_[row.key] = &row;
    if (observer_ != nullptr) observer_->tracked(row);
  }
  // Returns the row that was tracked, if any.
  HeldRow* untrack(std::string_view key) {
    HeldRow** const row = tracked_.find(key);
    if (row == nullptr || *row == nullptr) return nullptr;
    if (observer_ != nullptr) observer_->untracked(**row);
    return std::exchange(*row, nullptr);
  }
  std::string_view bytes_of(const Found& found) const {
    return found.tracked != nullptr ? found.tracked->encode(call_->rows) : view_of(found.row.value);
  }
  [[gnu::noinline]] void hold(HeldRow& row, std::string_view key, std::string_view bytes,
                              uint64_t origin) {
    row.table = this;
    assign(row.key, key);
    row.set_stored(bytes);
    call_->set_origin(row, origin);
  }
  raftcs_row_t read(std::string_view key) {
    raftcs_row_t row{};
    if (!check_txn(txn()->get_row(txn(), number_, key.data(), key.size(), &row))) return {};
    if (row.origin != 0) moves_.read(key, view_of(row.value), row.origin);
    return row;
  }
  // Records that the object is stored under the key, and returns its origin.
  uint64_t follow(std::string_view key, std::string_view row, const void* object) {
    const Source* const source = call_->source_of(object);
    // The first member of a row has the row's address, but another type.
    if (source == nullptr || source->table->row_type_ != row_type_)
      return moves_.empty() ? kUnknownOrigin : moves_.written(key, row);
    if (source->table != this)
      moves_.erased(key);
    else if (source->key != key)
      moves_.moved(source->key, key);
    return source->origin;
  }
  [[gnu::noinline]] void write(std::string_view key, std::string_view row,
                               uint64_t origin = kUnknownOrigin) {
    ++version_;
    raftcs_txn_t* const to = call_->txn;
    check_txn(to->put_row(to, number_, key.data(), key.size(), row.data(), row.size(), origin));
  }
  bool end_pending(HeldRow& row) {
    pending_count_ -= row.is_pending;
    return std::exchange(row.is_pending, false);
  }
  // A scan needs their keys. It writes initial values, because the method may not have made the
  // present ones valid yet.
  void insert_pending() {
    for (HeldRow* row = first_pending_; row != nullptr; row = row->next_pending) {
      if (!end_pending(*row)) continue;
      // The library compares the first value at this key with the row that was deleted there.
      row->has_placeholder = !moves_.has_read(row->key);
      if (!row->has_placeholder) update_if_valid(*row);
      write(row->key, row->stored, row->has_placeholder ? kNoOrigin : kUnknownOrigin);
    }
    first_pending_ = last_pending_ = nullptr;
  }
  [[gnu::cold]] void update_if_valid(HeldRow& row) {
    if (const std::string_view now = row.encode_if_valid(call_->rows); !now.empty())
      row.set_stored(now);
  }
  // Returns whether the library lacks the row, which the caller must then write.
  bool prepare_write(HeldRow& row) {
    if (!std::exchange(row.has_placeholder, false) || !call_->has_origins) return end_pending(row);
    remove_placeholder(row);
    return true;
  }
  // The library recognizes a moved row only by the first value that is inserted under a key.
  [[gnu::cold]] void remove_placeholder(const HeldRow& row) {
    remove(row.key);
    if (!moves_.has_read(row.key)) return;
    // A scan has read the placeholder. The first write detaches it from its key, and the second
    // claims it, so that the library takes no later value for it.
    write(row.key, row.stored, kNoOrigin);
    write(row.key, row.stored, moves_.origin_of(row.key));
    remove(row.key);
  }
  bool remove(std::string_view key) {
    return check_txn(txn()->erase(txn(), number_, key.data(), key.size()));
  }

  TableCall* call_ = nullptr;
  uint32_t number_ = 0;
  std::string_view name_;
  const void* row_type_ = nullptr;
  uint64_t version_ = 0;  // rises with each change that outdates the batch of a scan
  KeyMap<HeldRow*> tracked_, snapshots_;  // A row that is no longer tracked is null.
  // Some rows of this list may have been written or erased since.
  HeldRow *first_pending_ = nullptr, *last_pending_ = nullptr;
  size_t pending_count_ = 0;
  RowMoves moves_;
  RowObserver* observer_ = nullptr;
};

// The encoded bounds of a scan, which are empty if they are absent.
struct ScanRange {
  explicit ScanRange(RawTable* of = nullptr) : table(of) {}
  // Each step that builds a scan makes a copy, in which most bounds are absent.
  [[gnu::noinline]] ScanRange(const ScanRange& other) : ScanRange(other.table) {
    if (!other.start.empty()) append(start, other.start);
    if (!other.stop.empty()) append(stop, other.stop);
    if (!other.prefix.empty()) append(prefix, other.prefix);
    index = other.index;
    is_reversed = other.is_reversed;
    is_lookup = other.is_lookup;
  }
  ScanRange(ScanRange&&) = default;
  ScanRange& operator=(const ScanRange&) = default;
  ScanRange& operator=(ScanRange&&) = default;
  [[gnu::noinline]] ~ScanRange() = default;

  RawTable* table;
  RawIndex* index = nullptr;  // null: in the order of the keys
  std::string start, stop, prefix;
  bool is_reversed = false;
  bool is_lookup = false;  // `prefix` is a value of a unique index
};

// A position in a scan, with a copy of the rows that follow.
class Cursor {
 public:
  Cursor() = default;
  [[gnu::noinline]] explicit Cursor(const ScanRange& range) : range_(range) {}

  // The next key, followed by its row. Null at the end.
  const char* peek() { return range_.index == nullptr ? peek_stored() : peek_indexed(); }
  // Passes that row, which the caller has read into `object`. Returns the tracked row of its key.
  const HeldRow* advance(const char* key_end, const char* row_end, const void* object) {
    key_begin_ = next_;
    key_end_ = static_cast<size_t>(key_end - batch_.data());
    next_ = static_cast<size_t>(row_end - batch_.data());
    if (next_origin_ != 0) lend(object);
    return range_.table->tracked(key());
  }
  // Copies the key and the row that were read last.
  template <class Item>
  const Item& keep(const Item& item) const {
    auto* const kept = new Kept<Item>(item);
    range_.table->keep(kept, sizeof *kept + next_ - key_begin_, kept->loan,
                       std::addressof(kept->value.second), loan_);
    return kept->value;
  }

  // Encodes the first rows as a list, and returns the last key, if any. Requires: a query.
  [[gnu::noinline]] static std::string copy_rows(const ScanRange& range, uint64_t rows_max,
                                                 std::string& list) {
    assign(list, {"\xdd\0\0\0\0", 5});
    raftcs_row_batch_t batch{};
    batch.flags = RAFTCS_FETCH_ROWS;
    std::string last_key;
    uint32_t count = 0;
    for (; count < rows_max && batch.has_ended == 0; count += batch.count) {
      batch.rows_max = static_cast<uint32_t>(std::min<uint64_t>(rows_max - count, kRowsMax));
      if (!fetch_batch(range, last_key, batch)) break;
      append(list, view_of(batch.values));
      assign(last_key, view_of(batch.last_key));
    }
    const uint32_t big_endian = __builtin_bswap32(count);
    std::memcpy(list.data() + 1, &big_endian, sizeof big_endian);
    return last_key;
  }

 private:
  static constexpr uint32_t kSecondRows = 8, kFewRows = 32, kRowsMax = 1024;

  static raftcs_packed_t packed_or_absent(std::string_view value) {
    return {value.empty() ? nullptr : value.data(), value.size()};
  }
  static bool fetch_batch(const ScanRange& of, std::string_view last_key,
                          raftcs_row_batch_t& batch) {
    const raftcs_range_t range{.struct_size = sizeof range,
                               .reverse = of.is_reversed,
                               .start = packed_or_absent(of.start),
                               .stop = packed_or_absent(of.stop),
                               .prefix = packed_or_absent(of.prefix)};
    batch.struct_size = sizeof batch;
    const raftcs_packed_t after = packed_or_absent(last_key);
    const uint32_t number = of.index != nullptr ? of.index->number : of.table->number_;
    raftcs_txn_t* const txn = of.table->txn();
    return check_txn(txn->fetch(txn, number, &range, after.data, after.len, &batch));
  }
  std::string_view key() const { return {batch_.data() + key_begin_, key_end_ - key_begin_}; }

  const char* peek_stored() {
    const bool has_row = next_ != batch_.size() && version_ == range_.table->version_;
    return has_row || fetch() ? batch_.data() + next_ : nullptr;
  }
  [[gnu::noinline]] const char* peek_indexed() {
    range_.index->prepare_read(scan_, scan_ != 0 ? range_.table->tracked(key()) : nullptr);
    return peek_stored();
  }
  [[gnu::cold]] void lend(const void* object) {
    range_.table->moves_.read(key(), {batch_.data() + key_end_, next_ - key_end_}, next_origin_);
    range_.table->lend(loan_, key(), object, next_origin_++);
  }
  [[gnu::noinline]] bool fetch() {
    RawTable& table = *range_.table;
    table.insert_pending();
    if (has_ended_ && version_ == table.version_) return false;
    if (rows_max_ == 0 || version_ != table.version_)
      rows_max_ = 1;
    else if (rows_max_ == 1)
      rows_max_ = kSecondRows;
    else if (rows_max_ < kRowsMax)
      rows_max_ *= rows_max_ < kFewRows ? 4 : 2;
    raftcs_row_batch_t batch{};
    batch.flags = RAFTCS_FETCH_KEYS | RAFTCS_FETCH_ROWS;
    batch.rows_max = rows_max_;
    batch.scan = scan_;
    if (range_.is_lookup) batch.flags |= RAFTCS_FETCH_ONE;
    if (!fetch_batch(range_, range_.is_lookup ? range_.prefix : key(), batch)) return false;
    // The last key stays in front, in case reading the next row throws.
    const size_t key_bytes = key().size();
    std::memmove(batch_.data(), batch_.data() + key_begin_, key_bytes);
    append(batch_.erase(key_bytes), view_of(batch.values));
    key_begin_ = 0;
    next_ = key_end_ = key_bytes;
    scan_ = batch.scan;
    next_origin_ = batch.first_origin;
    has_ended_ = batch.has_ended != 0;
    version_ = table.version_;
    return true;
  }

  ScanRange range_;
  std::string batch_;
  size_t key_begin_ = 0, key_end_ = 0, next_ = 0;  // in the batch: the last key, and the next one
  uint64_t next_origin_ = 0;
  uint64_t scan_ = 0;     // the library's number for the scan of an index
  uint64_t version_ = 0;  // of the table when the batch was fetched
  uint32_t rows_max_ = 0;
  bool has_ended_ = false;
  Loan loan_;
};

}  // namespace raftcs::detail::typed

#endif
