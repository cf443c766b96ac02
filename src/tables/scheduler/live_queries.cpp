// live_queries.cpp: see live_queries.hpp.
#include "tables/scheduler/live_queries.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/mutant.hpp"
#include "table_store/layout.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kWatchRunsPerStep = 1024;  // a deployment outdates all calls at once
constexpr uint64_t kWrittenKeyBytesMax = 8 << 20;
constexpr int64_t kWrittenKeyBytesPerWork = 256;
constexpr uint64_t kEndedBytesMax = 32 << 20;  // beyond this, results are not postponed
// A waiter that is answered soon comes back, and should find its call.
constexpr DurationNs kUnusedCallKeptNs = 3 * kNsPerSecond;
// A client does not say that it has closed a watch. So one that waits for a run must ask again.
constexpr DurationNs kUndecidedWaitNs = 2 * kNsPerSecond;
// A first result is no older than this, because it may depend on the time.
constexpr DurationNs kFirstResultAgeMaxNs = kNsPerSecond;
constexpr uint64_t kWatchedCallBytes = 800, kWatchedRangeBytes = 160;  // besides their strings

constexpr char kSharedCall = 's', kOwnCall = 'o';

std::string shared_key_of(const Call& call) { return kSharedCall + call.payload.str(); }

std::string own_key_of(const Call& call) {
  ByteWriter key;
  key.u8(kOwnCall);
  key.varint(call.session.value);
  for (const Bytes* part : {&call.caller, &call.user, &call.payload}) key.blob(*part);
  return key.take_bytes().str();
}

// The key, and the payload that its waiters share.
uint64_t bytes_of_watched(const std::string& key) { return kWatchedCallBytes + 2 * key.size(); }

}  // namespace

uint64_t digest_of(const CallResult& result) {
  const uint64_t kind = result.has_failed ? UINT64_MAX : static_cast<uint64_t>(result.app_code);
  return std::max<uint64_t>(
      rsm::hash64(rsm::mix(1, kind), result.reply.data(), result.reply.size()), 2);
}

LiveQueries::Counts LiveQueries::counts() const {
  return {.waiters = waiters_.size(),
          .calls = calls_.size(),
          .ranges = current_ranges_,
          .bytes = bytes_,
          .runs = runs_,
          .widened_runs = widened_runs_};
}

Mono LiveQueries::next() const {
  if (!queued_.empty() || !answers_.empty() || !ended_.empty() || !offer_.waiters.empty() ||
      !outdated_reads_.empty())
    return now_;
  if (calls_.empty()) return Mono::never();
  return by_due_time_.empty() ? sweep_at_ : std::min(sweep_at_, by_due_time_.begin()->first);
}

void LiveQueries::set_position(Index applied, Mono now) {
  applied_ = applied;
  now_ = now;
}

// --- waiters ------------------------------------------------------------------------------------

LiveQueries::WatchedCall* LiveQueries::find(const std::string& key) {
  const auto found = by_key_.find(key);
  return found == by_key_.end() ? nullptr : &calls_.at(found->second);
}

void LiveQueries::add(WaiterId id, Waiter waiter) {
  waiters_.emplace(id, Waiting{.waiter = std::move(waiter)});
  set_due_time(id, now_ + kUndecidedWaitNs);
  join(id);
}

void LiveQueries::set_due_time(WaiterId id, Mono at) {
  by_due_time_.erase({std::exchange(waiters_.at(id).due_at, at), id});
  by_due_time_.emplace(at, id);
}

void LiveQueries::join(WaiterId id) {
  Waiting& waiting = waiters_.at(id);
  Call& asked = waiting.waiter.call;
  std::string key = own_key_of(asked);
  const WatchedCall* own = find(key);
  if (own == nullptr || !own->result.depends_on_caller) {
    std::string shared_key = shared_key_of(asked);
    if (const WatchedCall* shared = find(shared_key); shared == nullptr || !shared->is_split)
      key = std::move(shared_key);
  }
  if (!by_key_.contains(key)) {
    if (bytes_ + bytes_of_watched(key) > bytes_max_)
      return answer({.kind = Answer::Kind::no_room, .waiter = id});
    bytes_ += bytes_of_watched(key);
    // The payload may be part of a much larger frame.
    WatchedCall made{.key = key, .ran_as = {.payload = Bytes::copy(asked.payload.view())}};
    const auto at = calls_.emplace(++last_call_, std::move(made)).first;
    by_key_.emplace(at->second.key, at->first);
  }
  waiting.call = by_key_.at(key);
  WatchedCall& call = calls_.at(waiting.call);
  asked.payload = call.ran_as.payload;
  call.waiters.insert(id);
  const uint64_t known = waiting.waiter.digest;
  const bool is_recent = known != 0 || now_ - call.ran_at <= kFirstResultAgeMaxNs;
  if (call.state == State::current && is_recent &&
      (call.has_reply || call.digests.seen_by(waiting.waiter) == known))
    offer(id, call.result, call.digests, applied_);
  else if (call.state == State::current || call.state == State::outdated)
    outdate(waiting.call);
}

void LiveQueries::remove(WaiterId id) {
  const auto removed = waiters_.extract(id);
  if (!removed) return;
  by_due_time_.erase({removed.mapped().due_at, id});
  if (const auto call = calls_.find(removed.mapped().call); call != calls_.end()) {
    call->second.waiters.erase(id);
    call->second.used_at = now_;
  }
}

void LiveQueries::offer(WaiterId id, const CallResult& result, Digests digests, Index index) {
  const Waiter& waiter = waiters_.at(id).waiter;
  if (index < waiter.min_index) return;
  const uint64_t digest = digests.seen_by(waiter);
  if (result.awaits_index ? waiter.digest == 0 : digest == waiter.digest) {
    waiters_.at(id).is_confirmed = true;
    set_due_time(id, waiter.until);
  } else if (!result.awaits_index) {
    answer({.waiter = id, .digest = digest, .result = result, .index = index});
  }
}

void LiveQueries::answer(Answer made) {
  remove(made.waiter);
  answers_.push_back(std::move(made));
}

// --- changes ------------------------------------------------------------------------------------

// Requires: it is not in the queue, and has no run in flight.
void LiveQueries::outdate(CallId id) {
  WatchedCall& call = calls_.at(id);
  owners_.erase(call.owner);
  current_ranges_ -= call.reads.ranges().size();
  if (!call.reads.ranges().empty()) outdated_reads_.emplace_back(call.owner, std::move(call.reads));
  call.reads = {};
  call.result.reply = {};
  bytes_ -= std::exchange(call.result_bytes, 0);
  call.state = call.waiters.empty() ? State::outdated : State::queued;
  if (call.state == State::queued) queued_.push_back(id);
}

void LiveQueries::erase_outdated_reads() {
  const auto& [owner, reads] = outdated_reads_.front();
  for (const ReadSet::Range& range : reads.ranges()) ranges_.erase(range.low, owner);
  credit_ -= std::ssize(reads.ranges());
  outdated_reads_.pop_front();
}

void LiveQueries::wrote(std::string keys) {
  store::for_each_listed_key(keys, [this](std::string_view key) {
    ranges_.take_containing(key, [this](IntervalTree::Owner owner) {
      if (const auto current = owners_.find(owner); current != owners_.end())
        outdate(current->second);
    });
    return true;
  });
  if (running_ == 0) return;
  written_bytes_ += sizeof(Written) + keys.size();
  written_.push_back({applied_, std::move(keys)});
  for (; written_bytes_ > kWrittenKeyBytesMax; written_.pop_front()) {
    written_bytes_ -= sizeof(Written) + written_.front().keys.size();
    written_after_ = written_.front().applied;
  }
}

void LiveQueries::outdate_all() {
  for (auto& [id, call] : calls_) {
    if (call.state == State::current) outdate(id);
    if (call.state == State::running) call.state = State::overtaken;
  }
}

bool LiveQueries::has_changed_since(Index read_at, const ReadSet& reads) {
  if (RCS_MUTANT("T22")) return false;
  const auto is_unread = [&reads](std::string_view key) { return !reads.contains(key); };
  for (auto each = written_.rbegin(); each != written_.rend() && each->applied > read_at; ++each) {
    credit_ -= std::ssize(each->keys) / kWrittenKeyBytesPerWork;
    if (!store::for_each_listed_key(each->keys, is_unread)) return true;
  }
  return read_at < written_after_;
}

// --- runs ---------------------------------------------------------------------------------------

std::vector<LiveQueries::Run> LiveQueries::step() {
  for (int64_t left = kWatchWorkPerStep;
       left > 0 && !by_due_time_.empty() && by_due_time_.begin()->first <= now_; --left) {
    const WaiterId id = by_due_time_.begin()->second;
    const Waiting& waiting = waiters_.at(id);
    answer({.kind = waiting.is_confirmed ? Answer::Kind::unchanged : Answer::Kind::undecided,
            .waiter = id,
            .index = waiting.waiter.min_index});
  }
  if (now_ >= sweep_at_) sweep();
  work_off();
  while (credit_ > 0 && !outdated_reads_.empty()) erase_outdated_reads();
  credit_ = kWatchWorkPerStep;
  std::vector<Run> runs;
  for (; !queued_.empty() && runs.size() < kWatchRunsPerStep; queued_.pop_front()) {
    WatchedCall& call = calls_.at(queued_.front());
    RCS_CHECK(call.state == State::queued);
    call.state = call.waiters.empty() ? State::outdated : State::running;
    if (call.waiters.empty()) continue;
    // If it loses its worker only for one caller, the run of another must show that.
    const uint64_t turn = call.result.has_failed ? rsm::mix(runs_, 1) % call.waiters.size() : 0;
    call.ran_as =
        waiters_.at(*std::next(call.waiters.begin(), static_cast<ptrdiff_t>(turn))).waiter.call;
    runs.push_back({.id = queued_.front(), .call = call.ran_as});
  }
  running_ += runs.size();
  return runs;
}

// Only a run shows whether the result depends on its caller, and that can change with the rows.
void LiveQueries::follow_sharing(WatchedCall& call, bool depends_on_caller) {
  call.result.depends_on_caller = depends_on_caller;
  if (call.key.front() == kOwnCall) {
    if (WatchedCall* shared = depends_on_caller ? nullptr : find(shared_key_of(call.ran_as)))
      shared->is_split = false;
    return;
  }
  call.is_split = depends_on_caller && !RCS_MUTANT("T23");
  call.used_at = now_;
  if (call.is_split)
    for (const WaiterId waiter : std::exchange(call.waiters, {})) join(waiter);
}

void LiveQueries::end_run(const WatchedCall& call) {
  RCS_CHECK(call.state == State::running || call.state == State::overtaken);
  if (--running_ > 0) return;
  written_.clear();
  written_bytes_ = 0;
}

void LiveQueries::did_not_run(CallId id) {
  end_run(calls_.at(id));
  outdate(id);
}

// Each loss is expensive. So a shared call stays shared, and is not retried at every write.
void LiveQueries::lost_worker(CallId id, CallResult failure) {
  failure.depends_on_caller = calls_.at(id).key.front() == kOwnCall;
  failure.reads = ReadSet().encode();
  ran(id, std::move(failure), applied_);
}

void LiveQueries::ran(CallId id, CallResult result, Index read_at) {
  ended_.push_back({.id = id, .result = std::move(result), .read_at = read_at});
  ended_bytes_ += ended_.back().bytes();
  work_off();
}

// A result reaches all of its waiters before the next one is taken, so none gets an older one
// later.
void LiveQueries::work_off() {
  for (; credit_ > 0 || ended_bytes_ > kEndedBytesMax; --credit_) {
    if (!offer_.waiters.empty()) {
      const WaiterId waiter = offer_.waiters.back();
      offer_.waiters.pop_back();
      if (waiters_.contains(waiter)) offer(waiter, offer_.result, offer_.digests, offer_.index);
      continue;
    }
    offer_ = {};
    if (ended_.empty()) return;
    Ended ended = std::move(ended_.front());
    ended_.pop_front();
    ended_bytes_ -= ended.bytes();
    take_result(ended.id, std::move(ended.result), ended.read_at);
  }
}

void LiveQueries::take_result(CallId id, CallResult result, Index read_at) {
  WatchedCall& call = calls_.at(id);
  ReadSet reads = ReadSet::decode(std::exchange(result.reads, {}));
  const bool is_current = !has_changed_since(read_at, reads);
  ++runs_;
  credit_ -= std::ssize(reads.ranges());
  end_run(call);
  if (call.state == State::overtaken) return outdate(id);
  follow_sharing(call, result.depends_on_caller);
  if (call.is_split) return outdate(id);
  result.note = {};
  result.reply = Bytes::copy(result.reply.view());  // it is part of a whole batch
  const uint64_t digest = digest_of(result);
  // A failed call runs again without a write, so it is not repeated.
  call.digests = {.of_result = digest,
                  .of_run = result.has_failed ? digest : rsm::mix(digest, read_at.value) | 2};
  offer_ = {.result = result,
            .digests = call.digests,
            .index = is_current ? applied_ : read_at,
            .waiters = {call.waiters.rbegin(), call.waiters.rend()}};
  if (is_current)
    keep(id, std::move(result), std::move(reads));
  else
    outdate(id);
}

// Replies only save runs, so they get at most half of the room.
void LiveQueries::keep(CallId id, CallResult result, ReadSet reads) {
  WatchedCall& call = calls_.at(id);
  const uint64_t range_bytes = reads.key_bytes() + kWatchedRangeBytes * reads.ranges().size();
  if (bytes_ + range_bytes > bytes_max_) {
    for (const WaiterId waiter : std::exchange(offer_.waiters, {}))
      offer(waiter, result, call.digests, applied_);
    while (!call.waiters.empty())
      answer({.kind = Answer::Kind::no_room, .waiter = *call.waiters.begin()});
    return outdate(id);
  }
  call.has_reply = bytes_ + range_bytes + result.reply.size() <= bytes_max_ / 2;
  if (!call.has_reply) result.reply = {};
  call.result_bytes = range_bytes + result.reply.size();
  bytes_ += call.result_bytes;
  if (reads.is_widened()) ++widened_runs_;
  call.state = State::current;
  call.ran_at = now_;
  call.result = std::move(result);
  call.reads = std::move(reads);
  owners_.emplace(call.owner = runs_, id);
  current_ranges_ += call.reads.ranges().size();
  const size_t ranges_before = ranges_.size();
  for (const ReadSet::Range& range : call.reads.ranges())
    ranges_.insert(range.low, range.high, call.owner);
  // Outdated ranges do not count against the limit, so they must make room.
  while (ranges_.size() > ranges_before && !outdated_reads_.empty()) erase_outdated_reads();
}

// Forgets unused calls, and retries failed ones: a failure need not depend on the rows.
void LiveQueries::sweep() {
  auto next = calls_.lower_bound(sweep_from_);
  for (int64_t left = kWatchWorkPerStep; left > 0 && next != calls_.end(); --left) {
    const auto at = next++;
    const WatchedCall& call = at->second;
    if (call.state == State::current && call.result.has_failed) outdate(at->first);
    const bool is_idle = call.state == State::current || call.state == State::outdated;
    if (!is_idle || !call.waiters.empty() || now_ - call.used_at < kUnusedCallKeptNs) continue;
    outdate(at->first);
    bytes_ -= bytes_of_watched(call.key);
    by_key_.erase(call.key);
    calls_.erase(at);
  }
  sweep_from_ = next == calls_.end() ? 0 : next->first;
  if (next == calls_.end()) sweep_at_ = now_ + kUnusedCallKeptNs;
  RCS_CHECK(!calls_.empty() || (bytes_ == 0 && current_ranges_ == 0 && waiters_.empty()));
}

}  // namespace raftcs::tables
