// table_copy.hpp: the std::optional that Table::get returns in a command.
//
// Used by raftcs_table_service.hpp. A change to this copy cannot be written back or refused,
// because correct code drops such changes too: `if ((copy->cents -= n) < 0) return; table.put(key,
// *copy);`
#ifndef RAFTCS_TABLE_COPY_HPP
#define RAFTCS_TABLE_COPY_HPP

#include "table_access.hpp"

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

// Keeps the row's origin. So do its own copies.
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

  // As a template, this is preferred to the conversions that the constructors offer.
  template <class Value = Optional,
            class = std::enable_if_t<!std::is_same_v<std::remove_cvref_t<Value>, RowCopy> &&
                                     std::is_assignable_v<Optional&, Value>>>
  RowCopy& operator=(Value&& other) & {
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
  Row& value() & { return Optional::value(); }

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
    bytes_ = other.bytes_;
  }

  Loan loan_;
  size_t bytes_ = 0;  // of the row's encoding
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
