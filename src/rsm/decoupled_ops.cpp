// decoupled_ops.cpp: the backlog and logged replies of decoupled services (decoupled_state.hpp),
// and the session events in such a service's own state machine.
#include <algorithm>
#include <set>
#include <utility>

#include "rsm/applier.hpp"
#include "rsm/decoupled_state.hpp"
#include "rsm/evicted_reply.hpp"

namespace raftcs::rsm {
namespace {

// Replicas compare digests at their first backlog entry in each minute. A tick this long after the
// last command gets the final state of an idle service compared.
constexpr DurationNs kIdleTickNs = 60 * kNsPerSecond;

// Derives a session's id or secret from its number. Uniqueness is enough in a decoupled service's
// own machine, because no client continues a session there.
Uuid uuid_of(SessionNum num, uint8_t what) {
  Uuid id;
  std::memcpy(id.bytes.data(), &num.value, sizeof num.value);
  id.bytes[15] = what;
  return id;
}

std::vector<Asker> askers_of(const Apart& apart, Index entry) {
  std::vector<Asker> askers;
  if (apart.open.empty() || apart.open.back().entry != entry) return askers;
  askers.reserve(apart.open.back().commands.size());
  for (const Apart::Command& c : apart.open.back().commands) askers.push_back({c.session, c.id});
  return askers;
}

}  // namespace

// --- the backlog --------------------------------------------------------------------------------

// Starts or stops tracking when the capabilities have changed. Any open session may have written.
void Applier::track_writers(Service& service) {
  const bool is_wanted = capabilities_of(service).has(ServiceCapabilities::kOwnSessions);
  if (service.apart == nullptr || is_wanted == service.apart->writers.has_value()) return;
  if (!is_wanted) {
    service.apart->writers.reset();
    return tell(service, all_sessions(service));
  }
  Writers& writers = service.apart->writers.emplace();
  s_.sessions.for_each([&](const Session& s) { writers.sessions.insert(s.num); });
  writers.tick_at = now_ + kIdleTickNs;
  s_.note_busy(service.num);
}

void Applier::begin_apart(Service& service) {
  service.apart = std::make_unique<Apart>();
  if (capabilities_of(service).has(ServiceCapabilities::kOwnSessions))
    service.apart->writers.emplace();
  OpsWriter& work = service.apart->next;
  work.add(RaiseLevel{kLevelServices});
  work.add(CreateService{service.name, service.type_id, service.apply_version});
  if (s_.level >= kLevelFileCount) work.add(RaiseLevel{kLevelFileCount});
  if (s_.level >= kLevelEvictedReplies) work.add(RaiseLevel{kLevelEvictedReplies});
  if (s_.table_quota.budget.push_bytes != 0) work.add(SetMemoryBudget{s_.table_quota.budget});
  if (s_.gets_time_of_day(service)) work.add(SetTimeOfDay{*s_.time_of_day});
  work.add(all_sessions(service));
}

void Applier::give(Service& service, const Op& op) {
  s_.note_busy(service.num);
  service.apart->next.add(op);
}

// Queues a session event or tick. A stalled service gets none, because they would only pile up. It
// receives the full list of sessions when it resumes.
void Applier::tell(Service& service, const Op& news) {
  if (!service.apart->stands) give(service, news);
}

MeetSessions Applier::all_sessions(const Service& service) const {
  MeetSessions all;
  all.are_all = true;
  const std::optional<Writers>& writers = service.apart->writers;
  for (const Session* s : s_.sessions.sorted()) {
    if (writers && !writers->sessions.contains(s->num)) continue;
    uint64_t pushes = 0;
    for (size_t i = 0; i < s->pushes.size(); ++i)
      pushes += s->pushes[i].service == service.num ? 1 : 0;
    all.sessions.push_back({s->num, s->connected, s->capabilities, pushes});
  }
  return all;
}

void Applier::give_command(const CommandView& op, Session* session, Service& service,
                           uint64_t name) {
  Apart& apart = *service.apart;
  CachedReply* place = session->replies.reserve(op.id);
  place->digest = op.digest;
  place->index = index_;
  if (apart.stands) {
    place->state = CachedReply::State::unknown_service;
    return add_reply(op, ReplyKind::service_stands, 0, {}, index_);
  }
  place->state = CachedReply::State::waiting;
  session->highest_request = std::max(session->highest_request, op.id);
  if (apart.writers) {
    if (apart.writers->sessions.insert(op.session).second)
      give(service, MeetSessions{{{op.session, session->connected, session->capabilities}}});
    apart.writers->tick_at = now_ + kIdleTickNs;
  }
  if (apart.next.empty()) s_.note_busy(service.num);
  if (apart.next.empty() && !apart.work.empty())  // preallocate: batch sizes are similar
    apart.next = OpsWriter(apart.work.back().bytes());
  const RequestId number(++apart.commands);
  apart.next.add_command(op.session, number, number, ServiceNum(1), op.payload.data(),
                         op.payload.size());
  if (apart.open.empty() || apart.open.back().entry != index_)
    apart.open.push_back({index_, now_, {}});
  apart.open.back().commands.push_back({op.session, op.id, op.digest, name});
  if (name != 0) s_.names.wait(name, index_);
  if (s_.replays) add_reply(op, ReplyKind::in_doubt, 0, {}, index_);
}

// Notifies each decoupled service of how many of its pushes the session has acknowledged.
void Applier::tell_taken(const Session& session, PushId up_to) {
  for (Service* service : s_.without_tables) {
    if (service->apart == nullptr) continue;
    uint64_t count = 0;
    for (size_t i = 0; i < session.pushes.size() && session.acked_push + i < up_to; ++i)
      count += session.pushes[i].service == service->num ? 1 : 0;
    if (count > 0) tell(*service, TakePushes{session.num, count});
  }
}

void Applier::hand_out_work(const raft::Entry& entry) {
  if (now_ >= s_.visit_all_at) {
    s_.visit_all_at = LogTime::never();
    for (const Service* service : s_.without_tables)
      if (service->apart != nullptr) s_.note_busy(service->num);
  }
  for (const ServiceNum num : s_.busy_decoupled) {
    Service* service = s_.service(num);
    if (service == nullptr) continue;
    Apart& apart = *service->apart;
    if (!apart.stands && !s_.replays && !apart.open.empty() &&
        now_ - apart.open.front().time >= kStandsAfterNs) {
      apart.stands = true;
      tell_in_doubt(apart);
    }
    if (apart.writers && apart.writers->tick_at <= now_) {
      apart.writers->tick_at = LogTime::never();
      tell(*service, Tick{});
    }
    if (apart.writers) s_.visit_all_at = std::min(s_.visit_all_at, apart.writers->tick_at);
    if (apart.next.empty()) continue;
    raft::Entry work{entry.index, entry.term, entry.type, now_, apart.next.take_copy()};
    apart.next = OpsWriter();
    out_->work.push_back({service->num,
                          apart.add_work(std::move(work), service->num, s_.backlog_store),
                          askers_of(apart, entry.index), entry.index <= service->early_until()});
  }
  std::erase_if(s_.busy_decoupled, [this](ServiceNum num) {
    const Service* service = s_.service(num);
    return service == nullptr || service->apart->open.empty();
  });
}

void Applier::tell_in_doubt(const Apart& apart) {
  const auto reply_in_doubt = [this](const Apart::Command& c, Index entry) {
    out_->replies.push_back({c.session, c.id, ReplyKind::in_doubt, 0, {}, entry, {}, c.digest});
  };
  for (const Apart::Open& open : apart.open)
    for (const Apart::Command& c : open.commands) {
      reply_in_doubt(c, open.entry);
      for (const Apart::Command& other : s_.names.others(c.name)) reply_in_doubt(other, open.entry);
    }
  hash_replies();
}

// --- logged replies -----------------------------------------------------------------------------

void Applier::answer(const Service& service, const Apart::Command& command, Index entry,
                     ReplyKind kind, int32_t app_code, const Bytes& data) {
  const size_t at = out_->replies.size();
  answer_one(command, entry, kind, app_code, data);
  if (at < out_->replies.size()) out_->replies[at].apart = service.num;
  if (command.name == 0) return;
  const bool frees_name = capabilities_of(service).asks_for_retry(app_code, data.view());
  const ReplyKind for_name = frees_name ? ReplyKind::unknown_service : kind;
  for (const Apart::Command& other : settle_name(command.name, entry, for_name, app_code, data))
    answer_one(other, entry, kind, app_code, data);
}

void Applier::answer_one(const Apart::Command& command, Index entry, ReplyKind kind,
                         int32_t app_code, const Bytes& data) {
  Session* session = s_.sessions.find(command.session);
  if (session == nullptr) return;
  const auto state = kind == ReplyKind::applied ? CachedReply::State::applied
                                                : CachedReply::State::unknown_service;
  session->replies.enter(index_);
  s_.reply_bytes +=
      session->replies.settle(command.id, {state, app_code, command.digest, entry, data});
  out_->replies.push_back(
      {command.session, command.id, kind, app_code, data, entry, {}, command.digest});
}

// Several leaders may log replies to an entry, and the first ones count. Replies that do not match
// the open commands came from a replica with a different backlog, and are ignored.
Status Applier::on(const Answers& op, uint64_t* outcome) {
  Service* service = s_.service(op.service);
  if (service == nullptr || service->apart == nullptr) return Status::ok();
  Apart& apart = *service->apart;
  const bool is_open = !apart.open.empty() && apart.open.front().entry <= op.entry;
  std::vector<Apart::Command> none;
  std::vector<Apart::Command>& commands = is_open ? apart.open.front().commands : none;
  const bool goes_on = apart.at > apart.answered;  // an entry has only some of its replies
  const bool is_next = op.entry > apart.answered &&
                       (!is_open || apart.open.front().entry == op.entry) &&
                       (goes_on ? op.entry == apart.at && op.part == apart.part : op.part == 0);
  const bool fits = op.refused ? is_open && !goes_on
                    : op.last  ? op.replies.size() == commands.size()
                               : op.replies.size() <= commands.size();
  if (!is_next || !fits) {
    if (op.refused) out_->refusals_in_vain.push_back(op.service);
    return Status::ok();
  }
  *outcome = mix(op.entry.value, op.part);
  const size_t answered = op.refused ? commands.size() : op.replies.size();
  const size_t first_reply = out_->replies.size();
  if (s_.replays) replay_answers(*service, op, commands);
  for (size_t i = 0; i < answered && !s_.replays; ++i) {
    if (op.refused)
      answer(*service, commands[i], op.entry, ReplyKind::unknown_service, 0, {});
    else
      answer(*service, commands[i], op.entry, ReplyKind::applied, op.replies[i].app_code,
             op.replies[i].data);
  }
  commands.erase(commands.begin(), commands.begin() + static_cast<ptrdiff_t>(answered));
  // Timers and session hooks in a skipped entry still run, so the entry stays unanswered for them.
  const bool awaits_pushes = op.refused && s_.level >= kLevelSkips;
  const bool is_answered = op.last && !awaits_pushes;
  if (!awaits_pushes) {
    apart.at = op.entry;
    apart.part = op.part + 1;
  }
  if (is_answered) apart.answered = op.entry;
  if (is_open && (op.last || awaits_pushes)) apart.open.pop_front();
  if (s_.replays) return Status::ok();
  if (op.refused) {
    forget_commands(apart, op.entry);
    for (Reply& reply : std::span(out_->replies).subspan(first_reply))
      reply.cause = RefusalCause::skipped;
  }
  const size_t first_push = out_->pushes.size();
  for (const Answers::Push& push : op.pushes) {
    Session* session = s_.sessions.find(push.session);
    if (session == nullptr)
      ++s_.pushes_dropped;
    else
      store_push(*service, *session, push.payload);
  }
  hash_pushes_from(first_push);
  hash_replies();
  if (apart.open.empty() && std::exchange(apart.stands, false))
    give(*service, all_sessions(*service));
  out_->answers_taken.push_back(
      {op.service, op.entry, op.part, is_answered, op.refused, digest_of(op), index_, term_});
  if (!op.refused && op.entry > apart.base_at) apart.logged.push_back(out_->answers_taken.back());
  return Status::ok();
}

// An offline replay makes its own replies, but must run the same commands as the cluster did.
void Applier::replay_answers(const Service& service, const Answers& op,
                             std::span<const Apart::Command> commands) {
  for (size_t i = 0; i < op.replies.size() && !op.refused; ++i) {
    const Answers::Reply& reply = op.replies[i];
    if (commands[i].name != 0 &&
        capabilities_of(service).asks_for_retry(reply.app_code, reply.data.view()))
      (void)settle_name(commands[i].name, op.entry, ReplyKind::unknown_service, 0, {});
  }
}

// Removes a skipped entry's commands from the backlog, so that a recovering replica omits them.
void Applier::forget_commands(Apart& apart, Index entry) {
  if (!apart.engines.empty() && apart.engines.back().at == entry) apart.engines.pop_back();
  apart.skip_work(entry);
}

Bytes without_commands(const Bytes& work) {
  OpsReader reader(work);
  OpsWriter rest;
  for (Op op; reader.next(&op);)
    if (!std::holds_alternative<Command>(op) && !std::holds_alternative<ChangeEngine>(op))
      rest.add(op);
  return rest.take();
}

void Applier::refuse_open(Service& service) {
  if (service.apart == nullptr) return;
  for (const Apart::Open& open : service.apart->open)
    for (const Apart::Command& command : open.commands)
      answer(service, command, open.entry, ReplyKind::unknown_service, 0, {});
  hash_replies();
}

std::vector<Answers> answers_of(const ApplyOutput& out, ServiceNum service, Index entry) {
  std::vector<Answers> parts;
  uint64_t bytes = 0;
  const auto part_with = [&](uint64_t more) -> Answers& {
    if (parts.empty() || bytes >= kAnswerPartBytes) {
      if (!parts.empty()) parts.back().last = false;
      Answers part;
      part.service = service;
      part.entry = entry;
      part.part = static_cast<uint32_t>(parts.size());
      parts.push_back(std::move(part));
      bytes = 0;
    }
    bytes += more;
    return parts.back();
  };
  for (const Reply& reply : out.replies)
    part_with(reply.data.size()).replies.push_back({reply.app_code, reply.data});
  for (const Push& push : out.pushes)
    part_with(push.payload.size()).pushes.push_back({push.session, push.payload});
  return parts;
}

uint64_t digest_of(const Answers& answers) {
  OpsWriter writer;
  writer.add(answers);
  const Bytes bytes = writer.take();
  return hash64(0, bytes.data(), bytes.size());
}

// --- a decoupled service's own machine ----------------------------------------------------------

Status Applier::on(const MeetSessions& op, uint64_t*) {
  std::set<SessionNum> there;
  for (const MeetSessions::Met& met : op.sessions) {
    there.insert(met.session);
    RCS_TRY(meet(met));
    if (Session* session = s_.sessions.find(met.session);
        op.are_all && session->pushes.size() > met.pushes) {
      forget_pushes(*session, session->last_push() - met.pushes);
      session->acknowledge(session->last_push() - met.pushes);
    }
  }
  if (!op.are_all) return Status::ok();
  std::vector<SessionNum> gone;
  for (const Session* s : s_.sessions.sorted())
    if (!there.contains(s->num)) gone.push_back(s->num);
  for (SessionNum num : gone) RCS_TRY(part(num, RAFTCS_SESSION_END_EXPIRED));
  return Status::ok();
}

Status Applier::meet(const MeetSessions::Met& met) {
  uint64_t outcome = 0;
  if (s_.sessions.find(met.session) != nullptr)
    return set_connected(met.session, met.connected, &outcome);
  auto fresh = std::make_unique<Session>();
  fresh->num = met.session;
  fresh->id = uuid_of(met.session, 1);
  fresh->proof = uuid_of(met.session, 2);
  fresh->timeout_ms = 1;
  fresh->created = fresh->last_active = now_;
  fresh->connected = met.connected;
  fresh->capabilities = met.capabilities;
  const Session* session = fresh.get();
  s_.sessions.insert(std::move(fresh));
  s_.sessions.set_next_num(std::max(s_.sessions.next_num(), met.session.next()));
  for (const auto& service : s_.services)
    RCS_TRY(session_hook(service.get(), "session_started", service->type->session_started, *session,
                         0));
  return Status::ok();
}

Status Applier::part(SessionNum num, int32_t reason) {
  std::unique_ptr<Session> session = s_.sessions.remove(num);
  if (session == nullptr) return Status::ok();
  for (const auto& service : s_.services)
    RCS_TRY(session_hook(service.get(), "session_ended", service->type->session_ended, *session,
                         reason));
  forget_pushes(*session, session->last_push());
  return Status::ok();
}

Status Applier::on(const PartSession& op, uint64_t*) { return part(op.session, op.reason); }

Status Applier::on(const LeapNumbers& op, uint64_t*) {
  for (const auto& service : s_.services) {
    std::string what;
    const raftcs_status_t status = service->leap(index_, op.to, &what);
    if (status != RAFTCS_OK && status != RAFTCS_ERR_UNSUPPORTED)
      return service->failure("leap", index_, status, what);
  }
  return Status::ok();
}

Status Applier::on(const ChangeEngine& op, uint64_t* outcome) {
  if (s_.alone) return on(LeapNumbers{index_}, outcome);  // which rebuilds computed indexes
  Service* service = s_.service(op.service);
  if (s_.level < kLevelEngines || service == nullptr || service->apart == nullptr)
    return Status::ok();
  Apart& apart = *service->apart;
  if (!apart.next.empty() || apart.engines.size() >= kEngineChangesMax) return Status::ok();
  if (!apart.engines.empty() && (apart.engines.back().plugin == op.plugin ||
                                 (apart.engines.back().at > apart.answered && !s_.replays)))
    return Status::ok();
  apart.engines.push_back({index_, op.apply_version, op.plugin});
  apart.open.push_back({index_, now_, {}});
  give(*service, ChangeEngine{ServiceNum(1), op.apply_version, op.plugin});
  *outcome = apart.engines.size();
  return Status::ok();
}

Status Applier::on(const TakePushes& op, uint64_t*) {
  if (Session* session = s_.sessions.find(op.session); session != nullptr) {
    forget_pushes(*session, session->acked_push + op.count);
    session->acknowledge(session->acked_push + op.count);
  }
  return Status::ok();
}

}  // namespace raftcs::rsm
