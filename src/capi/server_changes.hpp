// server_changes.hpp: a server's watches of tables, and their TABLES_CHANGED events.
//
// Only the node's event loop adds these events to the queue, so they are in order, and none follows
// CLOSED or the removal of its watch.
//
// Threads: any, but none inside an iteration of the event loop.
#pragma once

#include <map>
#include <memory>
#include <mutex>

#include "capi/queue.hpp"
#include "server/server.hpp"
#include "server/tables/change_watches.hpp"

namespace raftcs::capi {

class ChangeSource;

class ServerChanges {
 public:
  explicit ServerChanges(std::shared_ptr<Queue> queue) : queue_(std::move(queue)) {}

  raftcs_status_t watch(server::ChangeFilter filter, uint64_t tag);
  raftcs_status_t unwatch(uint64_t tag);

  // The watches are active between these two calls, and the server must exist that long.
  void attach(server::Server* server);
  void detach();

 private:
  void activate(const std::shared_ptr<ChangeSource>& source);

  const std::shared_ptr<Queue> queue_;
  std::mutex mutex_;
  server::Server* server_ = nullptr;
  std::map<uint64_t, std::shared_ptr<ChangeSource>> sources_;  // by tag
};

}  // namespace raftcs::capi
