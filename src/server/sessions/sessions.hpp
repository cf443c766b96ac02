// sessions.hpp: the components that handle client sessions and requests, in dependency order.
#pragma once

#include "server/admission/admission.hpp"
#include "server/sessions/liveness.hpp"
#include "server/sessions/opening.hpp"
#include "server/sessions/proposals.hpp"
#include "server/sessions/pushes.hpp"
#include "server/sessions/replies.hpp"
#include "server/sessions/revocation.hpp"
#include "server/sessions/session_facts.hpp"
#include "server/sessions/session_table.hpp"
#include "server/sessions/timers.hpp"

namespace raftcs::server {

struct Sessions {
  Sessions(NodeState& node, Clients& clients, const Handover& handover, Mono now);

  void tick(Mono now);
  Mono next() const;

  SessionFacts facts() const;
  // Proposes the pending operations to the log.
  void propose(Mono now) {
    pushes.flush_acks(now);
    if (node_.uses_time_of_day && node_.serving()) proposals.refresh_time_of_day();
    proposals.flush(now);
  }
  // Rounds in which a majority confirms that this node leads. Continuations wait for one.
  bool want_round() const { return opening.want_round() || proposals.want_round(); }
  void round_begins(uint64_t token) {
    opening.round_begins(token);
    proposals.round_begins(token);
  }
  void round_ready(uint64_t token, Index index) {
    proposals.round_ready(token);
    opening.round_ready(token, index);
  }
  void round_failed(uint64_t token) { opening.round_failed(token); }

  void began_serving(Mono now) {
    liveness.began(now);
    timers.began(now);
  }
  // Answers, exactly once, every accepted request that can no longer complete on this node.
  void lost_leadership();
  // Rejects the requests whose read rounds are in progress, when this node can answer none of them.
  void refuse_rounds() { opening.refuse_rounds(); }
  void restored(const Restored& restored);
  // Processes the results of the apply thread.
  void applied(ApplyDone& done, Mono now);

  Admission admission;
  SessionTable table;
  Proposals proposals;
  Revocation revocation;
  Pushes pushes;
  Liveness liveness;
  Timers timers;
  Opening opening;
  Renewal renewal;
  WorkerUsage usage;
  CallMeter meter;
  TimeBudgets budgets;
  Replies replies;

 private:
  NodeState& node_;
};

}  // namespace raftcs::server
