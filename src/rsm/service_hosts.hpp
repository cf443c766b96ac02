// service_hosts.hpp: a host extension that gives each service its own host. Internal to raftcs.
#pragma once

#include <string>

#include "raftcs_plugin.h"

namespace raftcs::rsm {

constexpr char kServiceHostsExtension[] = "raftcs.service_hosts/1";

class ServiceHosts {
 public:
  virtual ~ServiceHosts() = default;
  // [any thread] Returns `outer`, or a wrapper that is valid for as long.
  virtual const raftcs_host_t* wrap(const raftcs_host_t* outer,
                                    const std::string& service) const = 0;
};

inline const raftcs_host_t* host_for(const raftcs_host_t* host, const std::string& service) {
  if (host == nullptr || host->extension == nullptr) return host;
  const void* found = host->extension(host, kServiceHostsExtension);
  return found == nullptr ? host : static_cast<const ServiceHosts*>(found)->wrap(host, service);
}

}  // namespace raftcs::rsm
