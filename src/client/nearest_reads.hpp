// nearest_reads.hpp: connections to all members, for sessions whose queries go to the nearest one.
//
// Nearest is the member with the shortest measured round trip, learners included. Sessions of one
// cluster with the same credentials share what was measured. A member that refuses a query is
// avoided for a second, and one with an overdue reply until that arrives. The next member is
// asked, and finally the session's server. Queries go outside of the session, on channel 0.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/outputs.hpp"

namespace raftcs::client {

// A session with reads_from has no other member to ask, so it retries soon.
constexpr DurationNs kPinnedRetryNs = 20 * kNsPerMs;

struct Nearby {
  struct Member {
    std::string address;
    LinkId link = 0;  // 0: none
    Mono asked_from;  // the member gets no queries before this time
  };
  Cluster* cluster = nullptr;
  net::CredentialsPtr credentials;
  std::string pinned;  // SessionOptions::reads_from; if set, it is the only member
  uint32_t sessions = 0;
  std::vector<Member> members;
  uint64_t version = 0;  // the topology version that `members` reflects
  Mono look_at;          // when to reopen missing connections
  LinkId nearest = 0;    // the link that was chosen last

  Member* find(LinkId link) {
    for (Member& m : members)
      if (link != 0 && m.link == link) return &m;
    return nullptr;
  }
};

class NearestReads {
 public:
  NearestReads(Links& links, Outputs& out) : links_(links), out_(out) {}

  Link* nearest(Session& s, Mono now);
  void leave(Session& s, Mono now);    // the session sends no more queries
  void measure(Link& link, Mono now);  // if a measurement is due
  static void measured(Link& link, bool is_news, Mono now);
  void leave_alone(const Link& link, Mono now);  // the member has refused a query
  void link_lost(LinkId id, Mono now);
  void forget_links(const SessionList& sessions);  // needs no memory

 private:
  Nearby* nearby_of(Session& s);
  void connect_nearby(Session& s, Mono now);
  void let_go(const Nearby::Member& member, Mono now);

  Links& links_;
  Outputs& out_;
  std::vector<std::unique_ptr<Nearby>> nearby_;  // one per cluster, credentials and pinned address
};

}  // namespace raftcs::client
