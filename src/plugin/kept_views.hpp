// kept_views.hpp: the views that a service's queries keep for later ones
// (raftcs_plugin_kept_views.h). The store bounds the old pages that they hold.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <mutex>

#include "base/time.hpp"
#include "checkpoints/view.hpp"

namespace raftcs::plugin {

class KeptViews {
 public:
  static constexpr size_t kViewsMax = 256;
  static constexpr DurationNs kUnusedNs = 600 * kNsPerSecond;

  // All times are cluster time. Returns false after close().
  bool keep(uint64_t key, std::shared_ptr<const files::View> view, int64_t now_ns);
  std::shared_ptr<const files::View> find(uint64_t key, int64_t now_ns);  // null if not kept
  void expire(int64_t now_ns);
  void close();

 private:
  struct Kept {
    uint64_t key;
    std::shared_ptr<const files::View> view;
    int64_t used_ns;
  };

  std::mutex mutex_;
  std::list<Kept> all_;  // most recently used first
  bool is_closed_ = false;
};

}  // namespace raftcs::plugin
