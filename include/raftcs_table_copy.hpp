// raftcs_table_copy.hpp: the std::optional that Table::get returns in a command.
//
// Used by raftcs_tables.hpp. A change to this copy cannot be written back or refused, because
// correct code drops such changes too: `if ((copy->cents -= n) < 0) return; table.put(key, *copy);`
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

// Keeps the row's origin, and warns if it is changed but never stored.
template <class Row>
class RowCopy : public std::optional<Row> {
  using Optional = std::optional<Row>;

 public:
  RowCopy() = default;
  RowCopy(std::nullopt_t) {}                           // NOLINT(google-explicit-constructor)
  RowCopy(Row row) : Optional(std::move(row)) {}       // NOLINT(google-explicit-constructor)
  RowCopy(Optional row) : Optional(std::move(row)) {}  // NOLINT(google-explicit-constructor)
  RowCopy(const RowCopy&) = default;
  RowCopy(RawTable& table, std::string_view key) {
    const RawTable::Found found = table.find(key);
    if (!found.exists()) return;
    Row& row = emplace_initial<Row>(*this);
    read_row(found, row);
    table.lend(loan_, key, std::addressof(row), found.row.origin);
  }
  ~RowCopy() {
    if (check_ != nullptr) check_(*this);
  }

  // As a template, this is preferred to the conversions that the constructors offer.
  template <class Value = Optional>
      RowCopy& operator=(Value&& other) & requires std::is_assignable_v<Optional&, Value> {
    loan_.end();
    Optional::operator=(std::forward<Value>(other));
    return *this;
  }
  RowCopy& operator=(const RowCopy&) & = default;

  // A temporary is constant, so `table.get(key)->cents += 1` does not compile.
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
      check_ = &warn_if_changed;
    }
    return row;
  }

 private:
  static void warn_if_changed(const RowCopy& copy) noexcept {
    const Loan& loan = copy.loan_;
    if (!copy || !loan.is_active() || loan.is_settled || std::uncaught_exceptions() != 0) return;
    TableCall& call = loan.table->call();
    try {
      const std::string part = copy.changed_part(call.rows);
      if (part.empty()) return;
      call.note("it changes " + part + " in a copy that get() has made of a row of table '" +
                loan.table->name() + "', and does not store it. To change the row, use at()");
    } catch (const std::exception& error) {
      call.note(error.what());  // The copy has a value that no row can have.
    }
  }
  // Empty if the row is unchanged, or was only moved from, as by `return copy;`.
  std::string changed_part(RowWriter& writer) const {
    const std::string_view now = writer.encode(**this);
    if (now == before_) return {};
    Row moved_from{};
    RowReader(before_.data()).get(moved_from);
    [[maybe_unused]] const Row before = std::move(moved_from);
    RowWriter other;
    if (now == other.encode(moved_from)) return {};  // NOLINT(*-use-after-move, *.Move)
    std::string part = "the value";
    if constexpr (Record<Row>) {
      std::vector<std::string> fields;
      for_each_field(before, [&](std::string_view, const auto& field) {
        fields.emplace_back(other.encode(field));
      });
      auto next = fields.begin();
      for_each_field(**this, [&](std::string_view name, const auto& field) {
        if (*next++ != other.encode(field)) part.assign("field '").append(name) += '\'';
      });
    }
    return part;
  }

  Loan loan_;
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
// every comparison with a std::optional asks. A result that cannot be negated ends it with a no.
struct Inequality {
  bool holds;
  operator bool() const { return holds; }  // NOLINT(google-explicit-constructor)
  void operator!() const = delete;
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

#endif
