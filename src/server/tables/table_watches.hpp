// table_watches.hpp: connects the clients' watches of one table service to its live queries.
//
// A waiting request holds no admission budget. It is answered once, unless a later request of the
// same watch replaces it.
//
// Threads: none.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "server/sessions/sessions.hpp"
#include "tables/scheduler/live_queries.hpp"

namespace raftcs::server {

class TableWatches {
 public:
  TableWatches(NodeState& node, Clients& clients, Sessions& sessions, ServiceNum service);

  void add(QueryItem&& item, tables::Call call);
  tables::LiveQueries& live();  // at the node's present position
  std::vector<tables::LiveQueries::Run> step();
  void set_missing_index(const std::string& name) { missing_index_ = name; }  // for messages
  void refuse_all(const Status& why);

  bool is_idle() const { return waiting_.empty() && arrivals_.empty() && live_.empty(); }
  bool has_waiters(tables::LiveQueries::CallId call) const { return live_.has_waiters(call); }
  Mono next() const { return unsent_.empty() && arrivals_.empty() ? live_.next() : node_.now; }
  tables::LiveQueries::Counts counts() const { return live_.counts(); }

 private:
  using WaiterId = tables::LiveQueries::WaiterId;

  uint64_t bytes_max() const;
  uint64_t watchers_max() const;
  void take_arrival();
  std::optional<QueryItem> take(WaiterId id);
  void send(const tables::LiveQueries::Answer& answer, const std::string& service);
  Status check_permission(const Connection& connection, const QueryItem& item,
                          const std::string& service);
  void refuse_for_lack_of_room(const QueryItem& item);

  NodeState& node_;
  Clients& clients_;
  Replies& replies_;
  const ServiceNum service_;
  std::string missing_index_;
  tables::LiveQueries live_;
  // After a failover all watchers return at once, so they are taken over several steps.
  std::deque<std::pair<QueryItem, tables::Call>> arrivals_;
  uint64_t arrival_bytes_ = 0;
  std::map<WaiterId, QueryItem> waiting_;
  std::map<std::pair<net::ConnId, uint64_t>, WaiterId> by_watch_;
  WaiterId last_waiter_ = 0;
  std::deque<tables::LiveQueries::Answer> unsent_;
};

}  // namespace raftcs::server
