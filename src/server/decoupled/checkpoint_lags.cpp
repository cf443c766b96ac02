// checkpoint_lags.cpp: see checkpoint_lags.hpp. The text of the contact is "SERVICE BYTES", in
// decimal.
#include "server/decoupled/checkpoint_lags.hpp"

#include <algorithm>
#include <charconv>
#include <string>

#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kTellLagNs = 100 * kNsPerMs;  // a bulk load adds some MiB meanwhile

}  // namespace

Mono CheckpointLags::tell(ServiceNum service, uint64_t kept_bytes, Mono now) {
  const auto said = said_.find(service);
  if (kept_bytes == 0 && said == said_.end()) return Mono::never();
  if (kept_bytes != 0 && said != said_.end() && now < said->second) return said->second;
  if (const NodeId leader = node_.view.leader; leader && !node_.leads() && node_.can_take_part())
    node_.send_contact(leader, leader,
                       {node_.own.peer_address, wire::ContactReason::save_lags, Index(),
                        to_string(service) + " " + std::to_string(kept_bytes)});
  if (kept_bytes != 0) return said_[service] = now + kTellLagNs;
  said_.erase(said);
  return Mono::never();
}

ServiceNum CheckpointLags::told(NodeId from, const wire::PeerContact& contact, Mono now) {
  std::erase_if(heard_,
                [now](const auto& each) { return now - each.second.at >= kReportLifetimeNs; });
  const char* const end = contact.text.data() + contact.text.size();
  ServiceNum service;
  uint64_t kept_bytes = 0;
  const auto first = std::from_chars(contact.text.data(), end, service.value);
  if (first.ec != std::errc() || first.ptr == end ||
      std::from_chars(first.ptr + 1, end, kept_bytes).ec != std::errc())
    return {};
  if (!node_.leads() || !node_.state_files.contains(service) ||
      raft::find_member(node_.raft.membership(), from) == nullptr)
    return {};
  heard_[{service, from}] = {kept_bytes, now};
  return service;
}

uint64_t CheckpointLags::most_kept_bytes(ServiceNum service, Mono now) const {
  uint64_t most = 0;
  for (const auto& [of, heard] : heard_)
    if (of.first == service && now - heard.at < kReportLifetimeNs)
      most = std::max(most, heard.kept_bytes);
  return most;
}

}  // namespace raftcs::server
