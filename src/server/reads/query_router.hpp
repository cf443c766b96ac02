// query_router.hpp: admits a query, and passes it to the local state or to a read round.
//
// Threads: none.
#pragma once

#include "server/reads/read_rounds.hpp"
#include "server/sessions/sessions.hpp"
#include "server/tables/table_services.hpp"

namespace raftcs::server {

class QueryRouter {
 public:
  // `log_at_start` is the last log index at startup, committed or not.
  QueryRouter(NodeState& node, Sessions& sessions, ReadRounds& rounds, TableServices& tables,
              Index log_at_start)
      : node_(node),
        sessions_(sessions),
        replies_(sessions.replies),
        rounds_(rounds),
        tables_(tables),
        log_at_start_(log_at_start) {}

  // `user` is empty unless the client vouches.
  void route(Connection& c, const wire::Query& m, const Bytes& user, Mono now);

 private:
  Decision admit(const QueryItem& item, Mono now);
  void refuse(const QueryItem& item, Refusal why, uint64_t retry_after_ms);
  bool is_fresh_enough(const wire::Query& m) const;
  bool knows_services() const;

  NodeState& node_;
  Sessions& sessions_;
  Replies& replies_;
  ReadRounds& rounds_;
  TableServices& tables_;
  const Index log_at_start_;
};

}  // namespace raftcs::server
