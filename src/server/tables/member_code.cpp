// member_code.cpp: see member_code.hpp.
#include "server/tables/member_code.hpp"

#include <utility>

#include "base/check.hpp"
#include "base/mutant.hpp"
#include "tables/deploy/declarations.hpp"
#include "tables/deploy/deployment_outlook.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kCodeCopyRetryNs = 5 * kNsPerSecond;

ServiceFault code_fault(FaultCode code, const std::string& text) {
  return {code, {RAFTCS_ERR_PLUGIN_FAILED, text}};
}

// Keeps RESOURCE_LIMIT, so that `raftcs explain` blames the machine and not the code.
ServiceFault load_fault(FaultCode code, const Status& load, const std::string& text) {
  if (load.code() != RAFTCS_ERR_RESOURCE_LIMIT) return code_fault(code, text);
  return {code, {load.code(), text}};
}

std::string code_name(const std::string& label, const std::string& digest) {
  return label + " [" + tables::short_digest(digest) + "]";
}

std::string accept_command(const std::string& service, const std::string& digest) {
  return "raftcs deployment accept " + service + " " +
         (tables::is_declarations_id(digest) ? digest : tables::short_digest(digest));
}

std::string missing_index_text(const std::string& index) {
  return "cannot answer the queries that need index '" + index + "' until this code is active";
}

}  // namespace

MemberCode::MemberCode(NodeState& node, ServiceNum service, const tables::Pinned& applied,
                       const tables::Limits& limits)
    : node_(node),
      service_(service),
      applied_(applied),
      limits_(limits),
      cluster_(node.identity.cluster.hex()),
      log_end_(node.raft.last_index()) {}

// --- events -------------------------------------------------------------------------------------

bool MemberCode::follow_tables() {
  const store::Tree tree = applied_->tree();
  const std::string_view schema = tree.get(store::kSchemaKey).value_or("");
  const std::string_view record = tree.get(tables::kDeploymentKey).value_or("");
  const std::string_view indexes = tables::IndexCatalog::bytes_in(*applied_);
  if (schema == schema_ && record == record_bytes_ && indexes == indexes_.stored_bytes() &&
      !is_level_outdated())
    return false;
  schema_ = schema;
  indexes_ = tables::IndexCatalog(indexes);
  record_bytes_ = record;
  record_ = tables::decode_record(record);
  is_revived_ = is_recorded() && tables::is_superseded(tree, record_.active);
  level_ = node_.cluster_level;
  choose();
  return true;
}

void MemberCode::take(CodeEvent&& event) {
  if (auto* kept = std::get_if<CodeKept>(&event)) return copy_done(std::move(*kept));
  if (auto* loaded = std::get_if<CodeLoaded>(&event)) {
    stage_ = FileStage::tried;
    hold_ = Hold::none;
    file_ = std::move(*loaded);
  } else if (auto* files = std::get_if<CodeFiles>(&event)) {
    file_name_ = std::move(files->watched);
    duplicate_files_ = std::move(files->rivals);
    other_files_ = std::move(files->others);
  } else if (const auto* checked = std::get_if<CodeChecked>(&event)) {
    check_ = checked->check;
  } else if (stage_ == FileStage::tried) {
    stage_ = FileStage::reload;
  }
  choose();
}

void MemberCode::copy_done(CodeKept&& done) {
  if (done.token != copy_.request.token || copy_.stage == CopyRequest::Stage::unwanted) return;
  copy_.stage = done.status.is_ok() ? CopyRequest::Stage::done : CopyRequest::Stage::failed;
  copy_.retry_at = done.status.is_ok() ? Mono::never() : node_.now + kCodeCopyRetryNs;
  copy_.failure = std::move(done.status);
  choose(done.code);
}

bool MemberCode::note_start_failure(bool has_failed) {
  has_start_failed_ = has_failed && running_ != nullptr;
  if (!has_failed || hold_ != Hold::keeps_old) return false;
  choose();
  return hold_ != Hold::keeps_old;
}

void MemberCode::retry_copy() {
  RCS_CHECK(copy_.stage == CopyRequest::Stage::failed);
  copy_.retry_at = Mono::never();
  add_table_job(&node_.out.tables, service_, copy_.request);
}

// --- choosing -----------------------------------------------------------------------------------

bool MemberCode::is_enforced() const {
  return is_recorded() && record_.protection == tables::Protection::enforced;
}

// The plugins directory may have two files of this type, such as a backup of the program. On a new
// or restored member, the pending request decides which one to watch. Until then, run neither.
bool MemberCode::may_watch_wrong_file() const {
  if (copy_.stage != CopyRequest::Stage::asked) return false;
  if (is_recorded()) return !copy_.request.wants_copy && running_ == nullptr;
  return copy_.request.code == nullptr || copy_.request.code == file_.code;
}

std::string MemberCode::index_refusal(const tables::Code& code) const {
  if (code.digest != indexes_.pending_digest()) return {};
  return indexes_.refusal_of(tables::bound_to(applied_->tree(), code), code.digest);
}

// An unprotected service has no vote that could wait for index builds. So each member keeps running
// its old code until the indexes of the new code are ready.
bool MemberCode::waits_for_indexes(const tables::Code& code) const {
  return is_recorded() && !is_enforced() && running_ != nullptr &&
         !code.definition.indexes.empty() &&
         indexes_.delays(tables::bound_to(applied_->tree(), code));
}

MemberCode::Assessment MemberCode::assess(const tables::Code& code) const {
  const store::Tree tree = applied_->tree();
  if (const Status fit = tables::deployment_writes(tree, code.definition, limits_).status();
      !fit.is_ok())
    return {Verdict::refused, code.label + " does not fit the stored schema: " + fit.text()};
  if (const std::string refusal = index_refusal(code); !refusal.empty())
    return {Verdict::refused, code.label + ": " + refusal};
  // Below this level, nothing can be accepted.
  if (!node_.options.holds_deployments || level_ < rsm::kLevelDeployments) return {};
  const tables::Review review = tables::review_code(tree, code);
  // A restored cluster without a copy has no older code to fall back on. Its rows still have the
  // old layout, but its old clients are gone, so only hazards to rows hold the deployment.
  const bool is_restored =
      !is_recorded() && copy_.stage == CopyRequest::Stage::failed && !copy_.request.code;
  std::string reason;
  for (const std::string& hazard : is_restored ? review.row_hazards : review.hazards())
    reason.append(reason.empty() ? "" : "; ").append(hazard);
  if (reason.empty()) return {};
  const std::string declarations = tables::declarations_id(code.definition);
  if (record_.accepted == declarations || record_.accepted == code.digest)
    return {.declarations = declarations};
  return {Verdict::held, reason, declarations};
}

// Whether accepting this digest deploys exactly this code, on every member.
bool MemberCode::is_digest_enough(const tables::Code& code) const {
  return record_.protection == tables::Protection::enforced && code.is_identified &&
         !code.is_embedded && code.digest != record_.active;
}

// A replay passes through older deployments, so a rollback may seem to have run during it.
MemberCode::Hold MemberCode::next_hold(const Assessment& file, const Code& chosen) const {
  if (file.verdict != Verdict::held) return file.declarations.empty() ? Hold::none : Hold::accepted;
  if (chosen != nullptr) return Hold::keeps_old;
  const bool was_running = hold_ == Hold::none && running_ == file_.code && has_replayed_;
  return was_running || hold_ == Hold::outdated ? Hold::outdated : Hold::stopped;
}

void MemberCode::choose(const Code& kept) {
  Assessment file_assessment{Verdict::refused, file_.status.text()};
  if (file_.code != nullptr) file_assessment = assess(*file_.code);
  // Old code whose modules have changed lasts only as long as its workers.
  const bool has_lost_old_code =
      file_assessment.verdict == Verdict::held && has_start_failed_ &&
      (!running_->is_identified || running_->digest == file_.code->digest);
  const auto is_usable = [&](const Code& code) {
    return code != nullptr && !(has_lost_old_code && code == running_) &&
           (code == file_.code ? file_assessment : assess(*code)).verdict == Verdict::fits;
  };
  Code chosen;
  for (const Code& code : {file_.code, running_, kept}) {
    const bool is_better = !chosen || (is_enforced() && is_active(code) && !is_active(chosen));
    if (is_better && is_usable(code)) chosen = code;
  }
  if (chosen && chosen != running_ && waits_for_indexes(*chosen) && is_usable(running_))
    chosen = running_;
  request_copy(chosen, is_usable(file_.code));
  if ((copy_.is_loading() && running_ == nullptr) || may_watch_wrong_file()) chosen = nullptr;
  hold_ = next_hold(file_assessment, chosen);
  if (hold_ == Hold::outdated)
    file_assessment.reason.insert(0, "other code has become active, and a rollback has a hazard: ");
  if (chosen != running_) has_start_failed_ = false;
  running_ = std::move(chosen);
  missing_index_ = find_missing_index();

  const bool ignores_record = level_ < rsm::kLevelDeployments || RCS_MUTANT("T14");
  for_commands_ = ignores_record || (is_recorded() && is_active(running_)) ? running_ : nullptr;
  may_await_index_ =
      leaves_calls_to_others() && (!is_stopped() || is_loading()) &&
      (running_ == nullptr || indexes_.delays(tables::bound_to(applied_->tree(), *running_)));
  const bool is_held_by_declarations =
      file_assessment.verdict == Verdict::held && !is_digest_enough(*file_.code);
  if (stage_ != FileStage::tried || is_loading()) file_assessment.verdict = Verdict::loading;
  report_ = {.revision = record_.revision,
             .verdict = file_assessment.verdict,
             .digest = file_.code ? file_.code->digest : file_.digest,
             .label = file_.code ? file_.code->label : file_name_,
             .reason = std::move(file_assessment.reason),
             .declarations = is_held_by_declarations ? file_assessment.declarations : "",
             .running = running_ ? running_->digest : "",
             .can_run_commands =
                 running_ && (!is_recorded() ||
                              tables::may_run_commands(applied_->tree(), record_,
                                                       node_.identity.node, running_->digest)),
             .other_files = other_files_,
             .check = check_};
  RCS_CHECK(for_commands_ == nullptr || report_.can_run_commands || ignores_record);
}

// An index of the running code is missing until a leader with the same code starts its build.
std::string MemberCode::find_missing_index() const {
  if (running_ == nullptr || running_->definition.indexes.empty() || !is_recorded()) return {};
  const tables::Definition bound = tables::bound_to(applied_->tree(), *running_);
  for (const tables::TableIndex& index : bound.indexes)
    if (indexes_.find(index) == nullptr) return index.name;
  return {};
}

void MemberCode::request_copy(const Code& chosen, bool is_file_usable) {
  const Code active = is_active(chosen) ? chosen : nullptr;
  // For unidentified code, only the name of its file is stored. In a restored cluster, the request
  // is made even for a usable file, because assess() must know whether a copy exists.
  const bool wants_copy =
      active ||
      (record_.protection == tables::Protection::enforced && (!is_file_usable || !is_recorded())) ||
      (record_.protection == tables::Protection::own_builds && !chosen);
  const bool has_no_file = chosen && chosen->is_embedded && (active || !wants_copy);
  const uint64_t token = copy_.request.token;
  if (stage_ == FileStage::first_load || record_.number == 0 || has_no_file) {
    copy_ = {.request = {.token = token}};
  } else if (copy_.request.number != record_.number || copy_.request.code != active ||
             copy_.request.wants_copy != wants_copy) {
    copy_ = {.stage = CopyRequest::Stage::asked,
             .request = {token + 1, record_.number, record_.active, active}};
    copy_.request.wants_copy = wants_copy;
    copy_.request.is_restored = !is_recorded();
    for (const tables::Deployment& each : tables::read_history(applied_->tree()))
      if (each.number == record_.number) copy_.request.label = each.label;
    add_table_job(&node_.out.tables, service_, copy_.request);
  }
}

// --- state --------------------------------------------------------------------------------------

const tables::Code* MemberCode::usable_file() const {
  return report_.verdict == Verdict::fits ? file_.code.get() : nullptr;
}

// Report `loading` until the deployment record lists this member's digest. Before that, a new file
// cannot be distinguished from an outdated one that the member has started with.
tables::FileState MemberCode::state() const {
  const tables::FileState state =
      tables::state_of_file(applied_->tree(), record_, node_.identity.node, report_);
  const auto file = record_.members.find(node_.identity.node);
  const bool is_listed = file != record_.members.end() && file->second.digest == report_.digest;
  return state == tables::FileState::pending && is_enforced() && !is_listed
             ? tables::FileState::loading
             : state;
}

bool MemberCode::is_loading() const {
  return stage_ == FileStage::first_load || copy_.is_loading() || may_watch_wrong_file();
}

// A member without the active code redirects calls. Embedded code is exempt: its callers are in the
// same program and expect that version, unless it is held.
bool MemberCode::leaves_calls_to_others() const {
  if (is_stopped()) return true;
  if (!is_enforced() || for_commands_ != nullptr) return false;
  return running_ != nullptr ? !running_->is_embedded : is_loading();
}

bool MemberCode::survives_restart() const {
  return !report_.can_run_commands || report_.reason.empty() ||
         (copy_.stage == CopyRequest::Stage::done && copy_.request.wants_copy &&
          record_.protection != tables::Protection::unidentified);
}

std::string MemberCode::accept_file_command(const std::string& name) const {
  return accept_command(name, report_.declarations.empty() ? report_.digest : report_.declarations);
}

// Requires: the file has loaded. Restoring a module leaves the file as it is, so nothing reloads.
std::string MemberCode::held_text(const std::string& name) const {
  const bool needs_touch = is_active(file_.code) && !file_.code->is_embedded;
  return "the deployment of " + code_name(report_.label, report_.digest) +
         " is held: " + report_.reason + ". To go back, " +
         (needs_touch ? "restore the old modules, and then touch " + file_name_
                      : "deploy the active code again") +
         ". To deploy it all the same, run: " + accept_file_command(name);
}

std::string MemberCode::remedy(const std::string& name) const {
  if (file_.status.code() == RAFTCS_ERR_RESOURCE_LIMIT)
    return ". The cause is this machine, not the code; the node keeps trying";
  // A process that exits early may have a bug, or lack an interpreter, a module or a thread.
  if (file_.code == nullptr)
    return ". Remove that cause, in the plugin or on this machine; the node keeps trying";
  if (index_refusal(*file_.code).empty()) return ". Deploy corrected code";
  return ". Repair that, and then run: raftcs deployment retry " + name;
}

std::string MemberCode::same_files_advice() const {
  const std::string files = tables::describe_different_files(record_);
  if (files.empty()) return {};
  return ". The files differ: " + files +
         ". If the members need different builds, set plugins.protect_deployments = false on all";
}

ServiceFault MemberCode::why_no_commands(const std::string& name) const {
  const std::string on_node = " on node " + to_string(node_.identity.node);
  const std::string active = "the active code [" + tables::short_digest(record_.active) + "]";
  tables::CodeReport before_reload = report_;
  before_reload.verdict = file_.code ? assess(*file_.code).verdict : Verdict::refused;
  const bool is_held = before_reload.verdict == Verdict::held;
  const bool is_file_superseded =
      tables::state_of_file(applied_->tree(), record_, node_.identity.node, before_reload) ==
      tables::FileState::superseded;
  if (!is_file_superseded && !report_.reason.empty()) {
    // Only a warning, so that the rollout of accepted code can continue with this member.
    if (hold_ == Hold::outdated)
      return code_fault(FaultCode::code_superseded,
                        "runs no commands or queries" + on_node + ", because " + report_.reason +
                            ". Deploy the same code on every member, or roll back with: " +
                            accept_file_command(name));
    if (is_held)
      return code_fault(FaultCode::plugin_unavailable,
                        "runs no commands or queries" + on_node + ", because " + held_text(name));
    std::string text = "has no code that it can run" + on_node + ": " + report_.reason;
    if (!copy_.failure.is_ok() && copy_.failure.code() != RAFTCS_ERR_NOT_FOUND)
      text += "; " + copy_.failure.text();
    return load_fault(FaultCode::plugin_unavailable, file_.status, text + remedy(name));
  }
  const bool is_digest_superseded = tables::is_superseded(applied_->tree(), report_.digest);
  std::string text = (running_ ? "runs no commands" : "runs no commands or queries") + on_node +
                     ": " + code_name(report_.label, report_.digest) +
                     (is_digest_superseded ? " is superseded by " : " is not ") + active;
  // This code was not held, so it answers queries and clients see its descriptions. Name the risks.
  if (running_)
    for (const std::string& hazard : tables::review_code(applied_->tree(), *running_).hazards())
      text += ". It has a hazard: " + hazard;
  if (!missing_index_.empty()) text += ". It " + missing_index_text(missing_index_);
  const FaultCode code =
      is_digest_superseded ? FaultCode::code_superseded : FaultCode::code_inactive;
  if (is_reloading()) return code_fault(code, text + ". Its new file is still loading");
  if (!is_digest_superseded) text += same_files_advice();
  text += ". Deploy the same code on every member";
  if (running_ || is_held)
    text += std::string(is_digest_superseded ? ", or roll the cluster back to" : ", or activate") +
            " this code with: " + accept_file_command(name);
  return code_fault(code, text);
}

std::optional<ServiceFault> MemberCode::warning(const std::string& name) const {
  const std::string keeps = "keeps running " + running_->label + ", because ";
  if (!report_.reason.empty() && file_.code && assess(*file_.code).verdict == Verdict::held)
    return code_fault(FaultCode::deployment_held, keeps + held_text(name));
  if (!report_.reason.empty())
    return load_fault(FaultCode::deployment_refused, file_.status,
                      keeps + "the new code was refused: " + report_.reason + remedy(name));
  if (const auto* failed =
          indexes_.find(tables::StoredIndex::Owner::active, tables::StoredIndex::State::failed))
    return code_fault(FaultCode::index_failed,
                      "fails the calls that need an index, because " + failed->failure_text() +
                          ". Repair that, and then run: raftcs deployment retry " + name);
  if (!duplicate_files_.empty())
    return code_fault(FaultCode::duplicate_plugin,
                      "is offered by both " + file_name_ + " and " + duplicate_files_.front() +
                          ", and ignores the second. Remove one from the plugins directory");
  if (copy_.stage == CopyRequest::Stage::failed)
    return code_fault(FaultCode::code_not_kept,
                      "cannot keep a copy of its active code: " + copy_.failure.text() +
                          ". Check the data directory; the node keeps trying");
  return std::nullopt;
}

ServiceFault MemberCode::why_revived(const std::string& name) const {
  return code_fault(
      FaultCode::code_revived,
      "has adopted the code [" + tables::short_digest(record_.active) +
          "], which was superseded before its data came to this cluster. Deploy the newer "
          "code, or confirm this one with: " +
          accept_command(name, record_.active));
}

// These states are normal during a deployment, so the caller reports them only if they last.
std::optional<ServiceFault> MemberCode::unfinished_rollout(const std::string& name) const {
  if (running_ == nullptr) return std::nullopt;
  const std::string advice =
      ". Deploy the same code on every member; see: raftcs deployment list " + name;
  if (usable_file() != nullptr && report_.digest != report_.running &&
      indexes_.next_to_build() == nullptr)
    return code_fault(FaultCode::deployment_pending,
                      "keeps running " + code_name(running_->label, running_->digest) +
                          " until a majority has changed to " +
                          code_name(report_.label, report_.digest) + same_files_advice() + advice);
  if (!missing_index_.empty())
    return code_fault(FaultCode::index_missing, missing_index_text(missing_index_) + advice);
  if (record_.protection != tables::Protection::unidentified || running_->is_embedded ||
      !node_.options.protects_deployments || same_files_advice().empty())
    return std::nullopt;
  return code_fault(FaultCode::files_differ, "is unprotected, so a failover can change its code" +
                                                 same_files_advice() + advice);
}

}  // namespace raftcs::server
