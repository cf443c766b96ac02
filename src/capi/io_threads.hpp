// io_threads.hpp: applies the setting network.io_threads to the process's ZeroMQ context.
#pragma once

#include <memory>

#include "base/result.hpp"
#include "config/settings.hpp"
#include "net/context.hpp"

namespace raftcs::capi {

// Returns the context of client connections, which the caller holds until it has opened its
// sockets. A new context gets `default_count` threads unless the setting names a number. Fails if
// an existing context has another number than the setting names.
Result<std::shared_ptr<net::Context>> start_io_threads(const config::Config& settings,
                                                       int default_count);

}  // namespace raftcs::capi
