// kept_views.cpp: see kept_views.hpp.
#include "plugin/kept_views.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::plugin {

auto KeptViews::touch(uint64_t key, int64_t now_ns) -> Kept* {
  const auto found = std::ranges::find(all_, key, &Kept::key);
  if (found == all_.end()) return nullptr;
  found->used_ns = now_ns;
  all_.splice(all_.begin(), all_, found);
  return &*found;
}

bool KeptViews::keep(uint64_t key, std::shared_ptr<const files::View> view, Holder holder,
                     int64_t now_ns) {
  const std::lock_guard lock(mutex_);
  if (is_closed_) return false;
  Kept* kept = touch(key, now_ns);
  if (kept == nullptr) kept = &all_.emplace_front(key, nullptr, now_ns, std::set<Holder>());
  kept->view = std::move(view);
  kept->holders.insert(kept->holders.size() < kHoldersMax ? holder : std::nullopt);
  if (all_.size() > kViewsMax) all_.pop_back();
  return true;
}

void KeptViews::release(uint64_t key, uint64_t holder, int64_t now_ns) {
  const std::lock_guard lock(mutex_);
  if (Kept* const kept = touch(key, now_ns)) kept->holders.erase(holder);
}

std::shared_ptr<const files::View> KeptViews::find(uint64_t key, int64_t now_ns) {
  const std::lock_guard lock(mutex_);
  const Kept* const kept = touch(key, now_ns);
  return kept == nullptr ? nullptr : kept->view;
}

void KeptViews::expire(int64_t now_ns) {
  const std::lock_guard lock(mutex_);
  if (all_.empty() || now_ns - all_.back().used_ns <= kReleasedNs) return;
  std::erase_if(all_, [now_ns](const Kept& one) {
    return now_ns - one.used_ns > (one.holders.empty() ? kReleasedNs : kUnusedNs);
  });
}

void KeptViews::close() {
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  all_.clear();
}

}  // namespace raftcs::plugin
