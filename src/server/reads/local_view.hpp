// local_view.hpp: what a node and the queries on callers' threads exchange (query_board.hpp).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/core/access.hpp"
#include "server/core/read_fence.hpp"
#include "server/core/shared_instance.hpp"
#include "server/metering/call_meter.hpp"
#include "server/reads/freshness.hpp"
#include "table_store/imported.hpp"
#include "tables/worker/worker.hpp"

namespace raftcs::server {

// A service that the program may read directly (direct_reads.hpp).
struct EngineView {
  struct Lag {
    Index executed;    // the instance has all its entries up to this index
    LogTime log_time;  // and up to this time
  };
  ServiceNum num;
  std::string type;
  raftcs_status_t status = RAFTCS_ERR_BUSY;    // which means that it has no running instance yet
  std::shared_ptr<SharedInstance> instance{};  // null unless the status is OK
  std::shared_ptr<ReadFence> fence{};
  std::optional<Lag> lag{};  // nullopt: it has all entries that the node has applied
  LoggedReplies logged{};
};

struct EnginesView {
  raftcs_status_t status = RAFTCS_ERR_BUSY;  // of the node
  std::map<std::string, EngineView, std::less<>> engines;
  std::set<std::string, std::less<>> other_services;
  std::map<ServiceNum, std::string> names;  // of the engines
  // What the engines were last updated from, and a count of those updates.
  uint64_t services_revision = 0, replicas_revision = 0, revision = 0;
  bool has_joined = false, is_alone = false;
  bool knows_services = false;  // none is missing because this node or the cluster is starting
  bool may_read_time = true;    // an engine may read the time of day
  Index applied, committed;
  LogTime applied_time;
  Mono lease_until;                 // until then, `committed` is a read index
  std::optional<Mono> fresh_as_of;  // all that was committed by then is at or before `fresh`
  Index fresh;
};

// The node after an event-loop iteration. It shares the pins that the node holds anyway, so the
// store copies no further page for it.
struct LocalView {
  struct Service {
    ServiceNum num;
    tables::Pinned tables;  // null while the event loop writes them in place
    std::shared_ptr<tables::CallerCode> code;
    tables::Limits limits;
    store::SessionAliases aliases{};
    int64_t clock_offset_ms = 0;
  };
  std::map<ServiceNum, Service> services;                  // only those that callers may read now
  std::map<std::string, ServiceNum, std::less<>> numbers;  // of at least those
  std::optional<uint64_t> name_changes;  // see TableServices; none while no caller may read
  Access::List access;
  uint64_t result_bytes_max = 0;
  bool is_serving = false;
  Index applied;
  std::optional<Mono> fresh_as_of;    // see Freshness
  uint64_t granted = 0, refused = 0;  // see ReadTickets
  Index granted_index;
  Mono linearizable_until;  // by the leader lease; on sys::boot_now()
  LogTime applied_time;
  uint32_t cluster_level = 0;
  EnginesView direct;  // empty unless the program has registered such a type
};

// What callers have done since the previous iteration.
struct LocalNews {
  struct Tally {  // of equal calls whose durations fall into one bucket of a histogram
    ServiceNum service;
    MethodName method;
    CallEnding ending;
    size_t bucket = 0;
    uint64_t count = 0;
    DurationNs total_ns = 0;
    DurationNs run_ns = 0;  // the part of that in the method
  };
  struct Failure {
    ServiceNum service;
    std::string reason;
  };
  std::vector<Tally> tallies;
  std::vector<Failure> failures;
  std::set<ServiceNum> failed_reads;
  std::set<ServiceNum> orphaned_reads;  // they have kept a discarded instance alive
  uint64_t lease_reads = 0;
  bool wants_time = false;  // a query that waits for `ticket` may read the time
  uint64_t ticket = 0;      // the highest one that was drawn; 0: none
};

}  // namespace raftcs::server
