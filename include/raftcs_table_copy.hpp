// raftcs_table_copy.hpp: the std::optional that Table::get returns in a command.
//
// Used by raftcs_table_service.hpp. A change to this copy cannot be written back or refused,
// because correct code drops such changes too: `if ((copy->cents -= n) < 0) return; table.put(key,
// *copy);`
#ifndef RAFTCS_TABLE_COPY_HPP
#define RAFTCS_TABLE_COPY_HPP

#include <exception>

#include "raftcs_table_access.hpp"

namespace raftcs::detail::typed {

template <class Row>
struct Held final : HeldRow {
  Held() { object = std::addressof(row); }
  std::string_view encode(RowWriter& writer) const override { return writer.encode(row); }

  Row row{};
};

// Returns whether the bytes that were found are the encoding of `to`. Requires: the row exists.
template <class Row>
[[gnu::noinline]] bool read_row(const RawTable::Found& found, Row& to) {
  if (found.tracked != nullptr) {
    to = *static_cast<const Row*>(found.tracked->object);
    return false;
  }
  RowReader reader(found.row.value.data);
  reader.get(to);
  return reader.is_verbatim();
}

// Compilers can take a struct inside another class for one without a default constructor.
template <class Row>
Row& emplace_initial(std::optional<Row>& to) {
  if constexpr (std::is_default_constructible_v<Row>)
    return to.emplace();
  else
    return to.emplace(Row{});
}

// A row that rename() has replaced. A change through its reference may be meant for the new row.
class Replaced final : public Doubt {
 public:
  explicit Replaced(const HeldRow& row) : row_(row), before_(encoded()) {}

  [[gnu::cold]] std::string warning() const override {
    const std::string now = encoded();
    if (now == before_ || row_.table->call().has_written(now)) return {};
    return joined(
        {"it changes a row of table '", row_.table->name(),
         "' after rename() has replaced it, and does not store it. To change the renamed row, "
         "call at() again"});
  }

 private:
  std::string encoded() const { return std::string(row_.encode_if_valid(row_.table->call().rows)); }

  const HeldRow& row_;
  std::string before_;
};

// A constant table's at() gives a snapshot, as in release 0.5, where std::map shows later changes.
// Reading a snapshot leaves no trace, so this looks for its outdated values in the command's
// output.
class SnapshotWatch final : public OutputWatch {
 public:
  // `names` lists the fields, and is empty unless the row is a record.
  [[gnu::noinline]] static void add(const HeldRow& row, std::string_view names) {
    TableCall& call = row.table->call();
    if (call.txn->index == 0) return;  // A query changes no row.
    if (call.watch == nullptr) call.own(call.watch = new SnapshotWatch);
    auto& self = static_cast<SnapshotWatch&>(*call.watch);
    Snapshot& snapshot = self.latest_[self.count_++ % std::size(self.latest_)];
    snapshot.row = &row;
    snapshot.names = names;
    snapshot.stored.clear();
  }

  [[gnu::cold]] std::string warning() const override { return joined({warning_}); }
  void erased(const RawTable* table, std::string_view key) override {
    for (Snapshot& each : latest_)
      if (each.is_of(table, key)) each.row = nullptr;
  }
  [[gnu::cold]] void output(const RawTable* table, std::string_view key, std::string_view bytes,
                            const void* object, std::string_view before) override {
    for (Snapshot& each : latest_) {
      if (each.row == nullptr || !warning_.empty()) continue;
      const bool is_itself = object == each.row->object;
      // A transfer moves values within a table, and a copy of the whole row is made on purpose.
      const bool is_innocent =
          table == each.row->table || (object != nullptr && is_same_text(bytes, each.row->stored));
      if (is_itself || !is_innocent) check(each, bytes, before, is_itself);
      if (each.is_of(table, key)) assign(each.stored, bytes);
    }
  }

 private:
  struct Snapshot {
    const HeldRow* row = nullptr;
    std::string_view names;
    std::string stored;  // under its key since; empty if nothing was

    bool is_of(const RawTable* table, std::string_view key) const {
      return row != nullptr && row->table == table && is_same_text(row->key, key);
    }
  };

  [[gnu::cold]] void check(const Snapshot& snapshot, std::string_view output,
                           std::string_view before, bool is_itself) {
    const RawTable& table = *snapshot.row->table;
    const HeldRow* const tracked = table.tracked(snapshot.row->key);
    const std::string_view now =
        tracked != nullptr ? tracked->encode_if_valid(writer_) : std::string_view(snapshot.stored);
    if (now.empty() || is_same_text(now, snapshot.row->stored)) return;
    const std::string_view arguments = view_of(table.call().txn->argument_array);
    RowReader old_row(snapshot.row->stored.data()), new_row(now.data());
    std::string_view names = snapshot.names;
    if (!names.empty()) {
      old_row.take_count();
      new_row.take_count();
    }
    do {
      const std::string_view name = take_listed_name(names);
      const std::string_view was = old_row.take_value(), is = new_row.take_value();
      // A value of one byte is often equal by chance. Output with both values is a change log.
      const bool is_used = was.size() > 1 && has(output, was) && !has(before, was) &&
                           !has(arguments, was) && !(is.size() > 1 && has(output, is));
      if (is_same_text(was, is) || !(is_itself || is_used)) continue;
      append_all(
          warning_,
          {"it changes ", name.empty() ? "a row" : "field '", name, name.empty() ? "" : "'",
           " of table '", table.name(),
           "', and stores or returns the earlier value that a const at() has read. A reference "
           "from a const at() does not see later changes. For the new value, call at() again. If "
           "you mean the earlier value, read it with get()"});
      return;
    } while (!names.empty());
  }
  // Requires: the part is not empty.
  static bool has(std::string_view bytes, std::string_view part) {
    return !bytes.empty() &&
           memmem(bytes.data(), bytes.size(), part.data(), part.size()) != nullptr;
  }

  Snapshot latest_[8];  // Each write is compared with all of them.
  size_t count_ = 0;
  RowWriter writer_;
  std::string warning_;
};

// A changed copy of a row that has ended before the table had the change.
template <class Row>
class Dropped final : public Doubt {
 public:
  Dropped(const Source& source, const std::string& before, const Row& after)
      : table_(*source.table), key_(source.key), after_(after) {
    RowReader(before.data()).get(before_);
  }

  [[gnu::cold]] std::string warning() const override {
    if (table_.call().has_written(RowWriter().encode(after_))) return {};
    const RawTable::Found found = table_.find(key_);
    if (!found.exists()) return {};
    Row row{};
    read_row(found, row);
    // Of a copy that was moved from, as by `return copy;`, compare what a move leaves behind.
    const auto after = fields_of(after_, false);
    const bool is_moved_from = after == fields_of(after_, true);
    const auto before = fields_of(before_, is_moved_from);
    const auto stored = fields_of(row, is_moved_from);
    for (size_t at = 0; at < after.size(); ++at)
      if (after[at] != before[at] && after[at] != stored[at])
        return joined({"it changes ", name_of(at),
                       " in a copy that get() has made of a row of table '", table_.name(),
                       "', and does not store it. To change the row, use at()"});
    return {};
  }

 private:
  [[gnu::cold]] static std::vector<Deferred<std::string, Row>> fields_of(Row row,
                                                                         bool after_a_move) {
    if (after_a_move) take(row);
    std::vector<Deferred<std::string, Row>> fields;
    const auto add = [&fields](std::string_view, const auto& field) {
      fields.emplace_back(RowWriter().encode(field));
    };
    if constexpr (Record<Row>)
      for_each_field(row, add);
    else
      add({}, row);
    return fields;
  }
  static Row take(Row& row) { return std::move(row); }
  static std::string name_of(size_t at) {
    if constexpr (Record<Row>) {
      constexpr auto kNames = split_names<kFieldCount<Row>>(Row::raftcs_field_names());
      return joined({"field '", kNames[at], "'"});
    }
    return "the value";
  }

  RawTable& table_;
  std::string key_;
  Row before_{}, after_;
};

// Keeps the row's origin, and warns if it is changed but never stored. So do its own copies.
template <class Row>
class RowCopy : public std::optional<Row> {
  using Optional = std::optional<Row>;

 public:
  using Optional::Optional;
  RowCopy() = default;
  explicit RowCopy(Optional row) : Optional(std::move(row)) {}
  RowCopy(const RowCopy& other) : Optional(static_cast<const Optional&>(other)) { follow(other); }
  RowCopy(RawTable& table, std::string_view key) {
    const RawTable::Found found = table.find(key);
    if (!found.exists()) return;
    Row& row = emplace_initial<Row>(*this);
    read_row(found, row);
    bytes_ = found.tracked != nullptr ? found.tracked->stored.size() : found.row.value.len;
    table.lend(loan_, key, std::addressof(row), found.row.origin);
  }
  ~RowCopy() { finish(); }

  // As a template, this is preferred to the conversions that the constructors offer.
  template <class Value = Optional,
            class = std::enable_if_t<!std::is_same_v<std::remove_cvref_t<Value>, RowCopy> &&
                                     std::is_assignable_v<Optional&, Value>>>
  RowCopy& operator=(Value&& other) & {
    finish();
    loan_.end();
    Optional::operator=(std::forward<Value>(other));
    return *this;
  }
  RowCopy& operator=(const RowCopy& other) & {
    if (this == &other) return *this;
    *this = static_cast<const Optional&>(other);
    follow(other);
    return *this;
  }
  using Optional::swap;
  void swap(RowCopy& other) { std::swap<RowCopy>(*this, other); }

  // A temporary is constant, so `table.get(key)->cents += 1` does not compile. The call keeps its
  // row, because `for (auto& step : table.get(key)->steps)` uses it after the temporary has ended.
  const Row* operator->() const&& { return std::addressof(kept()); }
  const Row& operator*() const&& { return kept(); }
  const Row& value() const&& { return kept(); }
  const Row* operator->() const& { return std::addressof(value()); }
  const Row& operator*() const& { return value(); }
  const Row& value() const& { return Optional::value(); }
  void reset() & { *this = std::nullopt; }
  Row* operator->() & { return std::addressof(value()); }
  Row& operator*() & { return value(); }
  Row& value() & {
    Row& row = Optional::value();
    if (check_ == nullptr && loan_.is_active()) {
      before_ = loan_.table->call().rows.encode(row);
      loan_.table->call().watch_writes();
      check_ = &report_change;
    }
    return row;
  }

 private:
  // If this is inlined, g++ warns of the temporary that is returned outside a call.
  [[gnu::noinline]] const Row& kept() const {
    const Row& row = Optional::value();
    if (!loan_.is_active()) return row;
    auto* const copy = new Kept<Row>(row);
    loan_.table->keep(copy, sizeof *copy + bytes_, copy->loan, std::addressof(copy->value), loan_);
    return copy->value;
  }
  void follow(const RowCopy& other) {
    const Loan& from = other.loan_;
    if (!other || !from.is_active()) return;
    from.table->lend(loan_, from.key, Optional::operator->(), from.origin);
    before_ = other.before_;
    check_ = other.check_;
    bytes_ = other.bytes_;
  }
  void finish() {
    if (check_ != nullptr) std::exchange(check_, nullptr)(*this);
  }
  // The method may still store the change, through a plain copy. So the call looks again at its
  // end.
  static void report_change(const RowCopy& copy) noexcept {
    if (!copy || !copy.loan_.is_active() || std::uncaught_exceptions() != 0) return;
    TableCall& call = copy.loan_.table->call();
    try {
      const std::string_view now = call.rows.encode(*copy);
      if (now == copy.before_ || call.has_written(now)) return;
      Dropped<Row> dropped(copy.loan_, copy.before_, *copy);
      if (!dropped.warning().empty()) call.own(new Dropped<Row>(std::move(dropped)));
    } catch (const std::exception& error) {
      call.note(error.what());  // The copy has a value that no row can have.
    }
  }

  Loan loan_;
  size_t bytes_ = 0;  // of the row's encoding
  // Both are set by the first access that can change the row, so other uses cost no time to run or
  // to compile.
  std::string before_;
  void (*check_)(const RowCopy&) = nullptr;
};

template <class Row>
inline constexpr bool kIs<RowCopy<Row>, std::optional> = true;

// The standard comparisons would take a class that is derived from std::optional for a value.
#define RAFTCS_COMPARE_AS_OPTIONALS(op, Left, Right)                                           \
  template <class A, class B>                                                                  \
  auto operator op(const Left<A>& a, const Right<B>& b) {                                      \
    return static_cast<const std::optional<A>&>(a) op static_cast<const std::optional<B>&>(b); \
  }
#define RAFTCS_COMPARE_COPIES(op)                         \
  RAFTCS_COMPARE_AS_OPTIONALS(op, RowCopy, RowCopy)       \
  RAFTCS_COMPARE_AS_OPTIONALS(op, RowCopy, std::optional) \
  RAFTCS_COMPARE_AS_OPTIONALS(op, std::optional, RowCopy)
RAFTCS_COMPARE_COPIES(==)
RAFTCS_COMPARE_COPIES(!=)
RAFTCS_COMPARE_COPIES(<)
RAFTCS_COMPARE_COPIES(<=)
RAFTCS_COMPARE_COPIES(>)
RAFTCS_COMPARE_COPIES(>=)
RAFTCS_COMPARE_COPIES(<=>)
#undef RAFTCS_COMPARE_COPIES
#undef RAFTCS_COMPARE_AS_OPTIONALS

// Before C++23, asking whether such a class is std::three_way_comparable recurses without end, and
// every comparison with a std::optional asks. A negation that is only a condition ends it with a
// no.
struct Inequality {
  struct Negation {
    bool holds;
    explicit operator bool() const { return holds; }
  };

  bool holds;
  operator bool() const { return holds; }  // NOLINT(google-explicit-constructor)
  Negation operator!() const { return {!holds}; }
};
template <class Row>
Inequality operator!=(const RowCopy<Row>& a, const RowCopy<Row>& b) {
  return {a != static_cast<const std::optional<Row>&>(b)};
}

// So would the constructors of std::optional, for these two kinds of row.
template <class Row>
using CopyOf = std::conditional_t<std::is_same_v<Row, bool> || kIs<Row, std::optional>,
                                  const std::optional<Row>, RowCopy<Row>>;

}  // namespace raftcs::detail::typed

template <class Row>
struct std::hash<raftcs::detail::typed::RowCopy<Row>> : std::hash<std::optional<Row>> {};

// Without this, `std::optional row = table.get(key)` would wrap the copy and never be empty. Other
// standard libraries may not accept the guide, so with them that line does not compile.
namespace std {
template <class Row>
#ifdef __GLIBCXX__
optional(raftcs::detail::typed::RowCopy<Row>) -> optional<Row>;
#else
class optional<raftcs::detail::typed::RowCopy<Row>>;
#endif
}  // namespace std

#endif
