// early_queries.hpp: holds the results of queries that have run during their read rounds (RD-08).
//
// Until a majority has confirmed the round, another member may lead and have newer data. So nothing
// about such a query may reach its client before that, not even a failure.
//
// Threads: none.
#pragma once

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "server/core/jobs.hpp"

namespace raftcs::server {

class EarlyQueries {
 public:
  enum class Verdict : uint8_t { send, held, discard };

  void round_begins(uint64_t token, size_t queries) { held_[token].reserve(queries); }
  // Returns the results that have waited for it. Requires: tokens grow from round to round.
  std::vector<QueryDone> round_ends(uint64_t token, bool is_confirmed) {
    if (!is_confirmed) last_failed_ = std::max(last_failed_, token);
    auto round = held_.extract(token);
    return round ? std::move(round.mapped()) : std::vector<QueryDone>();
  }

  // A round fails only with the leadership. The clients of earlier rounds then ask again too, so
  // it is enough to remember the last failure.
  Verdict take(QueryDone& done) {
    const uint64_t token = done.item.early_round;
    if (token == 0) return Verdict::send;
    const auto round = held_.find(token);
    if (round == held_.end()) return token <= last_failed_ ? Verdict::discard : Verdict::send;
    round->second.push_back(std::move(done));
    return Verdict::held;
  }

 private:
  std::map<uint64_t, std::vector<QueryDone>> held_;  // for each round in progress
  uint64_t last_failed_ = 0;
};

}  // namespace raftcs::server
