// security.hpp: loads the server's keys and its list of authorized keys from their files, at
// startup and on request.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "config/allow_list.hpp"
#include "config/key_files.hpp"
#include "net/server_sockets.hpp"
#include "server/core/options.hpp"

namespace raftcs::server {

// The contents of the files, as far as they are in force.
struct SecurityContents {
  net::KeyPair own;
  config::AllowList list;
  config::KeyList server_keys;
};

struct Security {
  std::optional<net::ServerKeys> keys;              // nullopt: connections are not authenticated
  net::CredentialsPtr to_peers;                     // null if this server has no key
  std::shared_ptr<const config::AllowList> allows;  // null: all requests are permitted
  // Why other members may refuse this server's key, or empty. Their lists may differ from its own.
  std::string warning;
  std::optional<SecurityContents> contents;  // nullopt if this server has no key
};
Result<Security> read_security(const Options& options);

// Each file counts on its own, so that a fault in one cannot keep a revoked key in force. The
// result names the refused files. `security` has the changes of the others even then.
Status reload_security(const Options& options, Security* security);

}  // namespace raftcs::server
