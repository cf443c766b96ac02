// search.hpp: decides where and when a session next tries to reach its server.
//
// Attempts are spaced by the backoff. A hint from a server is followed at once, but only if the
// search has credit for that. It earns the credit back by waiting, or by a binding that lasted. So
// servers that point at each other cost at most two attempts per backoff (W-C3, LDR-04).
#pragma once

#include <string>
#include <vector>

#include "client/backoff.hpp"
#include "client/endpoint_race.hpp"
#include "client/engine.hpp"
#include "client/route.hpp"

namespace raftcs::client {

class Search {
 public:
  Search(const SessionOptions& options, uint64_t turn) : route(turn) {
    backoff_.configure(options.backoff_min_ns, options.backoff_max_ns);
  }

  // Starts the next attempt, and returns its way.
  Way begin(const Addresses& all, const Way& leader);
  uint32_t attempt() const { return attempt_; }
  // True for attempts 2, 4, 8, ..., which keeps reports useful and bounded (CLI-13).
  bool is_worth_telling() const { return attempt_ > 1 && (attempt_ & (attempt_ - 1)) == 0; }

  // Call after a failed attempt. True: try `hint` at once. False: the caller must wait().
  bool follows(const Way& hint);
  // Schedules the next attempt after the backoff, capped at `pause_max`, or after `not_before`,
  // whichever is longer.
  void wait(Random& random, DurationNs pause_max, DurationNs not_before, Mono now);
  // Cuts the backoff short because a leader was found. This happens once per search, and never if a
  // server asked for the delay. Returns false if the wait continues.
  bool end_pause(const Way& leader, Mono now);
  void wait_no_more() { wake_at_ = Mono::never(); }
  Mono wake_at() const { return wake_at_; }

  // Records that this server can never serve the session. Returns true, which ends the search, if
  // all known servers said so or no other has replied for `patience`. A server without a leader may
  // still have the session, and silent ones are awaited for as long as a session would last.
  bool is_refused_by_all(const Addresses& all, DurationNs patience, Mono now);
  void met_own_cluster() { foreign_since_ = Mono::never(); }
  // Records an attempt without a reply, and returns the number of consecutive ones.
  uint32_t unanswered() { return ++unanswered_; }
  void answered() { unanswered_ = 0; }

  void found(bool is_relayed);  // the session is bound
  // The binding ended after `lasted`. `was_useful`: it delivered a reply or a push.
  void left(DurationNs lasted, bool was_useful);
  void over();                                  // the session is lost
  void spend_credit() { has_credit_ = false; }  // the next hint has to wait
  bool has_credit() const { return has_credit_; }

  // Records why the search has not succeeded yet.
  void note(raftcs_status_t status, std::string text) {
    trouble_ = status;
    trouble_text_ = std::move(text);
  }
  raftcs_status_t trouble() const { return trouble_; }
  const std::string& trouble_text() const { return trouble_text_; }

  DurationNs shortest_pause() const { return backoff_.shortest(); }
  DurationNs longest_pause() const { return backoff_.longest(); }

  Route route;
  EndpointRace race;
  bool was_handshake_refused = false;  // in this search, by any server

 private:
  Backoff backoff_;
  bool has_credit_ = true;  // a hint may be followed at once
  bool may_end_pause_ = true;
  std::vector<std::string> refused_;    // addresses whose last reply rejected the session for good
  Mono foreign_since_ = Mono::never();  // since then, all replies were such rejections
  uint32_t attempt_ = 0;                // the attempt number in the current search, from 1
  uint32_t unanswered_ = 0;             // attempts in a row without any answer
  Mono wake_at_ = Mono::never();        // when the next attempt is due
  raftcs_status_t trouble_ = RAFTCS_OK;
  std::string trouble_text_;
};

}  // namespace raftcs::client
