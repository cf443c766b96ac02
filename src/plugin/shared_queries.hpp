// shared_queries.hpp: concurrent queries on the one instance of a type with its own directory.
//
// A query may see a command that is still running. If that command fails, it can be skipped, and
// its effects never happened. So the answer waits for the command's outcome.
//
// Threads: query() and read() any. All else belongs to the instance's thread.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <utility>

#include "raftcs_plugin.h"
#include "rsm/concurrent_queries.hpp"

namespace raftcs::plugin {

class SharedQueries final : public rsm::Beside, public rsm::Readable {
 public:
  // `on_failure` gets the status of a failed query, on its thread and before end() returns.
  SharedQueries(const raftcs_sm_type_t& type, void* sm,
                std::function<void(raftcs_status_t)> on_failure)
      : type_(type), sm_(sm), on_failure_(std::move(on_failure)) {}

  // Surround each call that may change the state.
  void begin_change();
  void end_change(bool has_succeeded);
  // Refuses further queries, and waits until the instance may be destroyed.
  void end();

  Status query(const raftcs_query_t& query, const raftcs_sink_t& sink,
               const rsm::Patience& patience) override;
  Status read(const Read& read, const rsm::Patience& patience) override;

 private:
  const raftcs_sm_type_t& type_;
  void* const sm_;
  const std::function<void(raftcs_status_t)> on_failure_;
  std::mutex mutex_;
  std::condition_variable changed_;
  uint64_t begun_ = 0, succeeded_ = 0;  // changes
  size_t running_ = 0;                  // queries
  bool is_open_ = true;
};

}  // namespace raftcs::plugin
