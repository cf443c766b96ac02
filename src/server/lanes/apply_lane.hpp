// apply_lane.hpp: the lane that runs the state machines, without its thread (see log_lane.hpp).
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "server/core/bounds.hpp"
#include "server/core/jobs.hpp"
#include "server/lanes/apply_watch.hpp"
#include "server/lanes/files_taker.hpp"
#include "server/lanes/service_home.hpp"

namespace raftcs::server {

class ApplyLane {
 public:
  ApplyLane(storage::DataDir& dir, rsm::TypeSource& types, const rsm::Limits& limits,
            const LaneBounds& bounds = {})
      : ApplyLane(dir, types, nullptr, limits, bounds) {}
  ApplyLane(storage::DataDir& dir, ApplyWatch& watch, const rsm::Limits& limits,
            const LaneBounds& bounds = {})
      : ApplyLane(dir, watch, &watch, limits, bounds) {}
  // Of one service apart, whose state files are in `directory`.
  ApplyLane(storage::DataDir& dir, rsm::TypeSource& types, const rsm::Limits& limits,
            const LaneBounds& bounds, ServiceNum alone, sys::FileSystem& fs,
            const std::string& directory, const files::Bounds& files = {})
      : ApplyLane(dir, types, nullptr, limits, bounds, alone,
                  std::make_shared<ServiceHome>(types, fs, directory, alone, files)) {}
  ~ApplyLane();
  // Asked between two entries or queries. `enough`: results are to be told now, the rest is done in
  // the next run. `ended`: nobody waits for what is done, also not for a restore.
  void set_pace(std::function<bool()> enough, std::function<bool()> ended) {
    enough_ = std::move(enough);
    ended_ = std::move(ended);
  }
  // Runs jobs from the front until all are done, an entry cannot be applied (then out->halted says
  // why), or the results in *out are many or old. What is unfinished stays in *jobs. One entry is
  // never divided, and one query or list is not.
  void run(std::vector<ApplyJob>* jobs, ApplyDone* out);
  const rsm::Machine& machine() const { return machine_; }
  // Of one service apart: what a query beside it may have seen. [any]
  Index begun() const { return Index(begun_); }
  static bool only_entries(const std::vector<ApplyJob>& jobs);
  // Is there a job before which new plugin files are looked for?
  static bool wants_plugins(const std::vector<ApplyJob>& jobs);

 private:
  ApplyLane(storage::DataDir& dir, rsm::TypeSource& types, ApplyWatch* watch,
            const rsm::Limits& limits, const LaneBounds& bounds, ServiceNum alone = {},
            std::shared_ptr<ServiceHome> home = nullptr)
      : dir_(dir),
        watch_(watch),
        alone_(alone),
        home_(std::move(home)),
        machine_(home_ == nullptr ? types : *home_, limits, static_cast<bool>(alone)),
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
  Status restore(const ApplyRestore& job, ApplyDone* out);
  Status begin_snapshot(const ApplyBeginSnapshot& job, ApplyDone* out);
  Result<std::shared_ptr<rsm::Snapshot>> take_snapshot();

  // apart_lane.cpp
  void note_differences(std::vector<ApplyJob>* jobs);
  Status begin_at(const ApplyBase& begin, ApplyDone* out);
  void begin_anew(std::vector<ApplyJob>* jobs, ApplyDone* out);
  bool is_mark(const raft::Entry& work) const;
  Status work(ApplyEntries& job, ApplyDone* out);
  void save(const ApplySave& job, ApplyDone* out);
  bool take_files(std::vector<ApplyJob>* jobs, ApplyDone* out);
  static void refuse_queries(std::vector<ApplyJob>* jobs, ApplyDone* out);

  void note_hash();
  std::optional<wire::ReplicaHash> hash_at(Index index) const;

  storage::DataDir& dir_;
  ApplyWatch* const watch_;                  // null: nobody looks
  const ServiceNum alone_;                   // the lane is of this service apart; 0: of all others
  const std::shared_ptr<ServiceHome> home_;  // null: it is of no service
  std::optional<FilesTaker> files_;          // while they come
  uint64_t epoch_ = 0;
  bool stands_ = false;          // could not go on the last time
  rsm::ApplyOutput unfinished_;  // of work that could not be done to its end yet
  rsm::Machine machine_;
  std::atomic<uint64_t> begun_{0};  // the last entry that it was given
  Status other_past_;               // not OK: why nothing may be made of the state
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
  std::function<bool()> enough_, ended_;
};

}  // namespace raftcs::server
