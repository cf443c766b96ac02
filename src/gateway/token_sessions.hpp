// token_sessions.hpp: decides which sessions of single tokens are open.
//
// A service may identify its users by ctx.session, so two tokens must not share one. A token has a
// session for each such service, so that a slow service delays no other.
//
// Threads: none.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace gateway {

constexpr size_t kTokenSessionsMax = 2'000;
constexpr std::chrono::minutes kTokenSessionIdleMax{5};

template <class Client>
class TokenSessions {
 public:
  using Time = std::chrono::steady_clock::time_point;
  struct Session {
    Client client;
    // Unset until a call may have reached the service, so that wrong names do not use up the limit.
    std::optional<Time> last_used{};
  };
  using Lease = std::shared_ptr<Session>;  // the session is in use while a copy exists

  // Returns null at the limit. `open` returns a new client.
  template <class Open>
  Lease lease(const std::string& token_id, const std::string& service, const Open& open) {
    Key key(token_id, service);
    if (const auto known = sessions_.find(key); known != sessions_.end()) return known->second;
    if (sessions_.size() >= kTokenSessionsMax) return nullptr;
    Lease session = std::make_shared<Session>(Session{open()});
    sessions_.emplace(std::move(key), session);
    return session;
  }

  // Removes the sessions that are to be closed. Call it regularly.
  std::vector<Lease> take_idle(Time now) {
    return take_if([now](const Key&, const Lease& session) {
      const bool is_leased = session.use_count() > 1;
      if (!session->last_used) return !is_leased;
      if (is_leased) session->last_used = now;
      return now - *session->last_used >= kTokenSessionIdleMax;
    });
  }
  // Removes those for which `is_allowed(token_id, service)` is false, unless they are in use.
  template <class Rule>
  std::vector<Lease> take_revoked(const Rule& is_allowed) {
    return take_if([&](const Key& key, const Lease& session) {
      return session.use_count() == 1 && !is_allowed(key.first, key.second);
    });
  }
  std::vector<Lease> take_all() {
    return take_if([](const Key&, const Lease&) { return true; });
  }

 private:
  using Key = std::pair<std::string, std::string>;

  template <class Predicate>
  std::vector<Lease> take_if(const Predicate& is_taken) {
    std::vector<Lease> taken;
    std::erase_if(sessions_, [&](const auto& entry) {
      if (!is_taken(entry.first, entry.second)) return false;
      taken.push_back(entry.second);
      return true;
    });
    return taken;
  }

  std::map<Key, Lease> sessions_;
};

}  // namespace gateway
