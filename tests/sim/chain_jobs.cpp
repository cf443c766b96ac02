// chain_jobs.cpp: see chain_jobs.hpp.
#include "sim/chain_jobs.hpp"

#include <algorithm>

namespace raftcs::sim {
namespace {

constexpr uint32_t kJobsTable = 2, kDueIndex = 3;
constexpr uint64_t kJobKeys = 24, kJobTags = 250;

using DueJobs = std::vector<std::pair<int64_t, int64_t>>;  // the due time and the key

// Nothing: the call has failed.
std::optional<DueJobs> fetch_jobs(raftcs_txn_t* txn, uint32_t from, uint32_t rows_max) {
  raftcs_row_batch_t batch{};
  batch.struct_size = sizeof batch;
  batch.flags = RAFTCS_FETCH_KEYS | RAFTCS_FETCH_ROWS;
  batch.rows_max = std::min(rows_max, 7U);
  DueJobs jobs;
  for (char last = 0; jobs.size() < rows_max; last = static_cast<char>(jobs.back().second)) {
    const raftcs_status_t status =
        txn->fetch(txn, from, nullptr, jobs.empty() ? nullptr : &last, 1, &batch);
    if (status == RAFTCS_ERR_NOT_FOUND) break;
    if (status != RAFTCS_OK) return std::nullopt;
    tables::In in({static_cast<const char*>(batch.values.data), batch.values.len});
    for (uint32_t i = 0; i < batch.count; ++i) {
      const int64_t key = in->read_int("", 0, kJobKeys);
      tables::In due(in.values(in.array()).at(1));
      jobs.emplace_back(due->read_int("", INT64_MIN, INT64_MAX), key);
    }
  }
  return jobs;
}

DueJobs sorted_jobs(raftcs_txn_t* txn) {
  DueJobs jobs = fetch_jobs(txn, kJobsTable, kJobKeys).value_or(DueJobs());
  std::ranges::sort(jobs);
  return jobs;
}

void write_job(raftcs_txn_t* txn, ChainWorld& world) {
  Prng& random = world.random;
  const auto key = static_cast<char>(random.below(kJobKeys));
  if (random.chance(0.25)) return void(txn->erase(txn, kJobsTable, &key, 1));
  std::string row;
  tables::Out out(&row);
  out.array(world.indexes.by_rank ? 3 : 2);
  random.chance(0.3) ? out.raw(tables::kNil) : out.natural(random.below(kJobTags));
  out.integer(100 * static_cast<int64_t>(random.below(9)) - 400);
  if (world.indexes.by_rank) out.natural(random.below(2 * kDefaultRank));
  txn->put_row(txn, kJobsTable, &key, 1, row.data(), row.size(), RAFTCS_ORIGIN_NONE);
}

}  // namespace

void declare_jobs(ChainIndexes indexes, std::vector<const char*>* tables) {
  tables->push_back(indexes.by_rank ? "jobs: int -> {tag: optional[int], due: int, rank: int = 5}"
                                    : "jobs: int -> {tag: optional[int], due: int}");
  if (indexes.by_due) tables->push_back("by_due: index jobs(due)");
  if (indexes.by_tag) tables->push_back("by_tag: unique index jobs(tag)");
  if (indexes.by_rank) tables->push_back("by_rank: index jobs(rank, $key)");
}

void work_on_jobs(raftcs_txn_t* txn, ChainWorld& world, bool may_write) {
  for (uint64_t left = may_write ? world.random.below(3) : 0; left > 0; --left)
    write_job(txn, world);
  if (!world.indexes.by_due || !world.random.chance(0.3)) return;
  const std::optional<DueJobs> indexed = fetch_jobs(txn, kDueIndex, kJobKeys);
  if (indexed && *indexed != sorted_jobs(txn)) world.has_misread_index = true;
}

raftcs_status_t run_view(raftcs_txn_t* txn) {
  ChainWorld& world = *static_cast<ChainWorld*>(txn->context);
  world.call_ends_ns.back() += static_cast<DurationNs>(world.random.between(1, 8)) * kNsPerMs;
  tables::In argument({static_cast<const char*>(txn->arguments[0].data), txn->arguments[0].len});
  const auto what = static_cast<uint64_t>(argument->read_int("", INT64_MIN, INT64_MAX));
  txn->ignores_caller = what == kViewOfSession ? 0 : 1;
  uint64_t found = 0;
  if (what == kViewOfFirstJob) {
    const DueJobs jobs =
        world.indexes.by_due ? fetch_jobs(txn, kDueIndex, 1).value_or(DueJobs()) : sorted_jobs(txn);
    if (!jobs.empty()) found = static_cast<uint64_t>(jobs.front().second) + 1;
  } else {
    const auto slot = static_cast<char>(what % kViewOfSession);
    if (raftcs_packed_t row{}; txn->get(txn, kSlotsTable, &slot, 1, &row) == RAFTCS_OK)
      found = world.marked_in({static_cast<const char*>(row.data), row.len})->number;
  }
  std::string reply;
  const uint64_t session = what == kViewOfSession ? txn->unchecked_session : 0;
  tables::Out(&reply).array(2).natural(found).natural(session);
  return txn->reply(txn, reply.data(), reply.size());
}

}  // namespace raftcs::sim
