// table_invariants.cpp: what holds for the table path's state machines between two iterations.
//
// The simulator and the unit tests check this after every iteration (Node::set_invariant_checks).
// The codes are those of docs/internals/invariants.md.
#include <algorithm>

#include "base/check.hpp"
#include "server/tables/table_services.hpp"
#include "table_store/feed.hpp"

namespace raftcs::server {

void TableServices::check_invariants() const {
  RCS_CHECK(!is_leading_ || node_.leads());
  // Queries on callers' threads and commands rely on this.
  RCS_CHECK(!has_only_outlines_ || (node_.is_restoring() && !is_leading_));
  RCS_CHECK(readers_.size() == services_.size() && schedule_.size() == services_.size());
  Totals sum;
  for (const auto& [num, service] : services_) {
    RCS_CHECK(readers_.contains(num));
    // TS-01: a service that sleeps with work to do would delay its calls until its alarm.
    RCS_CHECK(schedule_.awake().contains(num) || service.is_idle());
    service.check_invariants(is_leading_);
    sum.add(service);
  }
  // TS-02: the quota and the clock rely on these totals.
  RCS_CHECK(sum.data_bytes == totals_.data_bytes);
  RCS_CHECK(sum.deployment_bytes == totals_.deployment_bytes);
  RCS_CHECK(sum.with_timers == totals_.with_timers);
  order_.check_invariants(is_leading_);
}

void TableService::check_invariants(bool is_leading) const {
  // TS-03: only a serving leader evaluates commands, or warns about them.
  RCS_CHECK(evaluator_.has_value() == is_leading);
  RCS_CHECK(is_leading || (hang_.empty() && late_warning_at_ == Mono::never()));
  // TS-04: the result of a running batch will arrive.
  RCS_CHECK(!evaluator_ || evaluator_->running_since() == Mono::never() ||
            command_worker_.phase() == tables::WorkerState::Phase::busy);
  // TS-05: unpin() was followed by new tables, and the cached facts are theirs.
  RCS_CHECK(tables_ != nullptr);
  if (tables_ == nullptr) return;
  RCS_CHECK(data_bytes_ == store::charged_bytes(*tables_));
  RCS_CHECK(schema_ == tables_->tree().get(store::kSchemaKey).value_or(""));
  // TS-06: code_changed() has followed every change of the member's code.
  const bool can_run_commands = member_code_.report().can_run_commands;
  RCS_CHECK(code_ == member_code_.running());
  RCS_CHECK(!is_superseded_ || (code_ != nullptr && !can_run_commands));
  RCS_CHECK((without_code_since_ != Mono::never()) ==
            (!can_run_commands && !member_code_.is_loading()));
  member_code_.check_invariants();
  deployer_.check_invariants(is_leading);
  queries_.check_invariants();
}

void MemberCode::check_invariants() const {
  // TS-05: the code was chosen for the applied record.
  RCS_CHECK(record_bytes_ == applied_->tree().get(tables::kDeploymentKey).value_or(""));
  // TS-07: commands and queries run the same code, and the member's report names that code.
  RCS_CHECK(for_commands_ == nullptr || for_commands_ == running_);
  RCS_CHECK(report_.running == (running_ != nullptr ? running_->digest : ""));
  RCS_CHECK(running_ != nullptr || !report_.can_run_commands);
  RCS_CHECK(hold_ != Hold::keeps_old || (running_ != nullptr && running_ != file_.code));
  RCS_CHECK(!is_stopped() || running_ == nullptr);
  // TS-08: the file is tried first, and only a failed request for the copy is repeated.
  RCS_CHECK(stage_ != FileStage::first_load ||
            (running_ == nullptr && copy_.stage == CopyRequest::Stage::unwanted));
  RCS_CHECK(copy_.retry_at == Mono::never() || copy_.stage == CopyRequest::Stage::failed);
}

void Deployer::check_invariants(bool is_leading) const {
  // TS-03: a plan ends with its term.
  RCS_CHECK(is_leading_ == is_leading);
  RCS_CHECK(is_leading || (term_.plan.writes.empty() && term_.successors.empty()));
  // TS-09: a transfer would discard the writes of the plan.
  RCS_CHECK(term_.plan.writes.empty() || term_.successors.empty());
  for (const Successor& each : term_.successors) RCS_CHECK(each.id != node_.identity.node);
}

void CommandOrder::check_invariants(bool is_leading) const {
  RCS_CHECK(is_leading || orders_.empty());  // TS-03
  RCS_CHECK(releasable_.empty());
  for (const auto& [num, order] : orders_) {
    // TS-10: only the end of a group releases held commands, so an order needs one.
    RCS_CHECK(order.session == num && !order.groups.empty());
    // TS-11: a group starts only when the one before it is proposed.
    for (size_t next = 1; next < order.groups.size(); ++next) {
      const Group& before = order.groups[next - 1];
      RCS_CHECK(before.last < order.groups[next].last && before.stage != Stage::evaluating);
    }
    // TS-12: admission releases what it has charged.
    const Session* session = sessions_.table.find(num);
    RCS_CHECK(session == nullptr || session->waits_for == order.payer);
    DurationNs held_ns = 0;
    for (const Held& each : order.held) held_ns += each.expected_ns;
    RCS_CHECK(held_ns == order.held_ns);
  }
}

void TableQueries::check_invariants() const {
  // TS-13: the scheduler has the calls of live queries too.
  RCS_CHECK(items_.size() <= scheduler_.unanswered());
  scheduler_.check_invariants();
}

}  // namespace raftcs::server
