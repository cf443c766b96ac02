// reads.hpp: the components that give linearizable queries their read index, in dependency order.
//
// A query comes from QueryRouter, or from a caller's thread through QueryBoard. On the leader it
// waits in ReadRounds for a round. On a follower, ReadIndexes asks the leader for one.
//
// Threads: none.
#pragma once

#include "server/reads/query_clock.hpp"
#include "server/reads/read_indexes.hpp"
#include "server/reads/read_rounds.hpp"
#include "server/sessions/sessions.hpp"
#include "server/tables/table_services.hpp"

namespace raftcs::server {

struct Reads {
  Reads(NodeState& node, Sessions& sessions, const TableServices& tables)
      : rounds(node, sessions.table, sessions.replies),
        indexes(node, rounds),
        clock(node, sessions.proposals),
        tables_(tables) {}

  // Before the iteration's proposals leave, if want_round(). round_begins() must follow.
  void refresh_time();
  // After committed entries were handed to the apply thread.
  void committed() {
    rounds.end_time_wait_if_over();
    indexes.end_time_wait_if_over();
  }
  Mono next() const { return std::min(rounds.next(), indexes.next()); }

  bool want_round() const { return rounds.want_round() || indexes.want_round(); }
  // True if the round can wait for the next heartbeat.
  bool may_wait() const { return !rounds.want_round() && indexes.may_wait(); }
  void round_begins(uint64_t token) {
    rounds.round_begins(token, time_wait_);
    indexes.round_begins(token, std::exchange(time_wait_, {}));
  }
  void round_ready(const raft::ReadReady& ready) {
    committed();
    rounds.round_ready(ready);
    indexes.round_ready(ready);
  }
  void round_failed(uint64_t token) {
    rounds.round_failed(token);
    indexes.round_failed(token);
  }
  void lost_leadership() {
    rounds.refuse_reads();
    indexes.lost_leadership();
  }

  ReadRounds rounds;
  ReadIndexes indexes;
  QueryClock clock;

 private:
  const TableServices& tables_;
  TimeWait time_wait_;  // of the next round
};

}  // namespace raftcs::server
