// evaluator_tools.cpp: runs an operator's commands, such as imports, on the applied tables.
#include <utility>

#include "base/check.hpp"
#include "tables/admin/service_import.hpp"
#include "tables/admin/timers.hpp"
#include "tables/admin/tool_drop.hpp"
#include "tables/admin/tool_import.hpp"
#include "tables/admin/tool_indexes.hpp"
#include "tables/rows/growth_meter.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::tables {

// Only imports count against the quota, so that an admin can always make room or stop timers.
CallResult Evaluator::tool_result(const Item& item, const Conditions& conditions) const {
  const store::Tree tree = tables_->tree();
  const std::string_view call = item.request.command.payload.view(), verb = tool_verb(call);
  if (import_.stage == store::ImportStage::loading && verb != "load" && verb != "pause_timers")
    return tool_refusal({RAFTCS_ERR_BUSY, std::string(kImportingText)});
  if (is_timer_command(verb)) return run_timer_command(tree, call, conditions.cluster_level);
  if (is_index_command(verb)) return run_index_command(tree, call);
  if (verb == "advance")
    return run_advance(tables_->head, call, conditions.clocks, conditions.cluster_level);
  if (verb == "drop")
    return run_drop(tree, call,
                    {.code = code_ != nullptr ? &code_->definition : nullptr,
                     .limits = limits_,
                     .cluster_level = conditions.cluster_level});
  const LoadConditions loading{.code = conditions.loaded_code,
                               .deployed_digests = conditions.deployed_digests,
                               .is_file_everywhere = conditions.is_file_everywhere,
                               .limits = limits_,
                               .cluster_ms = conditions.clocks.cluster_ms,
                               .cluster_level = conditions.cluster_level};
  CallResult result =
      verb == "load" ? run_load(tree, call, loading) : run_tool_command(tree, call, limits_);
  result.growth_bytes = growth_bytes_of(result.writes, tree);
  if (const std::string_view refusal = refusal_of(item, result); !refusal.empty())
    return failed_call("the import failed: " + std::string(refusal));
  return result;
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
