// readers.hpp: extra instances of a type with state files, for concurrent queries.
//
// Each is used by one thread at a time, and sees the files as of the start of its query. A query's
// writes are private to it.
//
// Threads: any. All other calls go to the main instance.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "checkpoints/view.hpp"
#include "plugin/file_numbers.hpp"
#include "plugin/kept_views.hpp"
#include "plugin/long_calls.hpp"
#include "raftcs_plugin.h"
#include "rsm/concurrent_queries.hpp"

namespace raftcs::plugin {

class Readers final : public rsm::Beside {
 public:
  // `type` and `host` must outlive this object, which a running query may keep alive.
  Readers(const raftcs_sm_type_t& type, const raftcs_host_t* host, std::string service,
          std::shared_ptr<files::Store> store, std::shared_ptr<FileNumbers> numbers,
          ScratchDirectory scratch);
  ~Readers() override;

  // The main instance holds this lock during each call, so that no query starts within one.
  std::unique_lock<std::mutex> call() { return std::unique_lock(calls_); }
  // Call this when the main instance is destroyed or restored. Running queries fail soon after.
  void end();
  void expire_views(int64_t cluster_time_ns) { kept_views_.expire(cluster_time_ns); }

  Status query(const raftcs_query_t& query, const raftcs_sink_t& sink,
               const rsm::Patience& patience) override;

 private:
  class Reader;
  std::shared_ptr<const files::View> view();

  const raftcs_sm_type_t& type_;
  const raftcs_host_t* const host_;
  const std::string service_;
  const std::shared_ptr<FileNumbers> numbers_;
  const ScratchDirectory scratch_;
  KeptViews kept_views_;
  std::mutex calls_;
  std::shared_ptr<files::Store> store_;  // null after end()
  std::mutex mutex_;                     // guards idle_
  std::vector<std::unique_ptr<Reader>> idle_;
};

}  // namespace raftcs::plugin
