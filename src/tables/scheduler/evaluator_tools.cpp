// evaluator_tools.cpp: runs an operator's commands, such as imports, on the applied tables.
#include <utility>

#include "base/check.hpp"
#include "rsm/hash.hpp"
#include "tables/admin/service_import.hpp"
#include "tables/admin/timers.hpp"
#include "tables/admin/tool_drop.hpp"
#include "tables/admin/tool_feed.hpp"
#include "tables/admin/tool_import.hpp"
#include "tables/admin/tool_indexes.hpp"
#include "tables/admin/tool_repair.hpp"
#include "tables/rows/growth_meter.hpp"
#include "tables/rows/row_access.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::tables {
namespace {

// An import holds the beginning of a large record in rows, which it deletes with the last piece.
uint64_t deleted_bytes_of(const Bytes& writes, const store::Tree& applied) {
  uint64_t bytes = 0;
  store::for_each_write(writes, [&](std::string_view key, std::optional<std::string_view> row) {
    if (!row) bytes += applied.get(key).value_or("").size();
    return true;
  });
  return bytes;
}

}  // namespace

// Only added rows and feeds count against the quota, so an admin can make room or stop timers.
CallResult Evaluator::tool_result(const Item& item, const Conditions& conditions) const {
  const store::Tree tree = tables_->tree();
  const std::string_view call = item.request.command.payload.view(), verb = tool_verb(call);
  const bool is_part_of_import = verb == "load" || verb == "pause_timers" || verb == "feed";
  if (import_.stage == store::ImportStage::loading && !is_part_of_import)
    return tool_refusal({RAFTCS_ERR_BUSY, std::string(kImportingText)});
  if (is_timer_command(verb)) return run_timer_command(tree, call);
  if (is_index_command(verb)) return run_index_command(tree, call);
  if (verb == "advance") return run_advance(tables_->head, call, conditions.clocks);
  if (is_repair_command(verb)) return repair_result(call);
  if (verb == "feed") {
    CallResult result = run_feed_command(*tables_, call, feed_entropy(conditions));
    if (quota_.admits(result)) return result;
    return tool_refusal({RAFTCS_ERR_RESOURCE_LIMIT,
                         "the change feed was not changed: the memory quota of the tables has no "
                         "room for this size. Choose a smaller one, or see 'raftcs table quota'"});
  }
  if (verb == "drop") {
    CallResult result = run_drop(
        tree, call, {.code = code_ != nullptr ? &code_->definition : nullptr, .limits = limits_});
    if (!result.writes.empty()) restart_feed(*tables_, feed_entropy(conditions), &result.writes);
    return result;
  }
  const LoadConditions loading{.code = conditions.loaded_code,
                               .deployed_digests = conditions.deployed_digests,
                               .is_file_everywhere = conditions.is_file_everywhere,
                               .limits = limits_,
                               .cluster_ms = conditions.clocks.cluster_ms};
  CallResult result =
      verb == "load" ? run_load(tree, call, loading) : run_tool_command(tree, call, limits_);
  result.growth_bytes = growth_bytes_of(result.writes, tree);
  if (verb == "load" && can_be_applied(result, limits_)) {
    result.growth_bytes -= std::min(result.growth_bytes, deleted_bytes_of(result.writes, tree));
    if (quota_.admits_load(result, imported_key_bytes_in(result.writes))) return result;
  }
  if (const std::string_view refusal = refusal_of(item, result); !refusal.empty())
    return failed_call("the import failed: " + std::string(refusal));
  return result;
}

// Other services and clusters must not get the same id for a feed, nor a node that was put back.
uint64_t Evaluator::feed_entropy(const Conditions& conditions) const {
  const uint64_t random = conditions.random != nullptr ? conditions.random->next_u64() : 0;
  return rsm::mix(rsm::mix(tables_->digest ^ random, service_.value),
                  rsm::mix(static_cast<uint64_t>(conditions.clocks.wall_ms),
                           static_cast<uint64_t>(conditions.now.ns)));
}

// A repair adds no row, so like a command it may use the room beyond the quota.
CallResult Evaluator::repair_result(std::string_view call) const {
  auto [result, is_dry_run] = run_repair(tables_->tree(), call, limits_);
  if (!can_be_applied(result, limits_))
    return tool_refusal(too_large("the change and the row from before have", result.bytes(),
                                  limits_.transaction_bytes));
  if (!quota_.admits(result) && !quota_.admits_update(result))
    return tool_refusal(
        {RAFTCS_ERR_RESOURCE_LIMIT, "the row was not changed: " + std::string(kOverQuotaReason)});
  if (is_dry_run) return {.app_code = result.app_code, .reply = std::move(result.reply)};
  return std::move(result);
}

// Tools need no worker. They read the applied tables, and their writes are in no overlay, so they
// run between two drained states. Those cost the other flows about a time slice.
void Evaluator::run_tool(const Conditions& conditions) {
  RCS_CHECK(proposed_.empty() && batch_.size() == 1);
  CallResult result =
      batch_.front().runs() ? tool_result(batch_.front(), conditions) : CallResult();
  waiting_.charge(batch_, kBatchSliceNs);
  propose(std::move(batch_.front()), std::move(result));
  end_batch(1);
  phase_ = Phase::draining;
}

}  // namespace raftcs::tables
