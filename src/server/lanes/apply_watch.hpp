// apply_watch.hpp: monitors state machine calls and records them across restarts.
//
// This detects:
//  - a plugin that crashes, exits, fails or hangs in a call, with the function and log index. After
//    two consecutive crashes at the same place the node stops making the call. It halts at that
//    entry and reports it, but still votes and stores entries. If all members halt at one entry, an
//    operator can skip the call (storage/skips.hpp);
//  - a plugin that crashes in a snapshot or digest, which is refused as in crash_guard.hpp;
//  - a replaced plugin whose results on replay differ from those that clients received.
//
// It intercepts every call from the apply thread's machine to the state machine types.
//
// Threads: the apply thread; CallWatch from any.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "rsm/machine.hpp"
#include "server/core/call_watch.hpp"
#include "server/plugins/plugin_trials.hpp"
#include "storage/call_note.hpp"
#include "storage/history.hpp"
#include "storage/skips.hpp"

namespace raftcs::server {

class ApplyWatch final : public rsm::TypeSource, public CallWatch, private rsm::CallRecord {
 public:
  // Requires: the directory is locked by the caller.
  ApplyWatch(rsm::TypeSource& types, sys::FileSystem& fs, const std::string& directory,
             uint64_t history_entries);
  // Without a clock, every call has the duration zero.
  void set_clock(std::function<Mono()> clock) { clock_ = std::move(clock); }

  sys::FileSystem& fs() const { return fs_; }
  const std::string& directory() const { return directory_; }

  // Describes the call in which the previous process exited. The text is empty if there was no such
  // call, or if the node has since got past it.
  std::string last_end() const;

  std::optional<RunningCall> running() const override;
  std::map<std::string, DurationNs> spent() const override;
  std::string way_past() const override;
  Status skip(const std::string& service, Index entry, const SkipWish& wish) override;
  Index stored_fence(ServiceNum service) const override;
  bool any_on_trial() const override { return any_on_trial_; }
  void agreed_at(Index index) override;
  void agreed(uint64_t mark) override;
  void has_state(uint64_t mark) override;

  // Whether the node has halted at a call, because it failed or crashed the process too often.
  bool stands() const;
  // Refuses that call and all later ones, even if the plugin is replaced. Requires: no other thread
  // uses this object yet.
  void halt_until_restart(const Status& cause);

  Index last_skipped() const { return skips_.empty() ? Index() : skips_.rbegin()->first; }

  // Call after each entry. Fails if the result differs from that in the previous process.
  Status applied(const raft::Entry& entry, const rsm::Machine& machine, uint64_t hash,
                 const std::optional<rsm::Digest>& digest);
  // Call before the results of a run are handed to the core.
  void run_ends();

  const raftcs_sm_type_t* find(const std::string& type_id) override { return types_.find(type_id); }
  const raftcs_sm_type_t* find_for(const std::string& type_id,
                                   const rsm::TypeNeeds& needs) override {
    return types_.find_for(type_id, needs);
  }
  rsm::TypeOffer offer(const std::string& type_id) override { return types_.offer(type_id); }
  rsm::TypeOrigin origin(const std::string& type_id) override { return types_.origin(type_id); }
  rsm::CallRecord* calls() override { return this; }
  const raftcs_host_t* host() override { return types_.host(); }

 private:
  Status begins(const rsm::CallPlace& place) override;
  raftcs_status_t ends(raftcs_status_t status, std::string* what) override;
  Result<rsm::SnapshotCalls> snapshot_calls(const rsm::CallPlace& place) override;
  storage::NotedCall noted(const rsm::CallPlace& place);
  void load_snapshot_note();
  void start();
  const storage::NotedCall* place() const;
  std::string services_of(const raft::Entry& entry, const rsm::Machine& machine);

  rsm::TypeSource& types_;
  sys::FileSystem& fs_;
  const std::string directory_;
  std::function<Mono()> clock_;
  storage::CallNote note_;
  std::mutex snapshot_mutex_;  // guards the note, which the snapshot thread writes too
  std::shared_ptr<storage::CallNote> snapshot_note_;
  std::string snapshot_report_;  // of the previous process
  std::optional<storage::NotedCall> fatal_snapshot_;
  storage::History history_;
  storage::Skips skips_, fences_;  // as read at startup
  Status halt_;                    // if not OK, the result of all calls from `halt_at_` on
  Index halt_at_;
  mutable std::mutex mutex_;  // guards the fields below
  PluginTrials trials_;
  storage::NotedCall now_;
  Mono began_;
  bool call_in_progress_ = false;
  bool held_ = false;  // the result of the call in progress will be discarded
  std::map<std::string, DurationNs> spent_;
  DurationNs* spent_now_ = nullptr;  // the entry of spent_ for the service of now_
  storage::NotedCall refused_;       // the call at which the node has halted
  std::atomic<bool> any_on_trial_{false};
};

}  // namespace raftcs::server
