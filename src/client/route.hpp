// route.hpp: chooses which address of a cluster to try next.
//
// In this order: the hint in the last reply; on every second attempt, the member that last relayed
// the session, or else the leader that other sessions of the cluster have found; all known
// addresses in turn (CLI-12, D3). The session and each admin call have separate routes: a call's
// attempts say nothing about where the session should go, and calls that shared a rotation would
// starve one another.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/connect_cause.hpp"

namespace raftcs::client {

using Addresses = std::vector<const std::string*>;

// To the server at an address, or through it to the leader (relay_routes.cpp).
struct Way {
  std::string address;
  bool is_relayed = false;
  bool empty() const { return address.empty(); }
  bool operator==(const Way&) const = default;
};

class Route {
 public:
  explicit Route(uint64_t turn = 0) : turn_(turn) {}

  // Requires: `all` is not empty. `leader` is the way to the presumed leader, or empty.
  Way choose(const Addresses& all, const Way& leader);
  // The last way has led to the leader; `is_detour`: through another member.
  void arrived(bool is_detour) {
    leader_next_ = true;
    detour_ = is_detour ? Way{last, true} : Way();
  }
  // Records why `last` cannot be reached. The next choice forgets it.
  void failed(const std::string& text, ConnectCause cause) {
    failure_text_ = text;
    failure_cause_ = cause;
  }
  ConnectCause failure_cause() const { return failure_cause_; }
  std::string why_no_answer() const {
    return last +
           (failure_text_.empty() ? " does not answer" : " cannot be reached: " + failure_text_);
  }

  Way target;               // the next way to try; empty: choose() decides
  std::string last;         // the address that was tried last
  bool is_relayed = false;  // whether that attempt was relayed to the leader
  Way last_way() const { return {last, is_relayed}; }

 private:
  uint64_t turn_;                   // round robin
  std::vector<std::string> tried_;  // addresses already tried in this round
  bool leader_next_ = true;         // the next choice prefers the presumed leader
  Way detour_;                // the last relay that worked; it may be the only reachable member
  std::string failure_text_;  // empty: no reason is known
  ConnectCause failure_cause_ = ConnectCause::no_answer;
};

}  // namespace raftcs::client
