// security.hpp: loads the server's keys and its list of authorized keys from their files, at
// startup and on request.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "config/allow_list.hpp"
#include "net/server_sockets.hpp"
#include "server/core/options.hpp"

namespace raftcs::server {

struct Security {
  std::optional<net::ServerKeys> keys;              // nullopt: connections are not authenticated
  net::CredentialsPtr to_peers;                     // null if this server has no key
  std::shared_ptr<const config::AllowList> allows;  // null: all requests are permitted
  // Why other members may refuse this server's key, or empty. Their lists may differ from its own.
  std::string warning;
};
Result<Security> read_security(const Options& options);

}  // namespace raftcs::server
