// direct_reads.cpp: see direct_reads.hpp.
#include "server/reads/direct_reads.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/mutant.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kBarriersMax = 16'384;
constexpr DurationNs kAskForTicketAgainNs = 20 * kNsPerMs;  // while there is no leader

}  // namespace

// As for a query, bounds take the place of the consistency, and a read index satisfies all bounds.
std::optional<NeededIndex> needed_index(const EnginesView& view, const DirectRead& read,
                                        Mono clock) {
  const ReadBounds& bounds = read.bounds;
  const bool is_bounded = read.is_stale || bounds.max_age_ns != 0 || bounds.min_index;
  if (is_bounded && bounds.are_met(view.applied, view.fresh_as_of, clock))
    return NeededIndex{std::max(bounds.min_index, bounds.max_age_ns != 0 ? view.fresh : Index())};
  if (clock >= view.lease_until && !(RCS_MUTANT("DR-02-lease") && view.lease_until != Mono()))
    return std::nullopt;
  return NeededIndex{RCS_MUTANT("DR-02") ? view.applied : view.committed, true};
}

raftcs_status_t begin_read(const EnginesView& view, const DirectRead& read,
                           std::optional<Index> needed, ReadPermit* out) {
  if (view.status != RAFTCS_OK) return view.status;
  const auto found = view.engines.find(read.service);
  if (found == view.engines.end()) {
    if (view.other_services.contains(read.service)) return RAFTCS_ERR_UNSUPPORTED;
    const bool is_missing = view.knows_services && needed && view.applied >= *needed;
    return is_missing ? RAFTCS_ERR_NOT_FOUND : RAFTCS_ERR_BUSY;
  }
  const EngineView& engine = found->second;
  if (!read.type.empty() && read.type != engine.type) return RAFTCS_ERR_INVALID_ARGUMENT;
  if (engine.status != RAFTCS_OK) return engine.status;
  const auto [reached, log_time] =
      engine.lag.value_or(EngineView::Lag{view.applied, view.applied_time});
  const Index executed = RCS_MUTANT("DR-01") ? view.applied : reached;
  if (!needed || executed < *needed || !engine.instance->is_open() ||
      !engine.fence->is_open(engine.instance->begun(), engine.logged))
    return RAFTCS_ERR_BUSY;
  *out = {engine.num, engine.instance, log_time};
  return RAFTCS_OK;
}

raftcs_status_t end_read(const EnginesView& view, std::string_view service,
                         const ReadPermit& permit, const ReadOutcome& outcome, LocalNews* news) {
  using Kind = ReadOutcome::Kind;
  RCS_CHECK(outcome.kind != Kind::not_run);
  if (!permit.instance->is_open()) news->orphaned_reads.insert(permit.service);
  if (outcome.kind == Kind::failed) {
    news->failed_reads.insert(permit.service);
    return RAFTCS_ERR_PLUGIN_FAILED;
  }
  if (outcome.kind == Kind::timed_out) return RAFTCS_ERR_TIMED_OUT;
  if (view.status != RAFTCS_OK) return view.status;
  const auto found = view.engines.find(service);
  if (outcome.kind == Kind::orphaned || found == view.engines.end()) return RAFTCS_ERR_BUSY;
  const EngineView& engine = found->second;
  if (engine.instance != permit.instance && !RCS_MUTANT("DR-03"))
    return engine.status == RAFTCS_OK ? RAFTCS_ERR_BUSY : engine.status;
  return RCS_MUTANT("DR-05") || engine.fence->pass(outcome.seen, engine.logged) ? RAFTCS_OK
                                                                                : RAFTCS_ERR_BUSY;
}

// --- barriers -----------------------------------------------------------------------------------

bool ReadBarriers::add(const EnginesView& view, const DirectRead& read, BarrierDone done,
                       Mono clock) {
  if (pending_.size() >= kBarriersMax) return false;
  Barrier barrier{std::string(read.service), std::string(read.type), read, std::move(done), {}};
  barrier.read.service = barrier.read.type = {};
  wants_time_ = view.may_read_time;
  if (try_to_end(view, barrier, clock)) return true;
  if (std::holds_alternative<Unasked>(barrier.needed)) ask_at_ = Mono();
  next_ = std::min(next_, read.deadline);
  without_index_ += barrier.lacks_index() ? 1 : 0;
  pending_.emplace(++added_, std::move(barrier));
  deadlines_.emplace(read.deadline, added_);
  return true;
}

void ReadBarriers::ask(Mono now, uint64_t* tickets, LocalNews* news) {
  if (now < ask_at_) return;
  ask_at_ = Mono::never();
  news->ticket = ticket_ = ++*tickets;
  news->wants_time = news->wants_time || wants_time_;
  const Asked asked{RCS_MUTANT("DR-02-ticket") ? ticket_ - 1 : ticket_};
  for (auto at = pending_.upper_bound(std::exchange(asked_, added_)); at != pending_.end(); ++at)
    if (std::holds_alternative<Unasked>(at->second.needed)) at->second.needed = asked;
}

// The needed index is fixed once it is known, or a busy log would starve the barrier.
bool ReadBarriers::try_to_end(const EnginesView& view, Barrier& barrier, Mono clock) {
  DirectRead read = barrier.read;
  read.service = barrier.service;
  read.type = barrier.type;
  if (barrier.lacks_index())
    if (const auto known = needed_index(view, read, clock)) barrier.needed = known->index;
  const auto* const needed = std::get_if<Index>(&barrier.needed);
  ReadPermit permit;
  const raftcs_status_t status =
      begin_read(view, read, needed != nullptr ? std::optional(*needed) : std::nullopt, &permit);
  if (status == RAFTCS_ERR_BUSY) return false;
  // An index of 0 would not be a bound.
  const Index index = status == RAFTCS_OK ? std::max(*needed, Index(1)) : Index();
  ended_.push_back({std::move(barrier.done), status, index});
  return true;
}

ReadBarriers::Pending::iterator ReadBarriers::erase(Pending::iterator barrier) {
  without_index_ -= barrier->second.lacks_index() ? 1 : 0;
  deadlines_.erase({barrier->second.read.deadline, barrier->first});
  return pending_.erase(barrier);
}

// Each new barrier brings an iteration, which must not visit all the others again.
void ReadBarriers::step(const LocalView& view, Mono now, Mono clock) {
  wants_time_ = view.direct.may_read_time;
  if (const auto facts = barrier_facts_of(view); std::exchange(facts_, facts) != facts) tried_ = 0;
  for (auto at = pending_.upper_bound(std::exchange(tried_, added_)); at != pending_.end();) {
    Barrier& barrier = at->second;
    const bool lacked_index = barrier.lacks_index();
    const auto* const asked = std::get_if<Asked>(&barrier.needed);
    if (asked != nullptr && view.granted >= asked->ticket) barrier.needed = view.granted_index;
    const bool is_over = try_to_end(view.direct, barrier, clock);
    if (lacked_index && !barrier.lacks_index()) --without_index_;
    at = is_over ? erase(at) : std::next(at);
  }
  while (!deadlines_.empty() && now >= deadlines_.begin()->first) {
    const auto overdue = pending_.find(deadlines_.begin()->second);
    ended_.push_back({std::move(overdue->second.done), RAFTCS_ERR_TIMED_OUT, {}});
    erase(overdue);
  }
  next_ = deadlines_.empty() ? Mono::never() : deadlines_.begin()->first;
  if (without_index_ == 0)
    ask_at_ = Mono::never();
  else if (view.refused >= ticket_)
    ask_at_ = std::min(ask_at_, now + kAskForTicketAgainNs);
  if (ask_at_ != Mono()) next_ = std::min(next_, ask_at_);  // a new barrier brings an iteration
}

void ReadBarriers::close() {
  for (auto at = pending_.begin(); at != pending_.end(); at = erase(at))
    ended_.push_back({std::move(at->second.done), RAFTCS_ERR_CLOSED, {}});
  ask_at_ = next_ = Mono::never();
}

}  // namespace raftcs::server
