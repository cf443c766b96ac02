// index_build.cpp: see index_build.hpp.
#include "tables/rows/index_build.hpp"

#include <algorithm>

#include "tables/rows/build_position.hpp"
#include "tables/rows/index_writer.hpp"

namespace raftcs::tables {
namespace {

// A step is made in the event loop, so it must take no longer than a batch of commands.
constexpr uint64_t kBuildBytesMax = 256 << 10;
constexpr uint64_t kRowBytesPerBuildByte = 8;  // most of a large row is only skipped

}  // namespace

// It goes from the highest key down, so that it does not chase the rows that commands append.
CallResult index_build_step(const store::Tree& applied, const Limits& limits) {
  Overlay rows;
  rows.rebase(applied, 0);
  IndexWriter writer(IndexWriter::Writer::build);
  writer.load(rows);
  const StoredIndex* index = writer.catalog().next_to_build();
  if (index == nullptr) return {};
  const std::string space = store::key_in(index->layout.table);
  BuildPosition position = BuildPosition::of(rows, *index);
  const uint64_t bytes_max = std::min(kBuildBytesMax, limits.transaction_bytes / 2);
  uint64_t visited = 0, read_bytes = 0;
  bool has_more = false;
  applied.for_each_before(std::string(position.key), [&](const store::Row& row) {
    if (!row.key.starts_with(space)) return false;
    has_more = visited >= limits.step_rows || read_bytes + rows.written_bytes() > bytes_max;
    if (has_more) return false;
    writer.add_existing(*index, row, &rows);
    read_bytes += row.value.size() / kRowBytesPerBuildByte;
    ++visited;
    position.key = row.key;
    return true;
  });
  position.visited_rows += visited;
  const uint64_t growth_bytes = rows.growth_bytes();
  const std::string progress = position.encode();
  rows.set(index->progress_key(), has_more ? Overlay::Value(progress) : std::nullopt);
  const bool has_failed = !writer.finish(&rows).value().empty();
  if (!has_more && !has_failed) {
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
    catalog.fail(std::string(index->prefix), kIndexOverQuotaText);
  return catalog.writes();
}

BuildProgress build_progress_of(const store::Tree& tree, const StoredIndex& index) {
  Overlay rows;
  rows.rebase(tree, 0);
  const BuildPosition position = BuildPosition::of(rows, index);
  const uint64_t all = std::max(position.rows_at_start, position.visited_rows);
  return {.rows_done = index.state == StoredIndex::State::ready ? all : position.visited_rows,
          .rows = all,
          .is_behind = position.visited_rows > 2 * position.rows_at_start};
}

}  // namespace raftcs::tables
