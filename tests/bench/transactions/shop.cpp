// The benchmark's service as a C++ plugin. shop.py, shop.sql and shop.lua do the same work.
#include <ctime>
#include <raftcs_service.hpp>
#include <raftcs_table_service.hpp>

using Int = int64_t;
using Ints = std::vector<Int>;
using Text = std::string;

struct Account {
  Int id = 0, branch = 0, opened = 0, cents = 0;
  Text owner, email;
  RAFTCS_FIELDS(id, branch, opened, cents, owner, email)
};
struct Transfer {
  Int source = 0, target = 0, cents = 0, made = 0;
  RAFTCS_FIELDS(source, target, cents, made)
};
struct Site {  // a warehouse or a district
  Int tax = 0, ytd = 0, next_order = 0;
  Text name, street, city, state, zip;
  RAFTCS_FIELDS(tax, ytd, next_order, name, street, city, state, zip)
};
struct Customer {
  Int discount = 0, since = 0, credit_limit = 0, balance = 0, ytd = 0, payments = 0, deliveries = 0;
  Text first, last, street, city, state, zip, phone, credit, data;
  RAFTCS_FIELDS(discount, since, credit_limit, balance, ytd, payments, deliveries, first, last,
                street, city, state, zip, phone, credit, data)
};
struct Item {
  Int price = 0, image = 0;
  Text name, data;
  RAFTCS_FIELDS(price, image, name, data)
};
struct Stock {
  Int quantity = 0, ytd = 0, orders = 0, remote = 0;
  Text dist0, dist1, dist2, dist3, dist4, dist5, dist6, dist7, dist8, dist9, data;
  RAFTCS_FIELDS(quantity, ytd, orders, remote, dist0, dist1, dist2, dist3, dist4, dist5, dist6,
                dist7, dist8, dist9, data)
};
struct Order {
  Int customer = 0, made = 0, carrier = 0, lines = 0;
  RAFTCS_FIELDS(customer, made, carrier, lines)
};
struct Line {
  Int item = 0, supplier = 0, delivered = 0, quantity = 0, amount = 0;
  Text dist;
  RAFTCS_FIELDS(item, supplier, delivered, quantity, amount, dist)
};

constexpr Text Stock::* kDist[] = {&Stock::dist0, &Stock::dist1, &Stock::dist2, &Stock::dist3,
                                   &Stock::dist4, &Stock::dist5, &Stock::dist6, &Stock::dist7,
                                   &Stock::dist8, &Stock::dist9};

static Text pad(Int number, size_t length) {
  const Text digits = std::to_string(number);
  return Text(length - digits.size(), 'x') + digits;
}

struct Shop {
  static constexpr raftcs::ServiceInfo kService{.id = "org.example.shop", .timeout_ms = 60000};
  raftcs::Table<Int, Account> accounts;
  raftcs::Table<Int, Transfer> history;
  raftcs::Table<Int, Site> warehouses;
  raftcs::Table<std::tuple<Int, Int>, Site> districts;
  raftcs::Table<std::tuple<Int, Int, Int>, Customer> customers;
  raftcs::Table<Int, Item> items;
  raftcs::Table<std::tuple<Int, Int>, Stock> stock;
  raftcs::Table<std::tuple<Int, Int, Int>, Order> orders;
  raftcs::Table<std::tuple<Int, Int, Int>, bool> undelivered;
  raftcs::Table<std::tuple<Int, Int, Int, Int>, Line> lines;
  RAFTCS_TABLES(accounts, history, warehouses, districts, customers, items, stock, orders,
                undelivered, lines)

  void transfer(raftcs::Context&, Int id, Int source, Int target, Int cents) {
    if ((accounts.at(source).cents -= cents) < 0) throw raftcs::Refused(1, "no funds");
    accounts.at(target).cents += cents;
    history.put(id, {source, target, cents, std::time(nullptr)});
  }

  // Rows that are only read use get(), because at() would encode them twice to detect a change.
  Int new_order(raftcs::Context&, Int w, Int d, Int c, Ints wanted, Ints quantities) {
    Site& district = districts.at({w, d});
    const Int order = district.next_order++, tax = warehouses.get(w)->tax + district.tax;
    const Int discount = customers.get({w, d, c})->discount;
    orders.put({w, d, order}, {c, std::time(nullptr), 0, std::ssize(wanted)});
    undelivered.put({w, d, order}, true);
    Int total = 0;
    for (Int n = 0; n < std::ssize(wanted); ++n) {
      const Int quantity = quantities[n], amount = quantity * items.get(wanted[n])->price;
      Stock& held = stock.at({w, wanted[n]});
      held.quantity += held.quantity >= quantity + 10 ? -quantity : 91 - quantity;
      held.ytd += quantity;
      held.orders += 1;
      lines.put({w, d, order, n}, {wanted[n], w, 0, quantity, amount, held.*kDist[d]});
      total += amount;
    }
    return total * (100 - discount) * (100 + tax) / 10000;
  }

  Int balance(Int id) const { return accounts.at(id).cents; }

  raftcs::Page<Account> page(Int first) const { return accounts.scan().from(first).page(100); }

  std::vector<Account> filtered_page(Int first) const {
    std::vector<Account> found;
    found.reserve(100);
    for (const auto& [id, account] : accounts.scan().from(first)) {
      if (account.cents > 0) found.push_back(account);
      if (found.size() == 100) break;
    }
    return found;
  }

  Int total() const {
    Int cents = 0;
    for (const auto& [id, account] : accounts.scan()) cents += account.cents;
    return cents;
  }

  void fill_accounts(raftcs::Context&, Int first, Int end) {
    for (Int n = first; n < end; ++n)
      accounts.put(n, {n, n % 100, 1700000000, 1000000, pad(n, 16), pad(n, 24)});
  }

  void fill_stock(raftcs::Context&, Int w, Int d) {
    for (Int n = d * 1000; n < (d + 1) * 1000; ++n) {
      const Text t = pad(n, 24);
      stock.put({w, n}, {50, 0, 0, 0, t, t, t, t, t, t, t, t, t, t, pad(n, 40)});
    }
  }

  void fill_district(raftcs::Context&, Int w, Int d) {
    const auto site = [](Int n) {
      return Site{n, 0, 0, pad(n, 10), pad(n, 30), pad(n, 15), "xx", pad(n, 9)};
    };
    if (d == 0) warehouses.put(w, site(w));
    districts.put({w, d}, site(d));
    for (Int n = 0; n < 100; ++n)
      customers.put({w, d, n},
                    {n % 50, 1700000000, 5000000, 0, 0, 0, 0, pad(n, 12), pad(n, 16), pad(n, 30),
                     pad(n, 15), "xx", pad(n, 9), pad(n, 16), "GC", pad(n, 400)});
    for (Int n = d * 1000; w == 0 && n < (d + 1) * 1000; ++n)
      items.put(n, {100 + n, n, pad(n, 20), pad(n, 40)});
  }

  Ints audit_bank(Int first, Int end) const {
    Ints sums(4);
    for (const auto& [id, row] : accounts.scan().from(first).until(end))
      sums[0] += row.cents, sums[1] += id * row.cents;
    for (const auto& [id, row] : history.scan().from(first).until(end))
      sums[2] += 1, sums[3] += (row.target - row.source) * row.cents;
    return sums;
  }

  Ints audit_district(Int w, Int d) const {
    Ints sums{districts.at({w, d}).next_order, 0, 0, 0, 0, 0};
    for (const auto& [key, row] : orders.scan().prefix(w, d)) sums[1] += row.lines;
    for (const auto& [key, row] : undelivered.scan().prefix(w, d)) sums[2] += 1;
    for (const auto& [key, row] : lines.scan().prefix(w, d)) sums[3] += row.amount;
    for (const auto& [key, row] : stock.scan().from(w, d * 1000).until(w, (d + 1) * 1000))
      sums[4] += row.ytd * (100 + std::get<1>(key)), sums[5] += row.orders;
    return sums;
  }

  static constexpr std::tuple kMethods{
      raftcs::Method<&Shop::transfer>("transfer", "id", "source", "target", "cents"),
      raftcs::Method<&Shop::new_order>("new_order", "w", "d", "c", "wanted", "quantities"),
      raftcs::Method<&Shop::balance>("balance", "id"),
      raftcs::Method<&Shop::page>("page", "first"),
      raftcs::Method<&Shop::filtered_page>("filtered_page", "first"),
      raftcs::Method<&Shop::total>("total"),
      raftcs::Method<&Shop::fill_accounts>("fill_accounts", "first", "end"),
      raftcs::Method<&Shop::fill_stock>("fill_stock", "w", "d"),
      raftcs::Method<&Shop::fill_district>("fill_district", "w", "d"),
      raftcs::Method<&Shop::audit_bank>("audit_bank", "first", "end"),
      raftcs::Method<&Shop::audit_district>("audit_district", "w", "d")};
};

RAFTCS_PLUGIN("shop", "1.0.0", "example.org", "MIT", raftcs::TableService<Shop>)
