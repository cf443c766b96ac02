// command_intake.hpp: admits a command, and passes it to the log or to the table services.
//
// The replicated state machine (rsm/machine.hpp) alone enforces exactly-once execution.
//
// Threads: none.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "server/sessions/sessions.hpp"
#include "server/tables/table_services.hpp"

namespace raftcs::server {

class CommandIntake {
 public:
  CommandIntake(NodeState& node, Clients& clients, Sessions& sessions, TableServices& tables)
      : node_(node), clients_(clients), sessions_(sessions), tables_(tables) {}

  // `key` is the command's idempotency key, or null. `user` is empty unless the client vouches.
  void submit(Connection& c, Session& s, const wire::Request& m,
              const std::shared_ptr<const rsm::CommandName>& key, const Bytes& user, Mono now);

  // Does the service's code declare the method as a subscription? nullopt: it is still starting.
  std::optional<bool> is_subscription(const wire::Request& m) const;

  void refuse(Connection& c, Session& s, const wire::Request& m, Refusal why);
  void refuse(Connection& c, Session& s, const wire::Request& m, const Status& why);

 private:
  struct Arrival {
    Connection& connection;
    Session& session;
    const wire::Request& request;
    const std::shared_ptr<const rsm::CommandName>& key;
    const Bytes& user;
    const rsm::ServiceInfo* service;  // null: none has that name
    ServiceNum num;
    bool has_tables;
    bool is_new;  // a retry skips some checks, because its reply exists
    Mono now;

    Deadline deadline() const {
      return Deadline::after(is_new ? request.hints.remaining_ms : 0, now);
    }
  };

  Status check_request(const Arrival& call);
  std::optional<Refusal> check_readiness(const Arrival& call, bool is_next) const;
  Decision check_load(const Arrival& call, ServiceNum waits_for, const TimeBudget* budget);
  void note_use(const Arrival& call);
  void pass_to_tables(const Arrival& call, TimeBudget* budget);
  void pass_to_log(const Arrival& call);
  std::shared_ptr<const rsm::CommandName> key_of(const Arrival& call) const;
  std::optional<bool> subscribes(const rsm::ServiceInfo& service, const wire::Request& m) const;
  void send_refusal(Connection& c, Session& s, const wire::Request& m, Refusal why,
                    const RefusalInfo& info);

  NodeState& node_;
  Clients& clients_;
  Sessions& sessions_;
  TableServices& tables_;
};

}  // namespace raftcs::server
