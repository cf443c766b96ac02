// quota_ops.cpp: records the settings of the tables' memory quota (table_quota.hpp).
#include "rsm/applier.hpp"

namespace raftcs::rsm {

// The cluster is about to reach this level. An upgrade must not make the calls of existing services
// fail, so only a new cluster enforces the quota.
void Applier::introduce_quota(uint32_t level) {
  if (s_.services_made != 0 && !s_.sessions.has_id(bootstrap_session_id())) return;
  s_.table_quota.setting.mode = QuotaMode::automatic;
  s_.table_quota.is_shared = level >= kLevelKeyStore;
  if (level >= kLevelQuotaShare) s_.table_quota.share = QuotaShare::third;
  out_->quota_changes.push_back(s_.table_quota);
}

Status Applier::on(const SetQuota& op, uint64_t* outcome) {
  if (s_.level < kLevelQuota) return Status::ok();
  s_.table_quota.setting = op.setting;
  if (op.share && s_.level >= kLevelQuotaShare) s_.table_quota.share = *op.share;
  s_.table_quota.is_shared = s_.level >= kLevelKeyStore && op.setting.is_enforced();
  out_->quota_changes.push_back(s_.table_quota);
  *outcome = 1;
  return Status::ok();
}

// A decoupled service decides on its pushes itself.
Status Applier::on(const SetMemoryBudget& op, uint64_t* outcome) {
  if (s_.level < kLevelKeyStore && !s_.alone) return Status::ok();
  if (op.budget.push_bytes != s_.table_quota.budget.push_bytes)
    for (const auto& service : s_.services)
      if (service->apart != nullptr) give(*service, op);
  s_.table_quota.budget = op.budget;
  out_->quota_changes.push_back(s_.table_quota);
  *outcome = 1;
  return Status::ok();
}

Status Applier::on(const SetMemoryLimit& op, uint64_t* outcome) {
  if (s_.level < kLevelQuota || !op.member) return Status::ok();
  if (op.bytes == 0)
    s_.table_quota.limits.erase(op.member);
  else
    s_.table_quota.limits[op.member] = op.bytes;
  out_->quota_changes.push_back(s_.table_quota);
  *outcome = 1;
  return Status::ok();
}

}  // namespace raftcs::rsm
