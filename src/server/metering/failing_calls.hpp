// failing_calls.hpp: finds the methods whose calls all fail, for the health warning.
//
// A single reply ends a method's run of failures. So one client's bad input raises no warning while
// the method works for others.
//
// Threads: none.
#pragma once

#include <compare>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "base/strong_id.hpp"
#include "base/time.hpp"

namespace raftcs::server {

class FailingCalls {
 public:
  struct Method {
    ServiceNum service{};
    bool is_query = false;
    std::string name{};  // empty for the calls that have no name
    auto operator<=>(const Method&) const = default;
  };
  struct Service {
    std::string name{};
    std::string code{};  // changes with each deployment
  };
  // Returns nullopt if this member no longer runs the method.
  using FindService = std::function<std::optional<Service>(const Method&)>;

  void failed(const Method& method, uint64_t count, Mono now);
  void replied(const Method& method) { runs_.erase(method); }
  bool empty() const { return runs_.empty(); }

  // Forgets outdated failures. Returns the warning, or OK.
  Status review(const FindService& find_service, Mono now);
  Mono next() const { return review_at_; }

 private:
  struct Run {
    uint64_t failures = 0;
    Mono first{}, last{};
    std::optional<std::string> code{};  // at its first review
  };

  std::map<Method, Run> runs_;
  Mono review_at_ = Mono::never();
};

}  // namespace raftcs::server
