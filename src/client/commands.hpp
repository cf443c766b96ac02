// commands.hpp: the commands of one session: their send order and outcomes.
//
// add -> queue -> (window open) id, in flight -> reply -> the program takes the event. An export
// assigns ids earlier (number_waiting). After rebinding, all unanswered commands are resent in
// order, with the same ids.
//
// Only this class tracks a command's outcome (SE-09):
//
//   not applied   it was never sent, or every attempt was rejected
//   applied       its reply arrived
//   unknown       everything else: `unsettled` attempts have no definite "not applied"
//
// Invariants
//  1 A command is in flight, and its reply is accepted, only if its epoch is the binding's (W-C9).
//  2 inflight() is the number of such commands.
//  3 A command is removed only after its completion callback returns: that may run out of memory.
//
// A client that resumes a session from a token may resubmit the commands listed in it: they keep
// their old ids and get the original replies. Until then these ids are reserved. Once the program
// has submitted any other command, an equal one may be new, so it is ambiguous.
#pragma once

#include <algorithm>
#include <deque>
#include <utility>

#include "base/deadline.hpp"
#include "client/engine.hpp"
#include "client/pending.hpp"
#include "client/token.hpp"
#include "client/window.hpp"

namespace raftcs::client {

// The values of raftcs_outcome (raftcs.h).
enum Outcome : int32_t { kNone = 0, kApplied = 1, kNotApplied = 2, kUnknown = 3 };

inline int32_t outcome_of(const Command& c) { return c.unsettled == 0 ? kNotApplied : kUnknown; }

class Commands {
 public:
  explicit Commands(const SessionOptions& options)
      : window_(options.window_max),
        pending_(options.outstanding_max + kSpanFactor * options.window_max) {}

  // Sets how long a resuming application has to resubmit the commands in the token.
  void set_patience(DurationNs session_timeout_ns) {
    patience_ns_ = std::max(session_timeout_ns, kNsPerSecond);
  }

  // --- from the program
  // The caller must fail an ambiguous command before the next flush. Its outcome is unknown.
  enum class Added : uint8_t { pending, ambiguous };
  [[nodiscard]] Added add(Command&& command, Mono now);
  // The application has taken the event of the command with this id or ticket.
  void taken(uint64_t request) {
    const bool is_ticket = UnsentFailures<Command>::is_ticket(request);
    const uint64_t id = is_ticket ? pending_.failed.taken(request) : request;
    pending_.ring_of(id).forget(id);
  }

  // --- bindings
  void bound();
  // Returns the number of commands that were in flight.
  uint32_t unbound() {
    is_bound_ = false;
    timed_id_ = 0;
    return std::exchange(inflight_, 0);
  }

  // --- sending
  // `Out` has: bool takes(const Bytes& payload), send(uint64_t id, RequestId lowest,
  // const Command&, const wire::RequestHints&), bool is_too_late(const Command&), and
  // fail(const Command&, uint64_t request) for a command that it does not take or that is too late.
  // `on_link` is the number of replies that the link awaits, including this session's.
  template <class Out>
  void flush(uint64_t server_window, uint32_t on_link, Mono now, Out&& out);
  bool has_more() const { return !pending_.queue.empty() || cursor_ < pending_.sent.end(); }
  bool has_sent() const { return pending_.sent.end() > 1; }
  uint64_t lowest_pending() { return pending_.lowest(); }

  // --- replies
  // Returns the command that is in flight under `id` on this binding, or null.
  const Command* on_wire(uint64_t id) {
    const Command* c = pending_.find(id);
    return c != nullptr && c->epoch == epoch_ ? c : nullptr;
  }
  // This and the following functions require on_wire(id).
  // Returns the microseconds since the command was sent, or -1 unless it is the one being timed.
  int64_t latency_us(uint64_t id, Mono now) const {
    return timed_id_ == id ? (now - timed_at_) / 1'000 : -1;
  }
  void answered(uint64_t id, Mono now) {
    if (is_claimed(id)) note_claim(now);
    end(pending_.ring_of(id), id);
    answered_at_ = now;
    window_.answered();
  }
  // Resends a rejected command. `is_settled`: that attempt certainly had no effect.
  void send_again(uint64_t id, bool is_settled);
  // Completes a permanently rejected command, and returns its outcome. `is_gone`: the server has
  // evicted its reply, so the outcome is unknown.
  int32_t refused(uint64_t id, bool is_gone, Mono now);
  void settle(uint64_t id) { pending_.find(id)->unsettled = 0; }  // no attempt can be applied
  void narrow() { window_.narrow(inflight_); }
  // The servers have no room for further replies. After a short delay, this releases those that
  // only a resumed client would request.
  void make_room(Mono now);

  // --- completion without a reply
  // Calls end(op_id, tag, outcome, request) for each command for which is_it(const Command&) is
  // true. `request` is for taken().
  template <class IsIt, class End>
  void end_those(IsIt&& is_it, End&& end);
  // Calls end(op_id, tag, outcome) for all commands, because the session has ended. With
  // `keep_unapplied`, those that were certainly not applied wait for the next session, in order.
  template <class End>
  void end_all(bool keep_unapplied, End&& end);
  void begin_anew() {
    pending_.begin_anew();
    awaits_first_id_ = false;
  }
  void clear() {
    pending_.clear();
    claim_until_ = Mono::never();
  }

  // --- tokens
  void resume(const Token& token);
  // True until a resumed session has learned from its server where new ids may begin.
  bool awaits_first_id() const { return awaits_first_id_; }
  void begin_behind(uint64_t highest_request);
  // Assigns ids to the queued commands. A token must list every command that may reach the cluster
  // later, or a client that resumes would run it a second time.
  Status number_waiting();
  Status tell(Token* token);

  // --- time
  uint32_t inflight() const { return inflight_; }
  // The time of the last reply, or of the first send after all commands were answered. never(): no
  // reply is awaited.
  Mono answered_at() const { return inflight_ > 0 ? answered_at_ : Mono::never(); }
  void line_moves(Mono now) { answered_at_ = now; }  // a reply may be arriving
  Mono claim_until() const { return claim_until_; }
  void look_at_claims(Mono now);
  Mono widen_at() const { return window_.widen_at(); }
  void widen() { window_.widen(); }

 private:
  bool is_claimed(uint64_t id) { return &pending_.ring_of(id) == &pending_.old; }
  bool claim(Command& command);
  void note_claim(Mono now) {
    claimed_at_ = now;
    claim_until_ = now + patience_ns_;
  }
  void give_up_claims();
  void give_up_ids();
  bool has_room(uint64_t id, Mono now) {
    if (!pending_.is_open(id)) make_room(now);
    return pending_.is_open(id);
  }
  void remove_from_inflight(const CommandRing& ring, uint64_t id) {
    if (timed_id_ == id) timed_id_ = 0;
    const Command& c = ring.slot(id);
    if (is_bound_ && c.epoch != 0 && c.epoch == epoch_) --inflight_;
  }
  // Requires: the command is live. Tokens list it until its event is taken, whatever its outcome:
  // a successor would submit it again, and under a new id it would run twice or out of order.
  void end(CommandRing& ring, uint64_t id) {
    remove_from_inflight(ring, id);
    ring.slot(id).slot = Command::Slot::answered;
  }
  template <class IsIt, class End>
  void end_numbered(IsIt&& is_it, End&& end);
  template <class IsIt, class End>
  void end_waiting(IsIt&& is_it, End&& end);
  template <class Out>
  void flush_all(uint32_t window, uint64_t span, Mono now, Out& out);
  template <class Out>
  bool flush_ring(CommandRing& ring, uint32_t window, uint64_t span, Mono now, Out& out);
  template <class Out>
  void send(uint64_t id, Command& c, Mono now, Out& out);
  template <class Out>
  bool is_too_late(const Command& c, Out& out);
  template <class Out>
  void fail_unsent(const Command& c, uint64_t request, Out& out) {
    out.fail(c, request);
    if (out.takes(c.payload)) ++given_up_;
  }

  Window window_;
  Pending pending_;
  uint64_t last_order_ = 0;
  uint32_t epoch_ = 0;  // rises with every binding
  bool is_bound_ = false;
  uint64_t cursor_ = 0;  // no command with a lower id needs to be sent
  uint32_t inflight_ = 0;
  uint64_t given_up_ = 0;  // not yet reported to the server
  Mono answered_at_;
  uint64_t timed_id_ = 0;  // command whose answer is timed; 0: none
  Mono timed_at_;

  bool awaits_first_id_ = false;
  enum class Resumption : uint8_t { resubmitting, has_new_commands };
  Resumption resumption_ = Resumption::resubmitting;
  uint32_t reserved_ = 0;            // ids of a token that are not claimed yet
  uint64_t claim_from_ = 0;          // claims are in order: the next is searched from here
  Mono claimed_at_ = Mono::never();  // last claim or reply to one; initially the first command
  Mono claim_until_ = Mono::never();
  DurationNs patience_ns_ = kNsPerSecond;
};

template <class Out>
void Commands::flush(uint64_t server_window, uint32_t on_link, Mono now, Out&& out) {
  uint64_t wide = std::max<uint64_t>(window_.most(), 1);
  if (server_window != 0) wide = std::min(wide, server_window);
  const uint32_t allowed = window_.allowed(on_link - std::min(on_link, inflight_));
  flush_all(static_cast<uint32_t>(std::min<uint64_t>(wide, allowed)), wide * kSpanFactor, now, out);
  window_.flushed(inflight_, allowed < wide && inflight_ >= allowed && has_more(), now);
}

template <class Out>
void Commands::flush_all(uint32_t window, uint64_t span, Mono now, Out& out) {
  if (!flush_ring(pending_.old, window, span, now, out) ||
      !flush_ring(pending_.sent, window, span, now, out))
    return;
  std::deque<Command>& queue = pending_.queue;
  CommandRing& sent = pending_.sent;
  while (!queue.empty() && inflight_ < window && sent.end() - sent.unanswered() < span &&
         has_room(sent.end(), now)) {
    const Command& next = queue.front();
    if (!out.takes(next.payload) || is_too_late(next, out)) {
      pending_.failed.add(next, [&](uint64_t ticket) { fail_unsent(next, ticket, out); });
      queue.pop_front();
      continue;
    }
    if (pending_.failed.has_one_before(next.order)) {
      pending_.failed.number_first(sent);
      cursor_ = sent.end();
      continue;
    }
    const uint64_t id = pending_.number();
    send(id, sent.slot(id), now, out);
    cursor_ = id + 1;
  }
}

// Sends the ring's commands that are not in flight, in id order. False: the window is full.
template <class Out>
bool Commands::flush_ring(CommandRing& ring, uint32_t window, uint64_t span, Mono now, Out& out) {
  uint64_t id = std::max(cursor_, ring.unanswered());
  for (; id < ring.end(); ++id) {
    Command* c = ring.find(id);
    if (c == nullptr || c->epoch == epoch_) continue;
    const bool never_left = c->unsettled == 0 && !c->resend;
    if (never_left && !out.takes(c->payload)) {
      fail_unsent(*c, id, out);
      end(ring, id);
      continue;
    }
    if (inflight_ >= window || (never_left && id - ring.unanswered() >= span) ||
        !has_room(id, now)) {
      cursor_ = id;
      return false;
    }
    if (is_too_late(*c, out)) {
      fail_unsent(*c, id, out);
      end(ring, id);
    } else {
      send(id, *c, now, out);
    }
  }
  cursor_ = std::max(cursor_, ring.end());
  return true;
}

// A command that may have been applied needs its answer, and the last one delays no other.
template <class Out>
bool Commands::is_too_late(const Command& c, Out& out) {
  if (c.unsettled != 0 || c.submitted_at == out.now) return false;
  if (pending_.queue.size() + (pending_.sent.end() - pending_.sent.unanswered()) < 2) return false;
  return out.is_too_late(c);
}

template <class Out>
void Commands::send(uint64_t id, Command& c, Mono now, Out& out) {
  // The server waits for a refused id that the lowest pending id has not passed.
  const CommandRing& ring = pending_.ring_of(id);
  const bool may_be_held_back = window_.is_refused() || ring.has_failed(id - 1);
  out.send(id, pending_.lowest(), c,
           {.remaining_ms = Deadline{now, c.deadline}.remaining_ms(now),
            .skipped = may_be_held_back ? ring.ended_before(id) : 0,
            .given_up = std::exchange(given_up_, 0)});
  c.epoch = epoch_;
  // The count saturates. It then stays at the maximum or one below, because each rejection
  // subtracts one and the next attempt adds one.
  if (c.unsettled < UINT8_MAX) ++c.unsettled;
  c.resend = true;
  if (inflight_++ == 0) answered_at_ = now;
  if (timed_id_ != 0) return;
  timed_id_ = id;
  timed_at_ = now;
}

template <class IsIt, class End>
void Commands::end_those(IsIt&& is_it, End&& end_one) {
  end_numbered(is_it, end_one);
  end_waiting(is_it, [&](const Command& c) {
    pending_.failed.add(c, [&](uint64_t ticket) { end_one(c.op_id, c.tag, kNotApplied, ticket); });
  });
}

template <class IsIt, class End>
void Commands::end_numbered(IsIt&& is_it, End&& end_one) {
  for (CommandRing* ring : {&pending_.old, &pending_.sent}) {
    for (uint64_t id = ring->base(); id < ring->end(); ++id) {
      const Command* c = ring->find(id);
      if (c == nullptr || !is_it(*c)) continue;
      end_one(c->op_id, c->tag, outcome_of(*c), id);
      end(*ring, id);
    }
  }
}

// Completed commands leave the queue even if memory runs out partway.
template <class IsIt, class End>
void Commands::end_waiting(IsIt&& is_it, End&& end_one) {
  struct Sweep {
    std::deque<Command>& queue;
    size_t ended = 0;
    static bool has_ended(const Command& c) { return c.slot == Command::Slot::empty; }
    ~Sweep() {
      // Deadlines usually expire in queue order, so try the front first.
      for (; ended > 0 && has_ended(queue.front()); --ended) queue.pop_front();
      if (ended > 0) std::erase_if(queue, has_ended);
    }
  } sweep{pending_.queue};
  for (Command& c : pending_.queue) {
    if (!is_it(c)) continue;
    end_one(c);
    c.slot = Command::Slot::empty;
    ++sweep.ended;
  }
}

template <class End>
void Commands::end_all(bool keep_unapplied, End&& end_one) {
  const auto ends = [&](const Command& c) { return !keep_unapplied || c.unsettled != 0; };
  end_numbered(ends, [&](uint64_t op_id, uint64_t tag, int32_t outcome, uint64_t) {
    end_one(op_id, tag, outcome);
  });
  end_waiting(ends, [&](const Command& c) { end_one(c.op_id, c.tag, kNotApplied); });
  give_up_ids();
}

}  // namespace raftcs::client
