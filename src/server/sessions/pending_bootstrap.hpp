// pending_bootstrap.hpp: the log's record of a bootstrap that waits for a decoupled service that
// starts slowly. Logs of release 0.10 also have it for a silent initial member.
//
// The record is a session without a client. Its id is fixed, which no client can choose, and its
// capabilities list the types whose services are unfinished.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "rsm/machine.hpp"

namespace raftcs::server {

struct PendingBootstrap {
  SessionNum session;  // closing it ends the bootstrap
  std::set<std::string> types;

  static Uuid session_id();
  // Has no effect while an earlier record exists. `proof` is random.
  static rsm::CreateSession record(const std::set<std::string>& types, const Uuid& proof);
  // nullopt for any other session.
  static std::optional<PendingBootstrap> of(SessionNum session, const Uuid& id,
                                            const rsm::Capabilities& capabilities);
};

}  // namespace raftcs::server
