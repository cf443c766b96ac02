// kept_views.cpp: see kept_views.hpp.
#include "plugin/kept_views.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::plugin {

bool KeptViews::keep(uint64_t key, std::shared_ptr<const files::View> view, int64_t now_ns) {
  const std::lock_guard lock(mutex_);
  if (is_closed_) return false;
  std::erase_if(all_, [key](const Kept& one) { return one.key == key; });
  all_.push_front({key, std::move(view), now_ns});
  if (all_.size() > kViewsMax) all_.pop_back();
  return true;
}

std::shared_ptr<const files::View> KeptViews::find(uint64_t key, int64_t now_ns) {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find(all_, key, &Kept::key);
  if (found == all_.end()) return nullptr;
  found->used_ns = now_ns;
  all_.splice(all_.begin(), all_, found);
  return found->view;
}

void KeptViews::expire(int64_t now_ns) {
  const std::lock_guard lock(mutex_);
  while (!all_.empty() && now_ns - all_.back().used_ns > kUnusedNs) all_.pop_back();
}

void KeptViews::close() {
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  all_.clear();
}

}  // namespace raftcs::plugin
