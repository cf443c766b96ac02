// gateway.hpp: request handling, independent of the connection.
//
// Threads: only the event loop's thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "gateway/cluster.hpp"
#include "gateway/connection_limiter.hpp"
#include "gateway/descriptions.hpp"
#include "gateway/message.hpp"
#include "gateway/routing.hpp"
#include "gateway/subscription.hpp"
#include "gateway/tokens.hpp"

namespace gateway {

// A request whose head was accepted and whose body is read next. It does not refer to the head.
struct Accepted {
  Route route;
  std::shared_ptr<const Grant> grant{};  // null if no tokens are configured
  std::string command_name{};            // the idempotency key; "": none
  std::string user{};                    // for whom the gateway vouches; "" without tokens
  Conditions conditions{};
  std::string last_event_id{};
  bool as_json = false;
  std::string authorization{};  // for checking the token again
};

class Gateway {
 public:
  using Done = std::function<void(Answer)>;

  // Without `tokens`, every request is allowed. An empty set allows none. A `user`
  // replaces the names of all tokens as ctx.user.
  Gateway(Cluster& cluster, std::optional<Tokens> tokens, std::vector<std::string> names,
          std::optional<std::string> user)
      : cluster_(cluster),
        tokens_(std::move(tokens)),
        names_(std::move(names)),
        user_(std::move(user)) {}

  const std::optional<Tokens>& tokens() const { return tokens_; }
  void set_tokens(Tokens tokens);  // ends the streams and sessions that they no longer allow
  void set_reload_failed(bool has_failed) { has_reload_failed_ = has_failed; }  // for /health

  // Accepts or rejects a request by its head, before the body is read.
  std::variant<Accepted, Answer> receive(const Head& head) const;
  // Gives the request the present grant of its token, or returns the refusal. Whatever has waited
  // for its client since receive() must pass this again.
  std::optional<Answer> authorize(Accepted* request) const;
  // Runs any request except a watch. `done` may be called before this returns.
  void run(const Accepted& request, std::string_view body, Done done);
  // Returns the subscription, or an error response.
  std::variant<std::shared_ptr<EventSource>, Answer> watch(const Accepted& request);
  // The response if the token lacks the role.
  static std::optional<Answer> refuse(const Grant* grant, Role role, const std::string& service);

 private:
  using Streams = std::map<EventSource*, Accepted>;

  // The stream stays in `all` until it is destroyed.
  template <class Source>
  static std::shared_ptr<EventSource> track(std::unique_ptr<Source> source, const Accepted& request,
                                            const std::shared_ptr<Streams>& all);
  std::variant<std::shared_ptr<EventSource>, Answer> watch_query(const Accepted& request);
  void run_kv(const Accepted& request, std::string_view body, Done done);
  void run_service(const Accepted& request, std::string_view body, Done done);
  void run_sql(const Accepted& request, std::string_view body, Done done);

  Cluster& cluster_;
  Descriptions descriptions_{cluster_};
  std::optional<Tokens> tokens_;
  const std::vector<std::string> names_;
  const std::optional<std::string> user_;
  bool has_reload_failed_ = false;
  std::shared_ptr<Streams> subscriptions_ = std::make_shared<Streams>();
  std::shared_ptr<Streams> live_queries_ = std::make_shared<Streams>();
};

}  // namespace gateway
