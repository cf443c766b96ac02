// deployer.cpp: see deployer.hpp.
#include "server/tables/deployer.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "tables/deploy/declarations.hpp"

namespace raftcs::server {
namespace {

// A member that responds to Raft reports once it has restored its snapshot, unless it has halted.
constexpr DurationNs kCodeReportPatienceNs = 30 * kNsPerSecond;
// The leader's own file usually follows within this time, which saves an election.
constexpr DurationNs kOutvotedPatienceNs = 2 * kNsPerSecond;
constexpr DurationNs kUnsettledPlanNs = 200 * kNsPerMs;
// Reports are due at multiples of this, so that many services share an event-loop iteration.
constexpr DurationNs kReportStepNs = 100 * kNsPerMs;
constexpr size_t kDigestPrefixMin = 8;

bool is_drained_member(const tables::MemberView& member) {
  return member.report && member.report->unserved_as_last_resort;
}

}  // namespace

void Deployer::code_changed() {
  const tables::DeploymentRecord& record = code_.record();
  const bool may_accept_active = code_.is_revived() || record.has_unshared_code();
  if (term_.accepted == record.accepted || (term_.accepted == record.active && !may_accept_active))
    term_.accepted.clear();
  term_.planned_for.reset();
  next_ = node_.now;
}

void Deployer::set_awaits_any_index(bool awaits) {
  if (std::exchange(term_.awaits_any_index, awaits) != awaits) code_changed();
}

void Deployer::begin_leading() {
  is_leading_ = true;
  next_ = node_.now;
}

void Deployer::stop_leading() {
  is_leading_ = false;
  term_ = {};
}

Deployer::Peer& Deployer::peer(NodeId id) {
  return term_.peers.try_emplace(id, Peer{node_.now, node_.now}).first->second;
}

// A report can arrive before the leader serves.
void Deployer::heard(const wire::PeerEnvelope& from, tables::CodeReport report) {
  if (!node_.leads()) {
    if (report.check && *report.check != 0 && from.from == node_.view.leader)
      add_table_job(&node_.out.tables, service_, CheckCode{*report.check});
    return;
  }
  if (lacks_check(report)) request_check(from.from);  // the request may have been lost
  peer(from.from) = {node_.now, node_.now, node_.now, from.incarnation.hex(), std::move(report)};
  next_ = node_.now;
}

tables::CodeReport Deployer::own_report() const {
  tables::CodeReport report = code_.report();
  report.unserved = tables::CodeReport::kMustNotLead;
  if (node_.is_unfit_to_lead() || node_.stopping) return report;
  if (node_.drain == Drain::off || node_.drain == Drain::last_resort)
    report.unserved = node_.unserved_services();
  else
    report.unserved_as_last_resort = node_.unserved_services();
  return report;
}

void Deployer::step() {
  if (node_.now < next_ && reported_to_ == node_.view.leader) return;
  reported_to_ = node_.view.leader;
  next_ = Mono::never();
  if (node_.cluster_level < rsm::kLevelDeployments) return;
  next_ = node_.now + (kReportIntervalNs - node_.now.ns % kReportStepNs);
  if (is_leading_) return lead();
  if (reported_to_ && !node_.leads()) send(reported_to_, own_report());
}

void Deployer::send(NodeId to, const tables::CodeReport& report) {
  node_.send_contact(to, to,
                     {node_.own.peer_address, wire::ContactReason::code, Index(service_.value),
                      tables::encode_report(report)});
}

// The clock makes the number differ from those of earlier leaders.
void Deployer::begin_check() {
  term_.check = std::max(term_.check + 1, static_cast<uint64_t>(node_.now.ns));
  add_table_job(&node_.out.tables, service_, CheckCode{term_.check});
  for (const tables::MemberView& member : survey())
    if (member.id != node_.identity.node) request_check(member.id);
}

bool Deployer::lacks_check(const tables::CodeReport& report) const {
  return term_.check != 0 && report.check && *report.check != term_.check;
}

// The request has the form of a report, which followers of earlier releases ignore.
void Deployer::request_check(NodeId member) {
  tables::CodeReport request = own_report();
  request.check = term_.check;
  send(member, request);
}

// A delayed report could look like a change back to older code. But recording a change raises the
// revision, so only reports about the present revision count.
std::vector<tables::MemberView> Deployer::survey() {
  const raft::Member* self = node_.self();
  std::vector<tables::MemberView> members{
      {.id = node_.identity.node,
       .is_voter = self != nullptr && self->role == raft::MemberRole::voter,
       .incarnation = node_.identity.incarnation.hex(),
       .report = own_report()}};
  const std::set<NodeId> up = node_.members_up();
  const DurationNs down_after_ns = std::max(kNsPerSecond, node_.options.election_timeout_ns);
  for (const raft::Member& member : node_.raft.membership().members) {
    if (member.witness || member.id == node_.identity.node) continue;
    Peer& known = peer(member.id);
    (up.contains(member.id) ? known.up_at : known.expected_since) = node_.now;
    const bool is_unreachable = node_.now - known.up_at >= down_after_ns;
    if (is_unreachable || node_.now - known.heard_at > kReportLifetimeNs) known.report.reset();
    const bool is_current = known.report && known.report->revision == code_.record().revision;
    members.push_back(
        {.id = member.id,
         .is_voter = member.role == raft::MemberRole::voter,
         .is_down = is_unreachable || node_.now - known.expected_since > kCodeReportPatienceNs ||
                    (known.report && known.report->unserved == tables::CodeReport::kMustNotLead),
         .is_drained = known.report && known.report->unserved_as_last_resort,
         .incarnation = known.incarnation,
         .report = is_current ? known.report : std::nullopt});
  }
  return members;
}

tables::DeploymentPlan Deployer::plan_for(const std::vector<tables::MemberView>& members) const {
  return tables::plan_deployment(
      applied_->tree(), {.cluster = node_.identity.cluster.hex(),
                         .wall_ms = node_.environment.wall_ms ? node_.environment.wall_ms() : 0,
                         .members = members,
                         .file = code_.usable_file(),
                         .running = code_.running().get(),
                         .accepted = term_.accepted,
                         .awaits_any_index = term_.awaits_any_index,
                         .level = node_.cluster_level});
}

std::optional<bool> Deployer::is_file_everywhere() {
  for (const tables::MemberView& member : survey()) {
    if (!member.is_voter || member.is_down) continue;
    if (!member.report || member.report->verdict == tables::CodeReport::Verdict::loading)
      return std::nullopt;
    if (member.report->digest != code_.report().digest) return false;
  }
  return true;
}

bool Deployer::is_undecided() const {
  return term_.plan.awaits_reports || (!code_.report().can_run_commands && !writes().empty());
}

void Deployer::lead() {
  const std::vector<tables::MemberView> members = survey();
  if (term_.planned_for != members) {
    term_.planned_for = members;
    term_.plan = plan_for(members);
    if (term_.plan.writes.empty()) term_.accepted.clear();  // no voter has that code any more
  }
  find_successors(members);
  if (!code_.report().can_run_commands || !term_.plan.activators.empty())
    next_ = node_.now + kUnsettledPlanNs;
}

void Deployer::find_successors(const std::vector<tables::MemberView>& members) {
  const tables::CodeReport& own = code_.report();
  const std::vector<NodeId>& activators = term_.plan.activators;
  term_.successors.clear();
  term_.outvoted_since =
      activators.empty() ? Mono::never() : std::min(term_.outvoted_since, node_.now);
  const bool is_loading = own.verdict == tables::CodeReport::Verdict::loading;
  if (!term_.plan.writes.empty()) return;
  const bool yields_to_activators =
      !code_.is_loading() &&
      (!own.can_run_commands || (!is_loading && !activators.empty() &&
                                 node_.now - term_.outvoted_since >= kOutvotedPatienceNs));
  const bool yields_to_active_code = !own.can_run_commands || node_.drain == Drain::last_resort;
  for (const tables::MemberView& member : members) {
    if (member.id == node_.identity.node || !member.is_voter || member.is_down || !member.report)
      continue;
    const bool activates = yields_to_activators && std::ranges::count(activators, member.id) > 0;
    if (activates || (yields_to_active_code && member.report->can_run_commands))
      term_.successors.push_back(
          {member.id, member.report->unserved, activates, !member.report->can_run_commands});
  }
  if (!own.can_run_commands && !code_.is_loading()) find_last_resorts(members);
}

// A voter that has yet to report may have the active code too, or let the leader's become active.
void Deployer::find_last_resorts(const std::vector<tables::MemberView>& members) {
  for (const tables::MemberView& member : members)
    if (member.is_voter && !member.is_down && !member.report) return;
  for (const tables::MemberView& member : members)
    if (member.is_voter && is_drained_member(member) && member.report->can_run_commands)
      term_.successors.push_back({.id = member.id,
                                  .unserved = member.report->unserved_as_last_resort.value_or(0),
                                  .is_drained = true});
}

Result<std::string> Deployer::accept(const std::string& digest_prefix) {
  if (tables::is_declarations_id(digest_prefix)) {
    term_.accepted = digest_prefix;
    code_changed();
    return digest_prefix;
  }
  if (digest_prefix.starts_with(tables::kDeclarationsPrefix))
    return Status(RAFTCS_ERR_INVALID_ARGUMENT,
                  "give all 16 digits of the declarations, as 'raftcs-plugin-check' prints them");
  if (digest_prefix.size() < kDigestPrefixMin)
    return Status(RAFTCS_ERR_INVALID_ARGUMENT,
                  "give at least the first 8 digits of a digest from 'raftcs deployment list'");
  if (const std::string& active = code_.record().active; active.starts_with(digest_prefix)) {
    for (const tables::MemberView& member : survey())
      if (member.report && member.report->digest == active &&
          !member.report->declarations.empty() && !code_.is_revived())
        return Status(RAFTCS_ERR_BAD_STATE,
                      "that digest is active, but member " + to_string(member.id) +
                          " holds other declarations under it. To deploy those, accept " +
                          member.report->declarations);
    term_.accepted = active;
    code_changed();
    return active;
  }
  Status why(RAFTCS_ERR_NOT_FOUND,
             "no reachable voter has loaded code with that digest; see "
             "'raftcs deployment list'");
  for (const tables::MemberView& member : survey()) {
    if (!member.is_voter || member.is_down) continue;
    if (!member.report || member.report->verdict == tables::CodeReport::Verdict::loading) {
      why = {RAFTCS_ERR_BUSY,
             "member " + to_string(member.id) + " has not reported its code yet; try again"};
    } else if (member.report->digest.starts_with(digest_prefix)) {
      if (member.report->has_loaded()) {
        term_.accepted = member.report->digest;
        code_changed();
        return member.report->digest;
      }
      why = {RAFTCS_ERR_BAD_STATE,
             "that code is refused, and cannot run: " + member.report->reason};
    }
  }
  return why;
}

nlohmann::json Deployer::to_json() {
  using nlohmann::json;
  const store::Tree tree = applied_->tree();
  const tables::DeploymentRecord& record = code_.record();
  json history = json::array(), members = json::array();
  for (const tables::Deployment& each : tables::read_history(tree))
    history.push_back({{"number", each.number},
                       {"time_ms", each.wall_ms},
                       {"digest", each.digest},
                       {"code", each.label},
                       {"cause", text_of(each.cause)},
                       {"changes", each.changes},
                       {"warnings", each.warnings}});
  std::vector<tables::MemberView> views = survey();
  std::ranges::sort(views, {}, &tables::MemberView::id);
  for (const tables::MemberView& member : views) {
    const auto recorded = record.members.find(member.id);
    const tables::MemberFile file =
        recorded == record.members.end() ? tables::MemberFile() : recorded->second;
    const tables::CodeReport report =
        member.report.value_or(tables::CodeReport{.digest = file.digest});
    const char* state = member.is_down ? "unreachable" : "unknown";
    if (member.report) state = text_of(tables::state_of_file(tree, record, member.id, report));
    members.push_back({{"id", member.id.value},
                       {"state", state},
                       {"digest", report.digest},
                       {"code", report.label},
                       {"running", report.running},
                       {"reason", report.reason},
                       {"declarations", report.declarations},
                       {"other_files", report.other_files},
                       {"voter", member.is_voter},
                       {"leads", member.id == node_.identity.node},
                       {"down", member.is_down && !is_drained_member(member)},
                       {"draining", member.id == node_.identity.node ? node_.is_draining()
                                                                     : is_drained_member(member)},
                       {"recorded", file.digest},
                       {"had_active", file.had_active},
                       {"changed", file.has_changed},
                       {"superseded", tables::is_superseded(tree, report.digest)},
                       {"unserved_services", report.unserved == tables::CodeReport::kMustNotLead
                                                 ? report.unserved_as_last_resort.value_or(0)
                                                 : report.unserved}});
  }
  json all{{"active", record.active},
           {"protected", record.protection == tables::Protection::enforced},
           {"accepted", record.accepted},
           {"shared", record.was_copied || !record.shared.empty()},
           {"holds", node_.options.holds_deployments},
           {"next", plan_for(survey()).next},
           {"history", std::move(history)},
           {"members", std::move(members)}};
  if (term_.check != 0) {
    all["unchecked"] = json::array();
    for (const tables::MemberView& member : views)
      if (member.report && lacks_check(*member.report)) all["unchecked"].push_back(member.id.value);
  }
  if (record.protection == tables::Protection::own_builds)
    all["unprotected"] = "no two voters have the same file. Build it once, and copy it";
  if (record.protection == tables::Protection::unidentified)
    all["unprotected"] =
        "the code loads other files or uses its own path, is embedded without "
        "plugins.build_id, or plugins.protect_deployments is false";
  return all;
}

}  // namespace raftcs::server
