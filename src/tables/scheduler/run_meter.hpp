// run_meter.hpp: counts who uses the workers of one table service, by method and by caller.
//
// It also records the busiest method and caller in each 100 ms slice of the last seconds. So a slow
// call can name the method and caller that occupied the worker.
//
// Every call passes through row_of() and ran(), so those allocate only for a new method. Rows,
// callers and slices are bounded. No I/O, clock or thread.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tables/scheduler/run_counts.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables {

using CallerId = uint64_t;  // the owner of the meter chooses these
constexpr CallerId kNoCaller = 0;

// A call that takes this long, with its wait, is slow.
constexpr DurationNs kSlowCallNs = 500 * kNsPerMs;

// Row names for the timer handler and the session hooks, which a definition does not name.
constexpr std::string_view kTimerRowName = "on_timer", kStartHookRowName = "on_session_start",
                           kEndHookRowName = "on_session_end";

// For a batch whose worker has reported no plausible times. A worker starts no call after
// kBatchSliceNs, so any longer time belongs to the batch's last call. All calls share the rest.
void estimate_run_times(std::span<CallResult> results, DurationNs elapsed_ns);

class RunMeter {
 public:
  enum class RowId : uint16_t {};
  static constexpr size_t kNamedRowsMax = 256, kCallersMax = 128;
  static constexpr DurationNs kSampleIntervalNs = 10 * kNsPerSecond;
  static constexpr size_t kSamples = 4;

  // A total, and its part of the last 30 to 40 seconds.
  template <class Counts>
  struct Windowed {
    Counts total{};
    std::array<Counts, kSamples> samples{};  // earlier totals, the oldest first

    Counts recent() const { return total - samples.front(); }
    void take_sample() {
      std::shift_left(samples.begin(), samples.end(), 1);
      samples.back() = total;
    }
  };
  // The counts of one method.
  struct Row {
    RunKind kind = RunKind::command;
    std::string name{};  // empty: the calls of unknown methods, and those beyond the limit of rows
    Windowed<RunCounts> counts{};
    uint64_t slow_runs = 0;
    DurationNs closed_ns = 0;  // the part of `run_ns` that is not in the open slice
  };
  struct CallerCounts {
    uint64_t calls = 0;
    DurationNs run_ns = 0;
    CallerCounts operator-(const CallerCounts& earlier) const {
      return {.calls = calls - earlier.calls, .run_ns = run_ns - earlier.run_ns};
    }
  };
  struct Caller {
    CallerId id = kNoCaller;
    DurationNs rank_ns = 0;                // decaying run time; the lowest of a set is evicted
    std::array<DurationNs, 2> slice_ns{};  // in the open slice of each WorkerRole
    std::array<Mono, 2> ran_at{};          // for each WorkerRole
    bool is_name_requested = false;
    Windowed<CallerCounts> counts{};
  };
  enum class Outcome : uint8_t { ok, refused, failed };
  struct Run {
    RowId row{};
    CallerId caller = kNoCaller;
    Mono since{};  // when it began to wait
    DurationNs run_ns = 0;
    Outcome outcome = Outcome::ok;
    bool has_deadline = false;
  };
  // After each batch, the owner takes these to log slow calls and to look up callers' names.
  struct Events {
    std::vector<Run> slow_runs;   // all that ran slowly, and a sample of those that only waited
    std::vector<size_t> callers;  // places in callers() that need a name
  };
  // The method and caller that occupied the workers for most of a wait.
  struct Blocker {
    RowId row{};
    CallerId caller = kNoCaller;  // if one caller has used most of that time
  };

  explicit RunMeter(Mono now)
      : created_at_(now), now_(now), next_sample_at_(now + kSampleIntervalNs) {}

  // Only the methods of this code get new rows, because a client can send any name. May be null.
  void set_code(const Definition* code) { code_ = code; }
  // Call it before each batch of runs, and before reading recent counts.
  void set_time(Mono now) {
    now_ = now;
    if (now >= std::min(next_sample_at_, slice_ends_at_)) advance_windows();
  }

  RowId row_of(RunKind kind, std::string_view name) {
    const size_t ends = name.empty() ? 0 : static_cast<uint8_t>(name.front() + 5 * name.back());
    RowId& cached =
        row_cache_[(ends + 11 * name.size() + static_cast<size_t>(kind)) % kRowCacheSize];
    if (index_of(cached) >= rows_.size() || row(cached).kind != kind || row(cached).name != name)
        [[unlikely]]
      cached = find_or_add_row(kind, name);
    return cached;
  }
  static Outcome outcome_of(const CallResult& result) {
    if (!result.has_failed) return result.app_code == 0 ? Outcome::ok : Outcome::refused;
    return result.awaits_index || result.is_duplicate() ? Outcome::refused : Outcome::failed;
  }
  // A batch returns its results together, so a call also waits for the later calls of its batch.
  void ran(const Run& run) {
    Row& entry = rows_[index_of(run.row)];
    RunCounts& total = entry.counts.total;
    const DurationNs took_ns = std::max(now_ - run.since, run.run_ns);
    ++total.calls;
    total.failed += run.outcome == Outcome::failed ? 1 : 0;
    total.run_ns += run.run_ns;
    total.wait_ns += static_cast<double>(took_ns - run.run_ns);
    const auto role = static_cast<size_t>(role_of(entry.kind));
    ran_at_[role] = now_;
    if (run.caller != kNoCaller) charge_caller(run, role);
    if (took_ns >= kSlowCallNs) [[unlikely]]
      note_slow(run);
  }
  // For shed calls, and for queries that have run on their callers' threads.
  void add_without_worker(RowId id, const RunCounts& counts);

  bool has_events() const { return !events_.slow_runs.empty() || !events_.callers.empty(); }
  Events take_events() { return std::exchange(events_, {}); }
  // Returns nullopt if the workers were idle for most of the time since `since`. If the waiting
  // call ran in the last batch, pass it as `own`, so that it is not blamed for its own wait.
  std::optional<Blocker> find_blocker(WorkerRole role, Mono since, const Run* own = nullptr) const;
  bool has_run_command_of(CallerId caller, Mono after) const;

  static size_t index_of(RowId id) { return static_cast<size_t>(id); }
  const Row& row(RowId id) const { return rows_[index_of(id)]; }
  std::span<const Row> rows() const { return rows_; }
  std::span<const Caller> callers() const { return callers_; }  // some places are unused
  DurationNs window_ns() const;  // the time that Windowed::recent() covers
  DurationNs busy_ns() const;

 private:
  static constexpr size_t kRowCacheSize = 64, kCallersPerSet = 4, kSlicesMax = 64;
  // A caller's name is looked up only after this much run time, which dwarfs the lookup's cost.
  static constexpr DurationNs kNamedAfterNs = kNsPerMs;

  // How the workers of one role were used in a slice. The current slice is "open".
  struct Slice {
    Mono end{};  // when its last run ended
    DurationNs busy_ns = 0;
    RowId row{};  // the busiest
    DurationNs row_ns = 0;
    CallerId caller = kNoCaller;  // the busiest
    DurationNs caller_ns = 0;
  };

  void charge_caller(const Run& run, size_t role) {
    if (callers_.empty() || callers_[last_caller_].id != run.caller)
      last_caller_ = find_or_replace_caller(run.caller);
    Caller& caller = callers_[last_caller_];
    ++caller.counts.total.calls;
    caller.counts.total.run_ns += run.run_ns;
    caller.rank_ns += run.run_ns;
    caller.slice_ns[role] += run.run_ns;
    caller.ran_at[role] = now_;
    if (!caller.is_name_requested && caller.counts.total.run_ns >= kNamedAfterNs) [[unlikely]]
      request_caller_name();
  }
  static size_t first_place_of(CallerId caller);
  size_t find_or_replace_caller(CallerId caller);
  void request_caller_name();
  RowId find_or_add_row(RunKind kind, std::string_view name);
  bool is_declared(RunKind kind, std::string_view name) const;
  void note_slow(const Run& run);
  void advance_windows();
  Slice open_slice(WorkerRole role) const;
  void close_slices();

  const Definition* code_ = nullptr;
  Mono created_at_, now_, next_sample_at_, slice_ends_at_;
  std::vector<Row> rows_;
  std::array<RowId, kRowCacheSize> row_cache_{};  // by a cheap hash of kind and name
  std::vector<Caller> callers_;                   // empty until the first one calls
  size_t last_caller_ = 0;
  std::array<Mono, 2> ran_at_{};                            // for each WorkerRole
  std::array<std::vector<Slice>, 2> slices_;                // for each WorkerRole, the oldest first
  std::vector<std::pair<RowId, CallerId>> reported_waits_;  // reported in the open slice
  Events events_;
};

}  // namespace raftcs::tables
