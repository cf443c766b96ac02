// table_service.cpp: see table_service.hpp.
#include "server/tables/table_service.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "table_store/feed.hpp"
#include "tables/admin/service_import.hpp"
#include "tables/admin/timers.hpp"
#include "tables/rows/scheduled_calls.hpp"

namespace raftcs::server {
namespace {

// A leader without code first tries to transfer leadership (leadership/leader_priority.hpp).
constexpr DurationNs kTransferPatienceNs = kReportLifetimeNs + 2 * kNsPerSecond;
constexpr DurationNs kPendingWarningNs = 5 * kNsPerSecond;  // most deployments are done sooner
constexpr DurationNs kReloadWarningNs = 30 * kNsPerSecond;  // also on a busy machine
constexpr int64_t kLateTimerMs = 5000;
constexpr DurationNs kLateErrorWarningNs = 300 * kNsPerSecond;
constexpr DurationNs kHangWarningNs = 10 * kNsPerSecond;
constexpr DurationNs kKilledWarningNs = 300 * kNsPerSecond;
// One command may kill all workers of a service.
constexpr DurationNs kSameKillNs = kNsPerSecond;

// One frame must hold a full append, followed by an entry with a full batch and a transaction.
tables::Limits table_limits(const Options& o) {
  tables::Limits limits{.pending_hooks = o.bounds.pending_hooks_max,
                        .step_rows = o.bounds.index_step_rows};
  const uint64_t taken = o.append_bytes_max + o.batch_bytes_max + (1 << 20);
  if (o.frame_bytes_max > taken)
    limits.transaction_bytes = std::min(limits.transaction_bytes, o.frame_bytes_max - taken);
  return limits;
}

void list_service(std::set<ServiceNum>* services, ServiceNum service, bool is_listed) {
  if (is_listed)
    services->insert(service);
  else
    services->erase(service);
}

}  // namespace

TableService::TableService(NodeState& node, Clients& clients, Sessions& sessions,
                           CommandOrder& order, const rsm::ServiceInfo& info,
                           tables::Pinned applied)
    : node_(node),
      sessions_(sessions),
      order_(order),
      service_(info.num),
      type_(info.type),
      limits_(table_limits(node.options)),
      aliases_(store::SessionAliases::of(applied->tree())),
      meter_(sessions.usage.open(service_)),
      member_code_(node, service_, tables_, limits_),
      deployer_(node, service_, tables_, member_code_),
      queries_(node, clients, sessions, service_, limits_, meter_) {
  set_tables(std::move(applied));
  add_table_job(&node_.out.tables, service_, OpenTables{info.type});
}

std::vector<tables::Request> TableService::close() {
  add_table_job(&node_.out.tables, service_, CloseTables{});
  node_.set_service_fault(Owner<TableService>(), service_, std::nullopt);
  node_.edit(Owner<TableService>()).loading_code.erase(service_);
  node_.edit(Owner<TableService>()).awaiting_code.erase(service_);
  sessions_.renewal.service_dropped(service_);
  queries_.close({RAFTCS_ERR_NOT_FOUND, "the service was dropped"});
  sessions_.usage.close(service_);
  return evaluator_ ? evaluator_->take_unanswered() : std::vector<tables::Request>();
}

std::string TableService::name() const {
  for (const auto& [text, info] : node_.services)
    if (info.num == service_) return text;
  return {};
}

std::string TableService::label() const {
  const std::string text = name();
  return text.empty() ? "a dropped service" : "service '" + text + "'";
}

tables::Clocks TableService::clocks() const {
  const int64_t wall_ms = node_.environment.wall_ms ? node_.environment.wall_ms() : 0;
  return {node_.raft.cluster_time(node_.now).ns / kNsPerMs + clock_offset_ms(),
          node_.majority_clock.timer_wall_ms(wall_ms, node_.now)};
}

void TableService::post(uint64_t epoch, tables::BatchJob&& job) {
  add_table_job(&node_.out.tables, service_, RunTables{epoch, std::move(job)});
}

// --- tables and code ----------------------------------------------------------------------------

void TableService::set_tables(tables::Pinned applied) {
  if (applied == tables_) return;
  tables_ = std::move(applied);
  data_bytes_ = store::charged_bytes(*tables_);
  if (evaluator_) evaluator_->set_tables(tables_);
  if (code_ == nullptr || is_superseded_)
    sessions_.renewal.set_table_service(service_, has_session_hooks());
  const store::Tree tree = tables_->tree();
  const auto has_rows = [this](store::Space space) { return tables_->space_bytes(space) != 0; };
  has_timers_ =
      has_rows(store::Space::due) && tables::next_deadline_ms(tree, RAFTCS_TIMER_AFTER).has_value();
  std::string failure = has_rows(store::Space::failures) ? tables::first_failure(tree) : "";
  std::string waiting = has_rows(store::Space::due) ? tables::describe_waiting_timer(tree) : "";
  const bool has_other_indexes =
      tables::IndexCatalog::bytes_in(*tables_) != member_code_.indexes().stored_bytes();
  const bool has_changed = member_code_.follow_tables();
  const bool was_importing = is_importing();
  import_ = store::ImportState::of(tree);
  const bool were_paused = std::exchange(are_timers_paused_, tables::are_timers_paused(tree));
  if (!has_changed && failure == task_failure_ && waiting == waiting_task_ &&
      was_importing == is_importing() && were_paused == are_timers_paused_)
    return;
  const std::string_view schema = tree.get(store::kSchemaKey).value_or("");
  if (std::exchange(schema_, schema) != schema || has_other_indexes) outdate_watches();
  if (has_changed) deployment_bytes_ = tables::deployment_bytes(tree);
  task_failure_ = std::move(failure);
  waiting_task_ = std::move(waiting);
  code_changed();
}

void TableService::unpin() {
  tables_.reset();
  if (evaluator_) evaluator_->unpin();
}

void TableService::code_event(CodeEvent&& event) {
  member_code_.take(std::move(event));
  code_changed();
}

void TableService::code_changed() {
  deployer_.code_changed();
  const tables::CodeReport& report = member_code_.report();
  const auto since = [this](bool holds, Mono before) {
    return holds ? std::min(before, node_.now) : Mono::never();
  };
  const bool lacks_code = !report.can_run_commands && !member_code_.is_loading();
  if (lacks_code && without_code_since_ == Mono::never() && code_ != nullptr)
    outvoted_at_ = node_.now;
  without_code_since_ = since(lacks_code, without_code_since_);
  pending_since_ = since(member_code_.unfinished_rollout({}) ||
                             (member_code_.is_loading() && member_code_.record().number != 0),
                         pending_since_);
  queries_.watches().set_missing_index(member_code_.missing_index());
  log_deployment();
  if (code_ != member_code_.running()) {
    code_ = member_code_.running();
    start_failure_.clear();
    failures_ = {};
    late_error_until_ = killed_warning_until_ = {};
    killed_at_.fill(Mono::never());
    meter_.set_code(code_ != nullptr ? &code_->definition : nullptr);
    queries_.code_changed();
    outdate_watches();
  }
  is_superseded_ = code_ != nullptr && !report.can_run_commands &&
                   tables::is_superseded(tables_->tree(), code_->digest);
  sessions_.renewal.set_table_service(service_, has_session_hooks());
  publish_loading();
  publish_health();
}

void TableService::publish_loading() {
  list_service(&node_.edit(Owner<TableService>()).loading_code, service_,
               member_code_.is_loading() || command_worker_.is_starting(code_));
}

// The history has the findings of a deployment, also once the schema has changed.
void TableService::log_deployment() {
  const MemberCode::Code& code = member_code_.running();
  if (code == nullptr) return;
  const tables::DeploymentRecord& record = member_code_.record();
  std::vector<std::string> warnings;
  if (code != code_) {
    node_.log_line(RAFTCS_LOG_INFO, label() + " runs " + code->label + " [" +
                                        tables::short_digest(code->digest) + "]");
    const tables::Review review = tables::review_code(tables_->tree(), *code);
    warnings = review.hazards();
    warnings.insert(warnings.end(), review.warnings.begin(), review.warnings.end());
  }
  const bool is_new = std::exchange(logged_deployment_, record.number) != record.number;
  if (is_new && code_ != nullptr && code != code_ && code->digest == record.active)
    if (const auto history = tables::read_history(tables_->tree()); !history.empty())
      for (const std::string& warning : history.back().warnings)
        if (std::ranges::count(warnings, warning) == 0) warnings.push_back(warning);
  for (const std::string& warning : warnings)
    node_.log_line(RAFTCS_LOG_WARNING, label() + ": " + warning);
}

CodeFacts TableService::code_facts() const {
  const tables::DeploymentRecord& record = member_code_.record();
  return {.deployment = record.number,
          .active = record.active,
          .running = member_code_.report().running,
          .state = text_of(member_code_.state()),
          .is_protected = record.number != 0 && record.protection == tables::Protection::enforced,
          .survives_restart = member_code_.survives_restart()};
}

std::string TableService::why_no_code() const {
  const ServiceFault* fault = node_.fault_or_warning(service_);
  if (node_.awaiting_code.contains(service_))
    return label() + " is waiting for the newly deployed code on this member";
  // Health does not mention a short load, and may have an unrelated warning meanwhile.
  if (member_code_.is_loading() && without_code_since_ == Mono::never())
    return label() + ": its code is still loading on node " + to_string(node_.identity.node);
  return fault != nullptr ? fault->status.text() : label() + " has no code that it can run";
}

Mono TableService::fails_calls_at() const {
  if (without_code_since_ == Mono::never() || !node_.leads()) return without_code_since_;
  if (!deployer_.writes().empty()) return Mono::never();
  if (node_.is_alone()) return without_code_since_;
  return std::max(without_code_since_, node_.serving_since) + kTransferPatienceNs;
}

// The text continues the service's label.
std::optional<ServiceFault> TableService::find_fault() const {
  const auto own = [](FaultCode code, const std::string& text) {
    return ServiceFault{code, {RAFTCS_ERR_PLUGIN_FAILED, ": " + text}};
  };
  const auto of_code = [](ServiceFault fault) {
    fault.status = {fault.status.code(), " " + fault.status.text()};
    return fault;
  };
  if (without_code_since_ != Mono::never()) {
    ServiceFault fault = member_code_.why_no_commands(name());
    if (node_.now >= critical_at()) fault.code = FaultCode::plugin_unavailable;
    return of_code(fault);
  }
  if (member_code_.is_loading() && node_.now >= pending_warning_at())
    return own(FaultCode::code_inactive,
               "its code is still loading on node " + to_string(node_.identity.node));
  if (!start_failure_.empty()) return own(FaultCode::plugin_unavailable, start_failure_);
  if (member_code_.report().can_run_commands)
    if (const auto warning = member_code_.warning(name())) return of_code(*warning);
  if (!hang_.empty()) return own(FaultCode::calls_delayed, hang_);
  if (task_failure_.ends_with(tables::kOverQuotaReason))  // it has its own advice
    return own(FaultCode::timer_failing, task_failure_);
  if (!task_failure_.empty())
    return own(FaultCode::timer_failing, task_failure_ + ". Deploy corrected code");
  if (node_.now >= pending_warning_at())
    if (const auto warning = member_code_.unfinished_rollout(name())) return of_code(*warning);
  if (is_importing()) return own(FaultCode::import_unfinished, std::string(tables::kImportingText));
  const std::string revived = member_code_.is_revived()
                                  ? ". It also " + member_code_.why_revived(name()).status.text()
                                  : "";
  if (are_timers_paused_)
    return own(
        FaultCode::timers_paused,
        "its timers are paused. Overdue ones would run at once, so check 'raftcs timer list " +
            name() + "' first. To let them run: raftcs timer resume " + name() + revived);
  if (member_code_.is_revived()) return of_code(member_code_.why_revived(name()));
  if (!waiting_task_.empty())
    return own(FaultCode::task_waiting,
               waiting_task_ + ". Deploy such code, or cancel its timers; see: raftcs timer list " +
                   name());
  if (node_.now >= late_warning_at_)
    return own(FaultCode::timers_late,
               "its timers are over 5 s late. Make its timers or commands faster, or cancel "
               "timers; see: raftcs timer list " +
                   name());
  if (node_.now < late_error_until_)
    return own(FaultCode::late_error,
               "its code has failed outside of a call, for example by using a table in a callback. "
               "This node's log has the error. Deploy corrected code");
  if (node_.now < killed_warning_until_)
    return own(FaultCode::worker_killed,
               "its workers keep being killed, at plugins.memory_bytes or from outside, as by the "
               "kernel when memory runs out. "
               "If they grow, correct the code; see: raftcs top " +
                   name());
  // The warning about shed calls is more urgent, and this one would hide it.
  if (sessions_.usage.has_lasting_delay(service_) && !sessions_.meter.is_overloaded(service_))
    return own(FaultCode::calls_delayed, sessions_.usage.delay_warning(service_));
  return std::nullopt;
}

void TableService::note_late_error() {
  late_error_until_ = node_.now + kLateErrorWarningNs;
  publish_health();
}

void TableService::worker_lost(const WorkerLost& lost) {
  const WorkerProcess& worker = lost.worker;
  const char* const role = !worker.role                                   ? "a spare"
                           : *worker.role == tables::WorkerRole::commands ? "its command"
                                                                          : "a query";
  node_.log_line(RAFTCS_LOG_WARNING, label() + " has lost " + role + " worker: process " +
                                         std::to_string(worker.pid) + ", with " +
                                         std::to_string(worker.memory_bytes >> 20) +
                                         " MiB of memory, " + lost.how);
  if (!lost.may_lack_memory || !worker.role) return;
  const Mono before = std::exchange(killed_at_.at(static_cast<size_t>(*worker.role)), node_.now);
  if (before > node_.now + -kSameKillNs || node_.now - before > kKilledWarningNs) return;
  killed_warning_until_ = node_.now + kKilledWarningNs;
  publish_health();
}

// The meter counts a run only when it ends.
void TableService::watch_running_batch() {
  const Mono since = evaluator_->running_since();
  const bool hangs = since != Mono::never() && node_.now - since >= kHangWarningNs;
  if (since != Mono::never() && !hangs) next_ = std::min(next_, since + kHangWarningNs);
  if (hangs != hang_.empty()) return;
  hang_ = hangs ? sessions_.usage.hang_warning(service_, evaluator_->running_rows()) : "";
  publish_health();
}

void TableService::watch_delay() {
  if (meter_.has_events()) sessions_.usage.take_events(service_);
  if (delay_review_at_ == Mono::never() && sessions_.usage.has_lasting_delay(service_))
    publish_health();
}

bool TableService::has_session_hooks() const {
  if (code_ != nullptr && !is_superseded_) return code_->definition.has_hooks();
  return tables_ == nullptr || tables_->tree().get(store::kHooksKey).has_value();
}

// A timer that is set for a past time is late for a moment, so only lasting lateness counts.
void TableService::watch_lateness(tables::Clocks now) {
  const bool is_late = evaluator_ && evaluator_->lateness_ms(now) > kLateTimerMs;
  if (is_late == (late_warning_at_ != Mono::never())) return;
  late_warning_at_ = is_late ? node_.now + kLateTimerMs * kNsPerMs : Mono::never();
  publish_health();
}

// Inactive code is a warning, until it is the leader's and no other member takes over.
Mono TableService::critical_at() const {
  if (!evaluator_ || without_code_since_ == Mono::never()) return Mono::never();
  return std::max(without_code_since_, node_.serving_since) + kTransferPatienceNs;
}

Mono TableService::pending_warning_at() const {
  return pending_since_ == Mono::never() ? pending_since_ : pending_since_ + kPendingWarningNs;
}

// In every deployment, a majority may activate the code before the last member has loaded it.
Mono TableService::outvoted_warning_at() const {
  if (outvoted_at_ == Mono::never()) return outvoted_at_;
  return outvoted_at_ + (member_code_.is_reloading() ? kReloadWarningNs : kPendingWarningNs);
}

void TableService::publish_health() {
  health_at_ = Mono::never();
  delay_review_at_ =
      sessions_.usage.has_lasting_delay(service_) ? node_.now + kNsPerSecond : Mono::never();
  for (const Mono at : {critical_at(), pending_warning_at(), late_warning_at_, late_error_until_,
                        killed_warning_until_, delay_review_at_, outvoted_warning_at()})
    if (at > node_.now) health_at_ = std::min(health_at_, at);
  std::optional<ServiceFault> fault = find_fault();
  const bool awaits_code = outvoted_at_ != Mono::never() && node_.now < outvoted_warning_at() &&
                           fault && fault->lacks_active_code() && code_ != nullptr &&
                           !node_.is_alone();
  list_service(&node_.edit(Owner<TableService>()).awaiting_code, service_, awaits_code);
  if (awaits_code)
    fault.reset();
  else
    outvoted_at_ = Mono::never();
  if (fault) fault->status = {fault->status.code(), label() + fault->status.text()};
  if (!node_.set_service_fault(Owner<TableService>(), service_, fault) || !fault ||
      fault->code == FaultCode::timer_failing)
    return;
  const bool is_routine = fault->lacks_active_code() || fault->code >= FaultCode::late_error ||
                          fault->code == FaultCode::deployment_pending ||
                          fault->code == FaultCode::import_unfinished ||
                          fault->code == FaultCode::timers_paused;
  node_.log_line(is_routine ? RAFTCS_LOG_WARNING : RAFTCS_LOG_ERROR, fault->status.text());
}

// Each method and kind of exception is counted on its own, so that one hides no other.
void TableService::log_failure(const std::string& text) {
  const std::string reason = text.substr(0, text.find('\n'));
  const size_t kind_end = reason.starts_with("method") ? reason.find(':', reason.find(':') + 1) : 0;
  std::string line = failures_.tell(reason.substr(0, kind_end), label() + ": " + reason, node_.now);
  if (line.empty()) return;
  node_.log_line(RAFTCS_LOG_WARNING, std::move(line));
  for (size_t begin = reason.size() + 1; begin < text.size();) {
    const std::string further = text.substr(begin, text.find('\n', begin) - begin);
    node_.log_line(RAFTCS_LOG_WARNING, label() + ": | " + further);
    begin += further.size() + 1;
  }
}

void TableService::ran(TablesRan&& done) {
  if (done.worker == tables::kCommandWorker) {
    command_worker_.job_done(done.result, node_.now);
    if (!node_.loading_code.empty()) publish_loading();
    if (evaluator_ && done.epoch == epoch_)
      evaluator_->batch_done(std::move(done.result), node_.now);
  } else {
    for (const std::string& failure : queries_.ran(std::move(done))) log_failure(failure);
  }
  watch_delay();
  note_start_failure();
}

void TableService::note_start_failure() {
  const std::string& failure = command_worker_.start_failure().empty()
                                   ? queries_.start_failure()
                                   : command_worker_.start_failure();
  if (failure == start_failure_) return;
  start_failure_ = failure;
  if (member_code_.note_start_failure(!failure.empty())) return code_changed();
  publish_health();
}

// --- commands -----------------------------------------------------------------------------------

bool TableService::is_open(SessionNum session) const {
  return sessions_.table.find(session) != nullptr;
}

rsm::Capabilities TableService::capabilities_of(SessionNum session) const {
  const Session* found = sessions_.table.find(session);
  return found != nullptr ? found->capabilities : rsm::Capabilities();
}

bool TableService::is_bystander(SessionNum session, ServiceNum service) const {
  return sessions_.revocation.is_bystander(session, service);
}

bool TableService::has_unacknowledged_pushes(SessionNum session) const {
  const Session* found = sessions_.table.find(session);
  return found != nullptr && found->pushes.acked < found->pushes.last;
}

void TableService::begin_leading(tables::QuotaLedger& ledger) {
  RCS_CHECK(!evaluator_);
  evaluator_.emplace(service_, tables_, limits_, static_cast<const SessionView&>(*this), ledger,
                     &meter_);
  ++epoch_;
  deployer_.begin_leading();
  next_ = health_at_ = node_.now;
}

void TableService::stop_leading() {
  evaluator_.reset();
  deployer_.stop_leading();
  hang_.clear();
  late_warning_at_ = Mono::never();
  health_at_ = node_.now;
}

void TableService::looked_up(const LookedUp& done) {
  if (evaluator_ && done.epoch == epoch_) evaluator_->looked_up(done.will_run);
}

void TableService::step_commands(std::span<const std::string> deployed_digests, bool is_feed_stale,
                                 uint64_t proposed_bytes_max) {
  next_ = Mono::never();
  member_code_.note_applied();
  if (member_code_.is_level_outdated() && member_code_.follow_tables()) code_changed();
  if (node_.now >= member_code_.retry_at()) member_code_.retry_copy();
  if (node_.now >= health_at_) publish_health();
  deployer_.step();
  if (command_worker_.change_to(code_, node_.now))
    post(0, {.worker = tables::kCommandWorker, .code = code_});
  if (!evaluator_) return;
  const Mono fails_at = fails_calls_at();
  const bool is_loading_rows = import_.stage == store::ImportStage::loading;
  if (is_loading_rows)
    evaluator_->set_code(nullptr, std::string(tables::kImportingText));
  else
    evaluator_->set_code(member_code_.for_commands(), node_.now >= fails_at ? why_no_code() : "");
  if (!node_.serving()) return;
  const tables::Clocks now = clocks();
  tables::Evaluator::Effects effects = evaluator_->step(
      {.now = node_.now,
       .clocks = now,
       .worker = command_worker_.phase(),
       .has_disk_space = node_.majority_has_space(node_.now),
       .is_wall_time_known = !node_.majority_clock.is_awaited(node_.now),
       .cluster_level = node_.cluster_level,
       .deployment_record = is_loading_rows ? Bytes() : deployer_.writes(),
       .loaded_code = code_.get(),
       .deployed_digests = deployed_digests,
       .is_file_everywhere = is_loading_rows ? deployer_.is_file_everywhere() : std::nullopt,
       .commit_ns = sessions_.proposals.expected_commit_ns(),
       .is_feed_stale = is_feed_stale,
       .random = node_.environment.random,
       .proposed_bytes_max = proposed_bytes_max});
  refused_tasks_ += effects.refused_tasks;
  next_ = std::min(evaluator_->next(), fails_at > node_.now ? fails_at : Mono::never());
  for (rsm::Transaction& transaction : effects.proposals) {
    order_.proposing(&transaction.command, evaluator_->has_doubtful_proposals());
    sessions_.proposals.add(transaction);
  }
  if (effects.batch) {
    command_worker_.begin_batch(node_.now);
    post(epoch_, std::move(*effects.batch));
  }
  if (!effects.lookup.empty())
    node_.out.apply.push_back(ApplyLookup{service_, epoch_, std::move(effects.lookup)});
  for (const std::string& text : effects.log) log_failure(text);
  for (const std::string& text : effects.refusals)
    if (std::string line = task_refusals_.tell(text, label() + ": " + text, node_.now);
        !line.empty())
      node_.log_line(RAFTCS_LOG_WARNING, std::move(line));
  if (effects.skipped_sessions > 0)
    node_.log_line(
        RAFTCS_LOG_ERROR,
        label() + " runs no hooks for " + std::to_string(effects.skipped_sessions) +
            " sessions that ended without a command: the tables exceed their memory quota, and " +
            std::to_string(limits_.pending_hooks) +
            " older hooks are waiting or failing. Correct the hooks, or see 'raftcs table quota'");
  watch_lateness(now);
  watch_running_batch();
}

bool TableService::is_idle() const {
  return queries_.empty() && (!evaluator_ || evaluator_->is_idle()) && !is_importing() &&
         deployer_.writes().empty() && deployer_.successors().empty();
}

Mono TableService::next() const {
  if (!node_.can_take_part()) return Mono::never();
  return std::min({evaluator_ ? next_ : Mono::never(), command_worker_.retry_at(), queries_.next(),
                   deployer_.next(), member_code_.retry_at(), health_at_});
}

// --- queries ------------------------------------------------------------------------------------

// A client that cannot move gets this member's code, as do all if no other member takes over.
void TableService::ask(QueryItem&& item) {
  const bool would_wait = item.watch.id != 0 && !member_code_.missing_index().empty();
  const bool passes_on =
      node_.leads() ? member_code_.leaves_calls_to_others() && node_.now < fails_calls_at()
                    : (member_code_.leaves_calls_to_others() || would_wait) && node_.view.leader;
  if (!item.may_move || !passes_on) return queries_.add(std::move(item), aliases_);
  queries_.refuse_new(std::move(item), {RAFTCS_ERR_BUSY, why_no_code()});
}

// Otherwise its watchers would keep an old result without knowing.
void TableService::refuse_watches_if_cut_off() {
  const bool is_in_touch =
      node_.serving() ? node_.standstill().is_ok() : node_.may_read_as_follower();
  if (!is_in_touch || (is_superseded_ && !node_.leads()))
    queries_.watches().refuse_all({RAFTCS_ERR_NOT_LEADER, {}});
  else if (is_superseded_)
    queries_.watches().refuse_all(refusal_without_code());
}

Status TableService::refusal_without_code() const {
  return {node_.now >= fails_calls_at() ? RAFTCS_ERR_PLUGIN_FAILED : RAFTCS_ERR_BUSY,
          why_no_code()};
}

void TableService::step_queries(bool has_only_outline) {
  if (has_only_outline)
    queries_.refuse_waiting({RAFTCS_ERR_BUSY, "this node is installing a snapshot"});
  if (!queries_.watches().is_idle()) refuse_watches_if_cut_off();
  // An entry that failed half-way leaves no new pin, so `tables_` may lack applied entries.
  if (node_.has(Trouble::halted))
    queries_.refuse_waiting({RAFTCS_ERR_BUSY, node_.why(Trouble::halted).text()});
  if (is_importing())
    queries_.refuse_waiting({RAFTCS_ERR_PLUGIN_FAILED, std::string(tables::kImportingText)});
  queries_.step(code_, tables_, clock_offset_ms());
  if (code_ != nullptr || is_loading() || queries_.empty()) return;
  queries_.refuse_waiting(refusal_without_code());
}

}  // namespace raftcs::server
