// shared_instance.cpp: see shared_instance.hpp.
#include "server/core/shared_instance.hpp"

#include <algorithm>

namespace raftcs::server {

bool SharedInstance::is_of(const rsm::Readable* instance) const {
  const std::lock_guard lock(mutex_);
  return instance_.get() == instance;
}

void SharedInstance::set_context(const rsm::QueryContext& context) {
  const std::lock_guard lock(mutex_);
  context_ = context;
}

void SharedInstance::close() {
  std::shared_ptr<rsm::Readable> last;  // destroyed without the lock
  const std::lock_guard lock(mutex_);
  is_open_ = false;
  last.swap(instance_);
}

ReadOutcome SharedInstance::read(const ReadFunction& read, LogTime log_time,
                                 const rsm::Patience& patience) {
  using Kind = ReadOutcome::Kind;
  std::unique_lock lock(mutex_);
  const std::shared_ptr<rsm::Readable> instance = instance_;
  rsm::QueryContext context = context_;
  lock.unlock();
  if (instance == nullptr) return {};
  context.log_time = std::max(context.log_time, log_time);
  struct {
    const ReadFunction& read;
    raftcs_query_t query;
    ReadOutcome outcome;
  } call{read, context.query({}, {}), {}};
  // Two captures fit into a std::function without an allocation.
  const Status status = instance->read(
      [this, &call](void* sm) -> raftcs_status_t {
        call.outcome.kind = Kind::failed;
        const raftcs_status_t result = call.read(sm, call.query);
        call.outcome.seen = begun();
        // The files of a closed instance say nothing about those of its successor.
        const bool is_kept = result == RAFTCS_OK || (result == RAFTCS_ERR_CORRUPT && is_open());
        return is_kept ? result : RAFTCS_ERR_PLUGIN_FAILED;
      },
      patience);
  if (call.outcome.kind == Kind::not_run) return {};
  if (!is_open() || status.code() == RAFTCS_ERR_BUSY) return {Kind::orphaned};
  if (status.code() == RAFTCS_ERR_RESOURCE_LIMIT) return {Kind::timed_out};
  return {status.is_ok() ? Kind::succeeded : Kind::failed, call.outcome.seen};
}

}  // namespace raftcs::server
