// table_service.cpp: see table_service.hpp.
#include "server/tables/table_service.hpp"

#include <algorithm>
#include <utility>

#include "tables/schema.hpp"

namespace raftcs::server {
namespace {

using TableRole = tables::BatchJob::Role;

// A leader without code first tries to transfer leadership (members/leader_priority.hpp).
constexpr DurationNs kTransferPatienceNs = kReportLifetimeNs + 2 * kNsPerSecond;

// One frame must hold a full append, followed by an entry with a full batch and a transaction.
tables::Limits table_limits(const Options& o) {
  tables::Limits limits;
  const uint64_t taken = o.append_bytes_max + o.batch_bytes_max + (1 << 20);
  if (o.frame_bytes_max > taken)
    limits.transaction_bytes = std::min(limits.transaction_bytes, o.frame_bytes_max - taken);
  return limits;
}

// In place, because g++ 12 warns wrongly about moving the variant.
template <class What>
void add_job(NodeState& node, ServiceNum service, What what) {
  TableJob& job = node.out.tables.emplace_back();
  job.service = service;
  job.what.emplace<What>(std::move(what));
}

}  // namespace

TableService::TableService(NodeState& node, Sessions& sessions, const rsm::ServiceInfo& info,
                           tables::Pinned applied)
    : node_(node), sessions_(sessions), service_(info.num), limits_(table_limits(node.options)) {
  set_tables(std::move(applied));
  add_job(node_, service_, OpenTables{info.type});
}

std::vector<tables::Request> TableService::close() {
  add_job(node_, service_, CloseTables{});
  node_.set_service_fault(Owner<TableService>(), service_, std::nullopt);
  refuse_queries({RAFTCS_ERR_NOT_FOUND, "the service was dropped"});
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
  add_job(node_, service_, RunTables{epoch, std::move(job)});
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
  tables::Definition definition = code.definition;
  return tables::bind(schema_, &definition)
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
    if (code_ != nullptr) node_.log_line(RAFTCS_LOG_INFO, label() + " runs " + code_->label);
    for (const TableRole role : {TableRole::commands, TableRole::queries}) post(0, {role, code_});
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
  else if (!task_failure_.empty())
    report(FaultCode::timer_failing, label() + ": " + task_failure_ + ". Deploy corrected code");
  if (node_.set_service_fault(Owner<TableService>(), service_, fault) && fault &&
      fault->code != FaultCode::timer_failing)
    node_.log_line(RAFTCS_LOG_ERROR, fault->status.text());
}

// Each method and kind of exception is counted on its own, so that one hides no other.
void TableService::log_failure(const std::string& reason) {
  const size_t kind_end = reason.starts_with("method") ? reason.find(':', reason.find(':') + 1) : 0;
  std::string line = failures_.tell(reason.substr(0, kind_end), label() + ": " + reason, node_.now);
  if (!line.empty()) node_.log_line(RAFTCS_LOG_WARNING, std::move(line));
}

void TableService::ran(TablesRan&& done) {
  const bool has_started = done.result.loss != tables::BatchResult::Loss::no_start;
  if (has_started != start_failure_.empty()) {
    start_failure_ = has_started ? "" : done.result.reason;
    publish_health();
  }
  if (done.role == TableRole::commands) {
    if (evaluator_ && done.epoch == epoch_)
      evaluator_->batch_done(std::move(done.result), node_.now);
    return;
  }
  std::vector<QueryDone> answers;
  for (auto& [item, result] : queries_.done(std::move(done.result))) {
    item.elsewhere = !has_started && !node_.leads();  // a method fails on the leader too
    rsm::QueryResult answer{{}, result.app_code, result.reply};
    if (result.has_failed) {
      answer = {{RAFTCS_ERR_PLUGIN_FAILED, result.reply.str()}, 0, {}};
      log_failure(answer.status.text());
    }
    answers.push_back({std::move(item), std::move(answer), queries_at_});
  }
  sessions_.requests.answer_queries(answers);
}

// --- commands -----------------------------------------------------------------------------------

void TableService::begin_leading() {
  evaluator_.emplace(service_, tables_, limits_);
  ++epoch_;
  next_ = node_.now;
}

void TableService::looked_up(const LookedUp& done) {
  if (evaluator_ && done.epoch == epoch_) evaluator_->looked_up(done.is_known);
}

void TableService::step_commands() {
  next_ = Mono::never();
  if (!evaluator_ || !node_.serving()) return;
  const Mono fails_at = fails_calls_at();
  evaluator_->set_code(code_, node_.now >= fails_at ? why_no_code() : "");
  tables::Evaluator::Effects effects = evaluator_->step(node_.now, clocks());
  next_ = std::min(evaluator_->next(), fails_at > node_.now ? fails_at : Mono::never());
  for (const rsm::Transaction& transaction : effects.proposals)
    sessions_.proposals.add(transaction);
  if (effects.batch) post(epoch_, std::move(*effects.batch));
  if (!effects.lookup.empty())
    node_.out.apply.push_back(ApplyLookup{service_, epoch_, std::move(effects.lookup)});
  if (!effects.failure.empty()) log_failure(effects.failure);
}

Mono TableService::next() const {
  return evaluator_ && node_.can_take_part() ? next_ : Mono::never();
}

// --- queries ------------------------------------------------------------------------------------

void TableService::add_query(QueryItem&& item, Bytes caller) {
  const SessionNum session = item.session;
  const Bytes payload = item.payload;
  queries_.add(std::move(item), session, std::move(caller), payload);
}

void TableService::step_queries() {
  if (!queries_.can_start() || is_loading()) return;
  if (code_ == nullptr)
    return refuse_queries(
        {node_.now >= fails_calls_at() ? RAFTCS_ERR_PLUGIN_FAILED : RAFTCS_ERR_BUSY,
         why_no_code()});
  queries_at_ = node_.applied;
  post(0, {TableRole::queries, code_, tables_, queries_.start(*tables_, clocks(), limits_)});
}

void TableService::refuse_queries(const Status& why) {
  std::vector<QueryDone> answers;
  for (QueryItem& item : queries_.take_all()) {
    item.elsewhere = !node_.leads() && node_.view.leader;
    answers.push_back({std::move(item), {why, 0, {}}, node_.applied});
  }
  sessions_.requests.answer_queries(answers);
}

}  // namespace raftcs::server
