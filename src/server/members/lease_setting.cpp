// lease_setting.cpp: see lease_setting.hpp.
#include "server/members/lease_setting.hpp"

#include <algorithm>

#include "raft/lease.hpp"
#include "raft/membership.hpp"
#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kLeaseCallsMax = 64;
constexpr DurationNs kLeaseChangeNs = 5 * kNsPerSecond;

std::string lease_ms_text(DurationNs ns) {
  return std::to_string((ns + kNsPerMs - 1) / kNsPerMs) + " ms";
}

Result<DurationNs> lease_of(const nlohmann::json& args, DurationNs election_timeout_ns) {
  const auto given = args.find("duration_ms");
  if (given == args.end() || !given->is_number_unsigned())
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "leader_lease needs \"duration_ms\", a number of milliseconds; 0 turns the lease off"};
  const auto duration_ms = given->get<uint64_t>();
  const DurationNs max_ns = std::min(election_timeout_ns, raft::kLeaseMaxNs);
  if (duration_ms > static_cast<uint64_t>(max_ns / kNsPerMs))
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "a lease of " + std::to_string(duration_ms) +
                " ms is longer than the leader's election timeout, and would delay every "
                "failover; choose at most " +
                lease_ms_text(max_ns)};
  return static_cast<DurationNs>(duration_ms) * kNsPerMs;
}

}  // namespace

LeaseSetting::LeaseSetting(NodeState& node, Clients& clients)
    : node_(node),
      clients_(clients),
      calls_(
          clients, AnsweredBy::leader, kLeaseCallsMax, "the lease is already being changed",
          {RAFTCS_ERR_DROPPED,
           "this node is no longer the leader, and another may complete it; it is safe to retry"}) {
}

void LeaseSetting::set(const AdminOrigin& origin, const nlohmann::json& args, Mono now) {
  const Result<DurationNs> wanted_ns = lease_of(args, node_.options.election_timeout_ns);
  if (!wanted_ns) return clients_.answer(origin, wanted_ns.status());
  if (running() && *wanted_ns != wanted_ns_)
    return clients_.answer(
        origin, {RAFTCS_ERR_CONFIG_IN_PROGRESS,
                 "the lease is being changed to " + lease_ms_text(wanted_ns_) + "; try again"});
  if (!running()) deadline_ = now + std::max(kLeaseChangeNs, 4 * node_.options.election_timeout_ns);
  wanted_ns_ = *wanted_ns;
  calls_.add(origin);
}

void LeaseSetting::drive(Mono now) {
  raft::Node& raft = node_.raft;
  if (raft.membership().lease_ns != wanted_ns_) {
    raft::Membership next = raft.membership();
    next.lease_ns = wanted_ns_;
    raft.propose_membership(next, now, nullptr, nullptr);  // a refusal is tried again
  }
  const bool is_proposed = raft.membership().lease_ns == wanted_ns_;
  const bool is_measured = wanted_ns_ == 0 || raft.lease().round_trip_ns;
  if (is_proposed && is_measured && raft.status().membership_settled)
    return calls_.answer_all(Status::ok(), text_of(to_json()));
  if (now < deadline_) return;
  calls_.answer_all(
      is_proposed ? Status(RAFTCS_ERR_TIMED_OUT,
                           "a majority has not confirmed the new lease yet, but may still do so; "
                           "see: raftcs status")
                  : Status(RAFTCS_ERR_CONFIG_IN_PROGRESS,
                           "the lease was not changed, because a membership change or a leadership "
                           "transfer is in progress; try again when it has ended"));
}

nlohmann::json LeaseSetting::to_json() const {
  const DurationNs lease_ns = node_.raft.membership().lease_ns;
  const raft::LeaseStatus status = node_.raft.lease();
  nlohmann::json j{{"duration_ms", lease_ns / kNsPerMs},
                   {"held", status.is_held && node_.can_take_part()},
                   {"waiting", status.is_waiting && node_.can_take_part()},
                   {"reads", node_.counters.lease_reads}};
  if (!status.round_trip_ns) return j;
  j["round_trip_us"] = *status.round_trip_ns / 1000;
  const DurationNs renewal_ns = node_.options.heartbeat_ns + *status.round_trip_ns;
  if (raft::readable_ns(lease_ns) <= renewal_ns)
    j["warning"] =
        "the lease of " + lease_ms_text(lease_ns) +
        " is too short for heartbeats to renew it, so some reads still take a round trip. A "
        "heartbeat interval and a round trip take " +
        lease_ms_text(renewal_ns) + ", but must take under 11/12 of it; choose a longer lease";
  return j;
}

}  // namespace raftcs::server
