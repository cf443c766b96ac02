// readers.hpp: extra instances of a type with state files, for concurrent queries.
//
// Each is used by one thread at a time, and sees the files as of the start of its query. A query's
// writes are private to it.
//
// Threads: any; one instance has the calls.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "files/view.hpp"
#include "plugin/long_calls.hpp"
#include "raftcs_plugin.h"
#include "rsm/concurrent_queries.hpp"

namespace raftcs::plugin {

class Readers final : public rsm::Beside {
 public:
  // The type and the host outlive it, also where somebody still has a query.
  Readers(const raftcs_sm_type_t& type, const raftcs_host_t* host, std::string service,
          std::shared_ptr<files::Store> store, ScratchDirectory scratch);
  ~Readers() override;

  // For each call of the instance: no query begins in the middle of one.
  std::unique_lock<std::mutex> call() { return std::unique_lock(calls_); }
  // The instance goes, or begins with other files. Queries that run end soon.
  void end();

  Status query(const raftcs_query_t& query, const raftcs_sink_t& sink,
               const rsm::Patience& patience) override;

 private:
  class Reader;
  std::shared_ptr<const files::View> view();

  const raftcs_sm_type_t& type_;
  const raftcs_host_t* const host_;
  const std::string service_;
  const ScratchDirectory scratch_;
  std::mutex calls_;
  std::shared_ptr<files::Store> store_;  // null: it has ended
  std::mutex mutex_;                     // of idle_
  std::vector<std::unique_ptr<Reader>> idle_;
};

}  // namespace raftcs::plugin
