// feed_renewal.hpp: restarts each change feed with a new id after a known loss of transactions.
//
// Readers may have seen the lost transactions, whose numbers the log will use again. The directory
// is marked before the loss is accepted (storage/stale_feeds_mark.hpp), and the marker stays until
// every new id is applied. So a crash at any point only repeats the renewal.
//
// The id that each leadership gives a feed does not replace this. That keeps earlier ids valid, but
// two index jumps can derive the same id for different rows.
//
// Invariants: a new id is the first transaction of its service after such a start, and no tool
// reads the service before it. The node is then the only member, and adds others only while it
// serves, so no other member can lead without those transactions.
//
// Threads: none.
#pragma once

#include <map>

#include "server/core/node_state.hpp"
#include "server/tables/table_service.hpp"

namespace raftcs::server {

class FeedRenewal {
 public:
  explicit FeedRenewal(NodeState& node);

  bool is_stale(const TableService& service) const;  // false if it has no feed
  // Must precede the steps of the evaluators, which propose the new ids.
  void step(const std::map<ServiceNum, TableService>& services);

 private:
  enum class Phase : uint8_t {
    replaying,  // the stale ids are unknown until this node has applied its whole log
    renewing,   // some of `stale_ids_` are still in use
    done
  };

  NodeState& node_;
  Phase phase_;
  std::map<ServiceNum, uint64_t> stale_ids_;
};

}  // namespace raftcs::server
