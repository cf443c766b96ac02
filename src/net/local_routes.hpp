// local_routes.hpp: servers of this process that its clients reach without TCP.
//
// A server without keys also has a LocalListener. Clients use it once the server has been asked for
// a local client. A server with keys has no route, because local links are not authenticated.
//
// Threads: any.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace raftcs::net {

class LocalListener;

class LocalRoutes {
 public:
  void add(const std::string& endpoint, std::shared_ptr<LocalListener> listener) {
    const std::lock_guard lock(mutex_);
    routes_[endpoint] = {std::move(listener), false};
  }
  void remove(const std::string& endpoint) {
    const std::lock_guard lock(mutex_);
    routes_.erase(endpoint);
  }
  void enable(const std::string& endpoint) {
    const std::lock_guard lock(mutex_);
    if (const auto found = routes_.find(endpoint); found != routes_.end())
      found->second.is_enabled = true;
  }
  // Returns null unless the endpoint has an enabled route.
  std::shared_ptr<LocalListener> find(const std::string& endpoint) {
    const std::lock_guard lock(mutex_);
    const auto found = routes_.find(endpoint);
    return found != routes_.end() && found->second.is_enabled ? found->second.listener : nullptr;
  }

 private:
  struct Entry {
    std::shared_ptr<LocalListener> listener;
    bool is_enabled = false;
  };
  std::mutex mutex_;
  std::map<std::string, Entry> routes_;
};

}  // namespace raftcs::net
