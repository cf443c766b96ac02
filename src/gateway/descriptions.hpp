// descriptions.hpp: fetches the descriptions of services for many requests at a time.
//
// A request gets the answer to a query that was sent after it arrived, so it sees every earlier
// deployment. Each service has one such query in flight, however many requests wait.
//
// Threads: the one that runs the loop.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "gateway/cluster.hpp"
#include "tools/common/methods.hpp"

namespace gateway {

// Only a table service without session hooks says so. Any other service may rely on ctx.session.
inline bool shares_sessions(const tools::ServiceDescription& description) {
  return description.document.contains("shares_sessions");
}

class Descriptions {
 public:
  using Description = std::shared_ptr<const tools::ServiceDescription>;  // null: it is not typed
  struct Request {
    Message query;  // only its bounds count
    Cluster::Clock::time_point deadline;
    std::function<void(const Reply&, const Description&)> done;
  };

  explicit Descriptions(Cluster& cluster) : cluster_(cluster) {}
  void fetch(const std::string& service, Request request);
  // The last one fetched, or null. It may be outdated, so use it only for calls with a digest.
  Description cached(const std::string& service) const;
  void forget(const std::string& service) { cached_.erase(service); }

 private:
  void ask(const std::string& service);
  void answered(const std::string& service, size_t askers, const Reply& reply);
  Description remember(const std::string& service, const Reply& reply);
  Description parse(const Reply& reply);

  Cluster& cluster_;
  std::map<std::string, std::deque<Request>> waiting_;      // by service; none is empty
  std::map<std::string, Description, std::less<>> parsed_;  // by reply
  std::map<std::string, Description> cached_;               // by service
};

}  // namespace gateway
