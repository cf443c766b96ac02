// sim_reads.cpp: see sim_reads.hpp.
#include "sim/sim_reads.hpp"

#include <algorithm>
#include <utility>

#include "sim/sim_world.hpp"

namespace raftcs::sim {
namespace {

constexpr int64_t kSimEpochMs = 1'800'000'000'000;
constexpr int64_t kTimeErrorMaxMs = 52;  // the drift that a leader tolerates, and rounding

int64_t true_unix_ms(Mono global) { return kSimEpochMs + global.ns / kNsPerMs; }

}  // namespace

SimReads::SimReads(Cluster& cluster) : cluster_(cluster), random_(cluster.p_.seed * 9887 + 73) {}

void SimReads::describe(server::NodeEnvironment* environment) const {
  environment->readable_types = {kEngineTypes[2], kEngineTypes[3]};
  if (!cluster_.p_.time_of_day) return;
  environment->wall_ms = [this] { return true_unix_ms(cluster_.now_); };
  environment->capabilities_of = [](const std::string& type) {
    return rsm::ServiceCapabilities{is_engine(type) ? rsm::ServiceCapabilities::kTimeOfDay : 0U};
  };
}

// --- the event loop -----------------------------------------------------------------------------

void SimReads::begin_iteration(SimNode& n) {
  Board& board = boards_[n.id];
  const Mono now = n.clock.local(cluster_.now_);
  board.barriers.ask(now, &board.tickets, &board.news);
  n.node->local_news(std::exchange(board.news, {}), now);
}

void SimReads::publish(SimNode& n) {
  Board& board = boards_[n.id];
  const Index committed = n.node->raft().commit_index();
  // A witness can learn of a commit before its leader does, but shows it to no client.
  if (!n.witness && committed > committed_at(cluster_.now_)) commits_[cluster_.now_] = committed;
  n.node->update_view(&board.view);
  board.barriers.step(board.view, n.clock.local(cluster_.now_),
                      n.clock.with_suspends(cluster_.now_));
  for (const auto& ended : board.barriers.take_ended()) ended.done(ended.status, ended.index);
  const Mono next = n.clock.global(board.barriers.next());
  if (next == Mono::never() || (next >= board.wakes_at && board.wakes_at > cluster_.now_)) return;
  board.wakes_at = next;
  cluster_.at(next, [this, &n, life = n.life] { cluster_.with_node(n, life, [] {}); });
}

Index SimReads::committed_at(Mono at) const {
  const auto after = commits_.upper_bound(at);
  return after == commits_.begin() ? Index() : std::prev(after)->second;
}

// --- the program --------------------------------------------------------------------------------

SimReads::Request SimReads::draw_request() {
  const std::vector<std::string> names = cluster_.model_.spares();
  Request request{names.empty() || random_.chance(0.02) ? "none"
                                                        : names[random_.below(names.size())]};
  const Index committed = committed_at(cluster_.now_);
  const uint64_t kind = random_.below(6);
  if (kind <= 3) request.min_unix_ms = latest_unix_ms_;
  if (kind < 3) {
    request.is_stale = false;
    request.must_see = committed;
  } else if (kind == 3) {
    request.must_see = request.bounds.min_index = committed;
  } else if (kind == 4 && !cluster_.p_.clock_jumps) {
    // No clock is slower than 0.9.
    request.bounds.max_age_ns = static_cast<DurationNs>(random_.between(1, 3'000)) * kNsPerMs;
    request.must_see = committed_at(cluster_.now_ + -(request.bounds.max_age_ns * 10 / 9 + 1));
  }
  return request;
}

// A program's threads continue while the event loop is stalled.
void SimReads::read_repeatedly() {
  if (cluster_.healed_) return;
  cluster_.after(static_cast<DurationNs>(random_.between(1, 30)) * kNsPerMs,
                 [this] { read_repeatedly(); });
  SimNode* const leader = cluster_.leading_node();
  SimNode& n = leader != nullptr && random_.chance(0.3)
                   ? *leader
                   : *cluster_.nodes_[random_.below(cluster_.nodes_.size())];
  if (!n.up || n.witness) return;
  const Request request = draw_request();
  random_.chance(0.3) ? add_barrier(n, request) : begin(n, request);
}

void SimReads::later(SimNode& n, std::function<void()> what) {
  const uint64_t most_us = random_.chance(0.05) ? 2'000'000 : 500;
  cluster_.after(static_cast<DurationNs>(random_.below(most_us)) * 1000,
                 [&n, life = n.life, what = std::move(what)] {
                   if (!n.up || n.life != life) return;
                   const CheckScope scope(n.checks.get());
                   what();
                 });
}

void SimReads::add_barrier(SimNode& n, const Request& request) {
  const auto done = [this, &n, request](raftcs_status_t status, Index index) {
    if (status == RAFTCS_ERR_TIMED_OUT) cluster_.hit("a barrier timed out");
    if (status != RAFTCS_OK) return;
    cluster_.hit(n.node->serving() ? "a barrier ended on a leader" : "a barrier ended elsewhere");
    Request bounded = request;
    bounded.is_stale = true;
    bounded.bounds = {.min_index = index};
    later(n, [this, &n, bounded] { begin(n, bounded); });
  };
  Board& board = boards_[n.id];
  const Mono deadline = n.clock.local(cluster_.now_) + 2 * kNsPerSecond;
  if (!board.barriers.add(board.view.direct,
                          {request.service, {}, request.is_stale, request.bounds, deadline}, done,
                          n.clock.with_suspends(cluster_.now_)))
    cluster_.fail("a barrier was refused");
  cluster_.with_node(n, n.life, [] {});
}

void SimReads::begin(SimNode& n, const Request& request) {
  const server::EnginesView& view = boards_[n.id].view.direct;
  const server::DirectRead read{request.service, {}, request.is_stale, request.bounds, {}};
  const auto needed = server::needed_index(view, read, n.clock.with_suspends(cluster_.now_));
  server::ReadPermit permit;
  const raftcs_status_t status = server::begin_read(
      view, read, needed.transform([](auto known) { return known.index; }), &permit);
  if (status == RAFTCS_ERR_BUSY) cluster_.hit("a direct read was not current");
  if (status != RAFTCS_OK) return;
  if (needed->is_by_lease) cluster_.hit("a direct read was under a lease");
  const EngineReading earlier = boards_[n.id].latest[permit.service];
  later(n, [=, this, &n] { run(n, request, permit, earlier); });
}

void SimReads::run(SimNode& n, const Request& request, const server::ReadPermit& permit,
                   const EngineReading& earlier) {
  Seen seen{permit.service, {}};
  const bool fails = cluster_.faulty_ && random_.chance(0.002);
  const server::ReadOutcome outcome = permit.instance->read(
      [&](void* sm, const raftcs_query_t& query) -> raftcs_status_t {
        seen.reading = read_engine(sm, query);
        return fails ? RAFTCS_ERR_IO : RAFTCS_OK;
      },
      permit.log_time, {});
  if (outcome.kind == server::ReadOutcome::Kind::not_run)
    return cluster_.hit("a direct read found its instance closed");
  later(n, [=, this, &n] {
    Board& board = boards_[n.id];
    const raftcs_status_t status =
        server::end_read(board.view.direct, request.service, permit, outcome, &board.news);
    if (status == RAFTCS_ERR_BUSY) cluster_.hit("the result of a direct read was discarded");
    if (fails && status == RAFTCS_OK) cluster_.fail("a direct read that failed gave OK");
    if (status == RAFTCS_OK) check(n, request, seen, earlier);
  });
}

void SimReads::read_during_command(SimNode& n, ServiceNum service) {
  if (!random_.chance(0.1)) return;
  for (const auto& [name, engine] : boards_[n.id].view.direct.engines) {
    if (engine.num != service || engine.instance == nullptr) continue;
    const server::ReadOutcome outcome = engine.instance->read(
        [](void*, const raftcs_query_t&) { return RAFTCS_OK; }, {}, {0, [] { return true; }});
    if (outcome.kind == server::ReadOutcome::Kind::timed_out)
      cluster_.hit("a direct read waited for a command");
    if (outcome.kind == server::ReadOutcome::Kind::succeeded)
      cluster_.fail("a direct read did not wait for the command that it may have seen");
  }
}

// --- oracles ------------------------------------------------------------------------------------

void SimReads::check(SimNode& n, const Request& request, const Seen& seen,
                     const EngineReading& earlier) {
  const std::string who = "a direct read of " + request.service + " on node " + to_string(n.id);
  const EngineReading& reading = seen.reading;
  cluster_.hit(request.bounds.max_age_ns != 0 ? "a direct read was within an age"
                                              : "a direct read succeeded");
  if (reading.commands < cluster_.model_.commands_through(seen.service, request.must_see))
    cluster_.fail(who + " lacks a command up to index " + to_string(request.must_see));
  if (reading.commands < earlier.commands) cluster_.fail(who + " saw an earlier state");
  if (reading.unix_ms < std::max(earlier.unix_ms, request.min_unix_ms))
    cluster_.fail(who + " saw an earlier time of day");
  latest_unix_ms_ = std::max(latest_unix_ms_, reading.unix_ms);
  if (reading.unix_ms > true_unix_ms(cluster_.now_) + kTimeErrorMaxMs)
    cluster_.fail(who + " saw a time of day that is ahead");
  if (reading.unix_ms != 0) cluster_.hit("a direct read saw the time of day");
  EngineReading& latest = boards_[n.id].latest[seen.service];
  latest = {
      std::max(latest.commands, reading.commands), {}, std::max(latest.unix_ms, reading.unix_ms)};
  if (reading.commands != earlier.commands || history_.empty()) history_.push_back(seen);
}

void SimReads::check_progress() {
  for (const auto& n : cluster_.nodes_) {
    if (!cluster_.counts(*n) || !n->up || n->witness) continue;
    Board& board = boards_[n->id];
    for (const auto& [name, engine] : board.view.direct.engines) {
      ++pending_;
      const auto done = [this, id = n->id](raftcs_status_t status, Index) {
        --pending_;
        if (status != RAFTCS_OK)
          cluster_.fail("a barrier on the healthy node " + to_string(id) + " ended with " +
                        std::to_string(status));
      };
      const Mono deadline = n->clock.local(cluster_.now_) + kOperationBoundNs;
      (void)board.barriers.add(board.view.direct, {name, {}, false, {}, deadline}, done,
                               n->clock.with_suspends(cluster_.now_));
    }
    cluster_.with_node(*n, n->life, [] {});
  }
  const Mono end = cluster_.now_ + 2 * kOperationBoundNs;
  while (pending_ > 0 && cluster_.now_ < end && cluster_.step()) {
  }
}

// A skip removes commands from the model, so only the end shows whether a read has seen one.
void SimReads::check_history() {
  for (const auto& [service, reading] : history_)
    if (reading.commands != cluster_.model_.commands_through(service, reading.last_entry))
      cluster_.fail("a direct read saw " + std::to_string(reading.commands) +
                    " commands up to index " + to_string(reading.last_entry) +
                    ", and one of them was skipped");
  for (const OpRecord& r : cluster_.records_) {
    const auto given = engine_record_.unix_ms.find({r.op.who, r.op.what});
    if (!cluster_.p_.time_of_day || given == engine_record_.unix_ms.end()) continue;
    cluster_.hit("a command's time of day was checked");
    const Mono ended = r.outcome == RAFTCS_OUTCOME_APPLIED ? r.ended : cluster_.now_;
    if (given->second < true_unix_ms(r.begun) - kTimeErrorMaxMs ||
        given->second > true_unix_ms(ended) + kTimeErrorMaxMs)
      cluster_.fail("a command ran at a time of day " +
                    std::to_string(given->second - true_unix_ms(r.begun)) + " ms after it began");
  }
}

}  // namespace raftcs::sim
