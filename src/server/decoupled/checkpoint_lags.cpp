// checkpoint_lags.cpp: see checkpoint_lags.hpp. A report is a contact whose text is two decimal
// numbers: "SERVICE BYTES".
#include "server/decoupled/checkpoint_lags.hpp"

#include <algorithm>
#include <charconv>
#include <string>

#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

// Short, because a bulk load adds several MiB to the backlog in this time.
constexpr DurationNs kLagReportIntervalNs = 100 * kNsPerMs;

}  // namespace

Mono CheckpointLags::send_report(ServiceNum service, uint64_t backlog_bytes, Mono now) {
  const auto due = next_report_at_.find(service);
  if (backlog_bytes == 0 && due == next_report_at_.end()) return Mono::never();
  if (backlog_bytes != 0 && due != next_report_at_.end() && now < due->second) return due->second;
  if (const NodeId leader = node_.view.leader; leader && !node_.leads() && node_.can_take_part())
    node_.send_contact(leader, leader,
                       {node_.own.peer_address, wire::ContactReason::save_lags, Index(),
                        to_string(service) + " " + std::to_string(backlog_bytes)});
  if (backlog_bytes != 0) return next_report_at_[service] = now + kLagReportIntervalNs;
  next_report_at_.erase(due);
  return Mono::never();
}

ServiceNum CheckpointLags::on_report(NodeId from, const wire::PeerContact& contact, Mono now) {
  std::erase_if(reports_, [now](const auto& each) {
    return now - each.second.received_at >= kReportLifetimeNs;
  });
  const char* const end = contact.text.data() + contact.text.size();
  ServiceNum service;
  uint64_t backlog_bytes = 0;
  const auto first = std::from_chars(contact.text.data(), end, service.value);
  if (first.ec != std::errc() || first.ptr == end ||
      std::from_chars(first.ptr + 1, end, backlog_bytes).ec != std::errc())
    return {};
  if (!node_.leads() || !node_.state_files.contains(service) ||
      raft::find_member(node_.raft.membership(), from) == nullptr)
    return {};
  reports_[{service, from}] = {backlog_bytes, now};
  return service;
}

uint64_t CheckpointLags::max_backlog_bytes(ServiceNum service, Mono now) const {
  uint64_t max_bytes = 0;
  for (const auto& [key, report] : reports_)
    if (key.first == service && now - report.received_at < kReportLifetimeNs)
      max_bytes = std::max(max_bytes, report.backlog_bytes);
  return max_bytes;
}

}  // namespace raftcs::server
