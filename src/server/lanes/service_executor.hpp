// service_executor.hpp: runs the state machine of one decoupled service, in this process or in the
// plugin's own.
//
// The executor never recovers. After any failure it discards the instance and reports why;
// ServiceReplica decides what happens next.
//
// Threads: the service's worker thread or the simulator, unless marked.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "server/core/bounds.hpp"
#include "server/core/digest_schedule.hpp"
#include "server/core/service_jobs.hpp"
#include "server/decoupled/service_home.hpp"
#include "server/lanes/crash_guard.hpp"
#include "server/transfers/files_receiver.hpp"

namespace raftcs::server {

class ServiceExecutor {
 public:
  // Service 0 only tries out new services. `types` and `fs` must outlive all direct reads.
  ServiceExecutor(ServiceNum service, rsm::TypeSource& types, const rsm::Limits& limits,
                  const LaneBounds& bounds, sys::FileSystem& fs, const std::string& directory,
                  const files::Bounds& files = {});
  ~ServiceExecutor() { discard(); }

  // Asked between two entries or queries: should the run end and report its results?
  void set_pace(std::function<bool()> enough) { enough_ = std::move(enough); }
  void set_clock(std::function<Mono()> clock) { digests_.set_clock(std::move(clock)); }
  // `has_jobs`: do jobs wait that run() was not given? `notify` gets ServiceDone::is_stopped.
  void supervise(std::function<bool()> has_jobs, std::function<void(ServiceDone&&)> notify);
  void guard_with(std::shared_ptr<CrashGuard> guard) { crash_guard_ = std::move(guard); }
  // Runs jobs from the front, and leaves the unfinished ones in *jobs.
  void run(std::vector<ServiceJob>* jobs, ServiceDone* out);
  // Answers a job without running the plugin, for a service whose thread has not started.
  void refuse(ServiceJob&& job, const Status& why, ServiceDone* out);
  // [any thread] If `job` replaces the instance, kills a plugin process that is in a call.
  void expect(const ServiceJob& job);
  void cancel() { wanted_epoch_ = UINT64_MAX; }  // [any thread]
  // [any thread] The last entry whose effects a concurrent query may have seen.
  Index begun() const { return Index(begun_); }
  const rsm::Machine& machine() const { return machine_; }

 private:
  struct OpenCheckpoint;

  // Each returns whether the job is finished.
  bool on(const RestoreInstance& job, ServiceDone* out);
  bool on(const DiscardInstance& job, ServiceDone* out);
  bool on(ApplyBacklog& job, ServiceDone* out);
  bool on(ApplyQueries& job, ServiceDone* out);
  bool on(const TakeCheckpoint& job, ServiceDone* out);
  bool on(const ApplyFiles& job, ServiceDone* out);
  bool on(ApplyTryServices& job, ServiceDone* out);
  bool on(const PruneCheckpoints& job, ServiceDone* out);
  bool on(const InspectFiles& job, ServiceDone* out);
  static bool on(const StoreAudit&, ServiceDone*) { return true; }

  Status restore(const Checkpoint& from, ServiceDone* out);
  Status apply(const rsm::BacklogEntry& next, ServiceDone* out);
  ptrdiff_t query_batch(std::span<QueryItem> items, ServiceDone* out);  // returns how many ran
  void query(QueryItem&& item, bool as_call, ServiceDone* out);
  Status check_room(const CheckpointRoom& room);
  bool is_broken();
  void fail(const Status& why, Index entry, ServiceDone* out);
  void report(ServiceDone* out);
  void discard();
  void share_instance();
  void sweep_instances(ServiceDone* out);
  bool is_cancelled() const { return epoch_ < wanted_epoch_; }
  bool has_instance() const { return epoch_ != 0 && !is_cancelled(); }
  bool is_full(const ServiceDone& out) const {
    return out.failure || out.result_bytes >= bounds_.result_bytes || (enough_ && enough_());
  }

  const ServiceNum service_;
  const LaneBounds bounds_;
  std::atomic<uint64_t> epoch_{0};  // of the instance; 0: there is none
  std::atomic<uint64_t> wanted_epoch_{0};
  std::atomic<uint64_t> begun_{0};
  std::shared_ptr<CrashGuard> crash_guard_;         // null in the simulator
  const std::shared_ptr<ServiceHome> shared_home_;  // a direct read may outlive the executor
  ServiceHome& home_ = *shared_home_;
  rsm::Machine machine_;
  std::shared_ptr<SharedInstance> shared_;  // null unless the instance can be read directly
  rsm::ApplyOutput output_;                 // of the entry in progress
  const std::shared_ptr<OpenCheckpoint> checkpoint_;
  std::optional<FilesReceiver> incoming_files_;
  DigestSchedule digests_;
  Index fatal_digest_at_;       // a digest is optional, so the replay omits those up to here
  bool may_be_corrupt_ = true;  // the engine's marker was there, or may have been written since
  std::function<bool()> enough_;
  bool has_later_jobs_ = false, has_later_queries_ = false;  // more are queued
  std::atomic<uint64_t> stopped_epoch_{0};
};

}  // namespace raftcs::server
