// table_queries.hpp: connects the clients' queries of one table service to its query scheduler.
//
// Invariant: each query is answered once, which also releases its share of the admission budget.
//
// Threads: none.
#pragma once

#include <string>
#include <unordered_map>
#include <vector>

#include "server/sessions/sessions.hpp"
#include "server/tables/table_watches.hpp"
#include "table_store/imported.hpp"
#include "tables/scheduler/query_scheduler.hpp"
#include "tables/worker/time_use.hpp"

namespace raftcs::server {

class TableQueries {
 public:
  TableQueries(NodeState& node, Clients& clients, Sessions& sessions, ServiceNum service,
               const tables::Limits& limits, tables::RunMeter& meter);
  TableQueries(const TableQueries&) = delete;
  TableQueries& operator=(const TableQueries&) = delete;

  void add(QueryItem&& item, const store::SessionAliases& aliases);
  std::vector<std::string> ran(TablesRan&& done);  // returns why calls have failed
  void probed(const WorkerProbed& done);
  void step(const std::shared_ptr<tables::Code>& code, const tables::Pinned& applied,
            int64_t clock_offset_ms);
  void refuse_new(QueryItem&& item, const Status& why);
  void refuse_waiting(const Status& why);
  void close(const Status& why);  // also refuses the running queries; no event may follow

  TableWatches& watches() { return watches_; }
  const TableWatches& watches() const { return watches_; }
  const tables::TimeUse& time_use() const { return time_use_; }
  void code_changed() { time_use_ = {}; }
  bool empty() const { return items_.empty() && watches_.is_idle(); }
  Mono next() const {
    return watches_.is_idle() ? scheduler_.next() : std::min(scheduler_.next(), watches_.next());
  }
  const std::string& start_failure() const { return scheduler_.start_failure(); }
  void check_invariants() const;  // table_invariants.cpp

 private:
  bool has_caller(tables::QueryId id) const;
  void note_live_result(tables::LiveQueries::CallId call, const tables::CallResult& result);
  void drop(const std::vector<tables::QueryId>& ids);
  void keep(tables::QueryId id, QueryItem&& item);
  QueryItem take(tables::QueryId id);
  void refuse(const std::vector<tables::QueryId>& ids, const Status& why);

  NodeState& node_;
  Clients& clients_;
  Sessions& sessions_;
  const ServiceNum service_;
  tables::RunMeter& meter_;
  tables::QueryScheduler scheduler_;
  TableWatches watches_;
  tables::TimeUse time_use_;
  using Items = std::unordered_map<tables::QueryId, QueryItem>;
  Items items_;
  std::vector<Items::node_type> spare_nodes_;  // saves an allocation for each query
  tables::QueryId last_id_ = 0;
};

}  // namespace raftcs::server
