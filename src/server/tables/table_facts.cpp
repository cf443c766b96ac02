// table_facts.cpp: monitoring data about the timers and all stored tables of a service.
#include "server/tables/table_service.hpp"
#include "tables/stored_schema.hpp"
#include "tables/timers.hpp"

namespace raftcs::server {

TimerFacts TableService::timer_facts() const {
  const store::Tree tree = tables_->tree();
  return {.count = tables::count_timers(tree),
          .lateness_ms = is_importing() ? 0 : tables::timer_lateness_ms(tree, clocks()),
          .are_paused = are_timers_paused_,
          .refusals = refused_tasks_};
}

std::vector<TableFacts> TableService::table_facts() const {
  std::vector<TableFacts> all;
  const auto stored = tables::read_schema(schema_);
  if (!stored) return all;  // health reports that no code fits the schema
  const store::Tree tree = tables_->tree();
  uint64_t dropped_bytes = 0;  // they count against the quota until they are swept
  for (const tables::Table& table : *stored) {
    const uint64_t bytes = tables_->space_bytes(table.space);
    const auto count = tree.get(store::key_in(store::Space::counts, store::key_in(table.space)));
    if (table.is_dropped)
      dropped_bytes += bytes;
    else
      all.push_back({table.name, store::number_in(count.value_or("")), bytes});
  }
  if (dropped_bytes != 0) all.push_back({"(dropped)", 0, dropped_bytes});
  return all;
}

}  // namespace raftcs::server
