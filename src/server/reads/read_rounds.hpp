// read_rounds.hpp: holds linearizable queries until a majority has confirmed a read index.
//
// Threads: none.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/reads/read_requests.hpp"
#include "server/reads/read_tickets.hpp"
#include "server/reads/time_wait.hpp"
#include "server/sessions/replies.hpp"

namespace raftcs::server {

class ReadRounds {
 public:
  ReadRounds(NodeState& node, SessionTable& sessions, Replies& replies)
      : questions(node.options.election_timeout_ns / kQuestionsPerTimeout),
        node_(node),
        sessions_(sessions),
        replies_(replies) {}

  // For queries on their callers' threads. `tickets` reports the result.
  void want_read_index(uint64_t ticket, bool wants_time, Mono now);
  ReadTickets tickets;

  // On the leader, queries wait for a read round.
  void add(QueryItem&& item);
  bool want_round() const { return !reads_.empty() || next_ticket_ != 0; }
  const std::vector<QueryItem>& next_reads() const { return reads_; }
  bool next_ticket_wants_time() const { return next_ticket_ != 0 && ticket_wants_time_; }
  void round_begins(uint64_t token, const TimeWait& time_wait);
  void round_ready(const raft::ReadReady& ready);
  void end_time_wait_if_over() {
    if (held_ && held_->wait.is_over(node_)) run_held();
  }
  Mono next() const { return held_ ? held_->wait.until : Mono::never(); }
  void round_failed(uint64_t token);
  void refuse_reads();  // except those whose read round is in progress
  void refuse_rounds();

  // On a follower, they wait for a read index from the leader (read_indexes.hpp).
  void begin_questions();  // call before the first read index request
  void ask_leader(QueryItem&& item, const std::string& service, Mono now);
  void answer_here(std::vector<WaitingRead>&& reads);
  void refuse_here(std::vector<WaitingRead>&& reads);
  ReadRequests questions;
  Freshness freshness;  // bounds the staleness of the locally applied state

 private:
  static constexpr int kQuestionsPerTimeout = 4;  // read index retries per election timeout
  struct Round {
    Mono asked;
    std::vector<QueryItem> items;
    uint64_t ticket = 0;
    bool ticket_wants_time = false;
    uint64_t queries = 0;  // with those that have started early, and those on callers' threads
    TimeWait time_wait;
  };
  // Confirmed queries that wait for the time, and later ones that must not overtake them.
  struct Held {
    TimeWait wait;
    std::vector<QueryItem> items{};
    std::set<net::ConnId> connections{};  // of the items
    uint64_t ticket = 0;
  };
  void hold_for_time(Round* round);
  void run_held();
  void start_early_queries(uint64_t token);
  void refuse_round(uint64_t token, const Round& round, raftcs_status_t status);

  NodeState& node_;
  SessionTable& sessions_;
  Replies& replies_;
  std::vector<QueryItem> reads_;  // for the next round
  size_t last_round_queries_ = 0;
  bool ticket_wants_time_ = false;
  uint64_t next_ticket_ = 0;  // for the next round; 0: none
  uint64_t last_ticket_ = 0;
  uint64_t next_callers_ = 0;          // that wait for next_ticket_
  std::map<uint64_t, Round> waiting_;  // by token
  std::optional<Held> held_;
};

}  // namespace raftcs::server
