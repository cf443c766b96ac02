// service_home.cpp: see service_home.hpp.
#include "server/decoupled/service_home.hpp"

#include <algorithm>
#include <utility>

#include "checkpoints/directory_root.hpp"
#include "server/core/library_record.hpp"

namespace raftcs::server {

void ServiceHome::begins(plugin::Edition leaders, Index stored, EnginePlan engines) {
  leaders_ = std::move(leaders);
  stored_ = stored;
  engines_ = std::move(engines);
  verdict_ = EngineVerdict::Kind::runs;
  // A record that was a wrong guess would reject the right plugin for ever.
  const plugin::Edition& expected = engines_.writer.version.empty() ? leaders_ : engines_.writer;
  if (is_guess_ && recorded_ && engines_.changes.empty() &&
      plugin::libraries_differ(library_of(*recorded_, recorded_->apply_version_max),
                               library_of(expected, recorded_->apply_version_max)))
    (void)home_.fs->remove(home_.where.path(kLibraryRecordName));
  runs_ = {};
  apply_version_ = 0;
}

void ServiceHome::restored(Index at) {
  if (!recorded_) (void)record(at);  // the next command or checkpoint reports a failure
}

Status ServiceHome::before(const raft::Entry& work) {
  if (apply_version_ != 0 && !plugin::names_library(runs_.version)) return Status::ok();
  bool has_command = false;
  rsm::OpsReader reader(work.payload);
  for (rsm::Op op; reader.next(&op);) {
    has_command = has_command || std::holds_alternative<rsm::Command>(op);
    if (const auto* create = std::get_if<rsm::CreateService>(&op)) {
      // Without a usable plugin, applying the entry fails and says why.
      if (find_for(create->type, {create->apply_version}) == nullptr) return Status::ok();
    } else if (const auto* raise = std::get_if<rsm::RaiseVersion>(&op)) {
      if (!accepts(raise->apply_version)) return {RAFTCS_ERR_PLUGIN_LOAD, other_library_};
    }
  }
  if (!has_command) return Status::ok();
  has_new_command_ = has_new_command_ || work.index > stored_;
  const Status recorded = record(work.index);
  return work.index <= stored_ ? Status::ok() : recorded;  // old data opens on a full disk too
}

Status ServiceHome::note_library() {
  RCS_TRY(record({}));
  is_guess_ = false;
  // New commands need a leader, and with a leader no checkpoint precedes the members' verdict.
  if (is_assumed_ && has_new_command_ && recorded_)
    is_assumed_ = !write_library_record(*home_.fs, home_.where, *recorded_).is_ok();
  return Status::ok();
}

Status ServiceHome::check_hard_links() {
  if (!runs_directory()) return Status::ok();
  if (!hard_links_) hard_links_ = files::DirectoryRoot::of(home_.where).check_hard_links(*home_.fs);
  return hard_links_->code() == RAFTCS_ERR_UNSUPPORTED ? *hard_links_ : Status::ok();
}

void ServiceHome::warn(const std::string& text) {
  host()->log(host(), RAFTCS_LOG_WARNING, text.data(), text.size());
}

// A corrupt record counts as missing, so it is written again and compared with the other members'.
Status ServiceHome::load_record() {
  RCS_ASSIGN(stored, load_library_record(*home_.fs, home_.where));
  recorded_ = stored.edition;
  is_assumed_ = stored.is_assumed;
  const std::string path = home_.where.path(kLibraryRecordName);
  if (stored.is_corrupt) {
    warn(path + " is corrupt and is discarded; check the disk");
    return home_.fs->remove(path);
  }
  if (stored.lacks_checksum)  // the old file still serves if the disk is full
    (void)write_library_record(*home_.fs, home_.where, *recorded_, is_assumed_);
  return Status::ok();
}

Status ServiceHome::record(Index at) {
  if (recorded_ && recorded_->apply_version_max >= apply_version_) return Status::ok();
  const std::string own = library_of(runs_, apply_version_);
  if (own.empty() || engines_.in_force() != nullptr) return Status::ok();
  if (!recorded_) is_assumed_ = at && at <= stored_;
  if (!recorded_ && is_assumed_ && !std::exchange(has_warned_, true)) {
    const std::string text =
        "the data of a service has no recorded " + own.substr(0, own.find(' ')) +
        " version; assuming " + own +
        ". If another version wrote it, rows and indexes may now be wrong: kill this server with "
        "SIGKILL, delete " +
        home_.where.path(kLibraryRecordName) + " and start it with the original " + file_;
    warn(text);
  }
  plugin::Edition edition{runs_.version, apply_version_};
  RCS_TRY(write_library_record(*home_.fs, home_.where, edition, is_assumed_));
  if (!recorded_) is_guess_ = leaders_.version.empty();
  recorded_ = std::move(edition);
  return Status::ok();
}

const raftcs_sm_type_t* ServiceHome::find_for(const std::string& type_id,
                                              const rsm::TypeNeeds& needs) {
  const raftcs_sm_type_t* type = types_.find_for(type_id, needs);
  if (may_run(type_id, type, needs.apply_version)) return type;
  // A file that took the place of this one may have the right library.
  type = types_.find_for(type_id, {needs.apply_version, needs.snapshot_version, type});
  return may_run(type_id, type, needs.apply_version) ? type : nullptr;
}

bool ServiceHome::may_run(const std::string& type_id, const raftcs_sm_type_t* type,
                          uint32_t apply_version) {
  other_library_.clear();
  verdict_ = EngineVerdict::Kind::runs;
  if (type == nullptr) return true;
  last_kind_ = files::kind_of_type(type->flags);
  kind_ = std::max(kind_, last_kind_);
  const rsm::TypeOrigin origin = types_.origin(type_id);
  runs_ = {origin.version, type->apply_version_max};
  file_ = origin.file;
  return accepts(apply_version);
}

bool ServiceHome::accepts(uint32_t apply_version) {
  apply_version_ = apply_version;
  const std::string own = library_of(runs_, apply_version);
  if (own.empty()) return true;
  const Status loaded = load_record();
  other_library_ = loaded.is_ok() ? std::string() : loaded.text();
  if (!loaded.is_ok()) return false;
  const EngineVerdict judged = judge_engine(engines_, apply_version, runs_, leaders_, recorded_);
  verdict_ = judged.kind;
  if (verdict_ == EngineVerdict::Kind::runs) return true;
  const std::string version = own.substr(0, own.find(" fingerprint"));
  const bool is_same_version = judged.reason.find(version) != std::string::npos;
  other_library_ = file_ + " has " + (is_same_version ? own : version) + ", and " + judged.reason;
  return false;
}

}  // namespace raftcs::server
