// security.cpp: see security.hpp.
#include "server/start/security.hpp"

#include "config/key_files.hpp"

namespace raftcs::server {
namespace {

// Returns a warning if members that have the same list would reject this server; otherwise "".
std::string own_key_warning(const Options& o, const net::KeyPair& own,
                            const config::AllowList& list) {
  const auto found = list.find(own.public_key);
  if (found != list.end() && found->second.has(config::Role::peer)) return "";
  if (found == list.end() && (list.contains(own.secret_key) || o.security.key.ends_with(".pub")))
    return "security.key: " + o.security.key +
           " has a public key: give the secret one, which 'raftcs keygen' wrote into a file that "
           "ends with .key";
  if (o.cluster.size() <= 1 && o.join.empty() && config::peers_of(list).empty()) return "";
  if (found != list.end())
    return "security.allow: " + o.security.allow + " does not give '" + found->second.name +
           "', which is this server, the role peer, so other members refuse it: add the role in "
           "the list of each server";
  return "security.allow: " + o.security.allow +
         " lacks this server's own key, so other members refuse it: add to the list of each "
         "server the line: " +
         own.public_key.text() + " node" + to_string(o.id) + " peer";
}

}  // namespace

Result<Security> read_security(const Options& options) {
  const SecurityFiles& files = options.security;
  Security out;
  if (files.key.empty() && files.allow.empty()) return out;
  if (files.key.empty())
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "security.allow needs security.key, the server's own; 'raftcs keygen' makes one"};
  if (files.allow.empty())
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "security.key needs security.allow: the list of authorized keys and their roles"};
  RCS_ASSIGN(secret, config::read_secret_key(files.key));
  const auto own = net::key_pair_of(secret);
  if (!own) return own.status().with_context(files.key);
  RCS_ASSIGN(list, config::read_allow_list(files.allow));
  RCS_ASSIGN(servers, config::read_keys(files.server_keys));
  const std::set<CurveKey> peers = config::peers_of(list);
  servers.insert(servers.end(), peers.begin(), peers.end());
  out.to_peers = std::make_shared<const net::Credentials>(
      net::Credentials{*own, std::move(servers), files.allows_keyless});
  out.warning = own_key_warning(options, *own, list);
  if (!files.asks) return out;
  out.keys = net::ServerKeys{*own, config::keys_of(list), peers};
  out.allows = std::make_shared<const config::AllowList>(std::move(list));
  return out;
}

}  // namespace raftcs::server
