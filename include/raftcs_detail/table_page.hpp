// table_page.hpp: the first rows of a scan, which a query can return without decoding them.
//
// Used by raftcs_table_service.hpp.
#ifndef RAFTCS_TABLE_PAGE_HPP
#define RAFTCS_TABLE_PAGE_HPP

#include "table_access.hpp"

namespace raftcs {
namespace detail::typed {

// Whether reading a T and writing it again gives the same value, and runs none of the user's code.
// A set or a map may change the order of its items.
template <class T>
constexpr bool round_trips() {
  if constexpr (NamedEnum<T>) {  // two names may have one value
    const auto values = raftcs_enum_values(T{}).second;
    for (size_t at = 0; at < values.size(); ++at)
      for (size_t earlier = 0; earlier < at; ++earlier)
        if (values[earlier] == values[at]) return false;
    return true;
  } else if constexpr (kIs<T, std::chrono::duration> || kIs<T, std::chrono::time_point>) {
    // The others cannot hold each stored value, and then reading fails.
    return std::is_same_v<T, std::chrono::nanoseconds> || std::is_same_v<T, std::chrono::sys_days>;
  } else if constexpr (Record<T>) {
    return PlainStruct<T> && round_trips<decltype(std::declval<T&>().raftcs_fields())>();
  } else if constexpr (Tuple<T>) {
    return []<size_t... kAt>(std::index_sequence<kAt...>) {
      return (round_trips<std::remove_cvref_t<std::tuple_element_t<kAt, T>>>() && ...);
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else if constexpr (Sequence<T> || kIs<T, std::optional>) {
    return !kIs<T, std::set> && round_trips<typename T::value_type>();
  } else {
    return !kIs<T, std::map>;
  }
}

}  // namespace detail::typed

// A result, or a part of one, with the type list[Row]. It holds copies of rows. In a query, the
// first access to a row decodes them all, so one thread at a time may use the page there.
template <class Row>
class Page {
 public:
  using value_type = Row;

  size_t size() const {
    return stored_.empty() ? rows_.size() : detail::typed::RowReader(stored_.data()).take_count();
  }
  bool empty() const { return size() == 0; }

  std::vector<Row>& rows() & { return decoded(); }
  const std::vector<Row>& rows() const& { return decoded(); }
  std::vector<Row> rows() && { return std::move(decoded()); }
  auto begin() { return rows().begin(); }
  auto end() { return rows().end(); }
  auto begin() const { return rows().begin(); }
  auto end() const { return rows().end(); }

 private:
  friend detail::typed::RowWriter;
  template <class, class>
  friend class ScannedPage;

  std::vector<Row>& decoded() const {
    if (stored_.empty()) return rows_;
    detail::typed::RowReader(stored_.data()).get(rows_);
    stored_.clear();
    return rows_;
  }

  mutable std::string stored_;  // the encoded list; empty once `rows_` has the rows
  mutable std::vector<Row> rows_;
};

// The result of page() on a scan. A method declares its result as the Page.
template <class Key, class Row>
class ScannedPage : public Page<Row> {
 public:
  template <class Scan, std::integral Count>
  ScannedPage(const Scan& scan, const detail::typed::ScanRange& range, Count count) {
    if (count <= 0) return;
    const auto rows_max = static_cast<uint64_t>(count);
    // A command may have changed rows that the library does not have yet.
    if (detail::typed::round_trips<Row>() && range.table->call().is_query())
      copy_stored(range, rows_max);
    else
      decode(scan, rows_max);
  }

  std::optional<Key> last_key;  // empty if the page is

 private:
  void copy_stored(const detail::typed::ScanRange& range, uint64_t rows_max) {
    const std::string key = detail::typed::Cursor::copy_rows(range, rows_max, this->stored_);
    if (!key.empty()) detail::typed::RowReader(key.data()).get(last_key.emplace());
  }
  template <class Scan>
  void decode(const Scan& scan, uint64_t rows_max) {
    for (const auto& [key, row] : scan) {
      this->rows_.push_back(row);
      last_key = key;
      if (this->rows_.size() == rows_max) break;
    }
  }
};

}  // namespace raftcs

#endif
