// table_bank.cpp: a table service for the nemesis, with the calls of bank.cpp and with lists.
//
// Each account and each element is a row, so a call reads and writes several rows.
#include <raftcs_service.hpp>
#include <raftcs_table_service.hpp>

namespace {

enum Refusal : int32_t { kNotFound = 1, kTooLittle = 2 };

struct TableBank {
  // A method that a paused node has frozen is slow, but must not fail.
  static constexpr raftcs::ServiceInfo kService{.id = "org.raftcs.test.tables",
                                                .timeout_ms = 60'000};
  raftcs::Table<std::tuple<std::string, int64_t>, int64_t> accounts;
  raftcs::Table<std::tuple<std::string, uint64_t>, std::string> lists;
  RAFTCS_TABLES(accounts, lists)

  void open(raftcs::Context&, const std::string& bank, int64_t count, int64_t balance) {
    if (accounts.contains({bank, 0})) return;
    for (int64_t account = 0; account < count; ++account) accounts.put({bank, account}, balance);
  }
  // It writes before it refuses, so a refusal must discard writes.
  void move(raftcs::Context&, const std::string& bank, int64_t from, int64_t to, int64_t amount) {
    const int64_t left = accounts.at({bank, from}) - amount;
    accounts.put({bank, to}, accounts.at({bank, to}) + amount);
    if (left < 0) throw raftcs::Refused(kTooLittle, "the balance is too low");
    accounts.put({bank, from}, left);
  }
  std::vector<int64_t> read(const std::string& bank) const {
    std::vector<int64_t> balances;
    for (const auto& [key, balance] : accounts.scan().prefix(bank)) balances.push_back(balance);
    if (balances.empty()) throw raftcs::Refused(kNotFound, "the bank is not open");
    return balances;
  }

  // The place comes from a read, so a call that misses a transaction overwrites an element.
  void append(raftcs::Context&, const std::string& list, const std::string& element) {
    lists.put({list, elements(list).size()}, element);
  }
  std::vector<std::string> elements(const std::string& list) const {
    std::vector<std::string> all;
    for (const auto& [key, element] : lists.scan().prefix(list)) all.push_back(element);
    return all;
  }

  static constexpr std::tuple kMethods{
      raftcs::Method<&TableBank::open>("open", "bank", "count", "balance"),
      raftcs::Method<&TableBank::move>("move", "bank", "source", "target", "amount"),
      raftcs::Method<&TableBank::read>("read", "bank"),
      raftcs::Method<&TableBank::append>("append", "list", "element"),
      raftcs::Method<&TableBank::elements>("elements", "list")};
};

}  // namespace

RAFTCS_PLUGIN("tables", "1", "raftcs", "same as raftcs", raftcs::TableService<TableBank>)
