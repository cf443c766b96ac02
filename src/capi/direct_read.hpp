// direct_read.hpp: raftcs_server_read and its barrier, for a running server.
#pragma once

#include <cstdint>
#include <memory>

#include "capi/queue.hpp"
#include "raftcs.h"
#include "server/reads/local_queries.hpp"

namespace raftcs::capi {

struct DirectReader {
  std::shared_ptr<server::LocalQueries> node;
  int64_t default_timeout_ms = 0;

  raftcs_status_t read(const char* service, const raftcs_call_options_t* options,
                       raftcs_read_fn function, void* context) const;
  raftcs_status_t add_barrier(const char* service, const raftcs_call_options_t* options,
                              const std::shared_ptr<Queue>& queue, uint64_t tag) const;
};

}  // namespace raftcs::capi
