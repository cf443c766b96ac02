// early_replies.hpp: sends a decoupled service's replies before they are logged
// (docs/decisions/0062).
//
// A committed command has one result, and every replica of a deterministic type finds it. So for a
// service with early replies, the leader replies as soon as its replica has executed the command,
// and logs the reply with the next entry. A command then waits for one commit instead of two.
//
// Invariant: a command whose client has a reply is never skipped. Therefore:
//  - only the leader that proposed a command replies early, and only while its log has no entry
//    kEarlyNs newer; it logs the replies no later than its next entry;
//  - replies are sent in log order, because each depends on the preceding commands.
// A later leader that finds such a newer entry but no replies knows that none was sent.
#pragma once

#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/sessions/proposals.hpp"

namespace raftcs::server {

// This value must be the same on all members and in all releases.
constexpr DurationNs kEarlyNs = 500 * kNsPerMs;

class EarlyReplies {
 public:
  EarlyReplies(const NodeState& node, Proposals& proposals) : node_(node), proposals_(proposals) {}

  void committed(const std::vector<raft::Entry>& entries);
  // The state was restored, or the service dropped.
  void forget() { services_.clear(); }
  void forget(ServiceNum service) { services_.erase(service); }
  // Without `askers` or `is_early`, the replies wait for the log.
  void given(ServiceNum service, const raft::Entry& work, std::vector<rsm::Asker> askers,
             bool is_early);
  // Proposes the replies of the leader's replica, and sends them early if that is allowed. It is
  // called for every decoupled service.
  void propose(const rsm::Answers& answers);
  void taken(const rsm::AnswersTaken& taken);

  std::vector<rsm::Reply> take_replies() { return std::exchange(replies_, {}); }
  // Removes from the logged replies those that were already sent early.
  void drop_sent(std::vector<rsm::Reply>* replies) const;
  // Whether any leader may have sent early replies for an entry whose replies are not in the log.
  // Requires: serving.
  bool may_have_been_sent(ServiceNum service, Index entry) const;

 private:
  struct Stamp {
    Index index;
    Term term;
    LogTime time;
  };
  struct Open {  // an entry for the service whose replies are not logged yet
    Stamp entry;
    std::vector<rsm::Asker> askers;
    std::vector<rsm::Answers::Reply> replies;  // as this leader has proposed them
    bool is_early = true;  // other entries are listed because later replies wait for them
  };
  struct Service {
    std::deque<Open> sent, waiting;  // in log order; all of `sent` precede all of `waiting`
  };
  bool may_send(const Open& open) const;
  void send(ServiceNum num, Service& service);

  const NodeState& node_;
  Proposals& proposals_;
  std::map<ServiceNum, Service> services_;
  std::deque<Stamp> term_ends_;  // the last committed entry with operations of each term
  std::vector<rsm::Reply> replies_;
};

}  // namespace raftcs::server
