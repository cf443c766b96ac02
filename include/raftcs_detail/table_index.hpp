// table_index.hpp: the indexes of a table (docs/extend/indexes.md).
//
// Used by raftcs_table_service.hpp.
//
//   raftcs::Table<int64_t, Job> jobs;
//   raftcs::UniqueTableIndex<&Jobs::jobs, "name"> by_name;
//   raftcs::TableIndex<&Jobs::jobs, "state", "due"> by_state;
//   RAFTCS_TABLES(jobs, by_name, by_state)
#ifndef RAFTCS_TABLE_INDEX_HPP
#define RAFTCS_TABLE_INDEX_HPP

#include <iterator>

#include "table_declarations.hpp"
#include "table_index_fields.hpp"
#include "table_index_rows.hpp"
#include "table_page.hpp"

namespace raftcs {

template <class Key, class Row>
class Table;

namespace detail::typed {

// The part of an index that does not depend on its fields.
template <class Key, class Row>
class IndexAccess final : public RawIndex {
 public:
  using Iterator = typename Table<Key, Row>::Scan::Iterator;

  explicit IndexAccess(typename IndexedRows<Row>::Differs differs) : differs_(differs) {}
  IndexAccess(const IndexAccess&) = delete;
  IndexAccess& operator=(const IndexAccess&) = delete;

  void attach(const Table<Key, Row>& table, uint32_t position) {
    number = position;
    table_ = &table.raw_;
    rows_ = &static_cast<IndexedRows<Row>&>(table_->observe(own_rows_));
  }
  ScanRange range() {
    if (table_ == nullptr)
      throw std::logic_error("an index works only inside a method, and if RAFTCS_TABLES lists it");
    ScanRange all(table_);
    all.index = this;
    return all;
  }
  static Iterator begin(const ScanRange& range) { return Iterator(range); }

  void prepare_read(uint64_t scan, HeldRow* yielded) override {
    rows_->prepare_read(differs_, scan, yielded);
  }

 private:
  const typename IndexedRows<Row>::Differs differs_;
  RawTable* table_ = nullptr;
  IndexedRows<Row> own_rows_;
  IndexedRows<Row>* rows_ = nullptr;  // those of the table's first index
};

// The result of a lookup, which reads like a constant std::optional<std::pair<Key, Row>>. As in a
// scan, the row is a copy that keeps its origin, and the call keeps that of a temporary.
template <class Key, class Row>
class IndexMatch {
  using Access = IndexAccess<Key, Row>;
  using Item = std::pair<Key, Row>;

 public:
  explicit IndexMatch(const ScanRange& range) : at_(Access::begin(range)) {}

  bool has_value() const { return at_ != std::default_sentinel; }
  explicit operator bool() const { return has_value(); }
  // All throw std::out_of_range if there is no such row.
  const Item& value() const& { return *found(); }
  const Item& value() const&& { return *static_cast<const typename Access::Iterator&&>(found()); }
  const Item& operator*() const& { return value(); }
  const Item& operator*() const&& { return static_cast<const IndexMatch&&>(*this).value(); }
  const Item* operator->() const& { return &value(); }
  const Item* operator->() const&& { return &static_cast<const IndexMatch&&>(*this).value(); }

 private:
  const typename Access::Iterator& found() const {
    if (has_value()) return at_;
    throw std::out_of_range("the index has no row with this value; test the result of get() first");
  }

  typename Access::Iterator at_;
};

// A range of keys and rows, in the order of an index. The table may change while it is walked.
template <class Key, class Row, class... Fields>
class IndexRange {
 public:
  explicit IndexRange(ScanRange range) : range_(std::move(range)) {}

  // Each takes the leading fields, and the row's key may follow all of them. An absent value is
  // std::nullopt.
  template <class... Parts>
  IndexRange from(const Parts&... parts) const {  // inclusive
    return with(&ScanRange::start, parts...);
  }
  template <class... Parts>
  IndexRange until(const Parts&... parts) const {  // exclusive
    return with(&ScanRange::stop, parts...);
  }
  template <class... Parts>
  IndexRange prefix(const Parts&... parts) const {  // equal fields, also for a string
    return with(&ScanRange::prefix, parts...);
  }
  // from() is still the lower bound.
  IndexRange reversed() const {
    IndexRange other = *this;
    other.range_.is_reversed = !range_.is_reversed;
    return other;
  }
  // The first rows, at most `count`, and the key of the last one.
  ScannedPage<Key, Row> page(std::integral auto count) const { return {*this, range_, count}; }

  auto begin() const { return IndexAccess<Key, Row>::begin(range_); }
  std::default_sentinel_t end() const { return {}; }

 private:
  template <bool, auto, auto...>
  friend class BasicIndex;

  template <class... Parts>
  IndexRange with(std::string ScanRange::* bound, const Parts&... parts) const {
    static_assert(sizeof...(Parts) > 0, "give a value for the first field of the index");
    IndexRange other = *this;
    const auto values = typed::as_field<std::tuple<Fields..., Key>>(std::tie(parts...));
    assign(other.range_.*bound, range_.table->call().keys.encode(values));
    return other;
  }

  ScanRange range_;
};

template <class Service, class Key, class Row>
std::type_identity<std::tuple<Key, Row>> key_and_row_of(Table<Key, Row> Service::* table);

template <bool kUnique, auto kTable, auto... kFields>
class BasicIndex {
  static_assert(sizeof...(kFields) > 0, "an index needs at least one field");
  using KeyAndRow = typename decltype(typed::key_and_row_of(kTable))::type;
  using Key = std::tuple_element_t<0, KeyAndRow>;
  using Row = std::tuple_element_t<1, KeyAndRow>;

 public:
  static constexpr bool kIsUniqueIndex = kUnique;

  // for (const auto& [key, row] : index.scan().prefix(State::ready).reversed())
  auto scan() const {
    return IndexRange<Key, Row, typename IndexField<Key, Row, kFields>::Type...>(access_.range());
  }
  // To change the row, use the table: table.at(found->first).
  template <class... Parts>
  IndexMatch<Key, Row> get(const Parts&... parts) const {
    static_assert(kUnique, "only a UniqueTableIndex has get(); scan this index with a prefix");
    static_assert(sizeof...(Parts) == sizeof...(kFields), "get() takes one value for each field");
    auto lookup = scan().prefix(parts...);
    lookup.range_.is_lookup = true;
    return IndexMatch<Key, Row>(lookup.range_);
  }

 private:
  template <class>
  friend class raftcs::TableService;

  template <class Service>
  static const Table<Key, Row>& table_in(Service& service) {
    return service.*kTable;
  }
  [[gnu::cold]] static const char* declare(std::string_view name, std::string_view table) {
    std::string text = joined({name, kUnique ? ": unique index " : ": index ", table, "("});
    (add_field(text, kFields), ...);
    text.back() = ')';
    return Declarer::lasting(text);
  }
  // By value, because a reference would make the name a symbol which plugins share.
  template <size_t kSize>
  static void add_field(std::string& text, FieldName<kSize> field) {
    append_all(text, {field.text, ","});
  }
  static bool differs(const Row& a, const Row& b) {
    return (IndexField<Key, Row, kFields>::differs(a, b) || ...);
  }

  mutable IndexAccess<Key, Row> access_{&differs};
};

template <class T>
concept IndexMember = requires { T::kIsUniqueIndex; };
template <class Members>
inline constexpr bool kListsIndex = false;
template <class... Members>
inline constexpr bool kListsIndex<std::tuple<Members&...>> = (IndexMember<Members> || ...);

}  // namespace detail::typed

// kTable points to a member of the service. A field is "due", "address.city", "$key", "$key.1" or
// "$row".
template <auto kTable, detail::typed::FieldName... kFields>
class TableIndex : public detail::typed::BasicIndex<false, kTable, kFields...> {};

// It also has get(). A duplicate fails the command with RAFTCS_ERR_ALREADY_EXISTS.
template <auto kTable, detail::typed::FieldName... kFields>
class UniqueTableIndex : public detail::typed::BasicIndex<true, kTable, kFields...> {};

}  // namespace raftcs

#endif
