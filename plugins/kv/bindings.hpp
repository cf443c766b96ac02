// bindings.hpp: keys that are deleted when a session ends or a deadline passes, whichever is first.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace kv {

struct Binding {
  uint64_t session = 0;  // 0: none
  int64_t end_ns = 0;    // the expiry in cluster time; 0 means never
  bool operator==(const Binding&) const = default;
};

// An index of the keys by session and by deadline.
class Bindings {
 public:
  void add(std::string_view key, const Binding& binding) {
    if (binding.session != 0) by_session_[binding.session].emplace(key);
    if (binding.end_ns != 0) by_end_.emplace(binding.end_ns, key);
  }
  [[gnu::noinline]] void remove(std::string_view key, const Binding& binding) {
    if (binding.end_ns != 0) by_end_.erase({binding.end_ns, std::string(key)});
    if (binding.session == 0) return;
    const auto it = by_session_.find(binding.session);
    if (it == by_session_.end()) return;
    it->second.erase(std::string(key));
    if (it->second.empty()) by_session_.erase(it);
  }

  std::set<std::string> keys_of(uint64_t session) const {
    const auto it = by_session_.find(session);
    return it == by_session_.end() ? std::set<std::string>() : it->second;
  }
  size_t count_of(uint64_t session) const {
    const auto it = by_session_.find(session);
    return it == by_session_.end() ? 0 : it->second.size();
  }
  int64_t next_end_ns() const { return by_end_.empty() ? INT64_MAX : by_end_.begin()->first; }
  const std::string& next_to_end() const { return by_end_.begin()->second; }

 private:
  std::map<uint64_t, std::set<std::string>> by_session_;
  std::set<std::pair<int64_t, std::string>> by_end_;
};

}  // namespace kv
