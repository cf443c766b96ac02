// apply_lane.hpp: the lane that runs the state machines, without its thread (see log_lane.hpp).
#pragma once

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "server/core/bounds.hpp"
#include "server/core/digest_schedule.hpp"
#include "server/core/jobs.hpp"
#include "server/lanes/apply_watch.hpp"
#include "server/lanes/backlog_files.hpp"
#include "server/memory/old_stores.hpp"
#include "server/memory/snapshot_install.hpp"

namespace raftcs::server {

// A snapshot that can be written concurrently with further calls.
Result<std::shared_ptr<rsm::Snapshot>> take_concurrent_snapshot(rsm::Machine& machine);
// `check` may refuse a service whose instance was created.
ServicesTried try_services_in(const rsm::Machine& machine, ApplyTryServices&& job,
                              const std::function<Status(const rsm::CreateService&)>& check = {});

class ApplyLane {
 public:
  ApplyLane(storage::DataDir& dir, rsm::TypeSource& types, const rsm::Limits& limits,
            const LaneBounds& bounds = {})
      : ApplyLane(dir, types, nullptr, limits, bounds) {}
  ApplyLane(storage::DataDir& dir, ApplyWatch& watch, const rsm::Limits& limits,
            const LaneBounds& bounds = {})
      : ApplyLane(dir, watch, &watch, limits, bounds) {
    machine_.set_backlog_store(&backlog_files_.emplace(watch.fs(), watch.directory()));
  }
  // Asked between two entries or queries. `enough`: results are to be told now, the rest is done in
  // the next run. `ended`: nobody waits for what is done, also not for a restore.
  void set_pace(std::function<bool()> enough, std::function<bool()> ended) {
    enough_ = std::move(enough);
    ended_ = std::move(ended);
  }
  // Without one, digests and snapshots take no time.
  void set_clock(const std::function<Mono()>& clock) { digests_.set_clock(clock_ = clock); }
  // Without one, a restore keeps the old tables until it has succeeded.
  void set_memory_meter(std::function<FreeMemory()> meter) { measure_memory_ = std::move(meter); }
  // Runs jobs from the front until all are done, an entry cannot be applied (then out->halted says
  // why), a restore waits for memory, or the results in *out are many or old. What is unfinished
  // stays in *jobs. One entry is never divided, and one query or list is not.
  void run(std::vector<ApplyJob>* jobs, ApplyDone* out);
  // Runs the first job if it has only small table transactions, which neither run a user's code
  // nor use the disk. `unpin` must release the node's pins of a service, so that its pages change
  // in place unless a reader has pinned them. Requires: the node has all earlier results.
  std::optional<ApplyDone> run_in_loop(std::vector<ApplyJob>* jobs, bool is_awaited,
                                       const std::function<void(ServiceNum)>& unpin);
  rsm::TablesTrimmed trim_tables();  // one short step, which also frees old stores
  const rsm::Machine& machine() const { return machine_; }
  static bool only_entries(const std::vector<ApplyJob>& jobs);
  // Must the plugins directory be scanned before this job? Such a job depends on no other.
  static bool wants_plugins(const ApplyJob& job);

 private:
  ApplyLane(storage::DataDir& dir, rsm::TypeSource& types, ApplyWatch* watch,
            const rsm::Limits& limits, const LaneBounds& bounds)
      : dir_(dir),
        watch_(watch),
        machine_(types, limits),
        bounds_(bounds),
        past_(bounds.past_hashes),
        marks_(bounds.marks),
        whole_hash_(machine_.state_hash()) {}

  void try_services(std::vector<ApplyJob>* jobs, ApplyDone* out);
  void find_offers(std::vector<ApplyJob>* jobs, ApplyDone* out);
  static void drop_replaced(std::vector<ApplyJob>* jobs, ApplyDone* out);
  Status run_one(ApplyJob& job, ApplyDone* out);
  bool is_full(const ApplyDone& out) const {
    return out.result_bytes >= bounds_.result_bytes || (enough_ && enough_());
  }
  void run_queries(ApplyQueries& job, ApplyDone* out);
  void fetch_pushes(const ApplyFetchPushes& job, ApplyDone* out);
  void list(const ApplyList& job, ApplyDone* out);
  void measure(const ApplyMeasure& job, ApplyDone* out);
  Status apply_entries(ApplyEntries& job, ApplyDone* out);
  Status apply_entry(const raft::Entry& entry, ApplyDone* out);
  std::vector<ServiceNum> quick_writers(const ApplyEntries& job, bool is_awaited) const;
  void describe_state(ApplyDone* out) const;
  Status restore(const ApplyRestore& job, ApplyDone* out);
  SnapshotInstall::Step plan_install(const raft::SnapshotMeta& snapshot);
  Status drop_tables(ApplyDone* out);
  void pin_tables(ApplyDone* out);
  Status begin_snapshot(const ApplyBeginSnapshot& job, ApplyDone* out);

  void note_hash();
  std::optional<wire::ReplicaHash> hash_at(Index index) const;

  storage::DataDir& dir_;
  ApplyWatch* const watch_;  // null: nobody looks
  std::optional<BacklogFiles> backlog_files_;
  rsm::Machine machine_;
  Status other_past_;  // not OK: why nothing may be made of the state
  const LaneBounds bounds_;
  struct Past {
    Index index;
    uint64_t hash = 0;
  };
  struct Mark : Past {
    std::optional<rsm::Digest> digest;
  };
  const Mark& mark_at(Index index) const {
    return marks_[index.value / bounds_.mark_every % marks_.size()];
  }
  std::vector<Past> past_;   // of the last entries, each at its index modulo the size
  std::vector<Mark> marks_;  // likewise
  uint64_t whole_hash_;      // of the last entry: the machine's own may be of half of the next one
  LogTime next_timer_ = LogTime::never();  // of the inline services, after the last run()
  size_t in_loop_replies_ = 0;             // of the last run_in_loop(); only for reserving
  DigestSchedule digests_;
  OldStores old_stores_;
  SnapshotInstall install_;
  std::function<FreeMemory()> measure_memory_;
  std::function<Mono()> clock_;
  std::function<bool()> enough_, ended_;
};

}  // namespace raftcs::server
