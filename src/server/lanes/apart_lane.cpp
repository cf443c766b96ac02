// apart_lane.cpp: the apply lane as that of one service apart (rsm/apart.hpp).
//
// After a failed call the instance is never used again: the core restarts the replica from its
// checkpoint. Other halts, such as a missing plugin, modify nothing and are retried in place.
// Queries that wait behind a halt are refused.
#include <algorithm>
#include <cstring>
#include <iterator>

#include "plugin/files_type.hpp"
#include "rsm/snapshot.hpp"
#include "server/core/state_files.hpp"
#include "server/lanes/apply_lane.hpp"

namespace raftcs::server {
namespace {

// A service with little work is compared so often. Equal on all members.
constexpr DurationNs kMarkNs = 60 * kNsPerSecond;

rsm::ReadFn reader_of(const Bytes& base) {
  return [&base, at = size_t{0}](void* to, size_t size) mutable -> Result<size_t> {
    const size_t n = std::min(size, base.size() - at);
    if (n > 0) std::memcpy(to, base.data() + at, n);
    at += n;
    return n;
  };
}

FilesTaken cancelled(const ApplyFiles& part) {
  FilesTaken done;
  done.round = part.round;
  done.status = {RAFTCS_ERR_CANCELLED, "the service has begun anew"};
  return done;
}

// A save may outlive its lane, as when the service is dropped, and its instance uses the home.
std::shared_ptr<rsm::Snapshot> with_home(std::shared_ptr<rsm::Snapshot> snapshot,
                                         std::shared_ptr<ServiceHome> home) {
  struct Both {
    std::shared_ptr<ServiceHome> home;
    std::shared_ptr<rsm::Snapshot> snapshot;  // ends first
  };
  const auto both = std::make_shared<Both>(Both{std::move(home), std::move(snapshot)});
  return {both, both->snapshot.get()};
}

}  // namespace

void ApplyLane::note_differences(std::vector<ApplyJob>* jobs) {
  std::erase_if(*jobs, [this](const ApplyJob& job) {
    const auto* differs = std::get_if<ApplyDiffers>(&job);
    if (differs != nullptr) home_->difference().note(differs->record);
    return differs != nullptr;
  });
  home_->difference().write();
}

// What waited before the last beginning is of an earlier one.
void ApplyLane::begin_anew(std::vector<ApplyJob>* jobs, ApplyDone* out) {
  const auto last = std::find_if(jobs->rbegin(), jobs->rend(), [](const ApplyJob& job) {
    return std::holds_alternative<ApplyBase>(job);
  });
  if (last == jobs->rend()) return;
  const ApplyBase begin = std::get<ApplyBase>(*last);
  const auto behind = last.base();
  std::vector<ApplyJob> before(std::make_move_iterator(jobs->begin()),
                               std::make_move_iterator(behind));
  jobs->erase(jobs->begin(), behind);
  refuse_queries(&before, out);
  epoch_ = begin.epoch;
  unfinished_.clear();
  machine_.clear();
  files::Home& home = home_->home();
  home.at = references_files(begin.base) ? files::Label{begin.at.value, 0} : files::Label();
  home.next = home.durable = {};
  home.lost = files::Lost::no;
  if (begin.epoch == 0) (void)home.where.remove_all(*home.fs);  // the service has ended
  home_->begins(begin.leaders, begin.stored);
  if (begin.epoch == 0) return;
  // After a halt, load the plugin file that has replaced the running one, if there is one.
  if (const raftcs_sm_type_t* halted = stands_ ? home_->find(begin.type) : nullptr)
    (void)home_->find_for(begin.type, {halted->apply_version_max, 0, halted});
  const Status begun = begin_at(begin, out);
  if (begun.is_ok()) return;
  out->halted = begun;
  jobs->insert(jobs->begin(), begin);  // tried again
}

Status ApplyLane::begin_at(const ApplyBase& begin, ApplyDone* out) {
  RCS_ASSIGN(differed, home_->difference().recall());
  out->differed = differed;
  if (begin.base.empty()) return Status::ok();
  begun_ = begin.at.value;
  RCS_TRY(machine_.restore(reader_of(begin.base)));
  home_->restored(begin.at);
  return Status::ok();
}

// A service has work at some entries only. Its marks are the first ones behind a multiple of the
// index or of the time, which all members find alike.
bool ApplyLane::is_mark(const raft::Entry& work) const {
  return work.index.value / bounds_.mark_every != machine_.applied().value / bounds_.mark_every ||
         work.time.ns / kMarkNs != machine_.time().ns / kMarkNs;
}

Status ApplyLane::work(ApplyEntries& job, ApplyDone* out) {
  size_t n = 0;
  Status status;
  for (; n < job.entries.size() && !is_full(*out); ++n) {
    const raft::Entry& entry = job.entries[n];
    if (entry.index <= machine_.applied()) continue;
    status = home_->before(entry);
    if (!status.is_ok()) break;
    begun_ = entry.index.value;
    const bool takes_digest = is_mark(entry);
    status = machine_.apply(entry, &unfinished_);
    if (status.code() == RAFTCS_ERR_PLUGIN_FAILED) out->failed_at = entry.index;
    if (!status.is_ok()) break;
    if (const auto digest = takes_digest ? machine_.digest() : std::nullopt)
      out->digests.push_back({alone_, entry.index, digest->kind, digest->value});
    for (const rsm::Reply& reply : unfinished_.replies) out->result_bytes += reply.data.size();
    for (const rsm::Push& push : unfinished_.pushes) out->result_bytes += push.payload.size();
    for (rsm::Answers& part : rsm::answers_of(unfinished_, alone_, entry.index))
      out->answers.push_back(std::move(part));
    unfinished_.clear();
  }
  job.entries.erase(job.entries.begin(), job.entries.begin() + static_cast<ptrdiff_t>(n));
  return status;
}

// While they come, nothing else is done: the service begins anew when all are here.
bool ApplyLane::take_files(std::vector<ApplyJob>* jobs, ApplyDone* out) {
  std::vector<ApplyJob> rest;
  for (ApplyJob& job : *jobs) {
    if (const auto* files = std::get_if<ApplyFiles>(&job)) {
      if (files->begins) {
        refuse_queries(&rest, out);
        rest.clear();
        machine_.clear();
        unfinished_.clear();
        if (!files_) files_.emplace(home_->home());
      }
      // Each part has an answer, for the next one is asked for only then.
      out->files_taken.push_back(files_ ? files_->take(*files) : cancelled(*files));
      continue;
    }
    if (std::holds_alternative<ApplyBase>(job) && files_) {
      files_->end();
      files_.reset();
    }
    rest.push_back(std::move(job));
  }
  *jobs = std::move(rest);
  if (!files_) return false;
  // Without figures: each change of these words is logged. The status tells how far they are.
  out->halted = {RAFTCS_ERR_BUSY, "its state files come from another member"};
  refuse_queries(jobs, out);
  jobs->clear();
  out->epoch = epoch_;
  return true;
}

void ApplyLane::save(const ApplySave& job, ApplyDone* out) {
  out->save_failed = home_->note_library();
  if (!out->save_failed.is_ok()) return;
  home_->home().next = {machine_.applied().value, 0};
  home_->home().durable = {job.durable.value, 0};
  auto snapshot = take_snapshot();
  out->save_failed = snapshot.status();  // no reason to stop applying
  if (snapshot) out->save = {alone_, epoch_, machine_.applied(), with_home(*snapshot, home_)};
}

// A save that is still on its way writes and merges nothing any more.
ApplyLane::~ApplyLane() {
  if (home_ != nullptr) ++home_->home().openings;
}

void ApplyLane::refuse_queries(std::vector<ApplyJob>* jobs, ApplyDone* out) {
  std::erase_if(*jobs, [&](ApplyJob& job) {
    auto* queries = std::get_if<ApplyQueries>(&job);
    if (queries == nullptr) return false;
    for (QueryItem& item : queries->items) {
      rsm::QueryResult result;
      result.status = out->halted;
      if (out->halted.is_ok())
        result.status = {RAFTCS_ERR_BUSY, "the service begins anew; ask again"};
      else if (out->halted.code() != RAFTCS_ERR_BUSY)  // else its files come
        result.status = {RAFTCS_ERR_PLUGIN_FAILED, out->halted.text()};
      out->queries.push_back({std::move(item), std::move(result), {}});
    }
    return true;
  });
}

}  // namespace raftcs::server
