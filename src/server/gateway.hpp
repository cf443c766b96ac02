// gateway.hpp: decodes frames of clients and hands each message to the part that handles it.
//
// Keep-alives and administration are cheap, so each event-loop iteration serves them first.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/core/client_gate.hpp"
#include "server/reads/query_router.hpp"
#include "server/requests/command_intake.hpp"
#include "server/sessions/sessions.hpp"

namespace raftcs::server {

class Gateway final : public ClientGate {
 public:
  using Admin = std::function<void(const AdminOrigin& origin, const std::string& verb,
                                   const std::string& args_json, Mono now)>;
  Gateway(NodeState& node, Clients& clients, Sessions& sessions, ReadRounds& rounds,
          TableServices& tables, Index log_at_start, Admin admin)
      : node_(node),
        clients_(clients),
        sessions_(sessions),
        commands_(node, clients, sessions, tables),
        queries_(node, sessions, rounds, tables, log_at_start),
        admin_(std::move(admin)) {}

  void frame(net::ConnId conn, const CurveKey& key, const Bytes& frame, Mono now) override;
  void moves(net::ConnId conn, Mono now) override;
  void gone(net::ConnId conn);  // call when a frame could not be sent to the connection
  void ended(net::ConnId conn) override;
  void greet(Connection& c) override;
  void access_changed();      // connections whose key was revoked lose their sessions
  void serve_rest(Mono now);  // serves the deferred frames at the end of an iteration

 private:
  std::shared_ptr<rsm::CommandName> take_name(const Connection& c, std::string* service) const;
  void serve(Connection& c, const Bytes& frame, Mono now);
  void welcome(Connection& c, uint32_t version);  // version 0: there is no common one
  void on(Connection& c, wire::Hello&& m, Mono now);
  void on(Connection& c, wire::CreateSession&& m, Mono now);
  void on(Connection& c, wire::ContinueSession&& m, Mono now);
  void on(Connection& c, wire::KeepAlive&& m, Mono now);
  void on(Connection& c, wire::Request&& m, Mono now);
  void on(Connection& c, wire::Query&& m, Mono now);
  void on(Connection& c, wire::PushAck&& m, Mono now);
  void on(Connection& c, wire::CloseSession&& m, Mono now);
  void on(Connection& c, wire::Admin&& m, Mono now);
  void on(Connection& c, wire::TopologyRequest&& m, Mono now);

  NodeState& node_;
  Clients& clients_;
  Sessions& sessions_;
  CommandIntake commands_;
  QueryRouter queries_;
  const Admin admin_;
  std::vector<std::pair<net::ConnId, Bytes>> rest_;  // this iteration's deferred frames
  std::vector<wire::ClientMessage> decoded_;
  size_t admin_calls_ = 0;  // in this iteration
};

}  // namespace raftcs::server
