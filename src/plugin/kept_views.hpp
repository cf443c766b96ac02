// kept_views.hpp: the views that a service's queries keep for later ones
// (raftcs_plugin_kept_views.h). The store bounds the old pages that they hold.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <set>

#include "base/time.hpp"
#include "checkpoints/view.hpp"

namespace raftcs::plugin {

class KeptViews {
 public:
  static constexpr size_t kViewsMax = 256, kHoldersMax = 256;
  static constexpr DurationNs kUnusedNs = 600 * kNsPerSecond, kReleasedNs = 60 * kNsPerSecond;
  using Holder = std::optional<uint64_t>;  // nullopt: any holder that never releases its view

  // All times are cluster time. Returns false after close().
  bool keep(uint64_t key, std::shared_ptr<const files::View> view, Holder holder, int64_t now_ns);
  void release(uint64_t key, uint64_t holder, int64_t now_ns);
  std::shared_ptr<const files::View> find(uint64_t key, int64_t now_ns);  // null if not kept
  void expire(int64_t now_ns);
  void close();

 private:
  struct Kept {
    uint64_t key;
    std::shared_ptr<const files::View> view;
    int64_t used_ns;
    std::set<Holder> holders;
  };

  Kept* touch(uint64_t key, int64_t now_ns);  // requires the lock; null if not kept

  std::mutex mutex_;
  std::list<Kept> all_;  // most recently used first
  bool is_closed_ = false;
};

}  // namespace raftcs::plugin
