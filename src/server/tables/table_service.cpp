// table_service.cpp: see table_service.hpp.
#include "server/tables/table_service.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "tables/schema.hpp"

namespace raftcs::server {
namespace {

// A leader without code first tries to transfer leadership (members/leader_priority.hpp).
constexpr DurationNs kTransferPatienceNs = kReportLifetimeNs + 2 * kNsPerSecond;

// One frame must hold a full append, followed by an entry with a full batch and a transaction.
tables::Limits table_limits(const Options& o) {
  tables::Limits limits{.pending_hooks = o.bounds.pending_hooks_max};
  const uint64_t taken = o.append_bytes_max + o.batch_bytes_max + (1 << 20);
  if (o.frame_bytes_max > taken)
    limits.transaction_bytes = std::min(limits.transaction_bytes, o.frame_bytes_max - taken);
  return limits;
}

}  // namespace

TableService::TableService(NodeState& node, Clients& clients, Sessions& sessions,
                           const rsm::ServiceInfo& info, tables::Pinned applied)
    : node_(node),
      sessions_(sessions),
      service_(info.num),
      limits_(table_limits(node.options)),
      queries_(node, clients, sessions, service_, limits_) {
  set_tables(std::move(applied));
  add_table_job(&node_.out.tables, service_, OpenTables{info.type});
}

std::vector<tables::Request> TableService::close() {
  add_table_job(&node_.out.tables, service_, CloseTables{});
  node_.set_service_fault(Owner<TableService>(), service_, std::nullopt);
  queries_.close({RAFTCS_ERR_NOT_FOUND, "the service was dropped"});
  return evaluator_ ? evaluator_->take_unanswered() : std::vector<tables::Request>();
}

std::string TableService::label() const {
  for (const auto& [name, info] : node_.services)
    if (info.num == service_) return "service '" + name + "'";
  return "a dropped service";
}

tables::Clocks TableService::clocks() const {
  return {node_.raft.cluster_time(node_.now).ns / kNsPerMs,
          node_.environment.wall_ms ? node_.environment.wall_ms() : 0};
}

void TableService::post(uint64_t epoch, tables::BatchJob&& job) {
  add_table_job(&node_.out.tables, service_, RunTables{epoch, std::move(job)});
}

// --- tables and code ----------------------------------------------------------------------------

void TableService::set_tables(tables::Pinned applied) {
  if (applied == tables_) return;
  tables_ = std::move(applied);
  if (evaluator_) evaluator_->set_tables(tables_);
  const store::Tree tree = tables_->tree();
  has_timers_ = tables::next_deadline_ms(tree, RAFTCS_TIMER_AFTER).has_value();
  const std::string_view schema = tree.get(store::kSchemaKey).value_or("");
  std::string failure = tables::first_failure(tree);
  if (schema == schema_ && failure == task_failure_) return;
  schema_ = schema;
  task_failure_ = std::move(failure);
  choose_code();
}

void TableService::code_loaded(CodeLoaded&& loaded) {
  if (code_ == nullptr) without_code_since_ = node_.now;
  load_status_ = std::move(loaded.status);
  if (loaded.code != nullptr) newest_ = std::move(loaded.code);
  choose_code();
}

Status TableService::check_schema(const tables::Code& code) const {
  return tables::deployment_writes(tables_->tree(), code.definition, limits_, node_.cluster_level)
      .status()
      .with_context(code.label + " does not fit the stored schema");
}

// The newest code that fits the schema, or else the code that runs if it still does.
void TableService::choose_code() {
  schema_status_ = newest_ != nullptr ? check_schema(*newest_) : Status::ok();
  std::shared_ptr<tables::Code> chosen = schema_status_.is_ok() ? newest_ : code_;
  if (chosen != nullptr && chosen != newest_ && !check_schema(*chosen).is_ok()) chosen = nullptr;
  if (chosen != code_) {
    code_ = std::move(chosen);
    without_code_since_ = node_.now;
    start_failure_.clear();
    failures_ = {};
    if (code_ != nullptr) {
      node_.log_line(RAFTCS_LOG_INFO, label() + " runs " + code_->label);
      tables::Definition bound = code_->definition;  // binding adds warnings about the schema
      (void)tables::bind(schema_, &bound);
      for (const std::string& warning : bound.warnings)
        node_.log_line(RAFTCS_LOG_WARNING, label() + ": " + warning);
    }
  }
  publish_health();
}

std::string TableService::why_no_code() const {
  return label() + " has no code that it can run on node " + to_string(node_.identity.node) + ": " +
         (load_status_.is_ok() ? schema_status_ : load_status_).text();
}

Mono TableService::fails_calls_at() const {
  if (code_ != nullptr || is_loading()) return Mono::never();
  if (node_.is_alone() || !node_.leads()) return without_code_since_;
  return std::max(without_code_since_, node_.serving_since) + kTransferPatienceNs;
}

void TableService::publish_health() {
  const Status& refusal = load_status_.is_ok() ? schema_status_ : load_status_;
  std::optional<ServiceFault> fault;
  const auto report = [&fault](FaultCode code, const std::string& text) {
    fault = ServiceFault{code, {RAFTCS_ERR_PLUGIN_FAILED, text}};
  };
  if (code_ == nullptr && !is_loading())
    report(FaultCode::plugin_unavailable, why_no_code() + ". Deploy corrected code");
  else if (!start_failure_.empty())
    report(FaultCode::plugin_unavailable, label() + ": " + start_failure_);
  else if (!refusal.is_ok())
    report(FaultCode::deployment_refused,
           label() + " keeps running " + code_->label +
               ", because the new code was refused: " + refusal.text() + ". Deploy corrected code");
  else if (task_failure_.ends_with(tables::kOverQuotaReason))  // it has its own advice
    report(FaultCode::timer_failing, label() + ": " + task_failure_);
  else if (!task_failure_.empty())
    report(FaultCode::timer_failing, label() + ": " + task_failure_ + ". Deploy corrected code");
  if (node_.set_service_fault(Owner<TableService>(), service_, fault) && fault &&
      fault->code != FaultCode::timer_failing)
    node_.log_line(RAFTCS_LOG_ERROR, fault->status.text());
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
    if (evaluator_ && done.epoch == epoch_)
      evaluator_->batch_done(std::move(done.result), node_.now);
  } else {
    for (const std::string& failure : queries_.ran(std::move(done))) log_failure(failure);
  }
  note_start_failure();
}

void TableService::note_start_failure() {
  const std::string& failure = command_worker_.start_failure().empty()
                                   ? queries_.start_failure()
                                   : command_worker_.start_failure();
  if (failure == start_failure_) return;
  start_failure_ = failure;
  publish_health();
}

// --- commands -----------------------------------------------------------------------------------

bool TableService::is_open(SessionNum session) const {
  return sessions_.table.find(session) != nullptr;
}

bool TableService::has_unacknowledged_pushes(SessionNum session) const {
  const Session* found = sessions_.table.find(session);
  return found != nullptr && found->pushes.acked < found->pushes.last;
}

void TableService::begin_leading(tables::QuotaLedger& ledger) {
  RCS_CHECK(!evaluator_);
  evaluator_.emplace(service_, tables_, limits_, static_cast<const SessionView&>(*this), ledger);
  ++epoch_;
  next_ = node_.now;
}

void TableService::looked_up(const LookedUp& done) {
  if (evaluator_ && done.epoch == epoch_) evaluator_->looked_up(done.will_run);
}

void TableService::step_commands() {
  next_ = Mono::never();
  if (command_worker_.change_to(code_, node_.now))
    post(0, {.worker = tables::kCommandWorker, .code = code_});
  if (!evaluator_) return;
  const Mono fails_at = fails_calls_at();
  evaluator_->set_code(code_, node_.now >= fails_at ? why_no_code() : "");
  if (!node_.serving()) return;
  tables::Evaluator::Effects effects =
      evaluator_->step({.now = node_.now,
                        .clocks = clocks(),
                        .worker = command_worker_.phase(),
                        .has_disk_space = node_.majority_has_space(node_.now),
                        .cluster_level = node_.cluster_level});
  next_ = std::min(evaluator_->next(), fails_at > node_.now ? fails_at : Mono::never());
  for (const rsm::Transaction& transaction : effects.proposals)
    sessions_.proposals.add(transaction);
  if (effects.batch) {
    command_worker_.begin_batch(node_.now);
    post(epoch_, std::move(*effects.batch));
  }
  if (!effects.lookup.empty())
    node_.out.apply.push_back(ApplyLookup{service_, epoch_, std::move(effects.lookup)});
  for (const std::string& text : effects.log) log_failure(text);
  if (effects.skipped_sessions > 0)
    node_.log_line(
        RAFTCS_LOG_ERROR,
        label() + " runs no hooks for " + std::to_string(effects.skipped_sessions) +
            " sessions that ended without a command: the tables exceed their memory quota, and " +
            std::to_string(limits_.pending_hooks) +
            " older hooks are waiting or failing. Correct the hooks, or see 'raftcs table quota'");
}

Mono TableService::next() const {
  if (!node_.can_take_part()) return Mono::never();
  return std::min(
      {evaluator_ ? next_ : Mono::never(), command_worker_.retry_at(), queries_.next()});
}

// --- queries ------------------------------------------------------------------------------------

void TableService::step_queries() {
  // An entry that failed half-way leaves no new pin, so `tables_` may lack applied entries.
  if (node_.has(Trouble::halted))
    queries_.refuse_waiting({RAFTCS_ERR_BUSY, node_.why(Trouble::halted).text()});
  queries_.step(code_, tables_);
  if (code_ != nullptr || is_loading() || queries_.empty()) return;
  const bool is_final = node_.now >= fails_calls_at();
  queries_.refuse_waiting({is_final ? RAFTCS_ERR_PLUGIN_FAILED : RAFTCS_ERR_BUSY, why_no_code()});
}

}  // namespace raftcs::server
