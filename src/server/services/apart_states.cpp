// apart_states.cpp: the part of Aparts that has states of the copies saved, gives them names, and
// knows which of them snapshots and other members need.
//
// What must hold: a base has nothing that the log has no answer for. Else a command that is refused
// later would have run in it. And no state gets a name while a beginning or files are on their way:
// these start from the state that was named before, and remove later ones.
#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "server/services/aparts.hpp"

namespace raftcs::server {

namespace {

constexpr size_t kDigestsKept = 2;  // members that are one mark apart still have one in common
static_assert(kDigestsKept * rsm::kServicesMax <= wire::kServiceDigestsMax);

}  // namespace

// --- its state ----------------------------------------------------------------------------------

// For the comparison of members (upkeep/comparison.cpp). A copy that has answered wrongly is out of
// service already, and its node goes on with the others.
void Aparts::offer_digests(ServiceNum service, Copy& copy) {
  if (copy.begins_again || node_.differing.contains(service)) copy.digests.clear();
  for (; !copy.digests.empty() && copy.is_settled(copy.digests.front().index);
       copy.digests.pop_front()) {
    std::vector<wire::ServiceDigest>& offered = node_.digests[service];
    if (offered.size() == kDigestsKept) offered.erase(offered.begin());
    offered.push_back(copy.digests.front());
  }
}

void Aparts::saved(ServiceSaved&& saved) {
  const auto it = copies_.find(saved.job.service);
  if (it == copies_.end() || it->second.epoch != saved.job.epoch) return;
  Copy& copy = it->second;
  if (!saved.status.is_ok()) return not_saved(it->first, copy, saved.status);
  copy.unsaved.saved_in(saved.took_ns);
  copy.base = std::move(saved);
  save_if_due(it->first, copy);
}

void Aparts::save_lags_at(NodeId follower, const wire::PeerContact& contact, Mono now) {
  const auto copy = copies_.find(lags_.told(follower, contact, now));
  if (copy == copies_.end() || lags_.most_kept_bytes(copy->first, now) != 0) return;
  copy->second.for_followers.saved();
  look(now);
}

// It is tried again after as much work as it takes to be due.
void Aparts::not_saved(ServiceNum service, Copy& copy, const Status& why) {
  node_.log_line(RAFTCS_LOG_WARNING, "the state of service '" + name_of(service) +
                                         "' was not saved, and will be later: " + why.text());
  ++failed_saves_;
  copy.work_bytes = copy.entries = 0;
  copy.saving = copy.is_asked = false;
  copy.throttle.saved();
}

void Aparts::save_if_due(ServiceNum service, Copy& copy) {
  if (copy.begins_again || node_.differing.contains(service)) return;
  if (copy.base && copy.is_settled(copy.base->job.at)) {
    copy.named = {copy.base->job.at, std::move(copy.base->bytes)};
    copy.is_asked = false;
    copy.unnamed_bytes += std::exchange(copy.saving_bytes, 0);
    node_.replay.add(std::exchange(copy.saving_work_ns, 0));
    node_.out.apply.push_back(ApplyAdvance{service, copy.named.at, copy.named.base});
    copy.base.reset();
    copy.kept_bytes -= std::exchange(copy.kept_saving_bytes, 0);
    copy.throttle.saved();
    copy.work_bytes = copy.entries = 0;
    copy.saving = false;
  }
  const uint64_t most =
      std::max<uint64_t>(node_.options.bounds.apart_work_bytes, copy.named.base.size());
  const bool is_due = copy.work_bytes > most ||
                      copy.changed_bytes > node_.options.bounds.changed_bytes ||
                      copy.entries >= node_.options.snapshot_entries ||
                      copy.unsaved.is_above(node_.options.snapshot_work_ns) ||
                      (copy.is_asked && copy.applied > copy.named.at);
  // A save may remove files that a snapshot needs, which is on the disk and not restored yet.
  const bool is_held = holds_saves_ || node_.is_restoring();
  if (copy.saving || is_held || !copy.trouble.is_ok() || !is_due) return;
  copy.saving = true;
  copy.saving_bytes += copy.changed_bytes;
  copy.saving_work_ns += copy.unsaved.take();
  copy.kept_saving_bytes = copy.kept_bytes;
  const auto kept = kept_.find(service);
  // Of its files, what the node's next snapshot will name may not take the place of what the last
  // one names.
  const Index named = RCS_MUTANT("PS-16-named") ? copy.named.at : copy.durable;
  const Index durable = kept == kept_.end() ? named : std::min(named, kept->second);
  node_.out.apart.push_back({service, ApplySave{durable}});
}

void Aparts::snapshot_written() {
  for (const auto& [service, at] : in_snapshot_)
    if (const auto copy = copies_.find(service); copy != copies_.end())
      copy->second.durable = std::max(copy->second.durable, at);
  in_last_snapshot_ = std::exchange(in_snapshot_, {});
  for (auto& [service, copy] : copies_)
    if (copy.durable >= copy.named.at) copy.unnamed_bytes = 0;
}

bool Aparts::wants_snapshot() const {
  // No other member can take a snapshot without its files.
  for (const auto& [service, at] : in_last_snapshot_) {
    const auto copy = copies_.find(service);
    if (at && (copy == copies_.end() || at < copy->second.oldest)) return true;
  }
  return std::any_of(copies_.begin(), copies_.end(), [this](const auto& each) {
    return each.second.unnamed_bytes > node_.options.bounds.changed_bytes &&
           each.second.named.at > each.second.durable;
  });
}

// --- checkpoints for backups and shutdowns ------------------------------------------------------

bool Aparts::has_library(ServiceNum service) const {
  return plugin::names_library(file_of(type_of(service)).version);
}

bool Aparts::checkpoint(Index index) {
  bool is_pending = false;
  for (auto& [service, copy] : copies_) {
    const Index needed = std::min(index, copy.last_command);
    if (copy.named.at >= needed || !copy.trouble.is_ok() || !has_library(service)) continue;
    // Only a leader can commit the replies, or confirm the library.
    if (!node_.view.leader && (holds_saves_ || !copy.is_settled(copy.applied))) continue;
    if (copy.applied >= needed) (void)named_state(service, needed);
    is_pending = true;
  }
  return is_pending;
}

bool Aparts::needs_replay(const std::map<ServiceNum, Index>& checkpoints) const {
  for (const auto& [service, at] : checkpoints) {
    const auto copy = copies_.find(service);
    if (copy != copies_.end() && copy->second.last_command > at && has_library(service))
      return true;
  }
  return false;
}

bool Aparts::may_need_replay() const {
  const bool has_unapplied = node_.applied < node_.raft.last_index();
  for (const auto& [service, copy] : copies_) {
    const Index last = std::max(copy.last_command, copy.named.at);
    if (last && (last > copy.durable || has_unapplied) && has_library(service)) return true;
  }
  return false;
}

void Aparts::pause_until(Mono until, Mono now) {
  for (auto& [service, copy] : copies_)
    if (has_library(service)) copy.paused_until = until;
  look(now);
}

// --- its files, which come from or go to another member -----------------------------------------

Result<Index> Aparts::given(ServiceNum service) const {
  const auto copy = copies_.find(service);
  if (copy == copies_.end())
    return Status(RAFTCS_ERR_BAD_STATE, "service '" + name_of(service) + "' has no state files");
  if (!copy->second.trouble.is_ok()) return copy->second.trouble;
  return copy->second.given;
}

Index Aparts::begins_at(ServiceNum service) const {
  const auto copy = copies_.find(service);
  return copy == copies_.end() ? Index() : copy->second.named.at;
}

std::map<ServiceNum, Index> Aparts::staying() const {
  std::map<ServiceNum, Index> states;
  for (const auto& [service, copy] : copies_)
    if (!copy.takes_files) states[service] = copy.named.at;
  return states;
}

void Aparts::begin_again(ServiceNum service) {
  const auto copy = copies_.find(service);
  if (copy == copies_.end() || copy->second.takes_files) return;
  copy->second.begins_again = true;
  ++beginnings_asked_[service];
  node_.out.apply.push_back(ApplyBeginnings{service});
}

void Aparts::files_come(ServiceNum service) {
  if (const auto copy = copies_.find(service); copy != copies_.end())
    copy->second.takes_files = copy->second.begins_again = true;
}

void Aparts::files_are_over(ServiceNum service) {
  if (const auto copy = copies_.find(service); copy != copies_.end())
    copy->second.takes_files = false;
  begin_again(service);
}

std::optional<Aparts::State> Aparts::named_state(ServiceNum service, Index at) {
  const auto it = copies_.find(service);
  if (it == copies_.end() || !it->second.trouble.is_ok()) return std::nullopt;
  Copy& copy = it->second;
  if (copy.named.at >= at && !copy.named.base.empty()) return copy.named;
  copy.is_asked = true;
  save_if_due(service, copy);
  return std::nullopt;
}

bool Aparts::may_be_merged(ServiceNum service, Index at) const {
  const auto copy = copies_.find(service);
  return copy != copies_.end() && copy->second.durable > at;
}

void Aparts::took_files(ServiceNum service, Index at, Bytes base) {
  node_.out.apply.push_back(ApplyAdvance{service, at, std::move(base)});
  if (const auto copy = copies_.find(service); copy != copies_.end()) copy->second.oldest = at;
  files_are_over(service);
}

bool Aparts::has_much_waiting(ServiceNum service) const {
  const auto copy = copies_.find(service);
  return copy != copies_.end() && copy->second.work_bytes > node_.options.bounds.waiting_work_bytes;
}

void Aparts::begin_later(ServiceNum service, const State& state) {
  const auto it = copies_.find(service);
  if (it == copies_.end() || state.at <= it->second.named.at) return;
  Copy& copy = it->second;
  copy.named = state;
  copy.work_bytes = 0;  // but for what the other member has not saved, which is bounded there
  while (!copy.to_do.empty() && copy.to_do.front().first <= state.at) copy.to_do.pop_front();
  node_.out.apply.push_back(ApplyAdvance{service, state.at, state.base});
}

}  // namespace raftcs::server
