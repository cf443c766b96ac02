// opening.hpp: session creation, resumption and takeover (opening.cpp).
#pragma once

#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

#include "server/leadership/handover.hpp"
#include "server/sessions/liveness.hpp"
#include "server/sessions/pushes.hpp"

namespace raftcs::server {

class Opening {
 public:
  Opening(NodeState& node, Clients& clients, const Handover& handover, SessionTable& sessions,
          Proposals& proposals, Admission& admission, Pushes& pushes, Liveness& liveness,
          Revocation& revocation)
      : node_(node),
        clients_(clients),
        handover_(handover),
        sessions_(sessions),
        proposals_(proposals),
        admission_(admission),
        pushes_(pushes),
        liveness_(liveness),
        revocation_(revocation) {}

  void create(Connection& c, wire::CreateSession&& m, Mono now);
  void continue_session(Connection& c, const wire::ContinueSession& m, Mono now);

  bool is_taking_over(SessionNum session) const {
    return !takeovers_.empty() && takeovers_.contains(session);
  }

  void started(const rsm::SessionStarted& started, Mono now);
  void taken(const rsm::TakenOver& taken, Mono now);
  void ended(const rsm::SessionEnded& ended);

  // Continues that wait for a read round (opening.cpp).
  bool want_round() const { return !unknown_.empty(); }
  void round_begins(uint64_t token);
  void round_ready(uint64_t token, Index index);
  void round_failed(uint64_t token);
  void decide(Mono now);  // call after each batch of applied entries

  void refuse_creates();
  void refuse_takeovers();
  void refuse_continues();  // except those whose read round is in progress
  void refuse_rounds();

 private:
  std::string why_not_serving() const;

  struct Asked {  // where the answer goes
    net::ConnId conn = 0;
    wire::Channel channel = 0;
    uint64_t nonce = 0;
  };
  struct Takeover {  // a newer holder waits for its TakeOver to be applied
    Asked by;
    HolderId holder;
    PushId received_push;
  };
  struct Continue {  // a request to resume a session that this node does not know yet
    net::ConnId conn = 0;
    wire::ContinueSession message;
  };
  using Continues = std::vector<Continue>;

  void bind(Connection& c, const Asked& asked, Session& s, PushId received, Mono now);
  bool is_log_full(Mono now) const;
  void reject_log_full(const Asked& asked);
  void create_known(Connection& c, const wire::CreateSession& m, Session& s, Mono now);
  void go_on(Connection& c, const wire::ContinueSession& m, bool sure, Mono now);
  void ask_first(Connection& c, const wire::ContinueSession& m);
  void take_over(Connection& c, const wire::ContinueSession& m, Session& s);
  bool is_owner(Connection& c, wire::Channel channel, uint64_t nonce, Session& s);
  void reject_taken(Connection& c, wire::Channel channel, uint64_t nonce, HolderId holder);
  void refuse_takeover(Session& s, wire::RejectReason reason, const char* text);
  void refuse(Continues&& continues);

  NodeState& node_;
  Clients& clients_;
  const Handover& handover_;
  SessionTable& sessions_;
  Proposals& proposals_;
  Admission& admission_;
  Pushes& pushes_;
  Liveness& liveness_;
  Revocation& revocation_;
  std::unordered_map<Uuid, Asked> creates_;  // by proof
  Mono creates_progress_at_;  // when the last create was applied, or the first proposed
  std::unordered_map<SessionNum, Takeover> takeovers_;
  Continues unknown_;                               // requests that wait for the next read round
  std::map<uint64_t, Continues> waiting_;           // by token
  std::vector<std::pair<Index, Continues>> ready_;  // decided once the index is applied
};

}  // namespace raftcs::server
