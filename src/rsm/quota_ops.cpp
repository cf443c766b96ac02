// quota_ops.cpp: records the settings of the tables' memory quota (table_quota.hpp).
#include "rsm/applier.hpp"

namespace raftcs::rsm {

// The cluster has just reached kLevelQuota. An upgrade must not make the calls of existing services
// fail, so only a new cluster enforces the quota.
void Applier::introduce_quota() {
  if (s_.services_made != 0 && !s_.sessions.has_id(bootstrap_session_id())) return;
  s_.table_quota.setting.mode = QuotaMode::automatic;
  out_->quota_changes.push_back(s_.table_quota);
}

Status Applier::on(const SetQuota& op, uint64_t* outcome) {
  if (s_.level < kLevelQuota) return Status::ok();
  s_.table_quota.setting = op.setting;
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
