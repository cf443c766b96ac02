// calls.hpp: queries and admin calls, by correlation.
//
// One slab for all sessions of the engine: a correlation is a slot and its generation, so a
// reply finds its call in O(1) and a late reply of a slot used again finds nothing (QRY-04).
// A call keeps its correlation over retries (QRY-03). The calls of a session are linked in
// submission order, which is the order they are sent again in.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/endpoint_race.hpp"
#include "client/engine.hpp"
#include "client/own_writes.hpp"
#include "client/route.hpp"
#include "wire/client_messages.hpp"

namespace raftcs::client {

class QueryCall {
  friend class Queries;
  // What a member has applied may do for it.
  bool needs_no_leader() const {
    return consistency == wire::Consistency::stale || max_age_ms != 0 || min_index;
  }

  bool is_outside = false;  // sent to a nearby member, outside of the session
  bool may_retry_failure = true;
  Routing routing = Routing::by_options;
  std::unique_ptr<wire::QueryResponse> early_reply;  // it waits until the session is open
  wire::Consistency consistency = wire::Consistency::linearizable;
  uint64_t max_age_ms = 0;
  Index min_index = {};
  OwnWrites::Gap closes = 0;
  Mono submitted_at, sent_at;
  Mono retry_at;  // waiting: of the next round over the members; sent: when it is overdue
  DurationNs backoff_ns = 0;
};

class AdminCall {
  friend class Admins;
  std::string endpoint;  // where it must go; empty: to the leader
  Route route;
  EndpointRace race;
  bool hint_credit = true;  // may follow a hint at once
  Mono retry_at;            // waiting
  Mono attempt_until;       // linking
  DurationNs connect_ns = 0;  // the silence that ends that stage
  DurationNs backoff_ns = 0;
};

struct PendingCall {
  enum class Stage : uint8_t {
    free,
    waiting,  // to be sent: queries when the session's link can, admin calls at `retry_at`
    linking,  // admin: on a link that is not welcomed yet
    sent,
  };
  Stage stage = Stage::free;
  LinkId link = 0;          // linking, sent; waiting: where it was sent last
  SessionHandle session = 0;
  uint32_t generation = 0;
  uint32_t before = 0, after = 0;  // slots of the session's list; 0: none
  uint64_t op_id = 0;
  uint64_t tag = 0;
  Mono deadline;
  std::string service;  // or verb
  Bytes payload;
  QueryCall query;
  Bytes last_refusal;  // why a member has put it off; empty if none has said
  std::shared_ptr<Watch> watch;
  std::unique_ptr<AdminCall> admin;  // null: it is a query
};

// Queries change nothing; an admin call may have been carried out once it has left.
inline bool may_be_done(const PendingCall& c) {
  return c.admin && c.stage == PendingCall::Stage::sent;
}

struct CallList {
  uint32_t first = 0, last = 0;
};

class Calls {
 public:
  Calls() : slots_(1) {}  // slot 0 is nobody

  // The slot of a new call at the end of the list. References do not survive add().
  uint32_t add(CallList* list, PendingCall&& call);
  PendingCall take(CallList* list, uint32_t slot);  // needs no memory
  PendingCall& at(uint32_t slot) { return slots_[slot]; }
  uint64_t correlation(uint32_t slot) const {
    return static_cast<uint64_t>(slots_[slot].generation) << 32 | slot;
  }
  // 0: no such call.
  uint32_t find(uint64_t correlation) const;

 private:
  std::vector<PendingCall> slots_;
  std::vector<uint32_t> free_;
};

}  // namespace raftcs::client
