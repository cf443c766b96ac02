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

bool may_be_refused(std::string_view function) {
  return rsm::can_be_skipped(function) || function == "digest";
}

}  // namespace

Status CrashGuard::begins(const rsm::CallPlace& place) {
  if (next_ != nullptr) RCS_TRY(next_->begins(place));
  if (place.function == "create") identify_code(std::string(place.type));
  // A start repeats no query, so none is worth a write.
  if (!code_ || place.function == "query") {
    run_ends();
    return Status::ok();
  }
  if (place.entry) last_entry_ = place.entry;
  const storage::NotedCall call{std::string(place.function),
                                place.function == "digest" ? last_entry_ : place.entry,
                                std::string(place.service),
                                std::string(place.type),
                                code_->file,
                                code_->version,
                                code_->mark};
  if (is_fatal(call)) return crash_refusal(call);
  isolate_if_suspect(call);
  note_->begins(call);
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

// The note of a fatal call is kept under a name of its own. A start may replay the command long
// after the service has passed it, because the log has the skip only at a later index.
void CrashGuard::load() {
  const std::string running = where_.path(storage::kCallNoteName);
  note_.emplace(fs_, running);
  if (const std::string text = crash_report(*note_); !text.empty())
    types_.host()->log(types_.host(), RAFTCS_LOG_WARNING, text.data(), text.size());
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
  const storage::NotedCall last = note_->ended_in();
  if (note_->ends() < kProcessCrashesMax || !may_be_refused(last.function)) return;
  fatal_.push_back(last);
  const std::string name =
      std::string(kFatalCallPrefix) + to_string(last.entry) + "-" + last.function;
  // If this fails, the note still has the call until the service passes its entry.
  if (fs_.rename(running, where_.path(name)).is_ok()) note_.emplace(fs_, running);
}

// The next digest would crash as this one did, so its entry does not matter.
bool CrashGuard::is_fatal(const storage::NotedCall& call) const {
  return std::ranges::any_of(fatal_, [&](const storage::NotedCall& fatal) {
    return fatal.function == call.function && fatal.plugin_mark == call.plugin_mark &&
           (fatal.entry == call.entry || call.function == "digest");
  });
}

// A crash is counted for every service that is in a call. Those calls are repeated one at a time,
// so that a second crash is counted only for its cause. A crash ends all nodes of the process, so
// they share the mutex.
void CrashGuard::isolate_if_suspect(const storage::NotedCall& call) {
  static std::timed_mutex one_suspect;
  if (note_->ends() == 0 || !call.same_place(note_->ended_in()) || !may_be_refused(call.function)) {
    suspect_ = {};
  } else if (suspect_.mutex() == nullptr) {
    note_->idle();
    suspect_ = std::unique_lock(one_suspect, kSuspectPatience);
  }
}

}  // namespace raftcs::server
