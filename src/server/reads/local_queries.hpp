// local_queries.hpp: runs a local client's query, or a direct read, on the thread that calls it.
//
// Of queries, only the common case is served. In any other the caller sends the query as usual, so
// the reasons for refusing one stay in reads/query_router.cpp alone.
//
// Threads: any. It may outlive its server, and then serves nothing.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string_view>

#include "base/bytes.hpp"
#include "base/curve_key.hpp"
#include "base/result.hpp"
#include "base/uuid.hpp"
#include "server/core/shared_instance.hpp"
#include "server/reads/freshness.hpp"

namespace raftcs::server {

struct LocalQuery {
  std::string_view service, payload;
  bool is_stale = false;
  ReadBounds bounds;
  Mono deadline;
  const CurveKey& key;
  SessionNum session;                  // 0: this node has not applied its start
  const std::atomic<bool>& is_closed;  // the client; call interrupt() after setting it
};

struct LocalAnswer {
  raftcs_status_t status = RAFTCS_OK;  // otherwise `data` is the reason
  int32_t app_code = 0;
  Bytes data{};
  Index index{};
};

struct DirectRead {
  std::string_view service;
  std::string_view type;  // that the service must have; empty: any
  bool is_stale = false;
  ReadBounds bounds;
  Mono deadline;
};
using BarrierDone = std::function<void(raftcs_status_t status, Index index)>;
enum class ReadWait : uint8_t { until_current, none };

class LocalQueries {
 public:
  virtual ~LocalQueries() = default;
  virtual bool offers(std::string_view service) = 0;
  virtual SessionNum session_of(const Uuid& id) = 0;  // waits for the event loop
  // Waits at most one election timeout for a read index. nullopt: send the query as usual.
  virtual std::optional<LocalAnswer> run(const LocalQuery& query) = 0;
  virtual void interrupt() = 0;

  // As raftcs_server_read and raftcs_server_read_barrier. Unless the barrier is refused, `done` is
  // called once, on any thread and before the server reports its stop.
  virtual raftcs_status_t read(const DirectRead& read, ReadWait wait, const ReadFunction& run) = 0;
  virtual raftcs_status_t add_barrier(const DirectRead& read, BarrierDone done) = 0;
};

}  // namespace raftcs::server
