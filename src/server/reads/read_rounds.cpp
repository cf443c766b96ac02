// read_rounds.cpp: see read_rounds.hpp.
#include "server/reads/read_rounds.hpp"

#include <algorithm>
#include <iterator>

#include "server/sessions/missing_service.hpp"
#include "tables/admin/tool_calls.hpp"

namespace raftcs::server {
namespace {

// A version of kv may be above the log. The query has a read index, so it is linearizable and sees
// every version that was issued before it.
void cap_min_index(QueryItem* item, Index read_index) {
  item->min_index = std::min(item->min_index, read_index);
}

}  // namespace

void ReadRounds::want_read_index(uint64_t ticket, bool wants_time, Mono now) {
  const uint64_t callers = ticket - std::exchange(last_ticket_, ticket);
  if (node_.serving()) {
    next_callers_ += callers;
    ticket_wants_time_ = wants_time || next_ticket_wants_time();
    next_ticket_ = ticket;
    return;
  }
  if (!node_.may_read_as_follower()) return tickets.refuse(ticket);
  begin_questions();
  QueryItem none;
  none.skips_clock = !wants_time;
  questions.add({none, {}, now + node_.options.election_timeout_ns, 0, {}, ticket});
}

// Rounds under a steady load have about the same size, so this avoids moving the queries.
void ReadRounds::add(QueryItem&& item) {
  if (reads_.empty()) reads_.reserve(last_round_queries_);
  reads_.push_back(std::move(item));
}

// A round that runs only for other members also bounds the staleness of the local state.
void ReadRounds::round_begins(uint64_t token, const TimeWait& time_wait) {
  last_round_queries_ = reads_.size();
  start_early_queries(token);
  waiting_[token] = {freshness.clock(node_.now),
                     std::exchange(reads_, {}),
                     std::exchange(next_ticket_, 0),
                     ticket_wants_time_,
                     last_round_queries_ + std::exchange(next_callers_, 0),
                     time_wait};
}

// The round's read index is the present commit index. If that is applied, a query need not wait for
// the majority before it runs, but only before it replies. A sole voter's round takes no time.
// No query overtakes one that waits, or a client's later query could read an older state.
void ReadRounds::start_early_queries(uint64_t token) {
  if (reads_.empty() || node_.applied < node_.raft.commit_index() || node_.is_alone() || held_ ||
      std::ranges::any_of(waiting_, [](const auto& round) { return !round.second.items.empty(); }))
    return;
  const auto first_waiting = std::ranges::find_if(reads_, [this](const QueryItem& item) {
    return !item.skips_clock || item.watch.id != 0 || item.min_index > node_.applied ||
           tables::is_tool_call(item.payload.view());
  });
  if (first_waiting == reads_.begin()) return;
  ApplyQueries job;
  if (first_waiting == reads_.end()) {
    job.items = std::exchange(reads_, {});
  } else {
    job.items.assign(std::move_iterator(reads_.begin()), std::move_iterator(first_waiting));
    reads_.erase(reads_.begin(), first_waiting);
  }
  for (QueryItem& item : job.items) item.early_round = token;
  replies_.early_queries.round_begins(token, job.items.size());
  node_.out.apply.push_back(std::move(job));
}

void ReadRounds::refuse_round(uint64_t token, const Round& round, raftcs_status_t status) {
  tickets.refuse(round.ticket);
  for (const QueryItem& item : round.items) replies_.refuse_accepted(item, status);
  for (const QueryDone& early : replies_.early_queries.round_ends(token, false))
    replies_.refuse_accepted(early.item, status);
}

// Requires: end_time_wait_if_over() was just called.
void ReadRounds::round_ready(const raft::ReadReady& ready) {
  auto found = waiting_.extract(ready.token);
  if (!found) return;
  Round& round = found.mapped();
  if (ready.by_lease) node_.counters.lease_reads += round.queries;
  freshness.confirmed(round.asked, ready.index);
  std::vector<QueryDone> early = replies_.early_queries.round_ends(ready.token, true);
  if (!early.empty()) replies_.answer_queries(early);
  for (QueryItem& item : round.items) cap_min_index(&item, ready.index);
  if (held_ || !round.time_wait.is_over(node_)) hold_for_time(&round);
  tickets.confirm(round.ticket, round.time_wait.index_after(ready.index, node_));
  if (!round.items.empty()) node_.out.apply.push_back(ApplyQueries{std::move(round.items)});
}

// Leaves in the round what can run at once.
void ReadRounds::hold_for_time(Round* round) {
  const bool awaits_time = !round->time_wait.is_over(node_);
  if (!held_) held_ = Held{round->time_wait};
  // A ticket also stands for all lower ones.
  if (round->ticket != 0 && (held_->ticket != 0 || (awaits_time && round->ticket_wants_time)))
    held_->ticket = std::exchange(round->ticket, 0);
  for (QueryItem& item : std::exchange(round->items, {})) {
    if (awaits_time && !item.skips_clock) held_->connections.insert(item.conn);
    (held_->connections.contains(item.conn) ? held_->items : round->items)
        .push_back(std::move(item));
  }
}

void ReadRounds::run_held() {
  tickets.confirm(held_->ticket, node_.raft.commit_index());
  if (!held_->items.empty()) node_.out.apply.push_back(ApplyQueries{std::move(held_->items)});
  held_.reset();
}

void ReadRounds::round_failed(uint64_t token) {
  if (const auto round = waiting_.extract(token))
    refuse_round(token, round.mapped(), RAFTCS_ERR_NOT_LEADER);
}

void ReadRounds::refuse_reads() {
  if (held_) {
    tickets.refuse(held_->ticket);
    for (const QueryItem& item : held_->items)
      replies_.refuse_accepted(item, RAFTCS_ERR_NOT_LEADER);
    held_.reset();
  }
  next_callers_ = 0;
  tickets.refuse(std::exchange(next_ticket_, 0));
  for (const QueryItem& item : std::exchange(reads_, {}))
    replies_.refuse_accepted(item, RAFTCS_ERR_NOT_LEADER);
}

void ReadRounds::refuse_rounds() {
  for (auto& [token, round] : std::exchange(waiting_, {}))
    refuse_round(token, round, RAFTCS_ERR_NO_LEADER);
  refuse_here(questions.take_all());
}

// --- at a member that does not lead -------------------------------------------------------------

void ReadRounds::begin_questions() {
  if (!questions.has_begun())
    questions.begin(node_.environment.random != nullptr ? node_.environment.random->next_u64() : 0);
}

void ReadRounds::ask_leader(QueryItem&& item, const std::string& service, Mono now) {
  begin_questions();
  item.elsewhere = true;
  questions.add({std::move(item), service, now + node_.options.election_timeout_ns});
}

void ReadRounds::answer_here(std::vector<WaitingRead>&& reads) {
  ApplyQueries job;
  for (WaitingRead& read : reads) {
    if (read.ticket != 0) {
      tickets.confirm(read.ticket, read.index);
      tickets.applied(node_.applied);
      continue;
    }
    cap_min_index(&read.item, read.index);
    const auto service = node_.services.find(read.service);
    if (service == node_.services.end()) {
      const bool is_early = awaits_bootstrap(node_, read.service);
      replies_.refuse_accepted(read.item, is_early ? RAFTCS_ERR_NO_LEADER : RAFTCS_ERR_NOT_FOUND,
                               missing_service_text(node_, sessions_, read.service));
      continue;
    }
    if (node_.has_diverged_replica(service->second.num)) {  // it diverged while the query waited
      replies_.refuse_accepted(read.item, RAFTCS_ERR_NOT_LEADER);
      continue;
    }
    read.item.service = service->second.num;
    job.items.push_back(std::move(read.item));
  }
  if (!job.items.empty()) node_.out.apply.push_back(std::move(job));
}

void ReadRounds::refuse_here(std::vector<WaitingRead>&& reads) {
  for (const WaitingRead& read : reads) {
    if (read.ticket != 0)
      tickets.refuse(read.ticket);
    else
      replies_.refuse_accepted(read.item, RAFTCS_ERR_NOT_LEADER);
  }
}

}  // namespace raftcs::server
