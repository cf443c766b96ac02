// member_changes.cpp: changes of the members with a plan and an outcome (docs/operate/members.md).
//
//   preparing --planned--> catching_up --all caught up--> committing --settled--> next step
//       |                       |                             |                    or done
//       +----- refused ---------+------ too late -------------+---- overwritten --> failed
//
// preparing waits while consensus finishes another configuration (it binds incarnations by
// itself). catching_up gives a learner that shall vote rounds, as in thesis 4.2.1: a round is
// what the log held when it began, and a learner that is through one within an election timeout
// is caught up. committing ends when the entry is committed and no joint configuration is left;
// a node that lost leadership meanwhile goes on looking, so that the answer is the truth.
#include "server/members/member_changes.hpp"

#include <algorithm>
#include <iterator>

#include "config/settings.hpp"
#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

constexpr uint64_t kTimeoutMsDefault = 30'000;
constexpr uint64_t kChangeTimeoutMsMax = 86'400'000;
constexpr size_t kChangesMax = 2 * raft::kMembersMax;

Status bad_argument(std::string text) { return {RAFTCS_ERR_INVALID_ARGUMENT, std::move(text)}; }

const char* stage_text(MemberOp::Stage stage) {
  switch (stage) {
    case MemberOp::Stage::preparing:
      return "preparing";
    case MemberOp::Stage::catching_up:
      return "catching_up";
    case MemberOp::Stage::committing:
      return "committing";
    case MemberOp::Stage::done:
      return "done";
    case MemberOp::Stage::failed:
      return "failed";
  }
  return "unknown";
}

struct VerbName {
  const char* name;
  MemberVerb verb;
};
constexpr VerbName kVerbs[] = {
    {"add", MemberVerb::add},         {"promote", MemberVerb::promote},
    {"demote", MemberVerb::demote},   {"remove", MemberVerb::remove},
    {"replace", MemberVerb::replace}, {"priority", MemberVerb::priority},
    {"address", MemberVerb::address},
};

Result<MemberChange> change_of(const json& j) {
  if (!j.is_object()) return bad_argument("each change is a JSON object");
  MemberChange c;
  const std::string verb = text_arg(j, "do");
  auto it = std::find_if(std::begin(kVerbs), std::end(kVerbs),
                         [&](const VerbName& v) { return verb == v.name; });
  if (it == std::end(kVerbs))
    return bad_argument(
        "a change is one of add, promote, demote, remove, replace, priority, address, not '" +
        verb + "'");
  c.verb = it->verb;
  c.id = NodeId(number_arg(j, "id"));
  if (!c.id) return bad_argument(verb + " needs the id of a member");
  c.other = NodeId(number_arg(j, "with"));
  if (c.verb == MemberVerb::replace && !c.other)
    return bad_argument("replace needs \"with\", the id of the other member");
  c.peer_address = config::full_address(text_arg(j, "peer_address"));
  c.client_address = config::full_address(text_arg(j, "client_address"));
  const std::string incarnation = text_arg(j, "incarnation");
  if (!incarnation.empty() && !Uuid::parse(incarnation, &c.incarnation))
    return bad_argument("an incarnation is 32 hexadecimal digits");
  if (j.contains("priority")) {
    const json& p = j["priority"];
    if (!p.is_number_unsigned() || p.get<uint64_t>() > UINT8_MAX)
      return bad_argument("a priority is 0 to 255");
    c.priority = p.get<uint8_t>();
  } else if (c.verb == MemberVerb::priority) {
    return bad_argument("priority needs a \"priority\"");
  }
  c.witness = flag_arg(j, "witness");
  return c;
}

// An earlier call has done so, and the member is being filled: to admit it once more would begin
// that anew. Then no other disk was heard of.
bool is_readmitted(const MemberChange& c, const raft::Membership& current) {
  const raft::Member* m = raft::find_member(current, c.id);
  return m != nullptr && m->returning && m->role == raft::MemberRole::learner &&
         (c.incarnation.is_zero() || c.incarnation == m->incarnation) &&
         (c.peer_address.empty() || c.peer_address == m->peer_address) &&
         (c.client_address.empty() || c.client_address == m->client_address);
}

// There is one witness at most, so the old one goes first. The others agree without it.
std::vector<MemberStep> replace_witness(const MemberChange& c, const raft::Member& old) {
  MemberChange gone, fresh = c;
  gone.verb = MemberVerb::remove;
  gone.id = c.id;
  fresh.verb = MemberVerb::add;
  fresh.witness = true;
  fresh.id = std::exchange(fresh.other, NodeId());
  if (fresh.id == c.id && fresh.peer_address.empty()) {
    fresh.peer_address = old.peer_address;
    fresh.client_address = old.client_address;
  }
  return {{gone}, {fresh}};
}

// A replacement that is not a member yet, or is the same member with another disk, first has to
// be a learner: these are steps of their own. Each lost disk is one: of voters that leave together
// a joint configuration would count the new disks for the old.
std::vector<MemberStep> steps_of(const MemberStep& changes, const raft::Membership& current) {
  MemberStep first, second;
  std::vector<MemberStep> readmits;
  for (const MemberChange& c : changes) {
    const raft::Member* old = raft::find_member(current, c.id);
    if (c.verb == MemberVerb::replace && old != nullptr && old->witness &&
        (c.witness || c.other == c.id)) {
      std::vector<MemberStep> steps = replace_witness(c, *old);
      std::move(steps.begin(), steps.end(), std::back_inserter(readmits));
      continue;
    }
    if (c.verb != MemberVerb::replace) {
      second.push_back(c);
      continue;
    }
    MemberChange prepare = c;
    prepare.other = NodeId();
    if (c.other == c.id) {
      prepare.verb = MemberVerb::readmit;
      if (!is_readmitted(c, current)) readmits.push_back({prepare});
      MemberChange promote;
      promote.verb = MemberVerb::promote;
      promote.id = c.id;
      second.push_back(promote);
      continue;
    }
    if (raft::find_member(current, c.other) == nullptr && !c.peer_address.empty()) {
      prepare.verb = MemberVerb::add;
      prepare.id = c.other;
      first.push_back(prepare);
    }
    second.push_back(c);
  }
  std::vector<MemberStep> steps;
  if (!first.empty()) steps.push_back(std::move(first));
  std::move(readmits.begin(), readmits.end(), std::back_inserter(steps));
  if (!second.empty()) steps.push_back(std::move(second));
  return steps;
}

std::string steps_done(const MemberOp& op) {
  return std::to_string(op.step) + " of " + std::to_string(op.steps.size()) + " steps are done";
}

json electorate_json(const Electorate& e) {
  return {{"voters", e.voters}, {"needed", e.needed}, {"up", e.up}, {"tolerates", e.tolerates()}};
}

json plan_json(const MemberPlan& plan) {
  json members = json::array(), catch_up = json::array(), down = json::array();
  for (const raft::Member& m : plan.result.members) members.push_back(member_json(m));
  for (NodeId id : plan.catch_up) catch_up.push_back(id.value);
  for (NodeId id : plan.down) down.push_back(id.value);
  return {{"members", members},
          {"joint", plan.next.joint},
          {"before", electorate_json(plan.before)},
          {"after", electorate_json(plan.after)},
          {"catch_up", catch_up},
          {"down", down},
          {"notes", plan.notes},
          {"loses_quorum", !plan.refusal.is_ok()}};
}

}  // namespace

// --- asking ---------------------------------------------------------------------------------

void MemberChanges::change(const AdminOrigin& origin, const json& args, Mono now) {
  auto refuse = [&](Status status) { clients_.answer(origin, std::move(status), {}); };
  auto list = args.find("changes");
  if (list == args.end() || !list->is_array() || list->empty() || list->size() > kChangesMax)
    return refuse(bad_argument("member_change needs \"changes\", a list of objects"));
  MemberStep changes;
  for (const json& j : *list) {
    auto change = change_of(j);
    if (!change) return refuse(change.status());
    if (change->verb == MemberVerb::replace && change->other == change->id &&
        change->incarnation.is_zero())
      change->incarnation = contacts_.other_disk_of(change->id);
    changes.push_back(std::move(*change));
  }
  MemberOp op;
  op.steps = steps_of(changes, node_.raft.membership());
  op.force = flag_arg(args, "force");
  op.wait = flag_arg(args, "wait");
  const Result<std::vector<MemberPlan>> plans = plan_all(op);
  const bool is_early = plans.status().code() == RAFTCS_ERR_CONFIG_IN_PROGRESS;
  const bool is_dry = flag_arg(args, "dry_run");
  if (!plans && (is_dry || !is_early)) return refuse(plans.status());
  if (is_dry) return tell_plans(origin, *plans);
  if (running())
    return refuse({RAFTCS_ERR_CONFIG_IN_PROGRESS, "membership change " +
                                                      std::to_string(op_->number) + " is " +
                                                      stage_text(op_->stage) + ": " + op_->text});
  uint64_t timeout_ms = number_arg(args, "timeout_ms");
  if (timeout_ms == 0) timeout_ms = kTimeoutMsDefault;
  timeout_ms = std::min(timeout_ms, kChangeTimeoutMsMax);
  op.deadline = now + static_cast<DurationNs>(timeout_ms) * kNsPerMs;
  op.origin = origin;
  begin(std::move(op), now);
}

void MemberChanges::heal(const MemberChange& change, DurationNs patience, Mono now) {
  MemberOp op;
  op.heals = change.id;
  op.steps.push_back({change});
  op.deadline = now + patience;
  begin(std::move(op), now);
}

void MemberChanges::begin(MemberOp op, Mono now) {
  op.number = ++count_;
  op.text = "started";
  op_ = std::move(op);
  drive(now);
}

// Each step on what the one before would have left: none is made that another could not follow.
Result<std::vector<MemberPlan>> MemberChanges::plan_all(const MemberOp& op) const {
  std::vector<MemberPlan> plans;
  for (const MemberStep& step : op.steps) {
    RCS_ASSIGN(plan, plan_members(plans.empty() ? node_.raft.membership() : plans.back().result,
                                  step, node_.members_up(), node_.identity.node));
    plans.push_back(std::move(plan));
  }
  return plans;
}

void MemberChanges::tell_plans(const AdminOrigin& origin, const std::vector<MemberPlan>& plans) {
  json steps = json::array();
  for (const MemberPlan& plan : plans) steps.push_back(plan_json(plan));
  clients_.answer(origin, Status::ok(), text_of(json{{"steps", steps}}));
}

// --- carrying out -----------------------------------------------------------------------------

void MemberChanges::drive(Mono now) {
  if (!running()) return;
  MemberOp& op = *op_;
  if (op.stage == MemberOp::Stage::committing) return watch(op, now);
  if (!node_.serving())
    return end({op.step == 0 ? RAFTCS_ERR_NOT_LEADER : RAFTCS_ERR_BAD_STATE,
                "this node is no longer the leader; nothing more was changed"});
  auto plan = plan_members(node_.raft.membership(), op.steps[op.step], node_.members_up(),
                           node_.identity.node);
  if (!plan && plan.status().code() != RAFTCS_ERR_CONFIG_IN_PROGRESS) return end(plan.status());
  if (plan && op.stage == MemberOp::Stage::preparing && !plan->catch_up.empty()) {
    op.stage = MemberOp::Stage::catching_up;
    op.catch_up_until =
        op.wait || op.steps.size() > 1 ? op.deadline : now + node_.options.election_timeout_ns;
    op.round_end = Index();
    op.checks_awaited.reset();
  }
  if (plan && caught_up(op, plan->catch_up, now) && are_voters_checked(op, plan->catch_up, now)) {
    if (!plan->refusal.is_ok() && !op.force) return end(plan->refusal);
    if (propose(op, *plan, now)) return;
  }
  if (now >= op.deadline || (op.stage == MemberOp::Stage::catching_up && now >= op.catch_up_until))
    end({RAFTCS_ERR_BAD_STATE, op.text + (op.wait ? "; timed out" : "; --wait gives it time")});
}

// A member of an older release stores entries above its feature level, and so catches up, but it
// can never apply them. A member with too little memory catches up too, and fails later.
bool MemberChanges::are_voters_checked(MemberOp& op, const std::vector<NodeId>& learners,
                                       Mono now) {
  if (learners.empty() || op.force || op.heals) return true;
  if (op.checks_awaited) return *op.checks_awaited == 0;
  op.checks_awaited = 2 * learners.size();
  op.text = "waiting for the new voters to report their feature level and memory";
  op.catch_up_until = std::max(op.catch_up_until, now + node_.options.election_timeout_ns);
  for (const NodeId id : learners) {
    const auto checked = [this, id, number = op.number, step = op.step](const Status& fit) {
      if (!running() || op_->number != number || op_->step != step) return;
      --*op_->checks_awaited;
      if (!fit.is_ok()) end(fit.with_context("member " + to_string(id) + " cannot become a voter"));
    };
    check_memory(id, op.catch_up_until - now, checked);
    ask_level(id, op.catch_up_until - now, [this, checked](uint32_t level) {
      if (level >= node_.cluster_level) return checked(Status::ok());
      if (level == 0)
        return checked({RAFTCS_ERR_BAD_STATE,
                        "it has not reported its feature level. It may be unreachable or "
                        "stalled: see raftcs status"});
      checked({RAFTCS_ERR_BAD_STATE, "it supports feature level " + std::to_string(level) +
                                         ", but the cluster is at level " +
                                         std::to_string(node_.cluster_level) +
                                         ". Upgrade raftcs on that member first"});
    });
  }
  return false;
}

bool MemberChanges::propose(MemberOp& op, const MemberPlan& plan, Mono now) {
  // A new member has no fence, so its addition must follow the skip in the log (read_fence.hpp).
  if (node_.has_unproposed_skip) {
    op.text = "waits for the skip of a command";
    return false;
  }
  raft::Refusal refusal = node_.raft.propose_membership(plan.next, now, &op.index, &op.term);
  if (refusal == raft::Refusal::none) {
    op.stage = MemberOp::Stage::committing;
    op.result = plan.result;
    op.text = "waits for a majority at index " + to_string(op.index);
    node_.log_line(RAFTCS_LOG_INFO, "membership change " + std::to_string(op.number) +
                                        (plan.next.joint ? " (joint)" : "") +
                                        " is proposed at index " + to_string(op.index));
    return true;
  }
  if (refusal == raft::Refusal::invalid) {
    end({RAFTCS_ERR_INTERNAL, "consensus refuses the configuration"});
    return true;
  }
  const bool is_settled = node_.serving() && node_.raft.status().membership_settled;
  op.text = is_settled && refusal == raft::Refusal::membership_pending
                ? "waits for an initial voter that has never been reached, or for the witness: "
                  "start the members that are missing"
                : "waits for another configuration or a transfer of leadership to end";
  return false;  // tried again
}

// Every member of `who` has gone through a round within an election timeout.
bool MemberChanges::caught_up(MemberOp& op, const std::vector<NodeId>& who, Mono now) {
  if (who.empty()) return true;
  const raft::NodeStatus status = node_.raft.status();
  if (!op.round_end) {
    op.round_end = status.last;
    op.round_began = now;
  }
  for (NodeId id : who) {
    const raft::Member* member = raft::find_member(node_.raft.membership(), id);
    auto p = std::find_if(status.peers.begin(), status.peers.end(),
                          [&](const raft::PeerProgress& each) { return each.id == id; });
    const std::string name = "member " + to_string(id);
    if (p == status.peers.end() || member == nullptr || !p->recently_active) {
      op.text =
          name + " is unreachable: is it running at " + (member ? member->peer_address : "") + "?";
      op.round_end = Index();
      return false;
    }
    if (member->incarnation.is_zero()) {
      op.text = name + " is reachable, but its disk is not registered yet";
      return false;
    }
    // The configuration that names its disk must be on that disk: else it would be needed for a
    // majority and not vote (eligibility.cpp).
    if (p->match < std::max(op.round_end, status.membership_index)) {
      op.text = name + " is not caught up: " + std::to_string(status.last - p->match) +
                " entries behind" + (p->snapshotting ? ", receiving a snapshot" : "");
      return false;
    }
  }
  if (now - op.round_began <= node_.options.election_timeout_ns) return true;
  op.round_end = Index();  // it took long: another round, on what came meanwhile
  return false;
}

// Any role: the fate of the entry decides.
void MemberChanges::watch(MemberOp& op, Mono now) {
  const raft::NodeStatus status = node_.raft.status();
  if (status.commit >= op.index) {
    const raft::Entry* e = node_.raft.entry(op.index);
    const bool compacted = e == nullptr && status.first > op.index;
    if (e != nullptr && e->term != op.term)
      return end({RAFTCS_ERR_BAD_STATE,
                  "leadership changed and the change was not kept; nothing was changed"});
    const bool kept = e != nullptr || (compacted && node_.raft.membership() == op.result);
    if (kept && status.membership_settled) return next_step(op, now);
  }
  if (now >= op.deadline)
    end({RAFTCS_ERR_TIMED_OUT, "not yet committed at index " + to_string(op.index) +
                                   "; it may still commit: see raftcs member list"});
}

void MemberChanges::next_step(MemberOp& op, Mono now) {
  if (++op.step == op.steps.size()) return end(Status::ok());
  op.stage = MemberOp::Stage::preparing;
  op.text = steps_done(op);
  drive(now);
}

void MemberChanges::stop(const Status& status) {
  if (running()) end(status);
}

void MemberChanges::end(Status status) {
  MemberOp& op = *op_;
  // A step that is done stays done, and what was proposed may yet be committed by another leader
  // (BAD_STATE: it is known that it was not). Most codes would tell that nothing happened.
  const bool may_stand = op.step > 0 || (op.stage == MemberOp::Stage::committing &&
                                         status.code() != RAFTCS_ERR_BAD_STATE);
  const bool says_so = status.code() == RAFTCS_ERR_TIMED_OUT || status.code() == RAFTCS_ERR_CLOSED;
  if (!status.is_ok() && may_stand && !says_so) status = {RAFTCS_ERR_DROPPED, status.text()};
  op.stage = status.is_ok() ? MemberOp::Stage::done : MemberOp::Stage::failed;
  if (op.step > 0) status = status.with_context(steps_done(op));
  op.text = status.is_ok() ? "committed at index " + to_string(op.index) : status.text();
  node_.log_line(status.is_ok() ? RAFTCS_LOG_INFO : RAFTCS_LOG_WARNING,
                 "membership change " + std::to_string(op.number) + ": " + op.text);
  json reply = to_json();
  reply["members"] = json::parse(members_json(), nullptr, false);
  clients_.answer(op.origin, status, text_of(reply));
}

// --- telling ----------------------------------------------------------------------------------

nlohmann::json MemberChanges::to_json() const {
  if (!op_) return json::object();
  const MemberOp& op = *op_;
  return {{"number", op.number},
          {"state", stage_text(op.stage)},
          {"step", std::min(op.step + 1, op.steps.size())},
          {"steps", op.steps.size()},
          {"index", op.index.value},
          {"text", op.text}};
}

// The configuration in force; a leader adds what it knows of each member.
std::string MemberChanges::members_json() const {
  json reply = json::array();
  if (node_.is_duplicate()) return text_of(reply);  // tools would go on to the original's members
  const raft::NodeStatus status = node_.raft.status();
  const bool leads = node_.can_take_part() && status.role == raft::Role::leader;
  for (const raft::Member& m : node_.raft.membership().members) {
    json one = member_json(m);
    if (m.outgoing_voter) one["outgoing_voter"] = true;
    if (leads) {
      one["up"] = m.id == node_.identity.node;
      one["match"] = m.id == node_.identity.node ? status.last.value : 0;
      for (const raft::PeerProgress& p : status.peers) {
        if (p.id != m.id) continue;
        one["up"] = p.recently_active;
        one["match"] = p.match.value;
        if (p.snapshotting) one["snapshotting"] = true;
      }
      one["behind"] = m.witness ? 0 : status.lag_of(Index(one["match"].get<uint64_t>()));
      one["leads"] = m.id == node_.identity.node;
    }
    reply.push_back(std::move(one));
  }
  return text_of(reply);
}

}  // namespace raftcs::server
