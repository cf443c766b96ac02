// crash_guard.cpp: see crash_guard.hpp.
#include "server/lanes/crash_guard.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "server/lanes/crash_rule.hpp"

namespace raftcs::server {
namespace {

constexpr std::string_view kFatalCallPrefix = "crashed-";
constexpr std::chrono::seconds kSuspectPatience{10};  // another service's suspect may hang

constexpr char kCheckpointNoteName[] = "running-checkpoint";

bool is_refused_for_good(std::string_view function) {
  return rsm::can_be_skipped(function) || function == "digest";
}

// A crash is counted for every service that is in a call. Those calls are repeated one at a time,
// so that a second crash is counted only for its cause. A crash ends all nodes of the process, so
// they share the mutex.
std::unique_lock<std::timed_mutex> await_other_suspects() {
  static std::timed_mutex one_suspect;
  return {one_suspect, kSuspectPatience};
}

}  // namespace

Status CheckpointWatch::run(const std::function<Status()>& write) const {
  if (note == nullptr) return write();
  std::unique_lock<std::timed_mutex> suspect;
  if (note->ends() != 0) suspect = await_other_suspects();
  note->begins(call);
  Status status = write();
  note->idle();
  return status;
}

Status CrashGuard::begins(const rsm::CallPlace& place) {
  if (next_ != nullptr) RCS_TRY(next_->begins(place));
  if (place.function == "create") identify_code(std::string(place.type));
  // A start repeats no query, so none is worth a write.
  if (!code_ || place.function == "query") {
    run_ends();
    return Status::ok();
  }
  if (place.entry) last_entry_ = place.entry;
  if (!is_refused_for_good(last_.function)) note_->idle();  // which clears its count of crashes
  const bool has_entry = is_refused_for_good(place.function);
  last_ = {place.function.starts_with("snapshot_") ? "a checkpoint" : std::string(place.function),
           has_entry ? last_entry_ : Index(),
           std::string(place.service),
           std::string(place.type),
           code_->file,
           code_->version,
           code_->mark};
  if (is_fatal(last_)) return has_entry ? crash_refusal(last_) : long_call_refusal();
  isolate_if_suspect(last_);
  note_->begins(last_);
  return Status::ok();
}

raftcs_status_t CrashGuard::ends(raftcs_status_t status, std::string* what) {
  return next_ != nullptr ? next_->ends(status, what) : status;
}

void CrashGuard::run_ends() {
  if (note_) note_->idle();
  suspect_ = {};
}

void CrashGuard::identify_code(const std::string& type) {
  code_ = is_in_process_(type) ? std::optional(types_.origin(type)) : std::nullopt;
  if (code_ && !note_) load();
}

void CrashGuard::load() {
  if (const auto names = where_.list(fs_)) {
    for (const std::string& name : *names) {
      if (!name.starts_with(kFatalCallPrefix)) continue;
      storage::NotedCall call = storage::CallNote(fs_, where_.path(name)).ended_in();
      if (call.plugin_mark == code_->mark)
        fatal_.push_back(std::move(call));
      else
        (void)fs_.remove(where_.path(name));
    }
  }
  // A command that crashes also interrupts a concurrent checkpoint.
  if (take_fatal_call(storage::kCallNoteName, &note_))
    (void)fs_.remove(where_.path(kCheckpointNoteName));
  take_fatal_call(kCheckpointNoteName, &checkpoint_note_);
}

// Opens a note. That of a fatal command is kept under a name of its own. A start may replay the
// command long after the service has passed it, because the log has the skip only at a later index.
bool CrashGuard::take_fatal_call(const std::string& name,
                                 std::shared_ptr<storage::CallNote>* note) {
  const std::string path = where_.path(name);
  *note = std::make_shared<storage::CallNote>(fs_, path);
  if (const std::string text = crash_report(**note); !text.empty())
    types_.host()->log(types_.host(), RAFTCS_LOG_WARNING, text.data(), text.size());
  const bool is_for_good = is_refused_for_good((*note)->ended_in().function);
  if ((*note)->ends() < (is_for_good ? kProcessCrashesMax : kLongCallCrashesMax)) return false;
  const storage::NotedCall& last = fatal_.emplace_back((*note)->ended_in());
  const std::string kept =
      std::string(kFatalCallPrefix) + to_string(last.entry) + "-" + last.function;
  // If this fails, the note still has the call until the service passes it.
  if ((is_for_good ? fs_.rename(path, where_.path(kept)) : fs_.remove(path)).is_ok())
    *note = std::make_shared<storage::CallNote>(fs_, path);
  return true;
}

// The next digest would crash as this one did, so its entry does not matter.
bool CrashGuard::is_fatal(const storage::NotedCall& call) const {
  return std::ranges::any_of(fatal_, [&](const storage::NotedCall& fatal) {
    return fatal.function == call.function && fatal.plugin_mark == call.plugin_mark &&
           (fatal.entry == call.entry || call.function == "digest");
  });
}

void CrashGuard::isolate_if_suspect(const storage::NotedCall& call) {
  if (note_->ends() == 0 || !call.same_place(note_->ended_in())) {
    suspect_ = {};
  } else if (suspect_.mutex() == nullptr) {
    note_->idle();
    suspect_ = await_other_suspects();
  }
}

}  // namespace raftcs::server
