// relay_routes.hpp: relays through another member when the leader is not directly reachable.
//
// A member forwards all frames of a link whose hello requests it (docs/extend/protocol.md, 6). The
// welcome then comes from the leader, and the link counts as a link to it. The direct route is
// retried periodically; once it reaches the target of a relayed link, that link's sessions switch
// over. So relaying prematurely costs little.
//
// Detours chooses the routes and records failures. Core moves the sessions.
#pragma once

#include <vector>

#include "client/outputs.hpp"

namespace raftcs::client {

class Detours {
 public:
  Detours(const Links& links, Outputs& out) : links_(links), out_(out) {}

  // Each of these returns an empty way if there is none.
  Way way_to(const Cluster& cluster, const wire::LeaderHint& leader,
             const net::CredentialsPtr& credentials, Mono now) const;
  Way leader_for(const Session& s, Mono now) const;
  Way redirect_of(const Link& link, Mono now) const;  // to the leader, unless `link` goes there
  Way find_detour(const Cluster* cluster, const Way& tried, const net::CredentialsPtr& credentials,
                  Mono now);
  DurationNs connect_ns(const Session& s, const Way& way, DurationNs full, Mono now) const;

  // Returns whether the link is direct, and so replaces relayed links to the same server.
  bool welcomed(Link& link, Mono now);
  // Requires: link.direct is due. `user`: any session on the link, or null. Returns a direct link
  // if one is ready now.
  const Link* try_straight(Link& link, const Session* user, Mono now);
  static bool replaces(const Link& straight, const Link& other);
  static void relay_ended(Link& link);

 private:
  // A way to the leader that failed recently, so that others are preferred.
  struct Closed {
    const Cluster* cluster;
    Way way;
    NodeId to;
    Mono until;
  };
  void close(const Cluster& cluster, const Way& way, NodeId to, Mono now);
  void open(const Cluster& cluster, const Way& way);
  bool is_closed(const Cluster& cluster, const Way& way, NodeId to, Mono now) const;
  Way way_through_member(const Cluster& cluster, NodeId leader,
                         const net::CredentialsPtr& credentials, Mono now) const;

  const Links& links_;
  Outputs& out_;
  std::vector<Closed> closed_;  // at most one per cluster and way; close() drops expired ones
};

}  // namespace raftcs::client
