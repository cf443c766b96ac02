// server_peers.hpp: an embedded server as a client of its own cluster.
//
// It uses ordinary clients, so other members check the server's key and roles as for any client.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <list>
#include <memory>
#include <mutex>
#include <string>

#include "capi/config.hpp"
#include "capi/event.hpp"

namespace raftcs::capi {

using EventPtr = std::unique_ptr<raftcs_event>;

// `settings` with the endpoints and keys for a client of the server that listens at `address`.
Result<config::Config> local_client_settings(config::Config settings,
                                             const server::Options& options,
                                             const std::string& address);

// Admin calls to the leader. Threads: any.
class LeaderCalls {
 public:
  using Settings = std::function<Result<config::Config>()>;  // may read key files
  explicit LeaderCalls(Settings settings) : settings_(std::move(settings)) {}
  ~LeaderCalls() { stop(); }

  // Does not block. `done` gets the reply, or the reason why the call was not made.
  using Done = std::function<void(const Result<EventPtr>& reply)>;
  void forward(const std::string& verb, const std::string& args_json, const Done& done);

  // Blocks until this node is a member. `own_status` runs the verb `status` here.
  Status join(const std::function<Result<std::string>()>& own_status, bool wants_vote,
              Mono deadline);

  // Makes the calls in flight fail with CLOSED.
  void cancel() { stopped_ = true; }
  // Also waits until all forwarded calls have completed.
  void stop();

 private:
  class Connection;
  Result<EventPtr> call_once(const std::string& verb, const std::string& args_json);

  const Settings settings_;
  std::atomic<bool> stopped_{false};
  std::mutex mutex_;
  std::list<std::future<void>> forwarded_;
};

}  // namespace raftcs::capi
