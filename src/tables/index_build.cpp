// index_build.cpp: see index_build.hpp.
#include "tables/index_build.hpp"

#include <algorithm>

#include "tables/index_writer.hpp"

namespace raftcs::tables {
namespace {

// A step is made in the event loop, so it must take no longer than a batch of commands.
constexpr uint64_t kBuildBytesMax = 256 << 10;
// The progress of a build is the number of rows that it has visited, and then the next key.
constexpr size_t kBuiltRowsBytes = 8;

}  // namespace

CallResult index_build_step(const store::Tree& applied, const Limits& limits) {
  Overlay rows;
  rows.rebase(applied, 0);
  IndexWriter writer(IndexWriter::Writer::build);
  writer.load(rows);
  const StoredIndex* index = writer.catalog().next_to_build();
  if (index == nullptr) return {};
  const std::string space = store::key_in(index->layout.table);
  const std::string_view before = applied.get(index->progress_key()).value_or("");
  const uint64_t bytes_max = std::min(kBuildBytesMax, limits.transaction_bytes / 2);
  uint64_t visited = 0, read_bytes = 0;
  std::string progress;
  const auto visit = [&](const store::Row& row) {
    if (!row.key.starts_with(space)) return false;
    if (visited < limits.step_rows && read_bytes + rows.written_bytes() <= bytes_max) {
      writer.add_existing(*index, row, &rows);
      read_bytes += row.value.size();
      ++visited;
      return true;
    }
    store::append_number(&progress, store::number_in(before.substr(0, kBuiltRowsBytes)) + visited);
    progress += row.key;
    return false;
  };
  applied.for_each_from(before.empty() ? std::string_view(space) : before.substr(kBuiltRowsBytes),
                        visit);
  const uint64_t growth_bytes = rows.growth_bytes();
  rows.set(index->progress_key(), progress.empty() ? std::nullopt : Overlay::Value(progress));
  const bool has_failed = !writer.finish(&rows).value().empty();
  if (progress.empty() && !has_failed) {
    IndexCatalog finished = writer.catalog();
    finished.set_ready(index->prefix);
    finished.write_to(&rows);
  }
  ByteWriter writes;
  rows.commit(&writes);
  return {.writes = writes.take_bytes(), .growth_bytes = growth_bytes};
}

Bytes fail_build_at_quota(const store::Tree& applied) {
  IndexCatalog catalog = IndexCatalog::of(applied);
  if (const StoredIndex* index = catalog.next_to_build())
    catalog.fail(std::string(index->prefix),
                 "the memory quota of the tables has no room for it; see 'raftcs table quota'");
  return catalog.writes();
}

BuildProgress build_progress_of(const store::Tree& tree, const StoredIndex& index) {
  Overlay rows;
  rows.rebase(tree, 0);
  const uint64_t all = count_rows(rows, index.layout.table);
  const uint64_t visited =
      store::number_in(tree.get(index.progress_key()).value_or("").substr(0, kBuiltRowsBytes));
  return {.rows_done = index.state == StoredIndex::State::ready ? all : std::min(all, visited),
          .rows = all};
}

}  // namespace raftcs::tables
