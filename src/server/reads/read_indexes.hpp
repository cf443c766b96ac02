// read_indexes.hpp: both sides of ReadIndex: a non-leader asks the leader which index it must apply
// before answering a query (read_indexes.cpp).
#pragma once

#include <map>

#include "server/reads/read_rounds.hpp"
#include "wire/reads_codec.hpp"

namespace raftcs::server {

class ReadIndexes {
 public:
  ReadIndexes(NodeState& node, ReadRounds& reads) : node_(node), reads_(reads) {}

  // Requires: the caller has checked that the sender's frames are accepted.
  void take(const wire::PeerEnvelope& envelope, const wire::PeerRead& read);

  // As a follower: requests read indexes for the queries that wait on this member.
  void turn(Mono now);
  void leader_changed(Mono now) { reads_.questions.ask_again_at(now); }
  Mono next() const {
    const Mono held_until = held_.members.empty() ? Mono::never() : held_.wait.until;
    return std::min(reads_.questions.next(), held_until);
  }

  // As the leader: the requests of followers wait for a read round, like its own queries.
  bool want_round() const { return !asked_.empty(); }
  bool may_wait() const { return may_wait_; }  // all requests can wait for the next heartbeat
  bool wants_time() const { return want_round() && wants_time_; }  // see query_clock.hpp
  void round_begins(uint64_t token, const TimeWait& time_wait);
  void round_ready(const raft::ReadReady& ready);
  void end_time_wait_if_over() {
    if (!held_.members.empty() && held_.wait.is_over(node_)) answer_held();
  }
  void round_failed(uint64_t token) { waiting_.erase(token); }
  void lost_leadership() {
    asked_.clear();
    held_ = {};
  }

 private:
  using Questions = std::map<NodeId, uint64_t>;  // the latest request number of each member
  struct Round {
    Questions members;
    TimeWait wait;
    bool has_queries = false;  // otherwise the members only refresh their state's age
  };
  static constexpr int kRefreshElectionTimeouts = 2;
  void answer_held();
  void keep_fresh(Mono now);
  void send(NodeId to, const wire::PeerRead& read);

  NodeState& node_;
  ReadRounds& reads_;
  Mono refresh_at_;
  Questions asked_;  // for the next round
  bool may_wait_ = true, wants_time_ = false;
  std::map<uint64_t, Round> waiting_;  // by token
  Round held_;                         // confirmed requests that wait for the time
};

}  // namespace raftcs::server
