// table_services.cpp: see table_services.hpp.
#include "server/tables/table_services.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.hpp"
#include "base/mutant.hpp"

namespace raftcs::server {
namespace {

// Some conditions change without an event for the service, such as the space on the disks.
constexpr DurationNs kServiceSleepMaxNs = kNsPerSecond;

}  // namespace

TableServices::TableServices(NodeState& node, Clients& clients, Sessions& sessions,
                             Handover& handover)
    : node_(node),
      clients_(clients),
      sessions_(sessions),
      order_(node, sessions, *this),
      ledger_(node.options.bounds.quota_headroom_bytes_min),
      leadership_(node, handover),
      audit_(node, clients.audit),
      feed_renewal_(node) {}

bool TableServices::ignores_time(ServiceNum service, std::string_view method) {
  const auto found = services_.find(service);
  return found != services_.end() && found->second.queries().time_use().is_ignored_by(method);
}

bool TableServices::is_importing(ServiceNum service) const {
  const TableService* found = find(service);
  return found != nullptr && found->is_importing();
}

const TableService* TableServices::find(ServiceNum service) const {
  const auto found = services_.find(service);
  return found == services_.end() ? nullptr : &found->second;
}

TableService* TableServices::wake(ServiceNum service) {
  const auto found = services_.find(service);
  if (found == services_.end()) return nullptr;
  schedule_.wake(service);
  return &found->second;
}

void TableServices::wake_all() {
  for (const auto& [num, service] : services_) schedule_.wake(num);
}

std::optional<Mono> TableServices::idle_until(ServiceNum num) const {
  const TableService& service = services_.at(num);
  if (!service.is_idle() || readers_.at(num).next() != Mono::never()) return std::nullopt;
  return std::min(service.next(), node_.now + kServiceSleepMaxNs);
}

Deployer* TableServices::deployer(ServiceNum service) {
  TableService* found = wake(service);
  return found == nullptr ? nullptr : &found->deployer();
}

bool TableServices::watches(const std::string& file) const {
  return std::ranges::any_of(services_, [&file](const auto& each) {
    return each.second.member_code().file_name() == file;
  });
}

void TableServices::describe(PluginFile* plugin) const {
  for (const auto& [num, service] : services_) {
    const MemberCode& code = service.member_code();
    if (code.file_name() != plugin->file || code.report().digest.empty()) continue;
    const tables::FileState state = code.state();
    if (state != tables::FileState::refused && state != tables::FileState::held) continue;
    plugin->state = text_of(state);
    plugin->error = code.report().reason;
  }
}

void TableServices::Totals::add(const TableService& service) {
  data_bytes += service.data_bytes();
  deployment_bytes += service.deployment_bytes();
  if (service.has_timers()) ++with_timers;
}

void TableServices::Totals::remove(const TableService& service) {
  data_bytes -= service.data_bytes();
  deployment_bytes -= service.deployment_bytes();
  if (service.has_timers()) --with_timers;
}

Mono TableServices::next() const {
  if (!node_.can_take_part()) return Mono::never();
  Mono at = std::min(schedule_.next_alarm(), reader_watch_.next());
  for (const auto& [num, state] : schedule_.awake())
    at = std::min({at, services_.at(num).next(), readers_.at(num).next()});
  return at;
}

// --- events -------------------------------------------------------------------------------------

// The first tables of a service create it.
void TableServices::set_tables(ServiceNum num, tables::Pinned applied) {
  auto at = services_.find(num);
  if (at == services_.end()) {
    const auto info = std::ranges::find_if(
        node_.services, [num](const auto& each) { return each.second.num == num; });
    if (info == node_.services.end()) return;
    at =
        services_.try_emplace(num, node_, clients_, sessions_, order_, info->second, applied).first;
    if (is_leading_) at->second.begin_leading(ledger_);
  } else if (at->second.applied() == applied) {
    return;
  } else {
    totals_.remove(at->second);
    at->second.set_tables(applied);
  }
  totals_.add(at->second);
  readers_[num].set_tables(std::move(applied));
  schedule_.wake(num);
}

void TableServices::unpin(ServiceNum service) {
  services_.at(service).unpin();
  readers_.at(service).set_tables(nullptr);
}

// The restore waits until the old tables have no pin.
void TableServices::tables_dropped() {
  has_only_outlines_ = true;
  const std::string cause = "node " + to_string(node_.identity.node) +
                            " has dropped its tables, because the leader's snapshot might not "
                            "fit into its memory together with them";
  node_.log_line(RAFTCS_LOG_INFO, cause);
  for (auto& [num, reader] : readers_)
    while (reader.has_pins())
      reader.end_oldest("the read was ended before it was complete: " + cause + ". Run it again");
}

void TableServices::applied(ApplyDone& done) {
  if (done.has_dropped_tables) tables_dropped();
  if (done.restored) has_only_outlines_ = false;
  if (services_.empty() && done.tables.empty()) return;
  for (const rsm::SessionEnded& ended : done.output.sessions_ended) session_ended(ended.num);
  std::set<std::pair<SessionNum, RequestId>> undecided;
  if (is_leading_ && node_.services_changed)
    for (const rsm::Reply& reply : done.output.replies)
      if (reply.cause == rsm::RefusalCause::no_payload) undecided.emplace(reply.session, reply.id);
  for (const rsm::TransactionEnded& ended : done.output.transactions) {
    TableService* service = is_leading_ ? wake(ended.service) : nullptr;
    if (service == nullptr) continue;
    if (ended.fate == rsm::TransactionFate::ignored || ended.will_be_resent)
      order_.doubt(ended.session);
    auto request = service->evaluator()->transaction_ended(ended, node_.now);
    if (!request) continue;
    // Its id has a cached reply, so the log answers the command without running it.
    rsm::Command& call = request->command;
    call.after = {};
    if (undecided.contains({call.session, call.id})) sessions_.proposals.add(call);
    if (tables::is_tool_call(call.payload.view()))
      audit_.answered(service->name(), *request, done.output.replies);
    order_.answered(*request);
  }
  for (const rsm::OrderedCommandEnded& ended : done.output.ordered_commands) order_.ended(ended);
  const auto info_of = [this](ServiceNum num) {
    return std::find_if(node_.services.begin(), node_.services.end(),
                        [num](const auto& each) { return each.second.num == num; });
  };
  for (auto& [num, applied] : done.tables) set_tables(num, std::move(applied));
  wake_watchers(done);
  for (const LookedUp& each : done.looked_up)
    if (TableService* service = wake(each.service)) service->looked_up(each);
  for (QueryItem& item : done.table_queries) {
    if (done.halted.is_ok()) {
      ask(std::move(item), &done.idempotency_keys);
      continue;
    }
    // The tables may not have been pinned again. The retry is redirected to another member.
    std::vector<QueryDone> refusal{
        {std::move(item), {{RAFTCS_ERR_BUSY, done.halted.text()}, 0, {}}, {}}};
    sessions_.replies.answer_queries(refusal);
  }
  if (done.restored || !done.output.services_renamed.empty()) {
    ++name_changes_;
    for (auto& [num, service] : services_)
      if (info_of(num) != node_.services.end()) wake(num)->renamed();
  }
  if (!done.restored && done.output.services_dropped.empty()) return;
  for (auto next = services_.begin(); next != services_.end();) {
    if (info_of((next++)->first) != node_.services.end()) continue;
    auto dropped = services_.extract(std::prev(next));
    readers_.erase(dropped.key());
    schedule_.remove(dropped.key());
    totals_.remove(dropped.mapped());
    ++name_changes_;
    order_.service_dropped(dropped.mapped().close());
  }
}

// A service with watchers is never asleep.
void TableServices::wake_watchers(ApplyDone& done) {
  if (done.restored && !RCS_MUTANT("T25"))
    for (auto& [num, service] : services_) service.outdate_watches();
  // A client repeats its step, and so finds the service that has the name now.
  for (const rsm::ServiceRenamed& renamed : done.output.services_renamed)
    if (const auto at = services_.find(renamed.num); at != services_.end())
      at->second.queries().watches().refuse_all({RAFTCS_ERR_BUSY, "the service was renamed"});
  for (auto& [num, keys] : done.output.written_keys)
    if (const auto at = services_.find(num);
        at != services_.end() && !at->second.queries().watches().is_idle())
      at->second.queries().watches().live().wrote(std::move(keys));
}

void TableServices::done(TableDone&& done) {
  TableService* service = wake(done.service);
  if (service == nullptr) return;
  if (auto* event = std::get_if<CodeEvent>(&done.what))
    service->code_event(std::move(*event));
  else if (const auto* probed = std::get_if<WorkerProbed>(&done.what))
    service->queries().probed(*probed);
  else if (std::holds_alternative<LateError>(done.what))
    service->note_late_error();
  else if (const auto* lost = std::get_if<WorkerLost>(&done.what))
    service->worker_lost(*lost);
  else
    service->ran(std::move(std::get<TablesRan>(done.what)));
}

void TableServices::code_reported(const wire::PeerEnvelope& from,
                                  const wire::PeerContact& contact) {
  std::optional<tables::CodeReport> report = tables::decode_report(contact.text);
  if (!report) {
    ++node_.counters.malformed_peer;
    return;
  }
  const auto number = static_cast<decltype(ServiceNum::value)>(contact.index.value);
  if (Deployer* to = deployer(ServiceNum(number))) to->heard(from, std::move(*report));
}

void TableServices::log_failure(ServiceNum service, const std::string& reason) {
  if (const auto at = services_.find(service); at != services_.end())
    at->second.log_failure(reason);
}

void TableServices::began_serving() {
  is_leading_ = true;
  wake_all();
  for (auto& [num, service] : services_) service.begin_leading(ledger_);
}

void TableServices::lost_leadership() {
  is_leading_ = false;
  audit_.lost_leadership();
  wake_all();
  for (auto& [num, service] : services_) service.stop_leading();
  for (auto& [num, reader] : readers_) reader.forget_sessions();
  order_.lost_leadership();
}

// --- commands -----------------------------------------------------------------------------------

tables::Evaluator* TableServices::wake_evaluator(ServiceNum service) {
  TableService* found = wake(service);
  return found == nullptr ? nullptr : found->evaluator();
}

// The log would refuse its commands, so they need not run.
void TableServices::session_ended(SessionNum session) {
  if (!is_leading_) return;
  audit_.session_ended(session);
  for (auto& [num, service] : services_) service.evaluator()->session_ended(session);
  order_.session_ended(session);
}

std::vector<std::string> TableServices::deployed_digests(const std::string& type) const {
  std::vector<std::string> digests;
  for (const auto& [num, service] : services_)
    if (service.type() == type && service.code_facts().is_protected)
      digests.push_back(service.code_facts().active);
  return digests;
}

void TableServices::step_commands(TableService& service, tables::ProposalBudget* budget) {
  budget->remove(service.held_bytes());
  service.step_commands(
      service.is_importing() ? deployed_digests(service.type()) : std::vector<std::string>(),
      feed_renewal_.is_stale(service), budget->limit_bytes());
  budget->add(service.held_bytes());
}

void TableServices::step_commands() {
  feed_renewal_.step(services_);
  if (services_.empty()) return;
  const std::pair leader_and_level(node_.view.leader, node_.cluster_level);
  if (std::exchange(leader_and_level_, leader_and_level) != leader_and_level) wake_all();
  schedule_.begin_iteration(node_.now, [this](ServiceNum num) { return idle_until(num); });
  RCS_CHECK(schedule_.size() == services_.size());
  ledger_.set_quota(quota_bytes_);
  const bool awaits_any_index = is_leading_ && node_.unserved_services() > 0 &&
                                std::ranges::any_of(services_, [](const auto& each) {
                                  return each.second.member_code().may_await_index();
                                });
  // A service that holds anything is awake.
  tables::ProposalBudget budget(std::min(node_.proposal_budget_bytes, node_.unapplied_bytes_max));
  for (const auto& [num, state] : schedule_.awake()) budget.add(services_.at(num).held_bytes());
  std::vector<Successor> successors;
  bool starts_build = false;  // a transfer would discard that
  for (const auto& [num, state] : schedule_.awake()) {
    TableService& service = services_.at(num);
    service.deployer().set_awaits_any_index(awaits_any_index);
    step_commands(service, &budget);
    for (const Successor& each : service.deployer().successors()) successors.push_back(each);
    starts_build = starts_build || (service.member_code().may_await_index() &&
                                    !service.deployer().writes().empty());
  }
  while (order_.has_followers())
    for (const ServiceNum num : order_.release_followers())
      step_commands(services_.at(num), &budget);
  if (successors.empty() || starts_build) return;
  const auto running_services = std::ranges::count_if(services_, [](const auto& each) {
    return each.second.member_code().report().can_run_commands;
  });
  const auto undecided_services = std::ranges::count_if(
      services_, [](auto& each) { return each.second.deployer().is_undecided(); });
  leadership_.consider(successors, {.running = static_cast<size_t>(running_services),
                                    .undecided = static_cast<uint64_t>(undecided_services)});
}

// --- queries ------------------------------------------------------------------------------------

void TableServices::ask(QueryItem&& item, const rsm::NamesView* idempotency_keys) {
  TableService* service = wake(item.service);
  if (service == nullptr) {
    std::vector<QueryDone> refusal{
        {std::move(item), {{RAFTCS_ERR_NOT_FOUND, "the service was dropped"}, 0, {}}, {}}};
    return sessions_.replies.answer_queries(refusal);
  }
  RCS_CHECK(!has_only_outlines_);  // queries wait behind the restore
  if (tables::is_tool_call(item.payload.view())) {
    // Listings and exports name a position too. The client library repeats the query.
    if (feed_renewal_.is_stale(*service)) {
      const Status busy(RAFTCS_ERR_BUSY, "the service's change feed is getting a new id");
      std::vector<QueryDone> refusal{{std::move(item), {busy, 0, {}}, {}}};
      return sessions_.replies.answer_queries(refusal);
    }
    const Connection* connection = clients_.find(item.conn);
    // Without a caller to log, it must not pin a state that another connection could read.
    if (connection == nullptr) return sessions_.replies.settle(item);
    const auto open_sessions = [this] {
      tables::SessionKeys all;
      sessions_.table.for_each(
          [&all](const Session& each) { all.emplace(each.num, each.key_name); });
      return all;
    };
    const tables::ToolReader::Surroundings cluster{
        .applied_ms = node_.applied_time.ns / kNsPerMs,
        .clocks = service->clocks(),
        .sessions = open_sessions,
        .type = service->type(),
        .keys = {.service = item.service, .of_cluster = idempotency_keys},
        .level = node_.cluster_level};
    tables::ToolReader& reader = readers_.at(item.service);
    const tables::CallResult result =
        reader.answer(item.payload.view(), item.session, node_.now, cluster);
    if (!node_.leads()) reader.forget_sessions();  // the call was admitted before a transfer
    if (reader.has_pins()) reader_watch_.pinned();
    audit_.queried(service->name(), node_.access.name_of(connection->key), item.payload.view(),
                   result);
    std::vector<QueryDone> answer{
        {std::move(item), {{}, result.app_code, result.reply}, node_.applied}};
    return sessions_.replies.answer_queries(answer);
  }
  service->ask(std::move(item));
}

// Queries pass through the apply thread only while it has entries that they may need to see. An
// export always does, because only that thread has the idempotency keys.
void TableServices::step_queries() {
  if (node_.now >= reader_watch_.next()) reader_watch_.review();
  if (services_.empty()) return;
  if (node_.applied >= node_.raft.commit_index() && !has_only_outlines_) {
    std::erase_if(node_.out.apply, [this](ApplyJob& job) {
      auto* queries = std::get_if<ApplyQueries>(&job);
      if (queries == nullptr) return false;
      std::erase_if(queries->items, [this](QueryItem& item) {
        if (!services_.contains(item.service) || tables::begins_export(item.payload.view()))
          return false;
        ask(std::move(item), nullptr);
        return true;
      });
      return queries->items.empty();
    });
  }
  const auto is_open = [this](SessionNum of) { return sessions_.table.find(of) != nullptr; };
  for (const auto& [num, state] : schedule_.awake()) {
    services_.at(num).step_queries(has_only_outlines_);
    readers_.at(num).expire(node_.now, is_open);
  }
}

}  // namespace raftcs::server
