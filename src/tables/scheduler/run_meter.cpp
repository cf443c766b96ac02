// run_meter.cpp: see run_meter.hpp.
#include "tables/scheduler/run_meter.hpp"

#include <map>

#include "tables/types/description_reader.hpp"
#include "wire/method_name.hpp"

namespace raftcs::tables {
namespace {

constexpr DurationNs kMeterSliceNs = 100 * kNsPerMs;
constexpr size_t kReportedWaitsPerSlice = 8;

template <class Key>
std::pair<Key, DurationNs> longest_of(const std::map<Key, DurationNs>& times) {
  return *std::ranges::max_element(times, {}, [](const auto& each) { return each.second; });
}

}  // namespace

void estimate_run_times(std::span<CallResult> results, DurationNs elapsed_ns) {
  if (results.empty()) return;
  const DurationNs excess_ns = std::max<DurationNs>(elapsed_ns - kBatchSliceNs, 0);
  const DurationNs each_ns = (elapsed_ns - excess_ns) / std::ssize(results);
  for (CallResult& result : results) result.run_ns = each_ns;
  results.back().run_ns += excess_ns;
}

// --- rows ---------------------------------------------------------------------------------------

bool RunMeter::is_declared(RunKind kind, std::string_view name) const {
  if (code_ == nullptr) return false;
  switch (kind) {
    case RunKind::command:
      return code_->find(Method::Kind::command, name) != nullptr;
    case RunKind::query:
    case RunKind::live_query:
      return code_->find(Method::Kind::query, name) != nullptr ||
             name == wire::method_of(kDescribeQuery);
    case RunKind::task:
      return name == kTimerRowName || code_->find(Method::Kind::task, name) != nullptr;
    case RunKind::hook:
      break;
  }
  return true;
}

RunMeter::RowId RunMeter::find_or_add_row(RunKind kind, std::string_view name) {
  const auto found = std::ranges::find_if(
      rows_, [&](const Row& each) { return each.kind == kind && each.name == name; });
  const auto place = static_cast<RowId>(found - rows_.begin());
  if (found != rows_.end()) return place;
  if (!name.empty() && (rows_.size() >= kNamedRowsMax || !is_declared(kind, name)))
    return find_or_add_row(kind, {});
  rows_.push_back({.kind = kind, .name = std::string(name)});
  return place;
}

void RunMeter::add_without_worker(RowId id, const RunCounts& counts) {
  Row& entry = rows_[index_of(id)];
  RunCounts& total = entry.counts.total;
  total.calls += counts.calls;
  total.failed += counts.failed;
  total.shed += counts.shed;
  total.run_ns += counts.run_ns;
  total.wait_ns += counts.wait_ns;
  entry.closed_ns += counts.run_ns;
}

// Timers and hooks that only start late are left out, because health already warns about them.
void RunMeter::note_slow(const Run& run) {
  Row& entry = rows_[index_of(run.row)];
  const bool has_only_waited = run.run_ns < kSlowCallNs;
  if (has_only_waited && (entry.kind == RunKind::task || entry.kind == RunKind::hook)) return;
  ++entry.slow_runs;
  if (has_only_waited) {
    const std::pair sample(run.row, run.caller);
    if (reported_waits_.size() >= kReportedWaitsPerSlice ||
        std::ranges::count(reported_waits_, sample) > 0)
      return;
    reported_waits_.push_back(sample);
  }
  if (events_.slow_runs.size() < kBatchCallsMax) events_.slow_runs.push_back(run);
}

DurationNs RunMeter::busy_ns() const {
  DurationNs sum_ns = 0;
  for (const Row& each : rows_) sum_ns += each.counts.total.run_ns;
  return sum_ns;
}

// --- callers ------------------------------------------------------------------------------------

size_t RunMeter::first_place_of(CallerId caller) {
  return caller % (kCallersMax / kCallersPerSet) * kCallersPerSet;
}

// A newcomer inherits the rank of the caller that it replaces. Otherwise newcomers would only
// replace each other, and a busy one among many quiet ones would never be found.
size_t RunMeter::find_or_replace_caller(CallerId caller) {
  if (callers_.empty()) callers_.resize(kCallersMax);
  const size_t first = first_place_of(caller);
  size_t lowest = first;
  for (size_t place = first; place < first + kCallersPerSet; ++place) {
    if (callers_[place].id == caller) return place;
    if (callers_[place].rank_ns < callers_[lowest].rank_ns) lowest = place;
  }
  callers_[lowest] = {.id = caller, .rank_ns = callers_[lowest].rank_ns + 1};
  return lowest;
}

void RunMeter::request_caller_name() {
  callers_[last_caller_].is_name_requested = true;
  if (events_.callers.size() < kBatchCallsMax) events_.callers.push_back(last_caller_);
}

bool RunMeter::has_run_command_of(CallerId caller, Mono after) const {
  if (callers_.empty()) return false;
  return std::ranges::any_of(
      callers().subspan(first_place_of(caller), kCallersPerSet), [&](const Caller& each) {
        return each.id == caller && each.ran_at[static_cast<size_t>(WorkerRole::commands)] > after;
      });
}

// --- time ---------------------------------------------------------------------------------------

DurationNs RunMeter::window_ns() const {
  return std::min(now_ - created_at_,
                  now_ - next_sample_at_ + static_cast<DurationNs>(kSamples) * kSampleIntervalNs);
}

void RunMeter::advance_windows() {
  if (now_ >= slice_ends_at_) close_slices();
  if (now_ < next_sample_at_) return;
  const DurationNs samples_due = (now_ - next_sample_at_) / kSampleIntervalNs + 1;
  next_sample_at_ = next_sample_at_ + samples_due * kSampleIntervalNs;
  for (size_t left = std::min(static_cast<size_t>(samples_due), kSamples); left > 0; --left) {
    for (Row& each : rows_) each.counts.take_sample();
    for (Caller& each : callers_) {
      each.counts.take_sample();
      each.rank_ns /= 2;
    }
  }
}

RunMeter::Slice RunMeter::open_slice(WorkerRole role) const {
  Slice slice{.end = ran_at_[static_cast<size_t>(role)]};
  for (size_t i = 0; i < rows_.size(); ++i) {
    if (role_of(rows_[i].kind) != role) continue;
    const DurationNs run_ns = rows_[i].counts.total.run_ns - rows_[i].closed_ns;
    slice.busy_ns += run_ns;
    if (run_ns <= slice.row_ns) continue;
    slice.row = static_cast<RowId>(i);
    slice.row_ns = run_ns;
  }
  if (slice.busy_ns == 0) return slice;
  for (const Caller& each : callers_) {
    if (each.slice_ns[static_cast<size_t>(role)] <= slice.caller_ns) continue;
    slice.caller = each.id;
    slice.caller_ns = each.slice_ns[static_cast<size_t>(role)];
  }
  return slice;
}

void RunMeter::close_slices() {
  slice_ends_at_ = now_ + kMeterSliceNs;
  reported_waits_.clear();
  for (const WorkerRole role : {WorkerRole::commands, WorkerRole::queries}) {
    const Slice slice = open_slice(role);
    if (slice.busy_ns == 0) continue;
    std::vector<Slice>& closed = slices_[static_cast<size_t>(role)];
    if (closed.size() == kSlicesMax) closed.erase(closed.begin());
    closed.push_back(slice);
    for (Caller& each : callers_) each.slice_ns[static_cast<size_t>(role)] = 0;
  }
  for (Row& each : rows_) each.closed_ns = each.counts.total.run_ns;
}

std::optional<RunMeter::Blocker> RunMeter::find_blocker(WorkerRole role, Mono since,
                                                        const Run* own) const {
  const std::vector<Slice>& closed = slices_[static_cast<size_t>(role)];
  if (closed.size() == kSlicesMax) since = std::max(since, closed.front().end);
  DurationNs busy_ns = 0;
  std::map<RowId, DurationNs> by_row;
  std::map<CallerId, DurationNs> by_caller;
  const auto add = [&](const Slice& slice) {
    const DurationNs overlap_ns = std::max<DurationNs>(slice.end - since, 0);
    busy_ns += std::min(slice.busy_ns, overlap_ns);
    by_row[slice.row] += std::min(slice.row_ns, overlap_ns);
    by_caller[slice.caller] += std::min(slice.caller_ns, overlap_ns);
  };
  Slice open = open_slice(role);
  if (own != nullptr) {
    open.busy_ns -= own->run_ns;
    if (open.row == own->row) open.row_ns -= own->run_ns;
    if (open.caller == own->caller && own->caller != kNoCaller) open.caller_ns -= own->run_ns;
  }
  add(open);
  for (auto each = closed.rbegin(); each != closed.rend() && each->end > since; ++each) add(*each);
  const DurationNs wait_ns = now_ - since - (own != nullptr ? own->run_ns : 0);
  if (busy_ns <= 0 || 2 * busy_ns < wait_ns) return std::nullopt;
  const auto [caller, caller_ns] = longest_of(by_caller);
  return Blocker{.row = longest_of(by_row).first,
                 .caller = 2 * caller_ns > busy_ns ? caller : kNoCaller};
}

}  // namespace raftcs::tables
