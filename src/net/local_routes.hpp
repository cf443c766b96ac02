// local_routes.hpp: servers of this process that its clients reach without TCP.
//
// A server without keys also listens at an inproc address, which bypasses the kernel and libzmq's
// I/O thread. Clients use it once the server has been asked for a local client. A server with keys
// has no route, because inproc connections are not authenticated.
//
// Threads: any.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace raftcs::net {

class LocalRoutes {
 public:
  // The inproc address. libzmq reports no disconnect on inproc, so the route expires instead.
  using Route = std::weak_ptr<const std::string>;

  void add(const std::string& endpoint, const std::string& inproc) {
    const std::lock_guard lock(mutex_);
    routes_[endpoint] = {std::make_shared<const std::string>(inproc), false};
  }
  void remove(const std::string& endpoint) {  // before the server's socket closes
    const std::lock_guard lock(mutex_);
    routes_.erase(endpoint);
  }
  void enable(const std::string& endpoint) {
    const std::lock_guard lock(mutex_);
    if (const auto found = routes_.find(endpoint); found != routes_.end())
      found->second.is_enabled = true;
  }
  // Calls `connect(route)` while the server cannot close, if there is an enabled route.
  template <class Connect>
  void with_route(const std::string& endpoint, const Connect& connect) {
    const std::lock_guard lock(mutex_);
    const auto found = routes_.find(endpoint);
    if (found != routes_.end() && found->second.is_enabled) connect(found->second.inproc);
  }

 private:
  struct Entry {
    std::shared_ptr<const std::string> inproc;
    bool is_enabled = false;
  };
  std::mutex mutex_;
  std::map<std::string, Entry> routes_;
};

}  // namespace raftcs::net
