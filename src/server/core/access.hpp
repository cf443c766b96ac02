// access.hpp: authorizes a connection's key. Every request is checked, so revoking a permission or
// a key takes effect immediately.
//
// Threads: none.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/time.hpp"
#include "config/allow_list.hpp"
#include "server/core/repeated_logs.hpp"

namespace raftcs::server {

class Access {
 public:
  using List = std::shared_ptr<const config::AllowList>;
  void set(List list) { list_ = std::move(list); }  // null allows every request
  const List& list() const { return list_; }

  bool is_known(const CurveKey& key) const;  // false if the key was revoked
  // Returns the key's name, or an empty string if authentication is off.
  const std::string& name_of(const CurveKey& key) const;

  bool has(const CurveKey& key, config::Role role, const std::string& service) const;

  // These return PERMISSION_DENIED with an explanation if the key lacks the permission.
  Status to_open(const CurveKey& key);
  Status to_use(const CurveKey& key, config::Role role, const std::string& service);
  Status to_administer(const CurveKey& key, const std::string& verb, bool only_looks);
  Status to_vouch(const CurveKey& key);
  // For a method of a table service. If a key that vouches could omit the user, all users of an old
  // or misconfigured gateway would silently be one.
  Status to_omit_user(const CurveKey& key);

  uint64_t refused() const { return refused_; }
  // Returns the log line for the last refusal. It is empty if there was none, or if a refusal of
  // the same key was logged recently.
  std::string take_line(Mono now);

 private:
  const config::Grant* find(const CurveKey& key) const;
  Status refuse(const config::Grant* grant, const std::string& what);

  List list_;
  uint64_t refused_ = 0;
  std::string line_, refused_name_;
  Repeats told_;  // rate-limits the log lines by key name
};

}  // namespace raftcs::server
