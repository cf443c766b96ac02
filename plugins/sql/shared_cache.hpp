// shared_cache.hpp: any instance of a service may get a client's next query, so they share caches.
#pragma once

#include <map>
#include <memory>
#include <mutex>

namespace sql {

// Returns the object with this key. It lives while any caller holds it.
template <class Cache, class Key>
std::shared_ptr<Cache> shared_cache(const Key& key) {
  static std::mutex mutex;
  static std::map<Key, std::weak_ptr<Cache>> all;
  const std::lock_guard lock(mutex);
  std::erase_if(all, [](const auto& one) { return one.second.expired(); });
  std::weak_ptr<Cache>& known = all[key];
  std::shared_ptr<Cache> found = known.lock();
  if (!found) known = found = std::make_shared<Cache>();
  return found;
}

}  // namespace sql
