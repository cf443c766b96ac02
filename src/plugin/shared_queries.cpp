// shared_queries.cpp: see shared_queries.hpp.
#include "plugin/shared_queries.hpp"

#include <chrono>
#include <string>
#include <utility>

#include "base/mutant.hpp"
#include "rsm/services.hpp"

namespace raftcs::plugin {
namespace {

constexpr std::chrono::milliseconds kPatiencePoll{20};

}  // namespace

void SharedQueries::begin_change() {
  const std::lock_guard lock(mutex_);
  ++begun_;
}

void SharedQueries::end_change(bool has_succeeded) {
  const std::lock_guard lock(mutex_);
  if (has_succeeded)
    succeeded_ = begun_;
  else
    is_open_ = false;
  changed_.notify_all();
}

void SharedQueries::end() {
  std::unique_lock lock(mutex_);
  is_open_ = false;
  changed_.wait(lock, [this] { return running_ == 0; });
}

Status SharedQueries::query(const raftcs_query_t& query, const raftcs_sink_t& sink,
                            const rsm::Patience& patience) {
  return read([&](void* sm) { return type_.query(sm, &query, &sink); }, patience);
}

Status SharedQueries::read(const Read& read, const rsm::Patience& patience) {
  const auto restarting = [] { return Status(RAFTCS_ERR_BUSY, "the service is restarting"); };
  std::unique_lock lock(mutex_);
  if (!is_open_) return restarting();
  ++running_;
  lock.unlock();
  std::string what;
  const raftcs_status_t status = rsm::guarded(&what, [&] { return read(sm_); });
  if (status != RAFTCS_OK) on_failure_(status);
  lock.lock();
  if (--running_ == 0 && !is_open_) changed_.notify_all();
  for (const uint64_t seen = begun_; succeeded_ < seen && !RCS_MUTANT("DR-06");) {
    if (!is_open_) return restarting();
    if (patience.is_over && patience.is_over())
      return {RAFTCS_ERR_RESOURCE_LIMIT,
              "the query timed out while it waited for a slow command that it may have seen"};
    changed_.wait_for(lock, kPatiencePoll);
  }
  return status == RAFTCS_OK ? Status::ok() : Status(status, std::move(what));
}

}  // namespace raftcs::plugin
