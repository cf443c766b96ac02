// concurrent_queries.hpp: queries that run on other threads, concurrently with a service's later
// calls.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <span>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/strong_id.hpp"
#include "base/time.hpp"
#include "raftcs_plugin.h"
#include "rsm/time_of_day.hpp"

namespace raftcs::rsm {

// An internal extension of types with RAFTCS_SM_CONCURRENT_QUERY. It returns a const
// std::shared_ptr<Beside>*, or null if queries must run as ordinary calls. Requesting it follows
// the same rules as any other call.
constexpr char kBesideExtension[] = "raftcs.beside/1";

struct Patience {
  DurationNs timeout_ns = 0;
  std::function<bool()> is_over;            // true after the timeout, or when the server stops
  std::function<void()> pass_on = nullptr;  // flushes the replies so far if the rest is slow
};

class Beside {
 public:
  virtual ~Beside() = default;
  // Runs on the state after the last completed call, or a later one. Returns soon after `patience`
  // is over. The result is the plugin's status; or RESOURCE_LIMIT, with a message for the client;
  // or BUSY if the query cannot run concurrently and must be retried as an ordinary call.
  virtual Status query(const raftcs_query_t& query, const raftcs_sink_t& sink,
                       const Patience& patience) = 0;

  struct Asked {
    const raftcs_query_t* query = nullptr;
    const raftcs_sink_t* sink = nullptr;
  };
  // Called once for each query, in any order. nullopt means that the query has no result because
  // another one is slow, and must be submitted again.
  using Answered = std::function<void(size_t i, const std::optional<Status>& status)>;
  // Returns the largest batch for which query_all() is cheaper than separate queries.
  virtual size_t together_max() const { return 1; }
  virtual void query_all(std::span<const Asked> all, const Patience& patience,
                         const Answered& answered) {
    for (size_t i = 0; i < all.size(); ++i)
      answered(i, query(*all[i].query, *all[i].sink, patience));
  }
};

// An internal extension of in-process instances that other threads may read directly. It returns a
// Readable*, which lives as long as the instance.
constexpr char kReadableExtension[] = "raftcs.readable/1";

class Readable {
 public:
  using Read = std::function<raftcs_status_t(void* sm)>;
  virtual ~Readable() = default;
  // As Beside::query, with `read` in place of the type's function.
  virtual Status read(const Read& read, const Patience& patience) = 0;
};

// The arguments of a query, other than its data.
struct QueryContext {
  uint32_t apply_version = 0;
  LogTime time;      // of the service's last entry
  LogTime log_time;  // the service has all its entries up to this time
  std::optional<TimeOfDay> time_of_day;

  // The result points to `data`.
  raftcs_query_t query(SessionNum session, const Bytes& data) const {
    return {.struct_size = sizeof(raftcs_query_t),
            .apply_version = apply_version,
            .session = session.value,
            .cluster_time_ns = time.ns,
            .data = data.data(),
            .len = data.size(),
            .unix_time_ms = time_of_day ? time_of_day->unix_ms(std::max(time, log_time)) : 0};
  }
};

}  // namespace raftcs::rsm
