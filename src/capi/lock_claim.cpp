// lock_claim.cpp: see lock_claim.hpp.
#include "capi/lock_claim.hpp"

#include <cstdlib>
#include <map>
#include <mutex>
#include <vector>

#include "capi/client_core.hpp"
#include "capi/guard.hpp"
#include "capi/sql_protocol.hpp"
#include "sys/clock.hpp"

namespace raftcs::capi {
namespace {

// Closing and exiting wait no longer than this. After that, the end of the session frees the lock.
constexpr int64_t kUnlockTimeoutMs = 3'000;
constexpr size_t kClaimNameBytes = 16;

// The beginnings of the messages, up to the connection's name (plugins/sql/README.md).
constexpr std::string_view kClaimingMessages[] = {
    "\x94\xaawrite_lock\xc4\x10", "\x94\xa4lock\xc4\x10", "\x93\xabreserve_ids\xc4\x10"};
constexpr std::string_view kUnlockMessage = "\x92\xa6unlock\xc4\x10";

}  // namespace

struct LockClaim::Registry {
  const pid_t pid = sys::process_id();
  std::mutex lock;
  std::map<std::string_view, LockClaim*> claims;     // by name
  std::vector<std::weak_ptr<ClientCore>> unlocking;  // clients that may still send
  std::atomic<bool> is_used{false};
};

// Never destroyed, because other threads may outlive static objects. A forked process makes its
// own: the locks are the parent's.
LockClaim::Registry* LockClaim::registry(bool create) {
  static std::atomic<Registry*> current{nullptr};
  Registry* found = current.load();
  if (found != nullptr && found->pid == sys::process_id()) return found;
  if (!create) return nullptr;
  auto made = std::make_unique<Registry>();
  return current.compare_exchange_strong(found, made.get()) ? made.release() : found;
}

LockClaim::LockClaim() : registry_(registry(true)), name_(sql_name()) {
  const std::lock_guard hold(registry_->lock);
  registry_->claims.emplace(name_, this);
}

LockClaim::~LockClaim() {
  if (registry_->pid != sys::process_id()) return;
  const std::lock_guard hold(registry_->lock);
  registry_->claims.erase(name_);
  guard_void([this] { release(); });
}

void LockClaim::settle() { is_open_.store(false); }

void LockClaim::note_command(const raftcs_client& client, const char* service,
                             std::string_view command) {
  for (const std::string_view beginning : kClaimingMessages) {
    Registry* const all = command.starts_with(beginning) ? registry(false) : nullptr;
    if (all == nullptr) continue;
    // Registered this late, it runs before the destructors of what the client needs.
    if (!all->is_used.exchange(true)) (void)std::atexit(&release_at_exit);
    const std::lock_guard hold(all->lock);
    const auto found = all->claims.find(command.substr(beginning.size(), kClaimNameBytes));
    if (found == all->claims.end()) return;
    LockClaim& claim = *found->second;
    claim.core_ = client.core;
    claim.runtime_ = client.runtime.get();
    claim.service_ = service;
    claim.is_open_.store(true);
  }
}

void LockClaim::release() {
  if (!is_open_.exchange(false)) return;
  const std::shared_ptr<ClientCore> core = core_.lock();
  if (core == nullptr) return;
  Call call;
  call.kind = Call::Kind::submit;
  call.service = service_;
  call.payload = Bytes::copy(std::string(kUnlockMessage) + name_);
  call.deadline = sys::mono_in_ms(kUnlockTimeoutMs);
  std::erase_if(registry_->unlocking,
                [&](const auto& each) { return each.expired() || each.lock() == core; });
  registry_->unlocking.push_back(core);
  core->post_detached(runtime_, std::move(call));
}

void LockClaim::release_all_of(const ClientCore& core) {
  Registry* const all = registry(false);
  if (all == nullptr || !all->is_used.load()) return;
  const std::lock_guard hold(all->lock);
  for (const auto& [name, claim] : all->claims)
    if (claim->is_open_.load() && claim->core_.lock().get() == &core) claim->release();
}

void LockClaim::release_at_exit() {
  guard_void([] {
    Registry* const all = registry(false);
    if (all == nullptr) return;
    std::unique_lock hold(all->lock);
    for (const auto& [name, claim] : all->claims) claim->release();
    const auto unlocking = all->unlocking;
    hold.unlock();
    const Mono deadline = sys::mono_in_ms(kUnlockTimeoutMs);
    for (const auto& each : unlocking)
      if (const auto core = each.lock()) core->wait_for_detached(deadline);
  });
}

}  // namespace raftcs::capi
