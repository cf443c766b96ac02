// commands.cpp: exactly once: which command runs, and in which batch.
//
// The order of the checks is the contract (D6, SE-05, SE-07, SE-12):
//   1. unknown session        refused, leaves nothing behind
//   2. last activity and floor move, whatever becomes of the command
//   3. below the floor        evicted, never run
//   4. the id is cached       the cached reply, or misuse if the payload is another
//   5. no place               too_many_replies; no final answer: the id may come again. There
//                             is place for the lowest id, in this entry or the next one. Later ids
//                             get the same answer meanwhile (refused_range.hpp)
//   6. unknown service        refused, and remembered like a reply: "not applied" stays true
//                             even if the service exists when a copy of the request arrives
//   7. it is late             fails, and that is remembered too
//   8. its name is known      the reply that the name has (idempotent_commands.cpp)
//   9. run
#include <algorithm>
#include <optional>

#include "base/mutant.hpp"
#include "rsm/applier.hpp"

namespace raftcs::rsm {
namespace {

// What a copy of a command is told that was refused for ever.
std::optional<ReplyKind> refusal_in(CachedReply::State state) {
  if (state == CachedReply::State::unknown_service) return ReplyKind::unknown_service;
  if (state == CachedReply::State::name_misuse) return ReplyKind::name_misuse;
  if (state == CachedReply::State::too_many_names) return ReplyKind::too_many_names;
  return std::nullopt;
}

// A loop of its own: the processor then works on several at once.
[[gnu::noinline, gnu::flatten]] void add_digests(std::span<CommandView> all) {
  for (CommandView& op : all)
    op.digest = hash64(op.service.value, op.payload.data(), op.payload.size());
}

}  // namespace

Status Applier::commands(std::span<CommandView> all) {
  add_digests(all);
  Session* session = nullptr;  // no command ends one
  for (const CommandView& op : all) {
    if (session == nullptr || session->num != op.session) session = heard_from(op.session);
    RCS_TRY(command(op, session));
  }
  return Status::ok();
}

Status Applier::single_command(const Command& op) {
  if (op.after) {
    const bool is_ignored = is_too_early(op);
    out_->ordered_commands.push_back({op.session, op.id, is_ignored});
    if (is_ignored) return Status::ok();
  }
  CommandView one{.session = op.session,
                  .id = op.id,
                  .lowest_pending = op.lowest_pending,
                  .service = op.service,
                  .payload = {op.payload.data(), op.payload.size()},
                  .name = op.name.get(),
                  .is_late = op.is_late};
  return commands({&one, 1});
}

// X11. Once the predecessor has had any answer, this stays false. If that answer was a temporary
// refusal, the session's RefusedRange holds the command back instead.
bool Applier::is_too_early(const Command& op) {
  Session* session = s_.sessions.find(op.session);
  if (session == nullptr || RCS_MUTANT("X11-ignored")) return false;
  return op.after >= std::max(session->replies.floor(), session->overtaken_below) &&
         session->replies.find(op.after) == nullptr && !session->refused.contains(op.after);
}

// Null: there is no such session.
Session* Applier::heard_from(SessionNum num) {
  Session* session = s_.sessions.find(num);
  if (session == nullptr) return nullptr;
  session->last_active = now_;
  session->replies.enter(index_);
  return session;
}

Status Applier::command(const CommandView& op, Session* session) {
  if (session == nullptr) {
    add_reply(op, ReplyKind::unknown_session, 0, {}, index_);
    return Status::ok();
  }
  ReplyCache& replies = session->replies;
  s_.reply_bytes -=
      replies.raise_floor(RCS_MUTANT("SE-07") ? op.id : std::min(op.lowest_pending, op.id));
  if (op.id < replies.floor()) {
    add_reply(op, ReplyKind::evicted, 0, {}, index_);
    return Status::ok();
  }
  const CachedReply* cached = RCS_MUTANT("SE-05") ? nullptr : replies.find(op.id);
  if (cached != nullptr && cached->state == CachedReply::State::running) {
    RCS_TRY(flush());  // a second copy in one entry: its answer must be known first
    cached = replies.find(op.id);
  }
  if (cached != nullptr) {
    answer_again(*cached, op);
    return Status::ok();
  }
  if (op.id < session->overtaken_below) {
    add_reply(op, ReplyKind::failed, 0, Bytes::copy(kOvertakenText), index_);
    return Status::ok();
  }
  // A machine of one keeps no replies, so its batches have no bound by session.
  if (!s_.alone) {
    RCS_TRY(count(replies));
    // The allowance is small, so every earlier reply must count.
    if (are_all_caches_full() && s_.level >= kLevelIdleReplies && replies.running() > 0)
      RCS_TRY(flush());
    if ((session->refused.first && is_held_back(op.id, session)) || !has_room(replies, op.id)) {
      refuse_for_now(op, session);
      return Status::ok();
    }
  }
  const bool is_of_batch = batch_service_ != nullptr && batch_service_->num == op.service;
  Service* service = is_of_batch ? batch_service_ : s_.service(op.service);
  if (service == nullptr) {
    CachedReply* place = replies.reserve(op.id);
    place->state = CachedReply::State::unknown_service;
    place->digest = op.digest;
    place->index = index_;
    add_reply(op, ReplyKind::unknown_service, 0, {}, index_);
    return Status::ok();
  }
  if (op.is_late) {
    fail_as_late(op, session);
    return Status::ok();
  }
  uint64_t name = 0;
  if (op.name != nullptr && s_.level >= kLevelNames) {
    RCS_ASSIGN(is_known, knows(op, session, &name));
    if (is_known) return Status::ok();
  }
  if (service->has_tables) return commit(op, session, *service, name);
  if (service->callers) RCS_TRY(meet_caller(*service, *session));
  if (service->apart == nullptr) return enqueue(op, session, service, name);
  give_command(op, session, *service, name);
  return Status::ok();
}

// The failure is cached, so that no copy of the command can run later.
void Applier::fail_as_late(const CommandView& op, Session* session) {
  const int32_t code = op.name != nullptr ? kFailedAsLateCopy : kFailedAsLate;
  session->highest_request = std::max(session->highest_request, op.id);
  *session->replies.reserve(op.id) = {CachedReply::State::failed, code, op.digest, index_, {}};
  add_reply(op, ReplyKind::failed, code, {}, index_);
}

bool Applier::has_room(const ReplyCache& replies, RequestId id) const {
  const bool all_are_full = are_all_caches_full() && s_.level >= kLevelServices &&
                            id != replies.floor() && !s_.is_within_allowance(replies.bytes());
  return !all_are_full && id - replies.floor() < s_.limits.replies_max &&
         replies.has_room(id, s_.limits.reply_bytes_max);
}

bool Applier::is_held_back(RequestId id, Session* session) {
  ReplyCache& replies = session->replies;
  return session->refused.holds_back(
      id, std::max(replies.floor(), session->overtaken_below),
      [&](RequestId each) { return replies.find(each) != nullptr; });
}

// The only refusal of the log after which a client resends the command.
void Applier::refuse_for_now(const CommandView& op, Session* session) {
  if (s_.level >= kLevelOrder && !RCS_MUTANT("X11-cache")) session->refused.add(op.id);
  add_reply(op, ReplyKind::too_many_replies, 0, {}, index_);
}

void Applier::answer_again(const CachedReply& cached, const CommandView& op) {
  if (!is_copy(cached, op)) {
    add_reply(op, ReplyKind::misuse, 0, {}, index_);
    if (op.transaction != nullptr && s_.service_changes > 0)
      out_->replies.back().cause = RefusalCause::no_payload;
  } else if (cached.state == CachedReply::State::waiting) {
    const Service* asked = s_.service(op.service);  // else its answer comes
    if (s_.replays || (asked != nullptr && asked->apart != nullptr && asked->apart->stands))
      add_reply(op, ReplyKind::in_doubt, 0, {}, cached.index);
  } else if (cached.state == CachedReply::State::failed) {
    add_reply(op, ReplyKind::failed, cached.app_code, cached.data, cached.index);
  } else if (const auto refusal = refusal_in(cached.state)) {
    add_reply(op, *refusal, 0, {}, cached.index);
    if (s_.service(op.service) != nullptr) out_->replies.back().cause = RefusalCause::forgotten;
  } else
    add_reply(op, ReplyKind::duplicate, cached.app_code, cached.data, cached.index);
}

// Clients name a service, and the leader finds its number. So where services were dropped or
// renamed, a copy of a command may come with another number than it had, or with none.
bool Applier::is_copy(const CachedReply& cached, const CommandView& op) const {
  if (cached.digest == op.digest) return true;
  if (s_.service_changes == 0) return false;
  for (uint64_t num = 0; num <= s_.services_made; ++num)
    if (cached.digest == hash64(num, op.payload.data(), op.payload.size())) return true;
  return false;
}

// What the session's commands answered must be known first.
Status Applier::count(ReplyCache& replies) {
  if (!replies.count_is_due()) return Status::ok();
  if (replies.running() > 0) RCS_TRY(flush());
  replies.count();
  return Status::ok();
}

void Applier::add_reply(const CommandView& op, ReplyKind kind, int32_t app_code, Bytes data,
                        Index index) {
  out_->replies.push_back(
      {op.session, op.id, kind, app_code, std::move(data), index, {}, op.digest});
}

Status Applier::enqueue(const CommandView& op, Session* session, Service* service, uint64_t name) {
  if (batch_service_ != service) RCS_TRY(flush());
  if (batch_service_ == nullptr) {
    batch_service_ = service;
    batch_reply_first_ = out_->replies.size();
  }
  session->highest_request = std::max(session->highest_request, op.id);
  session->replies.begin(op.id);
  waiting_.emplace_back(session, name, out_->replies.size());
  // The payload's bytes belong to the entry, which lives until apply returns.
  commands_.push_back({index_.value, op.session.value, op.payload.data(), op.payload.size()});
  Reply& reply = out_->replies.emplace_back();
  reply.session = op.session;
  reply.id = op.id;
  reply.index = index_;
  reply.digest = op.digest;
  return Status::ok();
}

Status Applier::flush() {
  if (batch_service_ == nullptr) {
    hash_replies();
    return Status::ok();
  }
  Service* service = batch_service_;
  batch_push_first_ = out_->pushes.size();
  raftcs_apply_batch_t batch{};
  batch.struct_size = sizeof batch;
  batch.entry_stride = sizeof(raftcs_command_t);
  batch.count = static_cast<uint32_t>(commands_.size());
  batch.apply_version = service->apply_version;
  batch.cluster_time_ns = now_.ns;
  batch.commands = commands_.data();
  batch.unix_time_ms = s_.unix_ms(*service, now_);
  Call call(this, service, true);
  std::string what;
  raftcs_status_t status = service->call("apply", index_, &what, [&] {
    return service->type->apply(service->sm, &batch, &call.sink);
  });
  if (call.out_of_memory) status = RAFTCS_ERR_NO_MEMORY;
  if (status == kCallSkipped) {
    publish_skipped();
  } else if (status != RAFTCS_OK) {
    failed_ = service->failure("apply", index_, status, what);
    out_->replies.resize(batch_reply_first_);  // nothing of a failing batch leaves
    drop_pushes_from(batch_push_first_);
  } else {
    publish_batch();
  }
  batch_service_ = nullptr;
  waiting_.clear();
  commands_.clear();
  return failed_;
}

// Answered as if the service were not there: refused for ever.
void Applier::publish_skipped() {
  for (const Waiting& w : waiting_) {
    Reply& reply = out_->replies[w.reply_at];
    reply.kind = ReplyKind::unknown_service;
    reply.cause = RefusalCause::skipped;
    w.session->replies.end(reply.id,
                           {CachedReply::State::unknown_service, 0, reply.digest, index_, Bytes()});
    if (w.name != 0) s_.names.forget(w.name);
  }
  hash_replies();
}

void Applier::publish_batch() {
  for (const Waiting& w : waiting_) {
    const Reply& reply = out_->replies[w.reply_at];
    s_.reply_bytes +=
        w.session->replies.end_applied(reply.id, reply.app_code, reply.digest, reply.data);
    if (w.name == 0) continue;
    if (capabilities_of(*batch_service_).asks_for_retry(reply.app_code, reply.data.view()))
      s_.names.forget(w.name);
    else
      s_.names.answer(w.name, reply.app_code, index_, reply.data);
  }
  hash_pushes_from(batch_push_first_);
  hash_replies();
}

}  // namespace raftcs::rsm
