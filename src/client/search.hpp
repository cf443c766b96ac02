// search.hpp: a session's search for the server that serves it: where it goes, and when.
//
// Attempts are spaced by the backoff. A hint from a server is followed at once, but only if the
// search has credit for that. It earns the credit back by waiting, or by a binding that lasted. So
// servers that point at each other cost at most two attempts per backoff (W-C3, LDR-04).
#pragma once

#include <string>
#include <vector>

#include "client/backoff.hpp"
#include "client/engine.hpp"
#include "client/route.hpp"

namespace raftcs::client {

class Search {
 public:
  Search(const SessionOptions& options, uint64_t turn) : route(turn) {
    backoff_.configure(options.backoff_min_ns, options.backoff_max_ns);
  }

  // The next attempt begins; gives its way.
  Way begin(const Addresses& all, const Way& leader);
  uint32_t attempt() const { return attempt_; }
  // Attempts 2, 4, 8, ...: enough to follow, and bounded (CLI-13).
  bool is_worth_telling() const { return attempt_ > 1 && (attempt_ & (attempt_ - 1)) == 0; }

  // The attempt has led nowhere. True: the next one begins at once, at the hint. Else wait().
  bool follows(const Way& hint);
  // Until the pause is over, which is `pause_max` long at most, and `not_before` has passed.
  void wait(Random& random, DurationNs pause_max, DurationNs not_before, Mono now);
  // The leader is there. Once in a search, and not against a server's wish. False: it waits on.
  bool end_pause(const Way& leader, Mono now);
  void wait_no_more() { wake_at_ = Mono::never(); }
  Mono wake_at() const { return wake_at_; }

  // This server can never serve the session. True: so say all that are known, or nobody else has
  // answered for `patience`, and the search is over. One without a leader may keep the session, and
  // the silent are waited for as long as a session would last.
  bool is_refused_by_all(const Addresses& all, DurationNs patience, Mono now);
  void met_own_cluster() { foreign_since_ = Mono::never(); }
  // Not answered; gives how many attempts in a row were not.
  uint32_t unanswered() { return ++unanswered_; }
  void answered() { unanswered_ = 0; }

  void found(bool is_relayed);  // the session is bound
  // The binding ended after `lasted`; `was_useful`: something came during it.
  void left(DurationNs lasted, bool was_useful);
  void over();                                  // the session is lost
  void spend_credit() { has_credit_ = false; }  // whatever the next hint is
  bool has_credit() const { return has_credit_; }

  // Why the search goes on.
  void note(raftcs_status_t status, std::string text) {
    trouble_ = status;
    trouble_text_ = std::move(text);
  }
  raftcs_status_t trouble() const { return trouble_; }
  const std::string& trouble_text() const { return trouble_text_; }

  DurationNs shortest_pause() const { return backoff_.shortest(); }
  DurationNs longest_pause() const { return backoff_.longest(); }

  Route route;

 private:
  Backoff backoff_;
  bool has_credit_ = true;  // a hint may be followed at once
  bool may_end_pause_ = true;
  std::vector<std::string> refused_;    // addresses whose last word was: never this session
  Mono foreign_since_ = Mono::never();  // only such words have been heard since
  uint32_t attempt_ = 0;                // of the present search, from 1
  uint32_t unanswered_ = 0;             // attempts in a row without any answer
  Mono wake_at_ = Mono::never();        // of the next attempt
  raftcs_status_t trouble_ = RAFTCS_OK;
  std::string trouble_text_;
};

}  // namespace raftcs::client
