// commands.cpp: see commands.hpp.
#include "client/commands.hpp"

#include "wire/command_name.hpp"
#include "wire/named_call.hpp"

namespace raftcs::client {
namespace {

constexpr DurationNs kClaimPauseNs = kNsPerSecond;  // allowed between two claims of reserved ids
constexpr uint64_t kFreshGapMin = 16'384;  // skips ids that were used after the token was written

// A client that resumes may send the same call with or without names, and must not run it again.
uint64_t digest_in_token(const Command& c) {
  return command_digest(c.service, wire::without_argument_names(c.payload).value_or(c.payload));
}

}  // namespace

Commands::Added Commands::add(Command&& command, Mono now) {
  command.order = ++last_order_;
  if (reserved_ == 0) {
    pending_.queue.push_back(std::move(command));
    return Added::pending;
  }
  // An idempotency key says that equal commands are the same.
  const bool is_keyed = command.service.find(wire::kNameMark) != std::string::npos;
  const bool is_claimed = claim(command);
  if (!is_claimed) {
    pending_.queue.push_back(std::move(command));
    resumption_ = Resumption::has_new_commands;
  }
  if (is_claimed || claimed_at_ == Mono::never()) note_claim(now);
  if (!is_claimed || is_keyed || resumption_ == Resumption::resubmitting) return Added::pending;
  // If the caller runs out of memory, the command still must not get the old reply.
  pending_.old.slot(claim_from_ - 1).deadline = now;
  return Added::ambiguous;
}

void Commands::bound() {
  if (++epoch_ == 0) epoch_ = 1;
  is_bound_ = true;
  cursor_ = pending_.unanswered();
}

// --- replies --------------------------------------------------------------------------------

void Commands::send_again(uint64_t id, bool is_settled) {
  Command& c = *pending_.find(id);
  c.epoch = 0;
  if (c.unsettled > 0 && is_settled) --c.unsettled;
  --inflight_;
  cursor_ = std::min(cursor_, id);
}

int32_t Commands::refused(uint64_t id, bool is_gone, Mono now) {
  Command& c = *pending_.find(id);
  // An earlier attempt may still be applied.
  if (!is_gone && c.unsettled > 0) --c.unsettled;
  const int32_t outcome = is_gone ? static_cast<int32_t>(kUnknown) : outcome_of(c);
  if (is_claimed(id)) note_claim(now);
  end(pending_.ring_of(id), id);
  return outcome;
}

// The servers cache replies from the lowest id that the client has not released. Replies that only
// a resumed client might request must not block new commands, but an application that has just
// resumed gets kClaimPauseNs to request them.
void Commands::make_room(Mono now) {
  const Mono until = claimed_at_ == Mono::never() ? now : claimed_at_ + kClaimPauseNs;
  if (reserved_ == 0 || until <= now) {
    pending_.let_go();
  } else {
    claim_until_ = std::min(claim_until_, until);
  }
}

// The session has ended. Commands that are not complete return to the queue, in order.
void Commands::give_up_ids() {
  for (CommandRing* ring : {&pending_.sent, &pending_.old}) {
    for (uint64_t id = ring->end(); id-- > ring->base();) {
      if (Command* c = ring->find(id)) {
        remove_from_inflight(*ring, id);
        pending_.queue.push_front(std::move(*c));
        pending_.queue.front().resend = false;
        pending_.queue.front().epoch = 0;
      }
      ring->take(id);
    }
  }
  pending_.failed.clear();
  reserved_ = 0;
  claim_until_ = Mono::never();
}

// --- tokens ---------------------------------------------------------------------------------

void Commands::resume(const Token& token) {
  CommandRing old(token.unanswered.empty() ? 1 : token.unanswered.front().id);
  for (const Token::Entry& e : token.unanswered) {
    while (old.end() < e.id) old.push(Command{});
    Command c;
    c.slot = Command::Slot::reserved;
    c.tag = e.digest;
    old.push(std::move(c));
  }
  claim_from_ = old.base();
  pending_.old = std::move(old);  // assigned last, so that an allocation failure changes nothing
  pending_.begin(token.next_id, 0);
  awaits_first_id_ = true;
  resumption_ = Resumption::resubmitting;
  reserved_ = static_cast<uint32_t>(token.unanswered.size());
}

// The process that wrote the token may have sent more commands afterwards, and their ids must not
// be reused. The gap covers those in flight, which `highest_request` does not include, assuming
// that its window was as wide as this client's.
void Commands::begin_behind(uint64_t highest_request) {
  awaits_first_id_ = false;
  const uint64_t applied = std::min(highest_request, UINT64_MAX / 2);
  const uint64_t gap = std::clamp(window_.most() * kSpanFactor, kFreshGapMin, kOpenIdsMax);
  const uint64_t first = std::max(pending_.sent.end(), applied + 1) + gap;
  pending_.begin(first, pending_.old.empty() ? 0 : pending_.old.base());
}

Status Commands::number_waiting() {
  const std::deque<Command>& queue = pending_.queue;
  UnsentFailures<Command>& failed = pending_.failed;
  // Before the first id no new command has run, so there is no order to keep.
  if (queue.empty() && (awaits_first_id_ || failed.count_without_id() == 0)) return Status::ok();
  if (awaits_first_id_)
    return Status(RAFTCS_ERR_BUSY,
                  "commands wait for a resumed session that is not connected yet; export it then");
  const uint64_t end = pending_.sent.end() + queue.size() + failed.count_without_id();
  if (end - pending_.base() > kTokenSpanMax)
    return Status(RAFTCS_ERR_RESOURCE_LIMIT,
                  "more commands are unanswered than a token can hold; wait for their answers");
  for (;;) {
    while (failed.has_one_before(queue.empty() ? UINT64_MAX : queue.front().order))
      failed.number_first(pending_.sent);
    if (queue.empty()) return Status::ok();
    pending_.number();
  }
}

Status Commands::tell(Token* token) {
  token->next_id = pending_.sent.end();
  const uint64_t first = token->next_id > kTokenSpanMax ? token->next_id - kTokenSpanMax : 1;
  for (const CommandRing* ring : {&pending_.old, &pending_.sent}) {
    // A client that resumes would run an omitted command again under a new id.
    if (!ring->empty() && ring->base() < first)
      return Status(RAFTCS_ERR_RESOURCE_LIMIT,
                    "unanswered commands of several resumed processes span more request ids than a "
                    "token can hold; wait for their answers");
    for (uint64_t id = std::max(ring->base(), first); id < ring->end(); ++id) {
      const Command& c = ring->slot(id);
      if (c.slot == Command::Slot::empty) continue;
      const bool is_reserved = c.slot == Command::Slot::reserved;
      token->unanswered.push_back({id, is_reserved ? c.tag : digest_in_token(c)});
    }
  }
  pending_.named(token->unanswered.empty() ? 0 : token->unanswered.front().id);
  return Status::ok();
}

// A command that the token lists as unanswered gets its old id. Equal contents match in id order;
// the program may submit in another order.
bool Commands::claim(Command& command) {
  CommandRing& old = pending_.old;
  const uint64_t digest = digest_in_token(command);
  const uint64_t begin = old.base(), count = old.end() - begin;
  const uint64_t start = std::max(claim_from_, begin) - begin;
  for (int pass = 0; pass < 2; ++pass) {
    const uint64_t from = pass == 0 ? start : 0, to = pass == 0 ? count : start;
    for (uint64_t i = from; i < to; ++i) {
      const Command& c = old.slot(begin + i);
      if (c.slot != Command::Slot::reserved || c.tag != digest) continue;
      command.unsettled = 1;  // the previous process may have sent it
      command.resend = true;
      old.claim(begin + i, std::move(command));
      --reserved_;
      claim_from_ = begin + i + 1;
      cursor_ = std::min(cursor_, begin + i);
      return true;
    }
  }
  return false;
}

// A resuming application may be slow to resubmit: it starts when it likes, and may wait for each
// reply before the next command. So reserved ids expire only after its first command, once a
// session timeout has passed in which no id was claimed and no claimed command was pending or
// answered (decision 0048).
void Commands::look_at_claims(Mono now) {
  const bool waits = pending_.old.unanswered() < pending_.old.end();
  claim_until_ = (waits ? now : claimed_at_) + patience_ns_;
  if (reserved_ == 0 || claim_until_ <= now) give_up_claims();
}

void Commands::give_up_claims() {
  claim_until_ = Mono::never();
  CommandRing& old = pending_.old;
  for (uint64_t id = old.base(); reserved_ > 0 && id < old.end(); ++id) {
    if (old.slot(id).slot != Command::Slot::reserved) continue;
    old.take(id);
    --reserved_;
  }
}

}  // namespace raftcs::client
