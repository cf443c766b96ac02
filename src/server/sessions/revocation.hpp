// revocation.hpp: the leader ends the sessions that have outlived a permission of their key.
//
// A command can leave something behind that lasts as long as its session, such as a lock or a
// subscription. Only the service knows what, and pushes are numbered without gaps, so the whole
// session has to end. The log gets an ordinary close or expiry.
//
// Invariant: no push is sent to a key that may not use the service which made it.
//
// Threads: none.
#pragma once

#include <map>
#include <string>

#include "server/sessions/proposals.hpp"
#include "server/sessions/session_table.hpp"

namespace raftcs::server {

class Revocation {
 public:
  Revocation(NodeState& node, SessionTable& sessions, Proposals& proposals, Clients& clients)
      : node_(node), sessions_(sessions), proposals_(proposals), clients_(clients) {}

  void restored(const Restored& restored);
  void applied(const rsm::ApplyOutput& output);  // before its pushes are delivered

  // Call before a command is proposed or run.
  void admitted(Session& s, const rsm::ServiceInfo& service, Session::Use how);

  Status admit_opening(const rsm::Capabilities& capabilities, const CurveKey& key);
  // Both return false if the session has been ended instead.
  bool admit_binding(Session& s, const CurveKey& key);
  bool admit_push(Session& s, const CurveKey& key, ServiceNum service);
  // The session has never used this table service, and certainly may not receive its pushes.
  bool is_bystander(SessionNum session, ServiceNum service);
  void access_changed(const Access::List& before);

 private:
  struct Sender {
    std::string name;
    bool has_tables = false;
    bool is_queue = false;

    bool may_push_to(const config::Grant& grant) const;
  };

  // Returns the permission that the session relies on and has lost, or an empty string.
  std::string lost_permission(const Session& s, const config::Grant& before,
                              const config::Grant& after) const;
  void end(Session& s, const std::string& reason);

  NodeState& node_;
  SessionTable& sessions_;
  Proposals& proposals_;
  Clients& clients_;
  // NodeState::services is updated only after the pushes, and lacks the dropped services, whose
  // stored pushes are still delivered.
  std::map<ServiceNum, Sender> senders_;
  Access::List indexed_list_;
  std::multimap<std::string_view, const config::Grant*> grants_by_name_;  // of that list
  Repeats logged_;                                                        // by key name
};

}  // namespace raftcs::server
