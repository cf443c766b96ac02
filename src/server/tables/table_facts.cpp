// table_facts.cpp: the size of each table of a service, including those that its code omits.
#include "server/tables/table_service.hpp"

namespace raftcs::server {

std::vector<TableFacts> TableService::table_facts() const {
  std::vector<TableFacts> all;
  const auto stored = tables::parse_schema(schema_);
  if (!stored) return all;  // health reports that no code fits the schema
  const store::Tree tree = tables_->tree();
  for (const tables::Table& table : *stored) {
    const auto space =
        static_cast<store::Space>(static_cast<size_t>(store::Space::first_table) + all.size());
    const auto count = tree.get(store::key_in(store::Space::counts, store::key_in(space)));
    all.push_back({table.name, store::number_in(count.value_or("")), tables_->space_bytes(space)});
  }
  return all;
}

}  // namespace raftcs::server
