// directory_checks.cpp: see directory_checks.hpp.
#include "server/scrubbing/directory_checks.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace raftcs::server {
namespace {

constexpr uint64_t kCheckSliceBytes = 8 << 20;
constexpr DurationNs kCheckRestNs = 10 * kNsPerSecond, kRestTimesCheck = 10;

}  // namespace

void DirectoryChecks::executed(ServiceNum service, const ServiceDone& done, Mono now) {
  queried(done.queries, now);
  const bool has_failed = done.failure && (done.failure->code == FaultCode::call_failed ||
                                           done.failure->code == FaultCode::process_crashed);
  const bool has_checkpoint_failed =
      !done.checkpoint_failed.is_ok() && done.checkpoint_failed.code() != RAFTCS_ERR_NO_SPACE;
  if (has_failed || done.is_suspect || has_checkpoint_failed) suspect(service, now);
}

void DirectoryChecks::queried(const std::vector<QueryDone>& queries, Mono now) {
  std::set<ServiceNum> failed;
  for (const QueryDone& query : queries)
    if (query.result.status.code() == RAFTCS_ERR_PLUGIN_FAILED) failed.insert(query.item.service);
  for (const ServiceNum service : failed) {
    const ServiceReplica* replica = replicas_.find(service);
    if (replica == nullptr || !replica->checkpoints().has_directory()) continue;
    node_.out.apart.push_back({service, InspectFiles{}});
    suspect(service, now);
  }
}

void DirectoryChecks::suspect(ServiceNum service, Mono now) {
  if (replicas_.latest_id(service).kind() != files::CheckpointKind::directory) return;
  Check& check = checks_[service];
  if (check.phase == Check::Phase::resting) check.phase = Check::Phase::due;
  tick(now);
}

void DirectoryChecks::read_on(FilesScrub slice) {
  slice.id = replicas_.latest_id(slice.service);
  if (slice.id.kind() != files::CheckpointKind::directory)  // it was dropped
    return void(checks_.erase(slice.service));
  slice.bytes = kCheckSliceBytes;
  slice.is_check = true;
  node_.out.snapshot.push_back(std::move(slice));
}

void DirectoryChecks::tick(Mono now) {
  for (auto next_check = checks_.begin(); next_check != checks_.end();) {
    auto& [service, check] = *next_check++;
    if (check.phase != Check::Phase::due || now < check.rested_at) continue;
    check.phase = Check::Phase::reading;
    check.begun_at = now;
    FilesScrub first;
    first.service = service;
    read_on(std::move(first));
  }
}

Mono DirectoryChecks::next() const {
  Mono at = Mono::never();
  for (const auto& [service, check] : checks_)
    if (check.phase == Check::Phase::due) at = std::min(at, check.rested_at);
  return at;
}

// A newer checkpoint may lack the corrupt file, so only a finding in the latest one counts.
void DirectoryChecks::read(const FilesScrubbed& done, Mono now) {
  const FilesScrub& slice = done.next;
  const bool is_latest = replicas_.latest_id(slice.service) == slice.id;
  if (!done.is_over && (done.status.is_ok() || !is_latest)) return read_on(slice);
  Check& check = checks_.at(slice.service);
  check.phase = Check::Phase::resting;
  check.rested_at = now + std::max(kCheckRestNs, kRestTimesCheck * (now - check.begun_at));
  if (done.status.code() == RAFTCS_ERR_CORRUPT) transfers_.corrupt(slice.service, done.status, now);
}

}  // namespace raftcs::server
