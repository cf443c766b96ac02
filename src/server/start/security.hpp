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
  std::optional<net::ServerKeys> keys;              // none: it lets everybody in
  net::CredentialsPtr to_peers;                     // null: it has no key
  std::shared_ptr<const config::AllowList> allows;  // null: everybody may do everything
  // What is likely a mistake, each with what to do. A start bears it: it may have served for long.
  std::vector<std::string> doubts;
};
Result<Security> read_security(const Options& options);

}  // namespace raftcs::server
