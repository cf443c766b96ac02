// security.hpp: loads the server's keys and its list of authorized keys from their files, at
// startup and on request.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "config/allow_list.hpp"
#include "net/server_sockets.hpp"
#include "server/core/options.hpp"

namespace raftcs::server {

struct Security {
  std::optional<net::ServerKeys> keys;              // nullopt: connections are not authenticated
  net::CredentialsPtr to_peers;                     // null if this server has no key
  std::shared_ptr<const config::AllowList> allows;  // null: all requests are permitted
  // Likely configuration mistakes, each with its remedy. They do not prevent a start, because the
  // server may have run like this for a long time.
  std::vector<std::string> doubts;
};
Result<Security> read_security(const Options& options);

}  // namespace raftcs::server
