// shared_instance.hpp: an instance of a decoupled service, as direct reads reach it.
//
// The executor closes it when it discards the instance, and does not wait for reads. The last read
// that is still running then destroys the instance.
//
// Threads: any.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "rsm/concurrent_queries.hpp"

namespace raftcs::server {

using ReadFunction = std::function<raftcs_status_t(void* sm, const raftcs_query_t& query)>;

struct ReadOutcome {
  enum class Kind : uint8_t {
    not_run,    // the instance was closed before
    succeeded,  // and so has every command that it may have seen
    failed,
    orphaned,  // the instance has failed or was closed meanwhile
    timed_out  // it waited for a command
  };
  Kind kind = Kind::not_run;
  Index seen{};  // the last entry whose effects it may have seen
};

class SharedInstance {
 public:
  // `host` owns what the instance was given at its creation.
  SharedInstance(std::shared_ptr<const void> host, std::shared_ptr<rsm::Readable> instance)
      : host_(std::move(host)), instance_(std::move(instance)) {}

  // For the executor.
  bool is_of(const rsm::Readable* instance) const;
  void set_begun(Index entry) { begun_ = entry.value; }
  void set_context(const rsm::QueryContext& context);
  void close();

  bool is_open() const { return is_open_; }
  Index begun() const { return Index(begun_); }
  // The instance has all its entries up to `log_time`.
  ReadOutcome read(const ReadFunction& read, LogTime log_time, const rsm::Patience& patience);

 private:
  const std::shared_ptr<const void> host_;
  std::atomic<uint64_t> begun_{0};
  std::atomic<bool> is_open_{true};
  mutable std::mutex mutex_;  // guards the members below
  std::shared_ptr<rsm::Readable> instance_;
  rsm::QueryContext context_;
};

}  // namespace raftcs::server
