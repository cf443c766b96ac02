// open_access.cpp: see open_access.hpp.
#include "server/core/open_access.hpp"

#include "net/listener.hpp"
#include "storage/secured_mark.hpp"

namespace raftcs::server {
namespace {

constexpr const char* kOpenRemedy = "set security.open = true or RAFTCS_SECURITY_OPEN=1";

bool may_be_open_by_accident(const SecurityFiles& security) {
  return (security.key.empty() || !security.asks) && !security.is_open;
}

}  // namespace

Status check_exposure(const Options& options) {
  if (!may_be_open_by_accident(options.security)) return Status::ok();
  for (const std::string* endpoint : {&options.client_listen, &options.peer_listen}) {
    RCS_ASSIGN(is_local, net::would_listen_on_loopback(*endpoint));
    if (is_local) continue;
    const std::string remedy =
        options.security.key.empty()
            ? "Give it keys ('raftcs init-cluster' writes them) or listen on 127.0.0.1. If"
            : "The stage prepare requires none yet, so if";
    return {RAFTCS_ERR_INVALID_ARGUMENT, "this node requires no keys, so whoever reaches " +
                                             *endpoint + " could read and write everything. " +
                                             remedy + " you trust every host of that network, " +
                                             kOpenRemedy};
  }
  return Status::ok();
}

Status check_use_of_secured(const Options& options, const std::string& what) {
  if (!may_be_open_by_accident(options.security)) return Status::ok();
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          what + " belongs to a secured cluster, but this node would require no keys. Set " +
              "security.key and security.allow, without the stage prepare. To serve the data to " +
              "anyone who reaches this node, " + kOpenRemedy};
}

Status check_secured_data(sys::FileSystem& fs, const Options& options) {
  RCS_ASSIGN(is_secured, storage::is_secured(fs, options.data_dir));
  if (!is_secured) return Status::ok();
  return check_use_of_secured(options, "the data directory '" + options.data_dir + "'");
}

Result<bool> record_secured(sys::FileSystem& fs, const Options& options) {
  if (options.security.is_done()) RCS_TRY(storage::mark_secured(fs, options.data_dir));
  return storage::is_secured(fs, options.data_dir);
}

}  // namespace raftcs::server
