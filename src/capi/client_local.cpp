// client_local.cpp: see client_local.hpp.
#include "capi/client_local.hpp"

#include <algorithm>
#include <map>

#include "capi/guard.hpp"
#include "sys/process_id.hpp"

namespace raftcs::capi {
namespace {

struct LocalNodes {
  const pid_t pid = sys::process_id();
  std::mutex mutex;
  std::map<std::string, std::weak_ptr<server::LocalQueries>> by_address;
};

// A forked child gets its own, because the parent's servers do not run there and the lock may be
// held. None is freed, so that threads may use it during exit.
LocalNodes& local_nodes() {
  static std::atomic<LocalNodes*> current{nullptr};
  LocalNodes* known = current;
  if (known != nullptr && known->pid == sys::process_id()) return *known;
  auto made = std::make_unique<LocalNodes>();
  return current.compare_exchange_strong(known, made.get()) ? *made.release() : *known;
}

}  // namespace

void LocalReader::offer(const std::string& address,
                        const std::shared_ptr<server::LocalQueries>& node) {
  LocalNodes& nodes = local_nodes();
  const std::lock_guard lock(nodes.mutex);
  std::erase_if(nodes.by_address, [](const auto& each) { return each.second.expired(); });
  nodes.by_address[address] = node;
}

std::unique_ptr<LocalReader> LocalReader::find(const client::SessionOptions& options) {
  if (std::ranges::find(options.endpoints, options.reads_from) == options.endpoints.end())
    return nullptr;
  LocalNodes& nodes = local_nodes();
  const std::lock_guard lock(nodes.mutex);
  const auto found = nodes.by_address.find(options.reads_from);
  auto node = found != nodes.by_address.end() ? found->second.lock() : nullptr;
  if (node == nullptr) return nullptr;
  return std::make_unique<LocalReader>(
      std::move(node), options.credentials ? options.credentials->own.public_key : CurveKey(),
      options.own_writes);
}

void LocalReader::connected() { has_session_ = true; }

void LocalReader::session_lost() {
  const std::lock_guard lock(mutex_);
  has_session_ = false;
  session_ = 0;
  ++losses_;
}

void LocalReader::close() {
  is_closed_ = true;
  node_->interrupt();
}

SessionNum LocalReader::look_up_session(client::Runtime& runtime, client::SessionHandle handle) {
  std::unique_lock lock(mutex_);
  const uint64_t losses = losses_;
  lock.unlock();
  const SessionNum num = node_->session_of(runtime.info(handle).session_id);
  lock.lock();
  if (losses == losses_) session_ = num.value;
  return num;
}

std::optional<server::LocalAnswer> LocalReader::run(client::Runtime& runtime,
                                                    client::SessionHandle handle,
                                                    const client::Engine::Call& call) {
  if (!has_session_ || is_closed_ || call.routing == client::Routing::to_leader)
    return std::nullopt;
  SessionNum session(session_.load());
  if (!session) {
    if (!node_->offers(call.service)) return std::nullopt;
    session = look_up_session(runtime, handle);
  }
  const client::OwnWrites::Read read = own_writes_->plan_here(call);
  const auto age_ms = static_cast<DurationNs>(std::min<uint64_t>(read.max_age_ms, UINT32_MAX));
  const CallbackScope as_on_a_worker;
  std::optional<server::LocalAnswer> answer =
      node_->run({call.service,
                  call.payload.view(),
                  read.consistency == wire::Consistency::stale,
                  {age_ms * kNsPerMs, read.min_index},
                  call.deadline,
                  key_,
                  session,
                  is_closed_});
  if (answer && answer->status == RAFTCS_OK) own_writes_->answered_here(answer->index, read.closes);
  return answer;
}

}  // namespace raftcs::capi
