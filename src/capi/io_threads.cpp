// io_threads.cpp: see io_threads.hpp.
#include "capi/io_threads.hpp"

#include <string>

namespace raftcs::capi {

Result<std::shared_ptr<net::Context>> start_io_threads(const config::Config& settings,
                                                       int default_count) {
  const auto configured = static_cast<int>(settings.integer("network.io_threads"));
  const int count = configured != 0 ? configured : default_count;
  auto context = net::Context::get(net::Users::clients, count);
  if (!context && count > 1)
    return context.status().with_context("cannot start " + std::to_string(count) +
                                         " I/O threads (network.io_threads)");
  if (!context || configured == 0 || (*context)->io_threads() == configured) return context;
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "network.io_threads is " + std::to_string(configured) +
              ", but an earlier client or server of this process has fixed it at " +
              std::to_string((*context)->io_threads()) +
              ". Set it on the first client or server, and to the same number or 0 on later ones"};
}

}  // namespace raftcs::capi
