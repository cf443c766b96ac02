// client.cpp: the clients of test_versions.py in C++. Their methods are only declared.
#include <iostream>
#include <raftcs_proxy.hpp>
#include <raftcs_service.hpp>
#include <raftcs_table_service.hpp>

struct OlderItem {
  std::optional<std::string> owner;
  RAFTCS_FIELDS(owner)
};

struct NewerItem {
  std::optional<std::string> holder;
  int64_t level = 7;
  RAFTCS_FIELDS(holder, level)
  static constexpr raftcs::Renamed kRenamed[] = {{"holder", "owner"}};
};

struct Shelf {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.shelf"};
  raftcs::Table<int64_t, std::string> puts;
  RAFTCS_TABLES(puts)
};

struct Older : Shelf {
  std::vector<OlderItem> put(raftcs::Context&, OlderItem item);
  OlderItem take(raftcs::Context&);
  static constexpr std::tuple kMethods{raftcs::Method<&Older::put>("put", "item"),
                                       raftcs::Method<&Older::take>("take")};
};

struct Newer : Shelf {
  std::vector<NewerItem> put(raftcs::Context&, NewerItem item, std::optional<int64_t> count);
  OlderItem take(raftcs::Context&, int64_t count);
  static constexpr std::tuple kMethods{raftcs::Method<&Newer::put>("put", "item", "count"),
                                       raftcs::Method<&Newer::take>("take", "count = 1")};
};

struct ZeroCount : Shelf {
  std::vector<NewerItem> put(raftcs::Context&, NewerItem item, int64_t count);
  static constexpr std::tuple kMethods{raftcs::Method<&ZeroCount::put>("put", "item", "count = 0")};
};

static std::string answer(raftcs::Client& client, const std::string& line) try {
  const raftcs::Proxy<Older> older(client);
  if (line == "older") return older.call<&Older::put>(OlderItem{"ann"}).at(0).owner.value();
  if (line == "take") return older.call<&Older::take>().owner.value();
  if (line == "zero count") {
    const raftcs::Proxy<ZeroCount> zero_count(client);
    return zero_count.call<&ZeroCount::put>(NewerItem{"bob"}, 0).at(0).holder.value();
  }
  const raftcs::Proxy<Newer> newer(client);
  if (line == "passed default") return newer.call<&Newer::take>(1).owner.value();
  const auto count = line == "count" ? std::optional<int64_t>(2) : std::nullopt;
  const NewerItem item{"bob", line == "level" ? 2 : 7};
  const auto items = newer.start<&Newer::put>(item, count).get();
  return items.at(0).holder.value() + " " + std::to_string(items[0].level) + " " +
         std::to_string(items.size());
} catch (const raftcs::Refused& refused) {
  return std::to_string(refused.code());
} catch (const raftcs::Error& error) {
  const bool is_applied = error.outcome() == raftcs::Outcome::kApplied;
  return error.status() == RAFTCS_ERR_MALFORMED && is_applied ? "malformed applied" : error.what();
}

int main(int count, char** arguments) {
  raftcs::PumpThread pump;
  raftcs::Config config;
  config.set("client.endpoints", arguments[1]);
  if (count > 2) config.set("client.reads_from", arguments[2]);
  raftcs::Client client(config, pump);
  client.open();
  for (std::string line; std::getline(std::cin, line);)
    std::cout << answer(client, line) << std::endl;
}
