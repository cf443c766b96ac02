// aparts.cpp: see aparts.hpp. What becomes of their states is apart_states.cpp.
//
// Every member runs the service, and the leader's copy speaks for all: its answers are proposed,
// and the first that the log has for an entry counts. The others compare theirs with it
// (reply_audit.hpp). A diverged replica proposes no replies and answers no queries.
#include "server/services/aparts.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "plugin/own_types.hpp"
#include "server/core/library_record.hpp"

namespace raftcs::server {
namespace {

constexpr uint64_t kBacklogs = 4;                    // of a state machine that stands
constexpr size_t kTakenMax = 100'000;                // answers to compare with later
constexpr DurationNs kNoSignNs = 10 * kNsPerSecond;  // with work and without a sign
// Work that is older makes new commands wait. Well below rsm::kStandsAfterNs, from which on the log
// refuses them: the oldest one may have waited for another leader before.
constexpr DurationNs kBehindNs = 3 * kNsPerSecond;

template <class T>
std::pair<Index, uint32_t> place_of(const T& answers) {
  return {answers.entry, answers.part};
}

void set_in(std::set<ServiceNum>* services, ServiceNum service, bool is_in) {
  if (is_in)
    services->insert(service);
  else
    services->erase(service);
}

}  // namespace

std::string Aparts::name_of(ServiceNum service) const {
  for (const auto& [name, info] : node_.services)
    if (info.num == service) return name;
  return to_string(service);
}

std::string Aparts::type_of(ServiceNum service) const {
  const auto info = node_.services.find(name_of(service));
  return info == node_.services.end() ? std::string() : info->second.type;
}

PluginFile Aparts::file_of(const std::string& type) const {
  if (node_.environment.list_plugins)
    for (PluginFile& file : node_.environment.list_plugins())
      if (std::find(file.types.begin(), file.types.end(), type) != file.types.end())
        return std::move(file);
  return {};
}

// --- work ---------------------------------------------------------------------------------------

void Aparts::begin(const rsm::Beginning& from, Mono now) {
  Copy copy;
  copy.epoch = ++epoch_;
  copy.throttle = copy.for_followers = Throttle(node_.options.bounds.changed_bytes);
  node_.differing.erase(from.service);
  copy.begins_again = beginnings_asked_.contains(from.service);
  copy.answered = from.answered;
  copy.given = copy.applied = from.at;
  copy.named = {from.at, from.base};
  if (const auto before = copies_.find(from.service); before != copies_.end()) {
    copy.spent = before->second.spent;
    copy.durable = before->second.durable;
    copy.oldest = before->second.oldest;
    copy.refusals = before->second.refusals;
    copy.taken = std::move(before->second.taken);
    copy.failed_at = before->second.failed_at;
    if (copy.failed_at) copy.trouble = before->second.trouble;
  }
  if (!copy.failed_at) node_.digests.erase(from.service);  // a halted replica is still compared
  const std::string type = type_of(from.service);
  copy.is_own_type = plugin::is_own_type(type);
  copy.plugin_mark = node_.environment.calls == nullptr ? 0 : file_of(type).mark;
  if (copy.plugin_mark != 0) node_.environment.calls->has_state(copy.plugin_mark);
  node_.out.apart.push_back({from.service, ApplyBase{copy.epoch, from.base, from.at, leaders_[type],
                                                     type, log_at_start_}});
  Copy& there = copies_[from.service] = std::move(copy);
  give(from.service, there, from.work, now);
}

// Its process ends, and queries that wait are answered.
void Aparts::end(ServiceNum service) {
  node_.state_files.erase(service);
  node_.differing.erase(service);
  node_.digests.erase(service);
  node_.catching_up.erase(service);
  node_.throttled.erase(service);
  beginnings_asked_.erase(service);
  reads_.erase(service);
  lags_.forget(service);
  early.forget(service);
  node_.out.apart.push_back({service, ApplyBase{}});
  node_.out.apart_ended.push_back(service);
}

void Aparts::give(ServiceNum service, Copy& copy, std::vector<raft::Entry> work, Mono now) {
  if (work.empty()) return;
  if (copy.is_idle()) copy.worked_at = now;
  copy.given = work.back().index;
  uint64_t bytes = 0;
  for (const raft::Entry& entry : work) {
    copy.to_do.emplace_back(entry.index, now);
    bytes += entry.payload.size();
    if (uses_library(entry)) copy.last_command = entry.index;
  }
  copy.work_bytes += bytes;
  copy.kept_bytes += bytes;
  copy.throttle.given(bytes, copy.lag_bytes(), now);
  copy.for_followers.given_to_follower(bytes, lags_.most_kept_bytes(service, now), now);
  copy.entries += work.size();
  node_.out.apart.push_back({service, ApplyEntries{std::move(work)}});
}

void Aparts::applied(const ApplyDone& done, Mono now) {
  if (copies_.empty() && done.output.work.empty() && !done.restored) return;
  if (done.restored) {
    std::set<ServiceNum> there;
    for (const rsm::Beginning& each : done.restored->beginnings) there.insert(each.service);
    for (const auto& [service, copy] : copies_)
      if (!there.contains(service)) end(service);
    copies_.clear();
    in_last_snapshot_.clear();
    early.forget();
    node_.out.snapshot.push_back(FilesSweep{there});
    for (const rsm::Beginning& each : done.restored->beginnings) {
      begin(each, now);
      Copy& copy = copies_.at(each.service);
      copy.durable = in_last_snapshot_[each.service] = each.at;
      for (const raft::Entry& entry : each.work)
        if (copy.is_own_type && entry.index > each.answered) early.given(each.service, entry, {});
    }
  }
  std::map<ServiceNum, std::vector<raft::Entry>> work;
  for (const rsm::Work& each : done.output.work) work[each.service].push_back(each.entry);
  for (auto& [service, entries] : work) {
    if (!copies_.contains(service)) begin({service, {}, {}, {}, {}}, now);
    give(service, copies_.at(service), std::move(entries), now);
  }
  for (const rsm::Work& each : done.output.work)
    if (!each.askers.empty() && copies_.at(each.service).is_own_type)
      early.given(each.service, each.entry, each.askers);
  for (const rsm::AnswersTaken& taken : done.output.answers_taken) took(taken.service, taken);
  for (const ServiceNum service : done.output.refusals_in_vain) refused_in_vain(service);
  for (const rsm::ServiceDropped& dropped : done.output.services_dropped)
    if (copies_.erase(dropped.num) != 0) end(dropped.num);
  for (const rsm::Beginning& each : done.beginnings) {
    const auto asked = beginnings_asked_.find(each.service);
    if (asked == beginnings_asked_.end() || --asked->second > 0) continue;  // the last one counts
    beginnings_asked_.erase(asked);
    if (!copies_.at(each.service).takes_files) begin(each, now);
  }
  ask(done.apart_queries);
  look(now);
}

void Aparts::ask(const std::vector<QueryItem>& items) {
  std::map<ServiceNum, std::vector<QueryItem>> queries;
  for (const QueryItem& item : items) queries[item.service].push_back(item);
  for (auto& [service, those] : queries)
    node_.out.apart.push_back({service, ApplyQueries{std::move(those)}});
}

void Aparts::ask_at_once() {
  if (copies_.empty() || node_.applied < node_.raft.commit_index()) return;
  std::erase_if(node_.out.apply, [this](ApplyJob& job) {
    auto* queries = std::get_if<ApplyQueries>(&job);
    if (queries == nullptr) return false;
    const auto through_lane = [this](const QueryItem& item) {
      const auto copy = copies_.find(item.service);
      return copy == copies_.end() || copy->second.begins_again;
    };
    const auto first =
        std::stable_partition(queries->items.begin(), queries->items.end(), through_lane);
    ask({std::make_move_iterator(first), std::make_move_iterator(queries->items.end())});
    queries->items.erase(first, queries->items.end());
    return queries->items.empty();
  });
}

// --- answers ------------------------------------------------------------------------------------

void Aparts::worked(ServiceNum service, ApplyDone& done, Mono now) {
  if (done.files_lost != files::Lost::no && !node_.is_alone())  // they come, or another one leads
    for (QueryDone& query : done.queries)
      if (!query.result.status.is_ok())
        query.result.status = {RAFTCS_ERR_BUSY, query.result.status.text()};
  const auto it = copies_.find(service);
  if (it == copies_.end() || it->second.epoch != done.epoch) return;
  Copy& copy = it->second;
  if (done.applied > copy.applied || done.halted.is_ok()) copy.worked_at = now;
  const bool got_on = done.applied > copy.applied && done.halted.is_ok();
  copy.applied = std::max(copy.applied, done.applied);
  while (!copy.to_do.empty() && copy.to_do.front().first <= copy.applied) copy.to_do.pop_front();
  copy.spent += done.took_ns;
  if (got_on && copy.is_restored) copy.unsaved.add(done.took_ns);
  copy.is_restored = copy.is_restored || done.halted.is_ok();
  copy.next_timer = done.next_timer;
  copy.wants_presence = done.wants_presence;
  if (done.differed) copy.audit.recall(*done.differed, copy.named.at);
  for (rsm::Answers& answers : done.answers) made(copy, std::move(answers));
  judge(service, copy);
  if (!done.halted.is_ok() || copy.applied >= copy.failed_at) {
    copy.failed_at = done.failed_at;
    if (!node_.differing.contains(service)) copy.trouble = done.halted;
  }
  copy.is_silent = false;
  copy.lacks_files = done.files_lost != files::Lost::no;
  copy.changed_bytes = done.files.changed_bytes;
  copy.has_files = done.files.bytes > 0;
  if (copy.saving && got_on) copy.throttle.worked(done.took_ns, copy.changed_bytes, now);
  if (done.save) copy.pause_ns = done.took_ns;
  done.files.pause_ns = copy.pause_ns;
  node_.state_files[service] = done.files;
  if (done.save) {
    done.save->bytes = copy.named.base.size();
    node_.out.snapshot.push_back(std::move(*done.save));
  }
  if (!done.save_failed.is_ok()) not_saved(service, copy, done.save_failed);
  copy.digests.insert(copy.digests.end(), done.digests.begin(), done.digests.end());
  offer_digests(service, copy);
  save_if_due(service, copy);
  // The worker thread paces these attempts. A replica with lost files restarts after their repair.
  if (done.failed_at && !copy.begins_again && !copy.lacks_files &&
      !node_.differing.contains(service))
    begin_again(service);
  look(now);
}

void Aparts::made(Copy& copy, rsm::Answers&& answers) {
  if (copy.begins_again) return;  // it may have run a command that was skipped
  copy.audit.executed(answers);
  while (!copy.taken.empty() && place_of(copy.taken.front()) < place_of(answers))
    copy.taken.pop_front();
  if (!copy.taken.empty() && place_of(copy.taken.front()) == place_of(answers)) {
    compare(copy, answers, copy.taken.front());
    return copy.taken.pop_front();
  }
  if (answers.entry <= copy.answered) return copy.audit.not_compared(answers.entry);
  copy.has_unsaid = copy.has_unsaid || !speaks(copy);
  if (!copy.has_unsaid) early.propose(answers);
  copy.made.push_back(std::move(answers));
}

// Not while what it says may rest on commands that the log refuses.
bool Aparts::speaks(const Copy& copy) const {
  return node_.serving() && copy.audit.divergence() == nullptr && !copy.begins_again &&
         copy.refusals == 0;
}

// A leader may stop serving for a while, as when it waits for a plugin.
void Aparts::turn() {
  for (auto& [service, copy] : copies_)
    if (copy.has_unsaid && speaks(copy)) {
      for (const rsm::Answers& answers : copy.made) proposals_.add(answers);
      copy.has_unsaid = false;
    }
}

void Aparts::refused_in_vain(ServiceNum service) {
  const auto copy = copies_.find(service);
  if (copy != copies_.end() && copy->second.refusals > 0) --copy->second.refusals;
}

void Aparts::took(ServiceNum service, const rsm::AnswersTaken& taken) {
  const auto it = copies_.find(service);
  if (it == copies_.end()) return;
  Copy& copy = it->second;
  if (taken.last) copy.answered = taken.entry;
  early.taken(taken);
  if (taken.refused) {  // the replica may have run these commands, so it replays without them
    if (copy.refusals > 0) --copy.refusals;
    copy.failed_at = {};
    return begin_again(service);
  }
  if (copy.begins_again) copy.made.clear();
  while (!copy.made.empty() && place_of(copy.made.front()) < place_of(taken)) copy.made.pop_front();
  if (!copy.made.empty() && place_of(copy.made.front()) == place_of(taken)) {
    compare(copy, copy.made.front(), taken);
    judge(service, copy);
    copy.made.pop_front();
  } else if (copy.begins_again || copy.applied < taken.entry) {
    copy.taken.push_back(taken);
    if (copy.taken.size() > kTakenMax) copy.taken.pop_front();
  }
  offer_digests(service, copy);
  save_if_due(service, copy);
}

Status Aparts::check_backlog() const {
  const uint64_t least = node_.options.bounds.backlog_bytes_min;
  for (const auto& [service, copy] : copies_) {
    // A restart brings all of the log at once, before any other member has been asked.
    const bool gets_files = copy.lacks_files || copy.trouble.code() == RAFTCS_ERR_BUSY;
    const uint64_t each = gets_files ? std::max(least, node_.options.snapshot_log_bytes) : least;
    if (!copy.trouble.is_ok() && copy.work_bytes > kBacklogs * each)
      return {RAFTCS_ERR_RESOURCE_LIMIT, std::to_string(copy.work_bytes >> 20) +
                                             " MiB of work wait for service '" + name_of(service) +
                                             "', which cannot go on here: " + copy.trouble.text()};
  }
  return Status::ok();
}

void Aparts::began_serving() {
  for (auto& [service, copy] : copies_) {
    copy.refusals = 0;  // those of earlier terms are applied, or lost
    copy.has_unsaid = true;
  }
  turn();
}

// --- skipping commands --------------------------------------------------------------------------

Status Aparts::check_skip(ServiceNum service, Index entry) const {
  const std::string name = "service '" + name_of(service) + "'";
  if (!copies_.contains(service)) return {RAFTCS_ERR_NOT_FOUND, "there is no decoupled " + name};
  const Copy& copy = copies_.at(service);
  const bool is_proposed = entry <= copy.applied && speaks(copy);
  if (copy.is_idle() || entry <= copy.answered || entry > copy.given || is_proposed)
    return {RAFTCS_ERR_BAD_STATE, name + " does not stand at entry " + to_string(entry)};
  return Status::ok();
}

void Aparts::propose_skip(ServiceNum service, Index entry) {
  ++copies_.at(service).refusals;
  rsm::Answers refused;
  refused.service = service;
  refused.entry = entry;
  refused.refused = true;
  proposals_.add(refused);
}

wire::PeerSkip::Kind Aparts::fence_reads(ServiceNum service, Index entry) {
  Reads& reads = reads_[service];
  if (reads.seen >= entry) return wire::PeerSkip::Kind::read;
  if (log_at_start_ >= entry) return wire::PeerSkip::Kind::restarted;
  reads.fence = std::max(reads.fence, entry);
  return wire::PeerSkip::Kind::unread;
}

void Aparts::screen(std::vector<QueryDone>& queries) {
  for (QueryDone& query : queries) {
    const auto found = copies_.find(query.item.service);
    if (found == copies_.end() || !query.result.status.is_ok()) continue;
    const Copy& copy = found->second;
    Reads& reads = reads_[found->first];
    const bool is_discarded = copy.begins_again || query.item.epoch != copy.epoch;
    const bool is_settled = query.applied <= copy.applied && copy.is_settled(query.applied);
    if (is_discarded || (reads.fence > copy.answered && !is_settled))
      query.result.status = {RAFTCS_ERR_BUSY, "the service is recovering; retry the query"};
    else
      reads.seen = std::max(reads.seen, query.applied);
  }
}

// --- libraries of plugins ---------------------------------------------------------------------

void Aparts::leader_runs(const std::string& type, const plugin::Edition& leaders) {
  leaders_[type] = leaders;
  const std::string own = file_of(type).version;
  for (const auto& [name, service] : node_.services) {
    const auto copy = copies_.find(service.num);
    if (service.type != type || copy == copies_.end()) continue;
    const uint32_t version = service.apply_version;
    const plugin::Edition here{own, version};
    if (!copy->second.trouble.is_ok() ||
        plugin::are_unlike(library_of(here, version), library_of(leaders, version)))
      begin_again(service.num);
  }
}

void Aparts::hold_saves(bool on) {
  if (!std::exchange(holds_saves_, on) || on) return;
  for (auto& [service, copy] : copies_) save_if_due(service, copy);
}

std::string Aparts::plugin_of(const std::string& type) const {
  for (const auto& [service, copy] : copies_)
    if (!copy.trouble.is_ok() && type_of(service) == type) return {};
  const std::string version = file_of(type).version;
  return plugin::names_library(version) ? version : std::string();
}

// --- time, and what is wrong --------------------------------------------------------------------

Wishes Aparts::with(Wishes others) const {
  for (const auto& [service, copy] : copies_) {
    others.presence = others.presence || copy.wants_presence;
    // One that is behind has a timer to run, or will say when it is there.
    if (copy.is_idle()) others.next_timer = std::min(others.next_timer, copy.next_timer);
  }
  return others;
}

void Aparts::add_times(std::map<std::string, DurationNs>* times) const {
  for (const auto& [service, copy] : copies_) (*times)[name_of(service)] += copy.spent;
}

bool Aparts::is_behind(ServiceNum service) const {
  const auto copy = copies_.find(service);
  if (copy == copies_.end()) return false;
  return !copy->second.is_restored || copy->second.begins_again || !copy->second.is_idle();
}

void Aparts::tick(Mono now) {
  if (now >= dissent_at_) send_dissent(now);
  for (auto& [service, copy] : copies_)
    if (!copy.to_do.empty() && copy.trouble.is_ok() && now - copy.worked_at >= kNoSignNs) {
      copy.is_silent = true;
      copy.trouble = {RAFTCS_ERR_PLUGIN_FAILED,
                      "it has not come back for " + std::to_string(kNoSignNs / kNsPerSecond) +
                          " s from entry " + to_string(copy.to_do.front().first) + " or behind"};
    }
  look(now);
}

// Which copies are catching up, and when time alone may change what is said of them.
void Aparts::look(Mono now) {
  look_at_ = Mono::never();
  for (const auto& [service, copy] : copies_) {
    const bool works = !copy.to_do.empty() && copy.trouble.is_ok();
    const Mono behind_at = works ? copy.to_do.front().second + kBehindNs : Mono::never();
    set_in(&node_.catching_up, service, now >= behind_at || now < copy.paused_until);
    if (now < copy.paused_until) look_at_ = std::min(look_at_, copy.paused_until);
    const Mono waits_until = std::max(copy.throttle.until(), copy.for_followers.until());
    set_in(&node_.throttled, service, now < waits_until && copy.trouble.is_ok());
    for (const Mono at : {behind_at, waits_until, lags_.tell(service, copy.lag_bytes(), now)})
      if (now < at) look_at_ = std::min(look_at_, at);
    if (works) look_at_ = std::min(look_at_, copy.worked_at + kNoSignNs);
  }
  tell();
}

std::string Aparts::advice(ServiceNum service, const Copy& copy) const {
  if (copy.trouble.code() == RAFTCS_ERR_BUSY) return {};  // its files come: there is nothing to do
  if (node_.differing.contains(service)) return divergence_advice(copy);
  if (!copy.lacks_files) {
    if (copy.trouble.code() == RAFTCS_ERR_IO || copy.trouble.code() == RAFTCS_ERR_CORRUPT)
      return {};  // the disk is at fault, not the plugin
    std::string mend = ". Rename a file of its plugin that can over the old one; it is tried again";
    // Where the log has an answer, another member has run the command.
    const Index at =
        copy.failed_at || copy.to_do.empty() ? copy.failed_at : copy.to_do.front().first;
    if (at <= copy.answered || copy.trouble.code() != RAFTCS_ERR_PLUGIN_FAILED) return mend;
    const std::string skip = "raftcs service skip " + name_of(service) + " " + to_string(at);
    if (copy.is_silent) return ". If its command never ends, refuse that: " + skip;
    return mend + ". If no file can run its command, refuse that: " + skip;
  }
  return node_.is_alone() ? ". No other member has its state files: restore a backup"
                          : ". Other members are asked for its state files";
}

void Aparts::tell() {
  Status worst;
  for (const auto& [service, copy] : copies_) {
    if (copy.trouble.is_ok()) continue;
    worst = {copy.trouble.code(), "service '" + name_of(service) +
                                      "' cannot go on here, and all others do: " +
                                      copy.trouble.text() + advice(service, copy)};
    break;
  }
  if (worst.text() == node_.why(Trouble::service).text()) return;
  node_.set(Trouble::service, worst);
  node_.log_line(worst.is_ok() ? RAFTCS_LOG_INFO : RAFTCS_LOG_ERROR,
                 worst.is_ok() ? "all services go on" : worst.text());
  node_.update_health();
}

}  // namespace raftcs::server
