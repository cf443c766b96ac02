// table_facts.cpp: monitoring data about the timers, watches, indexes and tables of a service.
#include "server/tables/table_service.hpp"
#include "tables/admin/timers.hpp"
#include "tables/rows/index_build.hpp"
#include "tables/schema/stored_schema.hpp"

namespace raftcs::server {

TimerFacts TableService::timer_facts() const {
  const store::Tree tree = tables_->tree();
  return {.count = tables::count_timers(tree),
          .lateness_ms = is_importing() ? 0 : tables::timer_lateness_ms(tree, clocks()),
          .are_paused = are_timers_paused_,
          .refusals = refused_tasks_};
}

WatchFacts TableService::watch_facts() const {
  const tables::LiveQueries::Counts counts = queries_.watches().counts();
  return {.watchers = counts.waiters,
          .calls = counts.calls,
          .ranges = counts.ranges,
          .bytes = counts.bytes,
          .runs = counts.runs,
          .widened_runs = counts.widened_runs};
}

std::vector<IndexFacts> TableService::index_facts() const {
  std::vector<IndexFacts> all;
  for (const tables::StoredIndex& index : member_code_.indexes().all()) {
    const tables::BuildProgress progress = tables::build_progress_of(tables_->tree(), index);
    all.push_back({.name = index.name,
                   .state = text_of(index.state),
                   .declared_by = text_of(index.owner),
                   .rows_done = progress.rows_done,
                   .rows = progress.rows});
  }
  return all;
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
  if (const uint64_t bytes = tables_->space_bytes(store::Space::index_entries))
    all.push_back({"(indexes)", 0, bytes});
  if (dropped_bytes != 0) all.push_back({"(dropped)", 0, dropped_bytes});
  return all;
}

}  // namespace raftcs::server
