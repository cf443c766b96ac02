// dialer.hpp: how a connection to HOST:PORT is found: which address is tried next, and when.
//
// Pure logic without clocks, sockets or threads; connector.hpp executes its steps. A search finds
// one connection. A name is resolved first. Its addresses are tried in resolver order, alternating
// families; the next attempt starts when one fails, or after kNextAddressNs without a response (RFC
// 8305). The first to respond wins, and the others are cancelled.
//
// Invariants
//  - A search ends with one `connected` or one `failed`, unless it is cancelled.
//  - A name has at most one lookup in flight. To see changes, each search resolves it again, except
//    within kFreshNs. If DNS is slow or fails, the previous result is tried.
//
// Threads: none; the caller serialises.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/connect_cause.hpp"
#include "base/result.hpp"
#include "base/time.hpp"

namespace raftcs::net {

constexpr DurationNs kNextAddressNs = 250 * kNsPerMs;
constexpr DurationNs kAnswerNs = 5 * kNsPerSecond;  // timeout of an attempt that gets no response
constexpr DurationNs kProgressNs = 10 * kNsPerSecond;  // timeout after a part of the handshake
constexpr DurationNs kFreshNs = 1 * kNsPerSecond;
constexpr DurationNs kNamePatienceNs = 300 * kNsPerMs;
constexpr size_t kAddressesMax = 16;  // per name; further ones are not tried

class Dialer {
 public:
  using SearchId = uint32_t;
  using AttemptId = uint64_t;
  enum class Do : uint8_t {
    look_up,    // resolve the name in `text`
    open,       // start `attempt` at the numeric endpoint in `text`
    close,      // close `attempt`
    connected,  // `search` succeeded with `attempt`, at the endpoint in `text`
    slow,       // `search` is waiting for DNS, as `text` explains; reported once
    failed,     // `search` failed; `text` is the reason, or empty if its only address is silent
  };
  struct Step {
    Do what;
    SearchId search = 0;
    AttemptId attempt = 0;
    std::string text;
    bool is_silence = false;  // for `failed`: the only cause is that no address responded
    ConnectCause cause = ConnectCause::no_answer;  // for `failed`
  };

  // `search` must not be in use. The search starts at `at`. `current` is the numeric endpoint of an
  // existing connection: while the name still has that address, the search fails without an
  // attempt.
  void begin(SearchId search, const std::string& endpoint, Mono at,
             const std::string& current = {});
  void end(SearchId search);

  using Addresses = std::vector<std::string>;
  void found(const std::string& name, const Result<Addresses>& addresses, Mono now);
  void progressed(AttemptId attempt, Mono at);
  void answered(AttemptId attempt);
  void failed(AttemptId attempt, const std::string& why, Mono now,
              ConnectCause cause = ConnectCause::no_answer);

  void tick(Mono now);
  Mono due() const;
  std::vector<Step> take_steps();

 private:
  struct Name {
    Addresses addresses;                    // from the last successful lookup, in resolver order
    std::string answered;                   // the address that last responded
    std::string error;                      // of the last lookup
    Mono resolved_at = Mono() + -kFreshNs;  // when the last lookup succeeded or failed
    Mono searching_since = Mono::never();   // start of the lookup in flight; never: none
  };
  struct Attempt {
    SearchId search;
    std::string address;  // or the host as given, if it is not a name
    Mono until;
  };
  struct Search {
    std::string endpoint, host, port, current;
    bool has_name = false;
    bool has_begun = false;
    bool awaits_name = false;  // a lookup may bring more addresses
    bool has_reported_slow = false;
    Addresses untried, tried;
    size_t running = 0;
    Mono next_at;  // when to start, or to try the next address
    std::string trouble;
    ConnectCause cause = ConnectCause::no_answer;  // of `trouble`
  };

  void advance(SearchId id, Search& s, Mono now);
  void start(Search& s, Mono now);
  void offer(Search& s) const;
  void open_next(SearchId id, Search& s, Mono now);
  bool fail_if_out(SearchId id, Search& s);
  std::string why_failed(const Search& s) const;
  Attempt take_attempt(AttemptId id);

  std::map<std::string, Name> names_;
  std::map<SearchId, Search> searches_;
  std::map<AttemptId, Attempt> attempts_;
  AttemptId last_attempt_ = 0;
  std::vector<Step> steps_;
};

}  // namespace raftcs::net
