// The bank of test_bank.py in C++. Version 2 renames a field, and adds one and an argument.
#include <csignal>
#include <raftcs_table_service.hpp>
#include <random>

namespace {

struct Account {
  int64_t cents = 0;
#if BANK_VERSION == 1
  std::string owner;
  RAFTCS_FIELDS(cents, owner)
#else
  std::string holder;
  int64_t credits = 0;
  RAFTCS_FIELDS(cents, holder, credits)
  static constexpr raftcs::Renamed kRenamed[] = {{"holder", "owner"}};
#endif
};

struct Transfer {
  std::string tag, id;
  RAFTCS_FIELDS(tag, id)
};

struct Bank {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.bank"};
  raftcs::Table<std::string, Account> accounts;
  raftcs::Table<std::tuple<std::string, uint64_t>, Transfer> history;
  RAFTCS_TABLES(accounts, history)

  void open(raftcs::Context&, const std::string& name, int64_t cents) {
    accounts.put(name, {cents, "owner of " + name});
  }
  std::string transfer(raftcs::Context& ctx, const std::string& source, const std::string& target,
#if BANK_VERSION == 1
                       int64_t cents, const std::string& tag) {
#else
                       int64_t cents, const std::string& tag, int64_t credits) {
    accounts.at(target).credits += credits;
#endif
    accounts.at(source).cents -= cents;
    accounts.at(target).cents += cents;
    if (accounts.at(source).cents < 0) throw raftcs::Refused(1, "no funds");
    std::string id = std::to_string(std::random_device()());
    history.put({source, ctx.index}, {tag, id});
    return id;
  }
  void misbehave(raftcs::Context&, const std::string& how) {
    accounts.put("counterfeit", {1000, ""});
    if (how == "segfault") std::raise(SIGSEGV);
    for (volatile bool loops = how == "loop"; loops;) continue;
    throw std::runtime_error(how);
  }
  void remind(raftcs::Context& ctx, int64_t ms) {
    ctx.after(ms, std::to_string(ctx.session));
    ctx.at(std::chrono::system_clock::now(), "cancelled");
    ctx.cancel("cancelled");
  }
  void on_timer(raftcs::Context& ctx, const std::string& name) {
    ctx.push(std::stoull(name), "total", total(ctx));
  }

  int64_t total(const raftcs::Context&) const {
    int64_t sum = 0;
    for (const auto& [name, account] : accounts.scan()) sum += account.cents;
    return sum;
  }
  std::vector<Transfer> transfers(const std::string& source) const {
    std::vector<Transfer> all;
    for (const auto& [key, each] : history.scan().prefix(source).reversed()) all.push_back(each);
    return all;
  }
  Account account(const std::string& name) const { return accounts.at(name); }
  int64_t version() const { return BANK_VERSION; }

  static constexpr std::tuple kMethods{
      raftcs::Method<&Bank::open>("open", "name", "cents"),
#if BANK_VERSION == 1
      raftcs::Method<&Bank::transfer>("transfer", "source", "target", "cents", "tag"),
#else
      raftcs::Method<&Bank::transfer>("transfer", "source", "target", "cents", "tag",
                                      "credits = 1"),
#endif
      raftcs::Method<&Bank::misbehave>("misbehave", "how"),
      raftcs::Method<&Bank::remind>("remind", "ms"),
      raftcs::Method<&Bank::total>("total"),
      raftcs::Method<&Bank::transfers>("transfers", "source"),
      raftcs::Method<&Bank::account>("account", "name"),
      raftcs::Method<&Bank::version>("version")};
};

}  // namespace

RAFTCS_PLUGIN("bank", BANK_VERSION == 1 ? "1" : "2", "", "", raftcs::TableService<Bank>)
