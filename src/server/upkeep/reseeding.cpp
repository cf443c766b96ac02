// reseeding.cpp: a member gives up its data and gets that of the others (docs/operate/recovery.md).
//
//   reseed_plan  at the leader: who is up; gives a permit, which is its own id and term, or takes
//                one back
//   reseed       at the member, with that permit: its directory is marked, and begins anew at the
//                next start (storage/reseed_mark.hpp)
//
// What must hold: a member is marked only while the leader that it follows has said that the others
// have a majority without it. A permit of another leader or term is void. A leader counts whom it
// gave one as failed until that member has begun anew; the permits of the leader before it does not
// know.
#include "server/upkeep/reseeding.hpp"

#include "server/core/admin_json.hpp"
#include "server/upkeep/reseed_plan.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

constexpr size_t kReseedsWaitingMax = 16;

}  // namespace

Reseeding::Reseeding(NodeState& node, Clients& clients)
    : node_(node),
      clients_(clients),
      marks_(clients, AnsweredBy::node, kReseedsWaitingMax,
             "too many reseed requests are in progress") {}

// Who was permitted to begin anew in this term, and has not yet.
std::set<NodeId> Reseeding::permitted() {
  if (std::exchange(permits_term_, node_.view.term) != node_.view.term) permits_.clear();
  std::set<NodeId> ids;
  for (auto& [id, incarnation] : permits_) {
    const raft::Member* member = raft::find_member(node_.raft.membership(), id);
    if (member == nullptr) continue;
    if (incarnation.is_zero()) incarnation = member->incarnation;  // it was not bound yet
    if (incarnation == member->incarnation) ids.insert(id);
  }
  std::erase_if(permits_, [&](const auto& permit) { return !ids.contains(permit.first); });
  return ids;
}

bool Reseeding::only_plans(const json& args) {
  return flag_arg(args, "dry_run") && !flag_arg(args, "off");
}

void Reseeding::plan(const AdminOrigin& origin, const json& args) {
  const NodeId id(number_arg(args, "id"));
  const std::set<NodeId> others = permitted();
  if (flag_arg(args, "off")) {
    permits_.erase(id);
    return clients_.answer(origin, Status::ok(), text_of(json{{"id", id.value}, {"off", true}}));
  }
  auto checked = plan_reseed(node_.raft.membership(), id, node_.members_up(), others);
  if (!checked) return clients_.answer(origin, checked.status());
  const bool dry = flag_arg(args, "dry_run");
  if (!checked->refusal.is_ok() && !dry) return clients_.answer(origin, checked->refusal, {});
  auto told = [](const Electorate& e) {
    return json{
        {"voters", e.voters}, {"needed", e.needed}, {"up", e.up}, {"tolerates", e.tolerates()}};
  };
  const raft::Member& member = *raft::find_member(node_.raft.membership(), id);
  if (dry)
    checked->notes.push_back(
        "permits of an earlier leader are not known to this one: 'reseed' in the status of a "
        "member shows a pending reseed");
  json reply{{"id", id.value},
             {"client_address", member.client_address},
             {"before", told(checked->before)},
             {"meanwhile", told(checked->meanwhile)},
             {"notes", checked->notes},
             {"loses_quorum", !checked->refusal.is_ok()}};
  if (!dry) {
    permits_[id] = member.incarnation;
    reply["permit"] = {{"leader", node_.identity.node.value}, {"term", node_.view.term.value}};
  }
  clients_.answer(origin, Status::ok(), text_of(reply));
}

void Reseeding::mark(const AdminOrigin& origin, const json& args) {
  auto refuse = [&](const std::string& text) {
    clients_.answer(origin, {RAFTCS_ERR_BAD_STATE, text}, {});
  };
  if (NodeId(number_arg(args, "id")) != node_.identity.node)
    return clients_.answer(
        origin,
        {RAFTCS_ERR_INVALID_ARGUMENT,
         "this is node " + to_string(node_.identity.node) + ": reseed needs its \"id\""},
        {});
  const bool off = flag_arg(args, "off");
  const json permit = args.value("permit", json::object());
  const bool permitted = permit.is_object() && node_.view.leader &&
                         NodeId(number_arg(permit, "leader")) == node_.view.leader &&
                         Term(number_arg(permit, "term")) == node_.view.term;
  if (!off && node_.is_healing()) return refuse("this node is already being reseeded");
  if (!off && node_.has(Trouble::contradicted))
    return refuse(node_.why(Trouble::contradicted).text());
  if (!off && !(node_.can_take_part() && permitted))
    return refuse(
        "the permit was not issued by the current leader: ask the leader for a reseed_plan again");
  if (const uint64_t token = marks_.add(origin); token != 0)
    node_.out.snapshot.push_back(MarkReseed{!off, token});
}

void Reseeding::marked(const ReseedMarked& done) {
  const bool on = done.job.on;
  if (done.status.is_ok() && on != marked_) {
    marked_ = on;
    node_.log_line(
        RAFTCS_LOG_WARNING,
        on ? "an operator requested a reseed: this node copies the others' data at its next start"
           : "this node keeps its data at its next start");
  }
  if (const auto asked = marks_.take(done.job.token))  // else the node has stopped meanwhile
    clients_.answer(asked->origin, done.status,
                    text_of(json{{"id", node_.identity.node.value}, {"reseed", on}}));
}

}  // namespace raftcs::server
