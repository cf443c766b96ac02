// apply_watch.cpp: see apply_watch.hpp.
#include "server/lanes/apply_watch.hpp"

#include <set>
#include <utility>

#include "server/lanes/crash_guard.hpp"
#include "server/lanes/crash_rule.hpp"
#include "storage/record.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kServicesTimed = 1024;

bool is_same(const storage::NotedCall& noted, const rsm::CallPlace& place) {
  return noted.entry == place.entry && noted.function == place.function &&
         noted.service == place.service;
}

bool can_be_skipped(const storage::NotedCall& call) {
  return call.entry && rsm::can_be_skipped(call.function);
}

}  // namespace

ApplyWatch::ApplyWatch(rsm::TypeSource& types, sys::FileSystem& fs, const std::string& directory,
                       uint64_t history_entries)
    : types_(types),
      fs_(fs),
      directory_(directory),
      note_(fs, storage::join_path(directory, storage::kCallNoteName)),
      history_(fs, directory, history_entries),
      trials_(fs, directory) {
  if (auto skips = storage::read_skips(fs, directory)) skips_ = std::move(*skips);
  if (auto fences = storage::read_skips(fs, directory, storage::kFencesName))
    fences_ = std::move(*fences);
  load_snapshot_note();
}

// Kills hit long calls more often, so the next start tries a refused snapshot again.
void ApplyWatch::load_snapshot_note() {
  const std::string path = storage::join_path(directory_, storage::kSnapshotNoteName);
  snapshot_note_ = std::make_shared<storage::CallNote>(fs_, path);
  snapshot_report_ = crash_report(*snapshot_note_);
  if (snapshot_note_->ends() < kLongCallCrashesMax) return;
  fatal_snapshot_ = snapshot_note_->ended_in();
  if (fs_.remove(path).is_ok()) snapshot_note_ = std::make_shared<storage::CallNote>(fs_, path);
}

std::string ApplyWatch::last_end() const {
  const std::string report = crash_report(note_);
  return report + (report.empty() || snapshot_report_.empty() ? "" : "; ") + snapshot_report_;
}

storage::NotedCall ApplyWatch::noted(const rsm::CallPlace& place) {
  const std::string type(place.type);
  rsm::TypeOrigin origin = types_.origin(type);
  return {std::string(place.function),
          place.entry,
          std::string(place.service),
          type,
          std::move(origin.file),
          std::move(origin.version),
          origin.mark};
}

Result<rsm::SnapshotCalls> ApplyWatch::snapshot_calls(const rsm::CallPlace& place) {
  storage::NotedCall of = noted(place);
  if (fatal_snapshot_ && fatal_snapshot_->service == of.service &&
      fatal_snapshot_->plugin_mark == of.plugin_mark)
    return long_call_refusal();
  return rsm::SnapshotCalls([this, watch = CheckpointWatch{snapshot_note_, std::move(of)}](
                                std::string_view function, const auto& call) mutable {
    const std::lock_guard lock(snapshot_mutex_);
    watch.call.function = function;
    return watch.run([&] { return Status(call(), ""); }).code();
  });
}

std::optional<RunningCall> ApplyWatch::running() const {
  const std::lock_guard lock(mutex_);
  if (!call_in_progress_) return std::nullopt;
  return RunningCall{call_text(now_), clock_ ? clock_() - began_ : 0};
}

std::map<std::string, DurationNs> ApplyWatch::spent() const {
  const std::lock_guard lock(mutex_);
  return spent_;
}

bool ApplyWatch::stands() const {
  const std::lock_guard lock(mutex_);
  return !refused_.service.empty();
}

void ApplyWatch::halt_until_restart(const Status& cause) {
  halt_ = {cause.code(), cause.text() + ". After the repair, restart this node"};
  halt_at_ = refused_.entry;
}

// Requires: the lock is held.
const storage::NotedCall* ApplyWatch::place() const {
  const storage::NotedCall& call = refused_.entry || !call_in_progress_ ? refused_ : now_;
  return can_be_skipped(call) ? &call : nullptr;
}

std::string ApplyWatch::way_past() const {
  const std::lock_guard lock(mutex_);
  const storage::NotedCall* call = place();
  return call == nullptr ? ""
                         : "raftcs service skip " + call->service + " " + to_string(call->entry);
}

Status ApplyWatch::skip(const std::string& service, Index entry, const SkipWish& wish) {
  const std::lock_guard lock(mutex_);
  const storage::NotedCall* call = place();
  if (call == &now_ && !wish.hangs) call = nullptr;
  if (call == nullptr)
    return {RAFTCS_ERR_BAD_STATE, "this node has not halted at a call that can be skipped"};
  if (call->entry != entry || call->service != service)
    return {RAFTCS_ERR_BAD_STATE, "this node has halted at entry " + to_string(call->entry) +
                                      ", in service '" + call->service + "'"};
  if (call == &now_ && (wish.hold || !wish.dry_run)) held_ = true;
  if (wish.dry_run) return Status::ok();
  RCS_ASSIGN(skips, storage::read_skips(fs_, directory_));
  skips.emplace(entry, service);
  return storage::write_skips(fs_, directory_, skips);
}

Index ApplyWatch::stored_fence(ServiceNum service) const {
  for (const auto& [entry, number] : fences_)
    if (number == to_string(service)) return entry;
  return {};
}

Status ApplyWatch::begins(const rsm::CallPlace& place) {
  if (!skips_.empty() && rsm::can_be_skipped(place.function) &&
      skips_.contains({place.entry, std::string(place.service)}))
    return {rsm::kCallSkipped, ""};
  if (!halt_.is_ok() && place.entry >= halt_at_) return halt_;
  {
    // Fast path: queries are frequent, and consecutive ones have the same CallPlace.
    const std::lock_guard lock(mutex_);
    if (is_same(now_, place)) {
      start();
      return Status::ok();
    }
  }
  storage::NotedCall call = noted(place);
  const storage::NotedCall& last = note_.ended_in();
  const bool is_digest = place.function == "digest";  // it is omitted, and the node continues
  const bool repeats = place.entry || place.function == "create" || is_digest;
  const std::lock_guard lock(mutex_);
  if (repeats && note_.ends() >= kProcessCrashesMax && call.same_place(last) &&
      call.plugin_mark == last.plugin_mark) {
    if (!is_digest) refused_ = last;
    return crash_refusal(call);
  }
  if (spent_now_ == nullptr || call.service != now_.service) {
    if (spent_.size() >= kServicesTimed) spent_.clear();
    spent_now_ = &spent_[call.service];
  }
  now_ = std::move(call);
  trials_.runs(now_.plugin_mark,
               now_.function == "apply" ? std::optional(now_.entry) : std::nullopt);
  any_on_trial_ = trials_.any();
  start();
  return Status::ok();
}

// Requires: the lock is held.
void ApplyWatch::start() {
  call_in_progress_ = true;
  if (clock_) began_ = clock_();
  note_.begins(now_);
}

raftcs_status_t ApplyWatch::ends(raftcs_status_t status, std::string* what) {
  const std::lock_guard lock(mutex_);
  call_in_progress_ = false;
  // These have no entry that a later call could pass, so their end is noted at once.
  if (!now_.entry && (now_.function == "snapshot_begin" || now_.function == "digest")) note_.idle();
  if (clock_) *spent_now_ += clock_() - began_;
  const bool counts = !std::exchange(held_, false);
  if (!counts || status != RAFTCS_OK) refused_ = can_be_skipped(now_) ? now_ : refused_;
  if (counts) return status;
  *what = "the call returned after 'raftcs service skip' had abandoned it";
  return RAFTCS_ERR_PLUGIN_FAILED;
}

Status ApplyWatch::applied(const raft::Entry& entry, const rsm::Machine& machine, uint64_t hash,
                           const std::optional<rsm::Digest>& digest) {
  if (refused_.entry && entry.index >= refused_.entry) {  // a snapshot has passed the call
    const std::lock_guard lock(mutex_);
    refused_ = {};
  }
  storage::Moment now{entry.index, entry.term, hash, std::nullopt};
  if (digest) now.digest = {digest->value, digest->kind};
  if (history_.compare(now) != storage::History::Past::changed) return Status::ok();
  return {RAFTCS_ERR_VERSION_MISMATCH,
          "entry " + to_string(entry.index) +
              " gives a different result than before this restart, in " +
              services_of(entry, machine) +
              ". Clients received the old result, so nothing is served from the new one. Install "
              "the plugin file that ran before and restart; new behaviour needs a higher version "
              "(raftcs service upgrade). To accept the new result, remove " +
              storage::join_path(directory_, storage::kHistoryName) + " and restart"};
}

std::string ApplyWatch::services_of(const raft::Entry& entry, const rsm::Machine& machine) {
  std::set<ServiceNum> used;
  rsm::OpsReader reader(entry.payload, 0);
  rsm::Op op;
  while (entry.type == raft::EntryType::ops && reader.next(&op))
    if (const auto* command = std::get_if<rsm::Command>(&op)) used.insert(command->service);
  std::string text;
  for (const rsm::ServiceInfo& service : machine.services()) {
    // Session events reach all services.
    if (!used.empty() && used.count(service.num) == 0) continue;
    const rsm::TypeOrigin origin = types_.origin(service.type);
    text += (text.empty() ? "service '" : " or '") + service.name + "' " +
            code_text(service.type, origin.file, origin.version);
  }
  return text.empty() ? "no service" : text;
}

void ApplyWatch::agreed_at(Index index) {
  const std::lock_guard lock(mutex_);
  trials_.agreed_at(index);
  any_on_trial_ = trials_.any();
}

void ApplyWatch::agreed(uint64_t mark) {
  const std::lock_guard lock(mutex_);
  trials_.agreed(mark);
  any_on_trial_ = trials_.any();
}

void ApplyWatch::has_state(uint64_t mark) {
  const std::lock_guard lock(mutex_);
  trials_.runs(mark, std::nullopt);
  any_on_trial_ = trials_.any();
}

void ApplyWatch::run_ends() {
  {
    const std::lock_guard lock(mutex_);
    trials_.save();
  }
  history_.save();
  note_.idle();
}

}  // namespace raftcs::server
