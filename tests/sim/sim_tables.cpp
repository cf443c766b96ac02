// sim_tables.cpp: see sim_tables.hpp.
#include "sim/sim_tables.hpp"

#include <algorithm>

#include "raft/membership.hpp"
#include "sim/chain_export.hpp"
#include "sim/sim_world.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::sim {

std::string chain_name(uint64_t number) {
  const std::string type = kChainTypes[number];
  return type.substr(type.find('.') + 1);
}

SimTables::SimTables(Cluster& cluster)
    : cluster_(cluster),
      world_{.random = Prng(cluster.p_.seed ^ 0x7ab1e5u),
             .fault_chance = cluster.p_.method_faults ? 0.008 : 0,
             .start_failure_chance = cluster.p_.worker_faults ? 0.15 : 0},
      oracle_(
          world_, cluster.model_, [this](const std::string& why) { cluster_.fail(why); },
          [this](const std::string& event) { cluster_.hit(event.c_str()); }) {
  world_.writes_extra_field = cluster.p_.field_drops;
  world_.has_jobs = world_.works_on_jobs = cluster.p_.indexes;
  cluster.model_.set_observer(&oracle_);
  releases_.push_back({.has_hooks = cluster.p_.hooks,
                       .has_extra_field = !cluster.p_.code_changes || cluster.p_.field_drops,
                       .purge = Purge::first,
                       .indexes = draw_indexes(),
                       .has_task = cluster.p_.code_changes});
  if (cluster.p_.code_changes && world_.random.chance(0.5))
    packaging_ = static_cast<Packaging>(world_.random.between(1, 3));
  oracle_.is_voter = [this](NodeId id) {
    return std::ranges::all_of(cluster_.nodes_, [id](const auto& n) {
      if (!n->up || n->node->raft().status().role != raft::Role::leader) return true;
      const raft::Member* member = raft::find_member(n->node->raft().membership(), id);
      return member != nullptr && member->role == raft::MemberRole::voter;
    });
  };
}

ChainIndexes SimTables::draw_indexes() {
  if (!world_.has_jobs) return {};
  Prng& random = world_.random;
  return {
      .by_due = random.chance(0.5), .by_tag = random.chance(0.5), .by_rank = random.chance(0.3)};
}

// --- clients ------------------------------------------------------------------------------------

ChainCall SimTables::draw_call() {
  Prng& random = world_.random;
  const auto between = [&](uint64_t least, uint64_t most) {
    return static_cast<uint32_t>(random.between(least, most));
  };
  ChainCall call;
  if (random.chance(0.1)) call.ending = Ending::refuses;
  if (random.chance(world_.fault_chance)) call.ending = Ending::crashes;  // in every attempt
  if (random.chance(0.7))
    call.row_bytes = between(1, cluster_.p_.payloads || cluster_.p_.quota_bytes > 0 ? 3000 : 60);
  if (cluster_.p_.tiny_limits && random.chance(0.2)) call.reply_bytes = between(1, kTinyReplyBytes);
  if (random.chance(0.15)) call.pushes = between(1, 2);
  if (random.chance(0.1)) call.timers = between(1, 3);
  if (random.chance(0.9)) call.timer_after_ms = between(1, random.chance(0.8) ? 100 : 1500);
  return call;
}

void SimTables::redirect(OpRecord* r) {
  const uint32_t services = cluster_.p_.tables;
  if (services == 0 || !r->is_for_ledger() || !world_.random.chance(0.7)) return;
  const uint64_t number =
      services > 1 && world_.random.chance(cluster_.p_.imports ? 0.7 : 0.2) ? 1 : 0;
  ChainCall call = draw_call();
  call.padding_bytes = r->load.padding;
  prepare(r, chain_name(number), call);
  if (cluster_.p_.field_drops && !r->is_query && world_.random.chance(0.1))
    r->payload = encode_drop();
  if (world_.has_jobs && !r->is_query && world_.random.chance(0.05))
    r->payload = encode_index_command(world_.random);
  if (cluster_.p_.feed && number == 0 && !r->is_query && world_.random.chance(0.08))
    r->payload = feed_.draw_command();
  if (cluster_.p_.imports && number == 1 && !r->is_query) operate_second_service(r);
  if (tables::is_tool_call(r->payload.view())) oracle_.sent_tool_call(r->payload);
}

// The service is dropped and imported. Any client continues the import, so pieces also repeat.
void SimTables::operate_second_service(OpRecord* r) {
  Prng& random = world_.random;
  ServiceNum service;
  for (const auto& [num, name] : cluster_.model_.table_services())
    if (name == r->table) service = num;
  SimNode* const leader = cluster_.serving_leader();
  if (cluster_.model_.is_imported(service)) {
    if (const auto offset = oracle_.wanted_import_offset(service); offset && random.chance(0.7))
      r->payload = encode_load(*offset, random);
    else if (random.chance(0.15))
      r->payload = encode_timer_command(oracle_.some_timer(service), random);
  } else if (leader != nullptr && !is_healed_) {
    const std::string arguments = import_arguments(r->table, kChainTypes[1]);
    cluster_.at(cluster_.now_, [this, leader, service, arguments] {
      if (leader->up) cluster_.ask(*leader, service ? "service_drop" : "service_import", arguments);
    });
  }
}

void SimTables::prepare(OpRecord* r, const std::string& service, const ChainCall& call) const {
  r->table = service;
  r->payload = encode_call(r->op, r->is_query, call);
  r->known_ms = told_ms_;
}

void SimTables::replied(const OpRecord& r, const client::Event& e) {
  // A repair returns a row, which has the mark of the run that wrote it.
  if (e.status == RAFTCS_OK && tables::is_tool_call(r.payload.view())) return;
  const ChainRun* run = world_.marked_in(e.status == RAFTCS_OK ? e.data.view() : e.text);
  if (run != nullptr && (run->op.who != r.op.who || run->op.what != r.op.what))
    return cluster_.fail("a table call got the reply or the failure of another call");
  if (e.status == RAFTCS_ERR_PLUGIN_FAILED) cluster_.hit("a table call failed");
  if (e.text.ends_with(tables::kOverQuotaReason))
    cluster_.hit("a table command exceeded the quota");
  if (e.text.ends_with(tables::kTooManyHooksText))
    cluster_.hit("a table service refused a new session");
  if (e.status == RAFTCS_ERR_BUSY && e.index != 0 && !r.is_query && !is_healed_)
    cluster_.hit("a table command was shed during faults");
  if (e.status == RAFTCS_ERR_ALREADY_EXISTS) cluster_.hit("a unique index refused a command");
  if (e.status == RAFTCS_ERR_MISUSE) cluster_.fail("a table command was taken for misuse");
  if (e.status != RAFTCS_OK) return;
  if (run == nullptr || run->ending != (e.app_code == 0 ? Ending::returns : Ending::refuses))
    return cluster_.fail("a table call got a reply that its method did not give");
  cluster_.hit(r.is_query ? "a table query was answered" : "a table command was answered");
  const Index index(e.index);
  if (!r.is_query && !oracle_.is_committed(*run))  // T2
    cluster_.fail("a client has the reply of a run that was not committed");
  if (r.is_query && (index < r.min_index || run->read != oracle_.state_at(run->service, index)))
    cluster_.fail("a table query did not read the state at index " + to_string(index));  // T3
  cluster_.told_index_ = std::max(cluster_.told_index_, index);
  if (r.stale || r.max_age_ms > 0 || r.min_index) return;
  if (run->read.last < oracle_.state_at(run->service, r.known_index).last)  // T3
    cluster_.fail("a table call did not see what had ended before it began");
  if (run->now_ms < r.known_ms)  // T6
    cluster_.fail("now_ms went back by " + std::to_string(r.known_ms - run->now_ms) + " ms in a " +
                  (r.is_query ? "linearizable query" : "command"));
  told_ms_ = std::max(told_ms_, run->now_ms);
}

bool SimTables::check_push(const Bytes& payload) {
  if (cluster_.p_.tables == 0 || decode_answer(payload.data(), payload.size())) return false;
  const ChainRun* run = world_.marked_in(payload.view());
  if (run == nullptr) return false;
  cluster_.hit("a table service pushed");
  if (!oracle_.is_committed(*run)) cluster_.fail("a client has a push that was not committed");
  return true;
}

// --- workers ------------------------------------------------------------------------------------

// T9. A watch outlives its session.
void SimTables::check_batch(const SimNode& n, ServiceNum service, const tables::Batch& batch) {
  for (const tables::Call& call : batch.calls) {
    const bool runs =
        call.kind == tables::Call::Kind::command || call.kind == tables::Call::Kind::query;
    const std::optional<Index> ended =
        cluster_.model_.ended_at(cluster_.model_.session_seen_as(service, call.session));
    if (runs && !call.is_watched && call.failure.empty() && ended && *ended <= n.told_applied)
      cluster_.fail("node " + to_string(n.id) + " starts a call of a session that has ended");
  }
}

void SimTables::check_index_use(const SimNode& n, ServiceNum service,
                                const server::TablesRan& ran) {
  if (world_.has_misread_index)
    cluster_.fail("a method found other rows in an index than in its table");  // T20
  for (const tables::CallResult& result : ran.result.results) {
    if (result.awaits_index) cluster_.hit("a call waited for an index");
    if (ran.worker == tables::kCommandWorker && result.has_failed &&
        result.reply.view().find("index 'by_") != std::string_view::npos)
      oracle_.failed_at_index(service, n.node->raft().term());
  }
}

void SimTables::check_run(const SimNode& n, const ChainRun& run) {
  constexpr const char* kKinds[] = {"command",       "query",      "timer",
                                    "periodic task", "start hook", "end hook"};
  constexpr const char* kEndings[] = {"returned", "refused", "threw", "crashed", "hung"};
  const std::string event = std::string("a table ") + kKinds[static_cast<size_t>(run.kind)] + " " +
                            kEndings[static_cast<size_t>(run.ending)];
  cluster_.hit(event.c_str());
  if (cluster_.verbose_)
    cluster_.note("node " + to_string(n.id) + " service " + to_string(run.service) + " run " +
                  std::to_string(run.number) + ": " + event + " after " +
                  std::to_string(run.cost_ns / kNsPerMs) + " ms (session " +
                  to_string(run.session) + ", operation " + std::to_string(run.op.who) + "/" +
                  std::to_string(run.op.what) + ", now_ms " + std::to_string(run.now_ms) + ")");
  if (run.refused_pushes == 0) return;
  cluster_.hit("a method's push was refused");
  const std::optional<Index> emptied =
      cluster_.model_.window_empty_since(world_.listener ? world_.listener : run.session);
  if (!emptied) return;
  const std::map<Index, Mono>& applied_at = hosts_[n.id].applied_at;
  const auto known = applied_at.lower_bound(*emptied);
  if (known != applied_at.end() && cluster_.now_ - known->second > kNsPerSecond)  // T7
    cluster_.fail("a push was refused for a window that has been empty for a second");
}

// --- faults -------------------------------------------------------------------------------------

// At times the second service is also dropped or created again.
void SimTables::change_code(SimNode& n) {
  roll_out(n);
  SimNode* const leader = cluster_.serving_leader();
  if (leader == nullptr || cluster_.p_.tables < 2 || !cluster_.faults_.chance(0.2)) return;
  const std::string name = R"({"name":")" + chain_name(1);
  if (cluster_.model_.table_services().size() == 2)
    cluster_.ask(*leader, "service_drop", name + R"(","dry_run":false})");
  else
    cluster_.ask(*leader, "service_create", name + R"(","type":")" + kChainTypes[1] + "\"}");
}

void SimTables::heal() {
  is_healed_ = true;
  world_.fault_chance = 0;
  world_.start_failure_chance = 0;
  deploy_everywhere();
}

// A halted voter can keep different builds protected, and no leader may then have the code of both
// services. The leader must run the other one, and its health must name the one that it lacks.
bool SimTables::may_lack_code(ServiceNum service) const {
  const SimNode* leader = cluster_.serving_leader();
  if (packaging_ != Packaging::own_builds || leader == nullptr ||
      cluster_.model_.table_services().size() < 2 ||
      std::ranges::none_of(cluster_.nodes_, [](auto& n) { return n->frozen == Frozen::stands; }))
    return false;
  std::vector<ServiceNum> lacking;
  const server::Facts facts = leader->node->facts(leader->clock.local(cluster_.now_));
  for (const server::ServiceFacts& each : facts.services)
    if (each.fault && each.fault->lacks_active_code()) lacking.push_back(each.num);
  return lacking == std::vector{service};
}

// T12
std::string SimTables::unfinished() {
  for (const auto& [service, name] : cluster_.model_.table_services()) {
    const std::string task = oracle_.pending_task(service);
    if (task.empty()) continue;
    if (!may_lack_code(service)) return " " + task + " of a table service has not run;";
    cluster_.excuse("tasks of a service whose build the leader lacks");
  }
  for (const auto& [id, host] : hosts_) {
    if (!cluster_.counts(cluster_.node(id))) continue;
    for (const auto& [service, hosted] : host.services)
      for (const auto& [number, worker] : hosted.workers)
        if (number <= tables::kFirstQueryWorker && worker.has_failed_start)
          return " node " + to_string(id) + " has not started its table worker again;";
  }
  return undeployed() + watches_.unfinished() + feed_.unfinished();
}

void SimTables::end_workload() {
  watches_.stop();
  feed_.stop();
  world_.works_on_jobs = false;
}

void SimTables::check_end() {
  for (const OpRecord& r : cluster_.records_) {
    if (r.table.empty() || r.is_query || r.again) continue;
    if (r.outcome == RAFTCS_OUTCOME_NOT_APPLIED && oracle_.has_applied(r.op))  // T2
      cluster_.fail("a table command that was reported as not applied was applied");
  }
  oracle_.check_reruns();
}

}  // namespace raftcs::sim
