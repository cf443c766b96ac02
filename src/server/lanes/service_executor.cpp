// service_executor.cpp: see service_executor.hpp.
#include "server/lanes/service_executor.hpp"

#include <algorithm>
#include <cstring>
#include <mutex>

#include "base/check.hpp"
#include "checkpoints/directory_root.hpp"
#include "server/core/state_files.hpp"
#include "server/lanes/apply_lane.hpp"
#include "server/lanes/restart_trial.hpp"

namespace raftcs::server {
namespace {

// A service with few commands is compared this often. Equal on all members.
constexpr DurationNs kMarkNs = 60 * kNsPerSecond;
constexpr size_t kQueryBatchMax = 256, kQueryBatchBytesMax = 256 << 10;
constexpr uint8_t kQueryFailuresMax = 20;
constexpr ServiceNum kOnlyService{1};  // its number in the executor's machine

}  // namespace

// Shared with the thread that writes the checkpoint.
struct ServiceExecutor::OpenCheckpoint {
  std::mutex mutex;  // held while it is written
  uint64_t epoch = 0;
  std::shared_ptr<rsm::Snapshot> snapshot;
  size_t last_bytes = 0;

  Status write(CheckpointWritten* out, const std::function<bool()>& is_unwanted) {
    const std::lock_guard lock(mutex);
    if (epoch != out->epoch) return {RAFTCS_ERR_CANCELLED, "the instance was discarded"};
    std::vector<uint8_t> bytes;
    bytes.reserve(last_bytes + last_bytes / 8);  // growing would need twice the memory
    RCS_TRY(std::exchange(snapshot, nullptr)->write([&](const void* data, size_t size) {
      const auto* from = static_cast<const uint8_t*>(data);
      bytes.insert(bytes.end(), from, from + size);
      return !is_unwanted();
    }));
    last_bytes = bytes.size();
    out->checkpoint.base = Bytes::adopt(std::move(bytes));
    return Status::ok();
  }
};

ServiceExecutor::ServiceExecutor(ServiceNum service, rsm::TypeSource& types,
                                 const rsm::Limits& limits, const LaneBounds& bounds,
                                 sys::FileSystem& fs, const std::string& directory,
                                 const files::Bounds& files)
    : service_(service),
      bounds_(bounds),
      shared_home_(std::make_shared<ServiceHome>(types, fs, directory, service, files)),
      machine_(home_, limits, static_cast<bool>(service)),
      checkpoint_(std::make_shared<OpenCheckpoint>()) {
  home_.supervision().is_cancelled = [this] { return is_cancelled(); };
}

// A query is not to blame for the time that its process is stopped.
void ServiceExecutor::supervise(std::function<bool()> has_jobs,
                                std::function<void(ServiceDone&&)> notify) {
  home_.supervision().is_query_blocking = [this, has_queued = std::move(has_jobs)] {
    return stopped_epoch_ != epoch_ && (has_later_jobs_ || has_later_queries_ || has_queued());
  };
  home_.supervision().on_stopped = [this, tell = std::move(notify)](bool is_stopped) {
    stopped_epoch_ = is_stopped ? epoch_.load() : 0;
    ServiceDone done;
    done.epoch = epoch_;
    done.is_stopped = is_stopped;
    tell(std::move(done));
  };
}

void ServiceExecutor::expect(const ServiceJob& job) {
  uint64_t epoch = 0;
  if (const auto* next = std::get_if<RestoreInstance>(&job)) epoch = next->epoch;
  if (const auto* next = std::get_if<DiscardInstance>(&job)) epoch = next->epoch;
  for (uint64_t known = wanted_epoch_; known < epoch;)
    wanted_epoch_.compare_exchange_weak(known, epoch);
}

void ServiceExecutor::run(std::vector<ServiceJob>* jobs, ServiceDone* out) {
  std::erase_if(*jobs, [this](const ServiceJob& job) {
    expect(job);
    const auto* audit = std::get_if<StoreAudit>(&job);
    if (audit != nullptr) home_.difference().note(audit->record);
    return audit != nullptr;
  });
  home_.difference().write();
  const uint64_t openings = home_.home().openings;
  auto job = jobs->begin();
  for (bool is_alone = false; job != jobs->end() && !is_alone && !is_full(*out); ++job) {
    // A checkpoint has its own run, so that replies do not wait for it and its time is known.
    is_alone = std::holds_alternative<TakeCheckpoint>(*job);
    if (is_alone && job != jobs->begin()) break;
    has_later_jobs_ = job + 1 != jobs->end();
    if (!std::visit([&](auto& each) { return this->on(each, out); }, *job)) break;
  }
  jobs->erase(jobs->begin(), job);
  if (crash_guard_) crash_guard_->run_ends();
  // A new instance follows that of an earlier process, or the one with the name before a rename.
  if (home_.has_directory() && home_.home().openings != openings) sweep_instances(out);
  if (!has_instance()) return;
  out->wishes = {machine_.next_timer(), machine_.wants_presence()};
  out->shared = shared_;
  report(out);
  if (is_broken()) fail({RAFTCS_ERR_CORRUPT, "its state files are corrupt"}, {}, out);
}

void ServiceExecutor::refuse(ServiceJob&& job, const Status& why, ServiceDone* out) {
  RCS_CHECK(epoch_ == 0);
  if (const auto* instance = std::get_if<RestoreInstance>(&job)) {
    epoch_ = instance->epoch;
    fail(why, {}, out);
  } else if (const auto* files = std::get_if<ApplyFiles>(&job)) {
    FilesTaken& taken = out->files_taken.emplace_back();
    taken.round = files->round;
    taken.status = why;
  } else if (const auto* trial = std::get_if<ApplyTryServices>(&job)) {
    ServicesTried& done = out->services_tried.emplace_back();
    done.token = trial->token;
    done.in_own_process = trial->in_own_process;
    for (const rsm::CreateService& op : trial->wanted) done.tried.push_back({op, why});
  } else {  // without an instance, the other jobs call no plugin
    std::vector<ServiceJob> jobs;
    jobs.push_back(std::move(job));
    run(&jobs, out);
    RCS_CHECK(jobs.empty());
  }
}

void ServiceExecutor::report(ServiceDone* out) {
  out->epoch = epoch_;
  out->applied = machine_.applied();
  out->files = {home_.home().sizes, home_.home().activity, 0, home_.kind()};
  out->files.hard_links = home_.check_hard_links();
  if (!home_.has_directory() || !may_be_corrupt_) return;
  const files::DirectoryRoot root = files::DirectoryRoot::of(home_.home().where);
  may_be_corrupt_ = root.is_engine_corrupt(*home_.home().fs);
  if (may_be_corrupt_) out->files.engine_marker = root.engine_marker();
}

// --- the instance -------------------------------------------------------------------------------

// Waits for the checkpoint thread, so that no two instances ever have the state files open.
void ServiceExecutor::discard() {
  epoch_ = 0;
  if (shared_ != nullptr) std::exchange(shared_, nullptr)->close();
  ++home_.home().openings;  // the open checkpoint must not merge
  const std::lock_guard lock(checkpoint_->mutex);
  checkpoint_->epoch = 0;
  checkpoint_->snapshot.reset();
  machine_.clear();
}

// Call after each change of the machine. A rename replaces the instance within an epoch.
void ServiceExecutor::share_instance() {
  std::shared_ptr<rsm::Readable> instance = machine_.readable(kOnlyService);
  if (shared_ != nullptr && !shared_->is_of(instance.get()))
    std::exchange(shared_, nullptr)->close();
  if (instance == nullptr) return;
  if (shared_ == nullptr)
    shared_ = std::make_shared<SharedInstance>(shared_home_, std::move(instance));
  shared_->set_begun(begun());
  shared_->set_context(machine_.query_context(kOnlyService));
}

// An instance's directory is unlocked once destroy has returned, or its process has died.
void ServiceExecutor::sweep_instances(ServiceDone* out) {
  const files::Home& home = home_.home();
  if (files::DirectoryRoot::of(home.where).discard_dead_instances(*home.fs)) out->has_trash = true;
}

// Queries and checkpoints may fail without harm, unless they lose the process or the files.
bool ServiceExecutor::is_broken() {
  return home_.supervision().exit != rsm::ProcessExit::none || home_.home().lost != files::Lost::no;
}

void ServiceExecutor::fail(const Status& why, Index entry, ServiceDone* out) {
  const auto classify = [&, exit = home_.supervision().exit] {
    if (out->files_lost == files::Lost::absent) return FaultCode::files_missing;
    if (out->files_lost == files::Lost::damaged) return FaultCode::files_corrupt;
    if (exit == rsm::ProcessExit::crashed) return FaultCode::process_crashed;
    if (exit != rsm::ProcessExit::none) return FaultCode::process_killed;
    if (why.code() == RAFTCS_ERR_PLUGIN_FAILED) return FaultCode::call_failed;
    const bool is_of_disk = why.code() == RAFTCS_ERR_IO || why.code() == RAFTCS_ERR_CORRUPT ||
                            why.code() == RAFTCS_ERR_NO_SPACE;
    if (is_of_disk) return FaultCode::disk_error;
    return home_.verdict() == EngineVerdict::Kind::mismatch ? FaultCode::engine_mismatch
                                                            : FaultCode::plugin_unavailable;
  };
  may_be_corrupt_ = true;
  report(out);
  out->files_lost = home_.home().lost;
  if (home_.verdict() == EngineVerdict::Kind::needs_checkpoint)
    out->files_lost = files::Lost::absent;
  out->failure = {classify(), why, entry};
  discard();
  if (home_.has_directory()) sweep_instances(out);
}

bool ServiceExecutor::on(const DiscardInstance& job, ServiceDone* out) {
  discard();
  if (incoming_files_) incoming_files_->end();
  incoming_files_.reset();
  if (home_.has_directory()) sweep_instances(out);
  if (job.is_dropped) out->deletion = home_.home().where.remove_all(*home_.home().fs);
  out->is_dropped = job.is_dropped;
  return true;
}

bool ServiceExecutor::on(const RestoreInstance& job, ServiceDone* out) {
  on(DiscardInstance{}, out);
  if (job.epoch < wanted_epoch_) return true;
  RCS_CHECK(out->answers.empty());
  epoch_ = job.epoch;
  may_be_corrupt_ = true;
  files::Home& files = home_.home();
  files.at = references_files(job.from.base) ? files::Label{job.from.at.value, 0} : files::Label();
  files.next = files.durable = {};
  files.lost = files::Lost::no;
  home_.supervision().exit = rsm::ProcessExit::none;
  if (crash_guard_) {
    crash_guard_->forward_to(job.call);
    home_.note_calls_in(crash_guard_);
  } else {
    home_.note_calls_in(job.call);
  }
  home_.begins(job.leaders, job.stored, job.engines);
  if (const raftcs_sm_type_t* loaded = job.reloads_plugin ? home_.find(job.type) : nullptr)
    (void)home_.find_for(job.type, {loaded->apply_version_max, 0, loaded});
  if (directory_of(job.from.base)) {
    if (!home_.has_directory()) sweep_instances(out);
    out->is_suspect = files::DirectoryRoot::of(files.where).is_suspect(*files.fs);
  }
  if (const Status restored = restore(job.from, out); !restored.is_ok()) fail(restored, {}, out);
  return true;
}

Status ServiceExecutor::restore(const Checkpoint& from, ServiceDone* out) {
  RCS_ASSIGN(audit, home_.difference().recall());
  out->audit = std::move(audit);
  if (from.base.empty()) return Status::ok();
  begun_ = from.at.value;
  RCS_TRY(machine_.restore([&, at = size_t{0}](void* to, size_t size) mutable -> Result<size_t> {
    const size_t n = std::min(size, from.base.size() - at);
    if (n > 0) std::memcpy(to, from.base.data() + at, n);
    at += n;
    return n;
  }));
  home_.restored(from.at);
  share_instance();
  return Status::ok();
}

// --- its calls ----------------------------------------------------------------------------------

bool ServiceExecutor::on(ApplyBacklog& job, ServiceDone* out) {
  auto entry = job.entries.begin();
  for (; entry != job.entries.end() && has_instance() && !is_full(*out); ++entry)
    if (const Status applied = apply(*entry, out); !applied.is_ok())
      fail(applied, entry->index, out);
  job.entries.erase(job.entries.begin(), entry);
  return job.entries.empty() || !has_instance();
}

Status ServiceExecutor::apply(const rsm::BacklogEntry& next, ServiceDone* out) {
  if (next.index <= machine_.applied()) return Status::ok();
  RCS_ASSIGN(entry, next.load());
  RCS_TRY(home_.before(entry));
  begun_ = entry.index.value;
  if (shared_ != nullptr) shared_->set_begun(entry.index);
  // On all members, a mark is the service's first entry after a multiple of the index or time.
  const bool is_mark =
      entry.index.value / bounds_.mark_every != machine_.applied().value / bounds_.mark_every ||
      entry.time.ns / kMarkNs != machine_.time().ns / kMarkNs;
  output_.clear();
  RCS_TRY(machine_.apply(entry, &output_));
  if (home_.has_directory()) share_instance();
  for (const rsm::Reply& reply : output_.replies) out->result_bytes += reply.data.size();
  for (const rsm::Push& push : output_.pushes) out->result_bytes += push.payload.size();
  for (rsm::Answers& part : rsm::answers_of(output_, service_, entry.index))
    out->answers.push_back(std::move(part));
  if (output_.replies.empty() && rsm::engine_change_of(entry.index, entry.payload)) {
    rsm::Answers& confirmation = out->answers.emplace_back();
    confirmation.service = service_;
    confirmation.entry = entry.index;
  }
  output_.clear();
  if (!is_mark || entry.index <= fatal_digest_at_) return Status::ok();
  if (const auto digest = digests_.at_mark(machine_))
    out->digests.push_back({service_, entry.index, digest->kind, digest->value});
  if (home_.supervision().exit == rsm::ProcessExit::none) return Status::ok();
  fatal_digest_at_ = entry.index;
  return {RAFTCS_ERR_PLUGIN_FAILED, "the plugin process exited while it computed a digest"};
}

bool ServiceExecutor::on(ApplyQueries& job, ServiceDone* out) {
  for (const QueryItem& each : job.items) machine_.set_log_time(each.log_time);
  if (shared_ != nullptr) share_instance();
  auto item = job.items.begin();
  for (bool batches = true; item != job.items.end() && !is_full(*out);) {
    has_later_queries_ = item + 1 != job.items.end();
    const ptrdiff_t answered = batches ? query_batch({item, job.items.end()}, out) : 0;
    batches = answered > 0;
    item += answered;
    if (!batches) query(std::move(*item++), job.as_calls, out);
  }
  job.items.erase(job.items.begin(), item);
  return job.items.empty();
}

ptrdiff_t ServiceExecutor::query_batch(std::span<QueryItem> items, ServiceDone* out) {
  if (items.size() < 2 || !has_instance()) return 0;
  std::vector<std::pair<SessionNum, Bytes>> batch;
  size_t bytes = 0;
  for (const QueryItem& item : items.first(std::min(items.size(), kQueryBatchMax))) {
    if (item.failures > 0 || (bytes += item.payload.size()) > kQueryBatchBytesMax) break;
    batch.emplace_back(item.session, item.payload);
  }
  if (batch.empty()) return 0;
  std::vector<rsm::QueryResult> results = machine_.query_batch(kOnlyService, batch);
  if (is_broken()) {  // running them singly finds the one that is to blame
    for (QueryItem& item : items.first(batch.size())) ++item.failures;
    return 0;
  }
  for (size_t i = 0; i < results.size(); ++i) {
    items[i].epoch = epoch_;
    out->result_bytes += results[i].data.size();
    out->queries.push_back({std::move(items[i]), std::move(results[i]), machine_.applied()});
  }
  return std::ssize(results);
}

void ServiceExecutor::query(QueryItem&& item, bool as_call, ServiceDone* out) {
  if (!has_instance()) return out->unanswered.push_back(std::move(item));
  item.epoch = epoch_;
  const auto is_aborted = [this] {
    return home_.supervision().exit == rsm::ProcessExit::query_aborted;
  };
  const bool was_aborted = is_aborted();  // in a batch, so the slow query may be another one
  if (!as_call) {
    if (auto concurrent = machine_.query_beside(kOnlyService, item.session, item.payload))
      return out->reads_beside.push_back({std::move(item), std::move(concurrent)});
  }
  rsm::QueryResult result = machine_.query(kOnlyService, item.session, item.payload);
  if (!result.status.is_ok() && is_broken()) {
    fail(result.status, {}, out);
    // A query that may have caused the crash gets only one more instance.
    const bool is_blamed = out->failure->code == FaultCode::process_crashed;
    item.failures += is_blamed ? kQueryFailuresMax / 2 : 1;
    if (is_aborted() && !was_aborted) item.failures = kQueryFailuresMax;
    if (item.failures < kQueryFailuresMax) return out->unanswered.push_back(std::move(item));
  }
  out->result_bytes += result.data.size();
  out->queries.push_back({std::move(item), std::move(result), machine_.applied()});
}

bool ServiceExecutor::on(const InspectFiles&, ServiceDone*) {
  may_be_corrupt_ = true;
  return true;
}

// The text has no figure that changes, because health logs each new one.
Status ServiceExecutor::check_room(const CheckpointRoom& room) {
  const files::Home& home = home_.home();
  const Result<uint64_t> free = home.fs->free_bytes(home.where.directory);
  if (!free || *free >= room.reserve_bytes + room.copy_bytes_max) return Status::ok();
  const uint64_t bytes = std::clamp(files::DirectoryRoot::of(home.where).instance_bytes(*home.fs),
                                    room.copy_bytes_min, room.copy_bytes_max);
  if (*free >= room.reserve_bytes + bytes) return Status::ok();
  return {RAFTCS_ERR_NO_SPACE, "the disk has no room for a copy of about " +
                                   std::to_string((bytes >> 20) + 1) +
                                   " MiB above log.disk_reserve_bytes, so the copy is postponed"};
}

bool ServiceExecutor::on(const TakeCheckpoint& job, ServiceDone* out) {
  if (!has_instance()) return true;
  out->checkpoint_failed = job.refusal.is_ok() ? home_.note_library() : job.refusal;
  // The plugin of an older service may be replaced by one that migrates it.
  if (home_.runs_directory() && machine_.level() < rsm::kLevelDirectories)
    out->checkpoint_failed = {RAFTCS_ERR_UNSUPPORTED,
                              "a type with its own directory needs feature level " +
                                  std::to_string(rsm::kLevelDirectories) +
                                  ": upgrade all members, and run 'raftcs level raise'"};
  if (out->checkpoint_failed.is_ok() && job.room) out->checkpoint_failed = check_room(*job.room);
  if (!out->checkpoint_failed.is_ok()) return true;
  home_.home().next = {machine_.applied().value, 0};
  home_.home().durable = {job.merge_limit.value, 0};
  auto snapshot = take_concurrent_snapshot(machine_);
  if (!snapshot) {
    out->checkpoint_failed = snapshot.status();
    may_be_corrupt_ = true;
    if (is_broken()) fail(snapshot.status(), {}, out);
    return true;
  }
  const std::lock_guard lock(checkpoint_->mutex);
  RCS_CHECK(checkpoint_->snapshot == nullptr);
  checkpoint_->epoch = epoch_;
  checkpoint_->snapshot = std::move(*snapshot);
  const CheckpointWritten begun_as{service_, epoch_, {machine_.applied(), {}}};
  const auto write = [this, open = checkpoint_, begun_as,
                      watch = crash_guard_ ? crash_guard_->checkpoint_watch() : CheckpointWatch()] {
    CheckpointWritten written = begun_as;
    const auto is_unwanted = [this] { return is_cancelled(); };
    written.status = watch.run([&] { return open->write(&written, is_unwanted); });
    return written;
  };
  out->checkpoint = {service_, write};
  return true;
}

// --- jobs without an instance -------------------------------------------------------------------

// Every part gets a result, because only that requests the next part.
bool ServiceExecutor::on(const ApplyFiles& job, ServiceDone* out) {
  if (job.begins && !incoming_files_) {
    RCS_CHECK(epoch_ == 0);
    incoming_files_.emplace(home_.home());
  }
  FilesTaken cancelled;
  cancelled.round = job.round;
  cancelled.status = {RAFTCS_ERR_CANCELLED, "the replica has restarted"};
  out->files_taken.push_back(incoming_files_ ? incoming_files_->take(job) : cancelled);
  return true;
}

bool ServiceExecutor::on(ApplyTryServices& job, ServiceDone* out) {
  const auto check = [this](const rsm::CreateService& op) { return try_restart(home_, op); };
  out->services_tried.push_back(try_services_in(machine_, std::move(job), check));
  if (home_.has_directory()) sweep_instances(out);
  return true;
}

bool ServiceExecutor::on(const PruneCheckpoints& job, ServiceDone* out) {
  std::set<uint64_t> held;
  for (const Index at : job.held) held.insert(at.value);
  const files::Home& home = home_.home();
  if (files::DirectoryRoot::of(home.where).discard_checkpoints(*home.fs, job.keep_from.value, held))
    out->has_trash = true;
  sweep_instances(out);
  return true;
}

}  // namespace raftcs::server
