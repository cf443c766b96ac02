// route.hpp: which address of a cluster is tried next.
//
// In this order: a hint of the last answer; every other time, the member through which the session
// was served last, or else the leader that other sessions of the cluster have found; all known
// addresses in turn (CLI-12, D3). A session has a route for its attempts and each admin call one of
// its own: what a call tries says nothing about where the session goes next, and calls that take
// turns would starve one another.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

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

  // Requires: `all` is not empty. `leader`: the way to who is said to lead; empty: nobody.
  Way choose(const Addresses& all, const Way& leader);
  // The last way has led to the leader; `is_detour`: through another member.
  void arrived(bool is_detour) {
    leader_next_ = true;
    detour_ = is_detour ? Way{last, true} : Way();
  }
  std::string why_no_answer() const {
    return last + (trouble.empty() ? " does not answer" : " cannot be reached: " + trouble);
  }

  Way target;               // where to go next; empty: choose
  std::string last;         // where it went last
  bool is_relayed = false;  // and whether that was on to the leader
  Way last_way() const { return {last, is_relayed}; }
  std::string trouble;  // why there is no connection to it, where that is known

 private:
  uint64_t turn_;                   // round robin
  std::vector<std::string> tried_;  // addresses that had their turn in this round
  bool leader_next_ = true;         // the next choice prefers who is said to lead
  Way detour_;                      // it may be the only member that is reached from here
};

}  // namespace raftcs::client
