// security.cpp: see security.hpp.
#include "server/start/security.hpp"

#include <utility>
#include <vector>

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

Result<net::KeyPair> read_own_keys(const std::string& path) {
  RCS_ASSIGN(secret, config::read_secret_key(path));
  auto own = net::key_pair_of(secret);
  if (!own) return own.status().with_context(path);
  return own;
}

Status reload_allow_list(const std::string& path, config::AllowList* list) {
  constexpr const char* kUnchanged = "the earlier allow list stays in force";
  auto listed = config::read_allow_list(path);
  if (!listed) return listed.status().with_context(kUnchanged);
  // A failed copy leaves an empty file, which would separate all members.
  if (listed->empty() && !list->empty())
    return Status(RAFTCS_ERR_MALFORMED, path + ": there is no key in it").with_context(kUnchanged);
  const Status mode = config::check_allow_list_mode(path);
  *list = mode.is_ok() ? std::move(*listed) : config::common_grants(*list, *listed);
  return mode.with_context("only the removals from the allow list are in force");
}

Security security_from(const Options& options, SecurityContents contents) {
  Security out;
  const std::set<CurveKey> peers = config::peers_of(contents.list);
  std::vector<CurveKey> servers = contents.server_keys.keys();
  servers.insert(servers.end(), peers.begin(), peers.end());
  out.to_peers = std::make_shared<const net::Credentials>(
      net::Credentials{contents.own, std::move(servers), options.security.allows_keyless});
  out.warning = own_key_warning(options, contents.own, contents.list);
  if (options.security.asks) {
    out.keys = net::ServerKeys{contents.own, config::keys_of(contents.list), peers};
    out.allows = std::make_shared<const config::AllowList>(contents.list);
  }
  out.contents = std::move(contents);
  return out;
}

}  // namespace

Result<Security> read_security(const Options& options) {
  const SecurityFiles& files = options.security;
  if (files.key.empty() && files.allow.empty()) return Security();
  if (files.key.empty())
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "security.allow needs security.key, the server's own; 'raftcs keygen' makes one"};
  if (files.allow.empty())
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "security.key needs security.allow: the list of authorized keys and their roles"};
  RCS_ASSIGN(own, read_own_keys(files.key));
  RCS_ASSIGN(list, config::read_allow_list(files.allow));
  RCS_TRY(config::check_allow_list_mode(files.allow));
  RCS_ASSIGN(servers, config::KeyList::read(files.server_keys));
  return security_from(options, {own, std::move(list), std::move(servers)});
}

Status reload_security(const Options& options, Security* security) {
  if (!security->contents) return {};
  SecurityContents contents = *security->contents;
  Status result;
  const auto note = [&result](const Status& status) {
    if (!status.is_ok())
      result =
          result.is_ok() ? status : Status(result.code(), result.text() + "; " + status.text());
  };
  const Result<net::KeyPair> own = read_own_keys(options.security.key);
  if (own) contents.own = *own;
  note(own.status().with_context("the earlier secret key stays in force"));
  note(reload_allow_list(options.security.allow, &contents.list));
  for (const Status& error : contents.server_keys.read_again())
    note(error.with_context("the earlier server keys of a file stay in force"));
  *security = security_from(options, std::move(contents));
  return result;
}

}  // namespace raftcs::server
