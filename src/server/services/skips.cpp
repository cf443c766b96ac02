// skips.cpp: see skips.hpp.
#include "server/services/skips.hpp"

#include "server/core/admin_json.hpp"
#include "server/services/services.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kSkipsMax = 64;  // in progress
constexpr DurationNs kSkipTimeoutNs = 3 * kNsPerSecond, kSkipPollNs = 250 * kNsPerMs;

}  // namespace

Skips::Skips(NodeState& node, Clients& clients, Replicas& replicas)
    : node_(node),
      clients_(clients),
      replicas_(replicas),
      waiting_(clients, AnsweredBy::leader, kSkipsMax, "too many skips are in progress") {}

Status Skips::Skip::needs_force(const std::string& reason) const {
  return {RAFTCS_ERR_BAD_STATE,
          "entry " + to_string(entry) + " was not skipped, because a client may have seen its " +
              "effects: " + reason + ". If service '" + name + "' is healthy on a member, make " +
              "that member the leader. To discard the commands anyway: raftcs service skip " +
              "--force " + name + " " + to_string(entry)};
}

Status Skips::check(const Skip& skip, bool force) const {
  RCS_TRY(replicas_.check_skip(skip.service, skip.entry));
  if (force) return Status::ok();
  if (replicas_.early().may_have_been_sent(skip.service, skip.entry))
    return skip.needs_force("an earlier leader may have replied to its commands");
  if (node_.raft.status().membership_index > skip.entry)
    return skip.needs_force(
        "a change of members or a snapshot has followed it, and former members cannot be asked");
  return Status::ok();
}

void Skips::request(const AdminOrigin& origin, const nlohmann::json& args) {
  const Result<rsm::ServiceInfo> service = service_named(node_, text_arg(args, "name"));
  if (!service) return clients_.answer(origin, service.status());
  if (const Status can = check_can_skip(*service); !can.is_ok())
    return clients_.answer(origin, can);
  Skip skip{service->name, service->num, Index(number_arg(args, "index")), node_.peers_with_state(),
            node_.now + kSkipTimeoutNs};
  if (flag_arg(args, "force")) return finish(origin, skip, true);
  if (const Status possible = check(skip, false); !possible.is_ok())
    return clients_.answer(origin, possible);
  skip.awaited.push_back(node_.identity.node);
  const uint64_t token = waiting_.add(origin, skip);
  if (token == 0) return;
  poll_at_ = node_.now + kSkipPollNs;
  for (const NodeId peer : node_.peers_with_state())
    send(peer, {wire::PeerSkip::Kind::request, token, skip.service, skip.entry});
  receive(node_.identity.node, {wire::PeerSkip::Kind::request, token, skip.service, skip.entry});
}

void Skips::consider(NodeId leader, wire::PeerSkip message) {
  message.kind = replicas_.fence_reads(message.service, message.entry);
  if (message.kind != wire::PeerSkip::Kind::unread) return answer(leader, message);
  node_.out.snapshot.emplace_back(StoreFence{leader, message});
}

// A member that cannot store its fence stays silent, so the skip times out.
void Skips::fence_stored(const FenceStored& done) {
  if (done.status.is_ok()) return answer(done.job.leader, done.job.consent);
  node_.log_line(RAFTCS_LOG_WARNING, "this member cannot consent to the skip of entry " +
                                         to_string(done.job.consent.entry) + ": " +
                                         done.status.text());
}

void Skips::answer(NodeId leader, const wire::PeerSkip& message) {
  if (leader == node_.identity.node) return receive(leader, message);
  send(leader, message);
}

void Skips::receive(NodeId from, const wire::PeerSkip& message) {
  using Kind = wire::PeerSkip::Kind;
  const auto [kind, token, service, entry] = message;
  if (kind == Kind::request) return consider(from, message);
  Skip* skip = waiting_.find(token);
  if (skip == nullptr || skip->service != service || skip->entry != entry) return;
  std::erase(skip->awaited, from);
  if (kind == Kind::unread && !skip->awaited.empty()) return;
  const auto call = waiting_.take(token).value();
  if (kind == Kind::unread) return finish(call.origin, call.about, false);
  const char* const reason = kind == Kind::read
                                 ? " has answered a query after it began this entry"
                                 : " has restarted, and has no record of its earlier queries";
  clients_.answer(call.origin, call.about.needs_force("member " + to_string(from) + reason));
}

void Skips::finish(const AdminOrigin& origin, const Skip& skip, bool force) {
  const Status possible = check(skip, force);  // the replica may have resumed meanwhile
  if (possible.is_ok()) replicas_.propose_skip(skip.service, skip.entry);
  clients_.answer(origin, possible, "{}");
}

void Skips::tick(Mono now) {
  for (const auto& [origin, skip] :
       waiting_.take_if([now](const Skip& each) { return now >= each.deadline; }))
    clients_.answer(
        origin,
        skip.needs_force("member " + to_string(skip.awaited.front()) +
                         " is unreachable, cannot write to its disk, or is busy with a snapshot"));
  poll_at_ = waiting_.empty() ? Mono::never() : now + kSkipPollNs;
}

void Skips::send(NodeId to, const wire::PeerSkip& message) {
  node_.out.peer_frames.push_back({to, encode_peer_skip(node_.envelope(to), message)});
}

}  // namespace raftcs::server
