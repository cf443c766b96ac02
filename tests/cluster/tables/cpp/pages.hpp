// pages.hpp: a page of a scan gives the same rows as the plain loop.
#pragma once

#include "row_support.hpp"

namespace page_tests {

struct Account {
  std::string owner{};
  int64_t cents = 0;
  RAFTCS_FIELDS(owner, cents)
  bool operator==(const Account&) const = default;
};
struct Later {
  std::vector<double> rates{0.5};
  int64_t cents = 0;
  std::string holder{};
  RAFTCS_FIELDS(rates, cents, holder)
  static constexpr raftcs::Renamed kRenamed[] = {{"holder", "owner"}};
  bool operator==(const Later&) const = default;
};
// A loop copies each row, and so changes this one.
struct Capped {
  Capped() = default;
  Capped(const Capped& other) : owner(other.owner), cents(std::min<int64_t>(other.cents, 5)) {}
  Capped& operator=(const Capped&) = default;
  std::string owner;
  int64_t cents = 0;
  RAFTCS_FIELDS(owner, cents)
  bool operator==(const Capped&) const = default;
};

enum class Named { one, two };
RAFTCS_ENUM(Named, one, two)
enum class Aliased { one, first = one };
RAFTCS_ENUM(Aliased, one, first)
using raftcs::detail::typed::round_trips;
static_assert(round_trips<std::tuple<Later, Named, std::optional<raftcs::Timestamp>>>());
static_assert(!round_trips<Capped>() && !round_trips<std::vector<Aliased>>());
static_assert(!round_trips<std::set<double>>() && !round_trips<std::map<int, int>>());
static_assert(round_trips<std::tuple<std::chrono::nanoseconds, std::chrono::sys_days>>());
static_assert(!round_trips<std::chrono::sys_seconds>() && !round_trips<std::chrono::seconds>());

template <class Row>
struct Ledger {
  struct Listing {
    raftcs::Page<Row> page{};
    std::optional<int64_t> last{};
    RAFTCS_FIELDS(page, last)
  };
  using Looped = std::pair<std::vector<Row>, std::optional<int64_t>>;

  static constexpr raftcs::ServiceInfo kService{.id = "org.test.ledger"};
  raftcs::Table<int64_t, Row> rows;
  raftcs::TableIndex<&Ledger::rows, "cents"> by_cents;
  RAFTCS_TABLES(rows, by_cents)

  auto scanning(bool is_indexed, int64_t start, const auto& read) const {
    return is_indexed ? read(by_cents.scan().from(start).reversed())
                      : read(rows.scan().from(start));
  }
  Looped looped(bool is_indexed, int64_t start, int64_t count) const {
    return scanning(is_indexed, start, [count](const auto& scan) {
      Looped found;
      for (const auto& [key, row] : scan) {
        if (std::ssize(found.first) >= count) break;
        found.first.push_back(row);
        found.second = key;
      }
      return found;
    });
  }
  Listing paged(bool is_indexed, int64_t start, int64_t count) const {
    return scanning(is_indexed, start, [count](const auto& scan) {
      auto page = scan.page(count);
      return Listing{std::move(page), page.last_key};
    });
  }
  raftcs::Page<Row> changed() const {
    auto page = rows.scan().page(3);
    page.rows().front().cents = -std::ssize(page);
    page.rows().pop_back();
    return page;
  }
  raftcs::Page<Row> deposit(raftcs::Context&, int64_t cents) {
    rows[1].cents = cents;
    return rows.scan().page(2);
  }
  void fill(raftcs::Context&) {
    for (int64_t key = 0; key < 1100; ++key) {
      auto fields = rows[key].raftcs_fields();
      std::get<std::string&>(fields).assign(static_cast<size_t>(key % 300), 'x');
      std::get<int64_t&>(fields) = key % 9 * key * key - 7;
    }
  }
  static constexpr std::tuple kMethods{
      raftcs::Method<&Ledger::looped>("looped", "is_indexed", "start", "count"),
      raftcs::Method<&Ledger::paged>("paged", "is_indexed", "start", "count"),
      raftcs::Method<&Ledger::changed>("changed"),
      raftcs::Method<&Ledger::deposit>("deposit", "cents"), raftcs::Method<&Ledger::fill>("fill")};
};

template <class T>
void equals_the_loop(raftcs::Harness<T>& ledger) {
  for (const bool is_indexed : {false, true})
    for (const int64_t start : {int64_t{2}, INT64_MAX})
      for (const int64_t count : {-1, 0, 1, 16, 2000}) {
        const auto [rows, last] = ledger.template call<&T::looped>(is_indexed, start, count);
        const auto listing = ledger.template call<&T::paged>(is_indexed, start, count);
        CHECK(listing.page.rows() == rows && listing.last == last);
        CHECK(rows.empty() == (start == INT64_MAX || count <= 0));
      }
}

template <class Span>
struct Laps {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.laps"};
  raftcs::Table<int64_t, Span> rows;
  RAFTCS_TABLES(rows)

  void add(raftcs::Context&) { rows[1] = Span(1); }
  int64_t count() const { return std::ssize(rows.scan().page(1)); }
  static constexpr std::tuple kMethods{raftcs::Method<&Laps::add>("add"),
                                       raftcs::Method<&Laps::count>("count")};
};

inline void fails_at_an_unreadable_row() {
  using Fine = Laps<std::chrono::nanoseconds>;
  using Coarse = Laps<std::chrono::seconds>;
  raftcs::Harness<Fine> fine;
  fine.call<&Fine::add>();
  auto coarse = fine.deploy<Coarse>();
  bool has_failed = false;
  try {
    (void)coarse.call<&Coarse::count>();
  } catch (const std::exception& error) {
    has_failed = std::string_view(error.what()).find("does not fit") != std::string_view::npos;
  }
  CHECK(has_failed);
}

inline void run_all() {
  fails_at_an_unreadable_row();
  using First = Ledger<Account>;
  raftcs::Harness<First> ledger;
  ledger.call<&First::deposit>(3);
  CHECK(ledger.call<&First::deposit>(4).rows() == std::vector<Account>{{"", 4}});
  ledger.call<&First::fill>();
  equals_the_loop(ledger);
  CHECK(ledger.call<&First::changed>().rows() == std::vector<Account>{{"", -3}, {"x", -6}});
  auto capped = ledger.deploy<Ledger<Capped>>();
  equals_the_loop(capped);
  auto later = capped.deploy<Ledger<Later>>();
  equals_the_loop(later);
}

}  // namespace page_tests
