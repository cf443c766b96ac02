// starting_worker.hpp: what the workers of plugins and of embedded code have in common.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "tables/worker/worker.hpp"
#include "tables/worker/worker_link.hpp"

namespace raftcs::server {

class StartingWorker : public tables::Worker {
 public:
  // Once, before the first batch. It gives up early if `is_wanted` returns false.
  virtual Result<tables::Hello> await_hello(const std::function<bool()>& is_wanted) = 0;
};

// Returns the place in its batch of the call that a worker is running.
inline std::optional<size_t> running_call(const tables::Progress& progress) {
  const uint64_t call = progress.call;
  return call > 0 ? std::optional<size_t>(call - 1) : std::nullopt;
}

inline tables::BatchResult missed_deadline(DurationNs timeout_ns, std::optional<size_t> culprit) {
  return {.loss = tables::BatchResult::Loss::timeout,
          .reason = "the call did not finish within its deadline of " +
                    std::to_string(timeout_ns / kNsPerMs) + " ms (the service's timeout_ms)",
          .culprit = culprit};
}

}  // namespace raftcs::server
