// gateway.hpp: request handling, independent of the connection.
//
// Threads: only the event loop's thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "raftcs-gateway/cluster.hpp"
#include "raftcs-gateway/connection_limiter.hpp"
#include "raftcs-gateway/message.hpp"
#include "raftcs-gateway/routing.hpp"
#include "raftcs-gateway/subscription.hpp"
#include "raftcs-gateway/tokens.hpp"

namespace gateway {

// A request whose head was accepted and whose body is read next. It does not refer to the head.
struct Accepted {
  Route route;
  std::shared_ptr<const Grant> grant{};  // null if no tokens are configured
  std::string command_name{};            // the idempotency key; "": none
  std::string user{};                    // the name of the token, if the gateway vouches for it
  Conditions conditions{};
  std::string last_event_id{};
  bool as_json = false;
  std::string authorization{};  // of a live query, whose token is checked again
};

class LiveQuery;

class Gateway {
 public:
  using Done = std::function<void(Answer)>;

  // With empty `tokens`, every request is allowed.
  Gateway(Cluster& cluster, Tokens tokens, std::vector<std::string> names, bool vouches)
      : cluster_(cluster),
        tokens_(std::move(tokens)),
        names_(std::move(names)),
        vouches_(vouches) {}

  void set_tokens(Tokens tokens);  // ends the live queries that they no longer allow

  // Accepts or rejects a request by its head, before the body is read.
  std::variant<Accepted, Answer> receive(const Head& head) const;
  // Runs any request except a watch. `done` may be called before this returns.
  void run(const Accepted& request, std::string_view body, Done done);
  // Returns the subscription, or an error response.
  std::variant<std::shared_ptr<EventSource>, Answer> watch(const Accepted& request);
  // The response if the token lacks the role.
  static std::optional<Answer> refuse(const Grant* grant, Role role, const std::string& service);

 private:
  std::variant<std::shared_ptr<EventSource>, Answer> watch_query(const Accepted& request);
  void run_kv(const Accepted& request, std::string_view body, Done done);
  void run_service(const Accepted& request, std::string_view body, Done done);
  void run_sql(const Accepted& request, std::string_view body, Done done);

  Cluster& cluster_;
  Tokens tokens_;
  const std::vector<std::string> names_;
  const bool vouches_;
  std::shared_ptr<size_t> subscriptions_ = std::make_shared<size_t>(0);
  std::shared_ptr<std::set<LiveQuery*>> live_queries_ = std::make_shared<std::set<LiveQuery*>>();
};

}  // namespace gateway
