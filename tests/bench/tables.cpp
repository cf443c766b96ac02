// tables.cpp: a table service that takes the puts and gets of raftcs-bench.
#include <raftcs_service.hpp>
#include <raftcs_table_service.hpp>

namespace {

struct Store {
  static constexpr raftcs::ServiceInfo kService{.id = "org.bench.kv"};
  raftcs::Table<std::string, std::string> rows;
  RAFTCS_TABLES(rows)

  void put(raftcs::Context&, const std::string& key, const std::string& value) {
    rows.put(key, value);
  }
  std::optional<std::string> get(const std::string& key) const { return rows.get(key); }

  static constexpr std::tuple kMethods{raftcs::Method<&Store::put>("put", "key", "value"),
                                       raftcs::Method<&Store::get>("get", "key")};
};

}  // namespace

RAFTCS_PLUGIN("kv", "1", "", "", raftcs::TableService<Store>)
