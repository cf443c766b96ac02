// requests.cpp: admission of commands and queries, and routing of their replies.
//
// This file only routes: a command is copied once into the open batch, and replies follow the
// session's current binding. The replicated state machine (rsm/machine.hpp) alone enforces
// exactly-once execution.
#include "server/sessions/requests.hpp"

#include <algorithm>

#include "base/mutant.hpp"
#include "plugin/builtin_types.hpp"
#include "server/core/unused_plugins.hpp"
#include "server/sessions/opening.hpp"
#include "server/sessions/pending_bootstrap.hpp"
#include "server/sessions/service_budgets.hpp"
#include "tables/admin/service_import.hpp"
#include "tables/admin/tool_calls.hpp"
#include "tables/scheduler/evaluator.hpp"
#include "wire/command_name.hpp"
#include "wire/key_mismatch.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kServicesToldMax = 10;
// A session that writes at most this often is not throttled. Rejected commands do not queue, so it
// would otherwise rarely be admitted during a bulk load.
constexpr DurationNs kSeldomNs = kNsPerSecond;

constexpr const char* kNoSpaceText =
    "the disks of the cluster are nearly full: commands are refused until there is space, queries "
    "are answered. Free some where 'health' of 'raftcs status' says so";

constexpr const char* kBacklogFullText =
    "the command is not applied: the service's checkpoints keep failing and its backlog is full. "
    "Run 'raftcs status' for the cause";

constexpr const char* kInDoubtText =
    "the service is halted or stalled: the command may still be applied";

const char* busy_text(Verdict verdict) {
  switch (verdict) {
    case Verdict::share:
      return "the cluster is overloaded and the session has its share of requests in flight";
    case Verdict::rate:
      return "the session sends more than limits.commands_per_second";
    case Verdict::window:
      return "the session has limits.requests_per_session requests in flight";
    case Verdict::delay:
      return "the service is overloaded: the call would wait too long for earlier ones";
    case Verdict::full:
    case Verdict::accepted:
      break;
  }
  return "the cluster is overloaded: the limit of requests in flight is reached";
}

const char* refusal_text(rsm::RefusalCause cause) {
  switch (cause) {
    case rsm::RefusalCause::skipped:
      return "the command was not applied: an operator skipped its log entry ('raftcs service "
             "skip'). Submit it again, unless it is the command that halted the service";
    case rsm::RefusalCause::forgotten:
      return "the command was not applied: an operator skipped it, or the service was halted or "
             "did not exist at that time. Submit it again as a new command";
    case rsm::RefusalCause::no_service:
    case rsm::RefusalCause::no_payload:
      break;
  }
  return "there is no such service; see: raftcs service list";
}

// The log records a failure only as text.
bool has_other_warning(std::string_view failure) {
  return failure.ends_with(tables::kOverQuotaReason) || failure.ends_with(tables::kImportingText) ||
         failure.ends_with(tables::kTooManyHooksText);
}

bool is_shed(const rsm::Reply& reply) {
  return reply.kind == rsm::ReplyKind::failed &&
         (reply.app_code == rsm::kFailedAsLate || reply.app_code == rsm::kFailedAsLateCopy);
}

CallEnding ending_of(const rsm::Reply& reply) {
  if (reply.kind == rsm::ReplyKind::applied || reply.kind == rsm::ReplyKind::duplicate)
    return CallEnding::replied(false, reply.app_code);
  if (reply.kind == rsm::ReplyKind::failed && reply.app_code == rsm::kFailedAsDuplicate)
    return {.outcome = CallOutcome::refused, .has_run = true};
  if (is_shed(reply)) return {.is_shed = true};
  return {.has_run = reply.kind == rsm::ReplyKind::failed,
          .has_other_warning = has_other_warning(reply.data.view())};
}

CallEnding ending_of(const rsm::QueryResult& result) {
  if (result.status.is_ok()) return CallEnding::replied(true, result.app_code);
  return {.is_query = true,
          .has_run = result.status.code() == RAFTCS_ERR_PLUGIN_FAILED,
          .has_other_warning = has_other_warning(result.status.text())};
}

Admission::Asker asker_of(const QueryItem& item) {
  return item.session ? Admission::asker(item.session) : Admission::asker_of_connection(item.conn);
}

// A file that has just been copied is not inspected yet, so the general advice names the command
// too.
std::string advice_on_plugins(const NodeState& node, const std::string& service) {
  for (const UnusedPlugin& plugin : unused_plugins(node))
    if (plugin.service == service) return plugin.advice;
  if (!node.environment.list_new_plugins) return {};
  return "a new plugin needs: raftcs service create NAME TYPE, with the type that 'raftcs plugin "
         "list' shows";
}

// An embedding program may read its replica before the first leader has created its services.
bool awaits_bootstrap(const NodeState& node, const std::string& service) {
  if (node.serving() || node.services_made != 0 || !node.options.auto_services ||
      !node.environment.list_plugins)
    return false;
  for (const PluginFile& plugin : node.environment.list_plugins())
    for (const std::string& type : plugin.types)
      if (plugin.file.empty() && type.substr(type.rfind('.') + 1) == service) return true;
  return false;
}

}  // namespace

void Requests::command(Connection& c, Session& s, const wire::Request& m,
                       const std::shared_ptr<const rsm::CommandName>& name, const Bytes& user,
                       Mono now) {
  ++node_.counters.requests;
  auto refuse = [&](raftcs_status_t status, uint64_t retry_after_ms, const std::string& text) {
    refuse_for_now(c, s, {m.channel, m.id, status, retry_after_ms, text}, Verdict::accepted);
  };
  const auto not_now = [&](const Decision& why) {
    refuse_for_now(c, s, {m.channel, m.id, RAFTCS_ERR_BUSY, why.retry_after_ms, busy_reason(why)},
                   why.verdict);
  };
  if (m.payload.size() > node_.options.payload_bytes_max) {
    ++node_.counters.too_large;
    return refuse(RAFTCS_ERR_TOO_LARGE, 0, too_large(m.payload.size()));
  }
  const bool is_new = m.id > s.highest_request;  // a retry skips some checks: its reply exists
  const bool has_space = !is_new || node_.majority_has_space(now);
  const auto no_space = [&] {  // a client resends the command if an earlier attempt is in doubt
    ++node_.counters.no_space;
    refuse_for_now(c, s, {m.channel, m.id, RAFTCS_ERR_NO_SPACE, 0, kNoSpaceText},
                   Verdict::accepted);
  };
  s.order.skipped(m.id, m.hints.skipped);
  const bool is_next = s.order.lets(m.id, m.lowest_pending);
  auto service = node_.services.find(m.service);
  if (service == node_.services.end() && node_.is_creating_service(m.service))
    return not_now({Verdict::accepted, kRetrySoonMs});
  // If services were dropped or renamed, the command may have run in an earlier service of this
  // name. Only the log can decide that.
  if (service == node_.services.end() && !node_.services_changed)
    return refuse(RAFTCS_ERR_NOT_FOUND, 0, no_service(m.service));
  // A new cluster raises its feature level before it creates its services.
  if (name != nullptr)
    if (const Status knows = check_name(*name); !knows.is_ok())
      return refuse(knows.code(), 0, knows.text());
  const ServiceNum num = service == node_.services.end() ? ServiceNum() : service->second.num;
  if (m.hints.given_up > 0) meter.were_late(num, m.hints.given_up);
  if (num && service->second.tables && user.empty() && !tables::is_tool_call(m.payload.view()))
    if (const Status allowed = node_.access.to_omit_user(c.key); !allowed.is_ok())
      return refuse(allowed.code(), 0, allowed.text());
  // A failure in the log would mean that the key is unused, but the import may yet bring it.
  if (name != nullptr && is_new && is_importing(num))
    return refuse(RAFTCS_ERR_NOT_FOUND, 0, std::string(tables::kImportingText));
  if (is_new && node_.backlog_full.contains(num))
    return refuse(RAFTCS_ERR_PLUGIN_FAILED, 0, kBacklogFullText);
  // Final refusals come first, or a pipeline of them would end at one command per retry.
  if (!is_next && !has_space) return no_space();
  if (!is_next)
    return not_now(s.refused_for == Verdict::accepted
                       ? Decision{Verdict::accepted, kRetrySoonMs}
                       : admission_.behind(s.refused_for, m.payload.size(), now));
  // A takeover closes the ids that a command has passed, so none may follow it in the log.
  if (opening_.is_taking_over(s.num)) return not_now({Verdict::accepted, kRetrySoonMs});
  // A halted node cannot evaluate it, and lacks the tables of a service that it has just created.
  if (num && service->second.tables && node_.has(Trouble::halted))
    return not_now({Verdict::accepted, kRetrySoonMs});
  // If a service lags, the log may declare it stalled and reject the command permanently.
  if (is_new && node_.catching_up.contains(num)) return not_now({Verdict::accepted, kRetrySoonMs});
  if (is_new && now < node_.paused_until && num && !service->second.tables &&
      (service->second.apart || !plugin::is_builtin_type(service->second.type)))
    return not_now({Verdict::accepted, kRetrySoonMs});
  if (is_new && node_.throttled.contains(num) && now - s.last_command < kSeldomNs)
    return not_now({Verdict::accepted, kRetrySoonMs});
  if (!has_space) return no_space();
  ServiceNum waits_for = s.waits_for;
  if (!waits_for && num && service->second.tables) waits_for = num;
  const Deadline deadline = Deadline::after(is_new ? m.hints.remaining_ms : 0, now);
  TimeBudget* budget = nullptr;
  if (num && !waits_for) {
    budget = service->second.apart ? &decoupled_budgets[num] : &inline_budget;
    if (!budget->admits(deadline, s.inflight, node_.options.queue_delay_ns))
      return not_now(delayed(admission_.behind(Verdict::delay, 0, now), num, deadline));
  }
  const Decision admitted =
      admission_.command(Admission::asker(s.num), s.inflight, m.payload.size(), now, waits_for);
  if (!admitted.accepted()) return not_now(delayed(admitted, num, deadline));
  s.order.accepted(m.id);
  ++s.inflight;
  s.pending.add(m.id, {num, now, MethodName(method_of(m.payload.view())), budget});
  s.last_command = now;
  // A new session would not get the pushes that this one asks for.
  if (s.may_renew && num && service->second.tables)
    s.may_renew = !subscribes(service->second, method_of(m.payload.view())).value_or(false);
  if (node_.access.list() != nullptr && num && !tables::is_tool_call(m.payload.view())) {
    const bool is_write = !subscribes(service->second, method_of(m.payload.view())).value_or(false);
    revocation_.admitted(s, service->second,
                         {.has_written = is_write, .has_vouched = !user.empty()});
  }
  if (RCS_MUTANT("T10")) s.last_logged = now;
  if (waits_for) {  // it may reach the log much later, so it is no sign of life there
    const bool may_be_known = !is_new || m.id <= s.highest_evaluated;
    if (m.id > std::max(s.highest_request, s.highest_evaluated) + 1) s.last_after_gap = m.id;
    s.highest_evaluated = std::max(s.highest_evaluated, m.id);
    const bool may_shed = !may_be_known && !tables::is_tool_call(m.payload.view());
    return to_tables(s, {.command = {s.num, m.id, m.lowest_pending, num, m.payload, name},
                         .caller = Bytes::copy(s.key_name),
                         .since = now,
                         .may_be_known = may_be_known,
                         .user = user,
                         .deadline = may_shed ? deadline.at : Mono::never()});
  }
  s.last_logged = now;
  if (name == nullptr)
    proposals_.add_command(s.num, m, num);
  else
    proposals_.add(rsm::Command{s.num, m.id, m.lowest_pending, num, m.payload, name});
}

std::optional<bool> Requests::is_subscription(Connection& c, Session& s, const wire::Request& m) {
  std::optional<bool> verdict;
  if (const auto service = node_.services.find(m.service); service != node_.services.end())
    verdict = subscribes(service->second, method_of(m.payload.view()));
  else if (!node_.is_creating_service(m.service))
    verdict = false;
  if (verdict) return verdict;
  refuse_for_now(c, s, {m.channel, m.id, RAFTCS_ERR_BUSY, kRetrySoonMs, "the service is starting"},
                 Verdict::accepted);
  return std::nullopt;
}

// Every refusal that is not in the log must hold back later commands. That includes a final one: if
// it is lost, the client resends the command, and the cause may be gone by then.
void Requests::refuse_for_now(Connection& c, Session& s, const wire::RequestError& error,
                              Verdict why) {
  clients_.send(c, error);
  if (RCS_MUTANT("X11-space") && error.status == RAFTCS_ERR_NO_SPACE) return;
  s.order.refused(error.id);
  s.refused_for = why;
}

const char* Requests::busy_reason(const Decision& decision) const {
  if (!decision.accepted()) return busy_text(decision.verdict);
  return node_.first_services.empty() && node_.initial_decoupled.empty()
             ? "a service that the session uses is catching up with earlier commands"
             : "a new cluster is creating the service";
}

Status Requests::check_name(const rsm::CommandName& name) const {
  if (name.name.empty() || name.name.size() > wire::kCommandNameBytesMax)
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "an idempotency key has 1 to " + std::to_string(wire::kCommandNameBytesMax) + " bytes"};
  return check_level(node_, rsm::kLevelNames);
}

void Requests::query(Connection& c, const wire::Query& m, const Bytes& user, Mono now) {
  ++node_.counters.queries;
  QueryItem item;
  item.conn = c.id;
  item.channel = m.channel;
  item.correlation = m.correlation;
  item.payload = m.payload;
  item.user = user;
  item.min_index = m.min_index;
  item.watch = m.watch;
  if (m.watch.id == 0) item.deadline = Deadline::after(m.watch.wait_ms, now).at;
  if (auto it = c.channels.find(m.channel); it != c.channels.end()) item.session = it->second->num;
  if (!m.cluster.is_zero() && m.cluster != node_.identity.cluster)
    return refuse(item, RAFTCS_ERR_WRONG_CLUSTER, 0,
                  "the minimum index belongs to another cluster");
  // Either the locally applied state is fresh enough, or a majority must confirm a read index
  // first.
  const bool does = is_fresh_enough(m);
  const bool asks_leader = !does && m.channel == 0 && !node_.serving() && may_answer_here();
  const bool has_state = !node_.has(Trouble::failed) && !node_.identity.witness;
  if (!((does || asks_leader) && has_state) && !node_.serving())
    return refuse(item, node_.view.leader ? RAFTCS_ERR_NOT_LEADER : RAFTCS_ERR_NO_LEADER);
  // This server has lost the binding. Unless it says so, the client considers its session healthy.
  if (m.channel != 0 && !item.session && node_.serving()) {
    sessions_.on(c, m.channel);
    return;
  }
  if (!node_.standstill().is_ok()) return refuse(item, redirect_status());
  auto service = node_.services.find(m.service);
  if (service == node_.services.end() && node_.is_creating_service(m.service))
    return refuse(item, RAFTCS_ERR_BUSY, kRetrySoonMs);
  // It may exist at the read index.
  const bool is_there = service != node_.services.end() || asks_leader;
  if (!is_there && (!knows_services() || awaits_bootstrap(node_, m.service)))
    return refuse(item, RAFTCS_ERR_NO_LEADER);
  if (!is_there) return refuse(item, RAFTCS_ERR_NOT_FOUND, 0, no_service(m.service));
  if (service != node_.services.end() && node_.has_diverged_replica(service->second.num))
    return refuse(item, redirect_status());
  if (m.payload.size() > node_.options.payload_bytes_max) {
    ++node_.counters.too_large;
    return refuse(item, RAFTCS_ERR_TOO_LARGE, 0, too_large(m.payload.size()));
  }
  if (service != node_.services.end() && (service->second.tables || service->second.apart))
    item.budget = service->second.num;
  const Decision admitted =
      admit(item, service != node_.services.end() ? service->second.num : ServiceNum(), now);
  if (!admitted.accepted()) return refuse(item, RAFTCS_ERR_BUSY, admitted.retry_after_ms);
  item.since = now;
  item.may_move = m.may_move || m.channel != 0;
  item.skips_clock =
      !does && service != node_.services.end() &&
      (!service->second.tables || ignores_time(service->second.num, method_of(m.payload.view())));
  // A decoupled service has one queue for all sessions, so the greedy ones must be shed first.
  if (item.budget && service->second.apart && item.deadline != Mono::never() &&
      admission_.service_queries().is_modest(item.budget, asker_of(item)))
    item.deadline = item.deadline + kReplyMarginNs / 2;
  if (asks_leader) return ask_leader(std::move(item), m.service, now);
  item.service = service->second.num;
  if (does)
    node_.out.apply.push_back(ApplyQueries{{std::move(item)}});
  else
    reads_.push_back(std::move(item));
}

// Services with a queue of their own shed their late queries there.
Decision Requests::admit(const QueryItem& item, ServiceNum service, Mono now) {
  const Deadline deadline{now, item.deadline};
  const DurationNs target_ns = node_.options.queue_delay_ns;
  if (!item.budget && !inline_budget.is_nearly_idle(target_ns) &&
      !inline_budget.admits(deadline, admission_.queries_of(asker_of(item)), target_ns))
    return delayed(admission_.query_is_delayed(), service, deadline);
  const Decision decision = admission_.query(asker_of(item), item.payload.size(), now, item.budget);
  if (!decision.accepted()) return delayed(decision, service, deadline);
  if (!item.budget) ++inline_budget.queries;
  return decision;
}

// The server cannot see whether a call that it refuses shortly before its deadline then fails.
Decision Requests::delayed(Decision refusal, ServiceNum service, Deadline deadline) {
  if (refusal.verdict != Verdict::rate && deadline.is_set() &&
      deadline.at - deadline.since < 4 * kReplyMarginNs)
    meter.were_late(service, 0);
  return refusal;
}

bool Requests::is_fresh_enough(const wire::Query& m) const {
  if (!m.has_bounds()) return m.consistency == wire::Consistency::stale;
  const auto age_ms = static_cast<DurationNs>(std::min<uint64_t>(m.max_age_ms, UINT32_MAX));
  return freshness.holds({age_ms * kNsPerMs, m.min_index}, freshness.clock(node_.now));
}

std::string Requests::too_large(size_t bytes) const {
  return "the payload has " + std::to_string(bytes) +
         " bytes, and limits.payload_bytes of the servers is " +
         std::to_string(node_.options.payload_bytes_max);
}

// The name may be mistyped, so the message lists the existing services.
std::string Requests::no_service(const std::string& name) const {
  if (sessions_.find_id(PendingBootstrap::session_id()) != nullptr)
    return "there is no such service yet: a new cluster creates its decoupled services when all "
           "its initial members have started; see: raftcs status, raftcs service list";
  const std::string advice = advice_on_plugins(node_, name);
  if (node_.services.empty())
    return "there is no service yet; " +
           (advice.empty() ? "see: raftcs service create --help" : advice);
  const bool printable =
      !name.empty() && name.size() <= 64 &&
      std::all_of(name.begin(), name.end(), [](char c) { return c > ' ' && c < 127; });
  std::string text = "no service " + (printable ? "is named '" + name + "'" : "has this name");
  size_t told = 0;
  for (const auto& [other, service] : node_.services) {
    if (told == kServicesToldMax) {
      text += " ...; see: raftcs service list";
      break;
    }
    text += (told++ == 0 ? "; available services: " : ", ") + other;
  }
  return advice.empty() ? text : text + "; " + advice;
}

// A restarted node applies nothing until a leader sends the commit index. Until it has caught up, a
// service that it does not know may still exist.
bool Requests::knows_services() const {
  const Index begun_with = std::min(log_at_start_, node_.raft.last_index());
  return node_.applied >= std::max({node_.snapshot_index, begun_with, node_.raft.commit_index()});
}

// This node's state machine cannot serve. The error is final only if no other node can take over.
raftcs_status_t Requests::redirect_status() const {
  if (node_.view.leader && node_.view.leader != node_.identity.node) return RAFTCS_ERR_NOT_LEADER;
  return transfer_.best_successor() ? RAFTCS_ERR_NO_LEADER : RAFTCS_ERR_PLUGIN_FAILED;
}

// --- read rounds --------------------------------------------------------------------------------

void Requests::want_read_index(uint64_t ticket, bool wants_time, Mono now) {
  if (node_.serving()) {
    ticket_wants_time_ = wants_time || next_ticket_wants_time();
    next_ticket_ = ticket;
    return;
  }
  if (!may_answer_here()) return tickets.refuse(ticket);
  begin_questions();
  QueryItem none;
  none.skips_clock = !wants_time;
  questions.add({none, {}, now + node_.options.election_timeout_ns, 0, {}, ticket});
}

// A round that runs only for other members also bounds the staleness of the local state.
void Requests::round_begins(uint64_t token) {
  waiting_[token] = {freshness.clock(node_.now), std::exchange(reads_, {}),
                     std::exchange(next_ticket_, 0)};
}

void Requests::round_ready(uint64_t token, Index index) {
  auto round = waiting_.extract(token);
  if (!round) return;
  freshness.confirmed(round.mapped().asked, index);
  tickets.confirm(round.mapped().ticket, index);
  std::vector<QueryItem>& items = round.mapped().items;
  std::erase_if(items, [&](const QueryItem& item) { return !sees_index(item, index); });
  if (!items.empty()) node_.out.apply.push_back(ApplyQueries{std::move(items)});
}

void Requests::round_failed(uint64_t token) {
  const auto round = waiting_.extract(token);
  if (!round) return;
  tickets.refuse(round.mapped().ticket);
  for (const QueryItem& item : round.mapped().items) refuse_accepted(item, RAFTCS_ERR_NOT_LEADER);
}

// Any index that this cluster has returned to a client is committed, so a higher minimum index is
// invalid. Returns false if it has rejected the query.
bool Requests::sees_index(const QueryItem& item, Index committed) {
  if (item.min_index <= committed) return true;
  refuse_accepted(item, RAFTCS_ERR_INVALID_ARGUMENT,
                  "the query requires index " + to_string(item.min_index) +
                      ", but the cluster has only reached " + to_string(committed) +
                      ": take the index from an event of this cluster");
  return false;
}

void Requests::refuse_reads() {
  tickets.refuse(std::exchange(next_ticket_, 0));
  for (const QueryItem& item : std::exchange(reads_, {}))
    refuse_accepted(item, RAFTCS_ERR_NOT_LEADER);
}

void Requests::refuse_rounds() {
  for (auto& [token, round] : std::exchange(waiting_, {})) {
    tickets.refuse(round.ticket);
    for (const QueryItem& item : round.items) refuse_accepted(item, RAFTCS_ERR_NO_LEADER);
  }
  refuse_here(questions.take_all());
}

// --- at a member that does not lead -------------------------------------------------------------

bool Requests::may_answer_here() const {
  return node_.can_take_part() && !node_.leads() && node_.view.leader && node_.self() != nullptr &&
         node_.standstill().is_ok() && !node_.has(Trouble::quarantined) &&
         !node_.has(Trouble::contradicted);
}

void Requests::begin_questions() {
  if (!questions.has_begun())
    questions.begin(node_.environment.random != nullptr ? node_.environment.random->next_u64() : 0);
}

void Requests::ask_leader(QueryItem&& item, const std::string& service, Mono now) {
  begin_questions();
  item.elsewhere = true;
  questions.add({std::move(item), service, now + node_.options.election_timeout_ns});
}

void Requests::answer_here(std::vector<WaitingRead>&& reads) {
  ApplyQueries job;
  for (WaitingRead& read : reads) {
    if (read.ticket != 0) {
      tickets.confirm(read.ticket, read.index);
      tickets.applied(node_.applied);
      continue;
    }
    if (!sees_index(read.item, read.index)) continue;
    const auto service = node_.services.find(read.service);
    if (service == node_.services.end()) {
      const bool is_early = awaits_bootstrap(node_, read.service);
      refuse_accepted(read.item, is_early ? RAFTCS_ERR_NO_LEADER : RAFTCS_ERR_NOT_FOUND,
                      no_service(read.service));
      continue;
    }
    if (node_.has_diverged_replica(service->second.num)) {  // it diverged while the query waited
      refuse_accepted(read.item, RAFTCS_ERR_NOT_LEADER);
      continue;
    }
    read.item.service = service->second.num;
    job.items.push_back(std::move(read.item));
  }
  if (!job.items.empty()) node_.out.apply.push_back(std::move(job));
}

void Requests::refuse_here(std::vector<WaitingRead>&& reads) {
  for (const WaitingRead& read : reads) {
    if (read.ticket != 0)
      tickets.refuse(read.ticket);
    else
      refuse_accepted(read.item, RAFTCS_ERR_NOT_LEADER);
  }
}

// --- answers ------------------------------------------------------------------------------------

void Requests::answer_replies(std::vector<rsm::Reply>& replies) {
  Session* found = nullptr;  // the replies of a session usually follow each other
  ServiceNum checked;
  bool may_renew = false;  // with that service
  for (rsm::Reply& r : replies) {
    if (found == nullptr || found->num != r.session) found = sessions_.find(r.session);
    if (found == nullptr || r.cause == rsm::RefusalCause::no_payload) continue;
    Session& s = *found;
    if (r.kind == rsm::ReplyKind::applied || r.kind == rsm::ReplyKind::duplicate ||
        r.kind == rsm::ReplyKind::failed)
      s.highest_request = std::max(s.highest_request, r.id);
    if (r.kind == rsm::ReplyKind::in_doubt && node_.leads())
      doubts_.emplace(r.session, r.id);
    else if (!doubts_.empty())
      doubts_.erase({r.session, r.id});
    const bool has_reply = r.kind == rsm::ReplyKind::applied || r.kind == rsm::ReplyKind::duplicate;
    const AdmittedCall* call = r.kind == rsm::ReplyKind::in_doubt ? nullptr : s.pending.take(r.id);
    if (call != nullptr) meter.ended(*call, ending_of(r));
    if (call != nullptr && has_reply && s.may_renew) {
      if (std::exchange(checked, call->service) != call->service)
        may_renew = ignores_sessions(checked);
      s.may_renew = may_renew;
    }
    if (!s.bound) continue;
    Connection* conn = clients_.find(s.conn);
    if (conn == nullptr) continue;
    Connection& c = *conn;
    if (s.inflight > 0) --s.inflight;
    ++node_.counters.replies;
    clients_.mark_dirty(c);
    if (has_reply) {
      c.out.add_response(s.channel, r.id, r.app_code, r.data.data(), r.data.size(), r.index,
                         s.may_renew);
      continue;
    }
    wire::RequestError error{s.channel, r.id, RAFTCS_OK, 0, {}};
    switch (r.kind) {
      case rsm::ReplyKind::applied:
      case rsm::ReplyKind::duplicate:
        continue;
      case rsm::ReplyKind::evicted:
        error.status = RAFTCS_ERR_EVICTED;
        error.text =
            "the reply was discarded after the client acknowledged it; the command is not run "
            "again";
        break;
      case rsm::ReplyKind::unknown_session:
        error.status = RAFTCS_ERR_SESSION_EXPIRED;
        error.text = "the session had ended before the command";
        break;
      case rsm::ReplyKind::misuse:
        error.status = RAFTCS_ERR_MISUSE;
        error.text = "this request id came before with another payload";
        break;
      case rsm::ReplyKind::unknown_service:
        error.status = RAFTCS_ERR_NOT_FOUND;
        error.text = refusal_text(r.cause);
        break;
      case rsm::ReplyKind::service_stands:
        error.status = RAFTCS_ERR_PLUGIN_FAILED;
        error.text = "the service is halted or stalled: the command is not applied";
        break;
      case rsm::ReplyKind::failed:
        error.status = r.app_code == rsm::kFailedAsDuplicate ? RAFTCS_ERR_ALREADY_EXISTS
                                                             : RAFTCS_ERR_PLUGIN_FAILED;
        error.retry_after_ms = wire::kNeverAgain;
        error.text = is_shed(r) ? kTooLateText : r.data.view();
        // Released workers, and so the log, give this cause only as text.
        if (error.text.ends_with(tables::kOverQuotaReason)) error.app_code = rsm::kOverQuota;
        if (!is_shed(r)) break;
        error.status = RAFTCS_ERR_TIMED_OUT;  // BUSY would ask for this id again
        if (r.app_code == rsm::kFailedAsLate) error.index = r.index;
        break;
      case rsm::ReplyKind::in_doubt:
        continue;  // see report_in_doubt
      case rsm::ReplyKind::name_misuse:
        error.status = RAFTCS_ERR_MISUSE;
        error.text = wire::kKeyMismatchText;
        break;
      case rsm::ReplyKind::too_many_names:
        error.status = RAFTCS_ERR_RESOURCE_LIMIT;
        error.retry_after_ms = wire::kNeverAgain;
        error.index = r.index;
        error.text =
            "the limit of idempotency keys is reached, so the command has not run. 'raftcs status' "
            "shows how to shorten their retention";
        break;
      case rsm::ReplyKind::too_many_replies:
        error.status = RAFTCS_ERR_RESOURCE_LIMIT;
        error.text = "the session holds too many uncollected replies";
        break;
    }
    clients_.send(c, error);
  }
  meter.flush();
}

void Requests::send_doubts() {
  for (const auto& [session, id] : std::exchange(doubts_, {})) {
    Session* s = sessions_.find(session);
    if (const AdmittedCall* call = s != nullptr ? s->pending.take(id) : nullptr)
      meter.ended(*call, {});
    Connection* conn = s != nullptr && s->bound ? clients_.find(s->conn) : nullptr;
    if (conn == nullptr) continue;  // the client resends the command after it reconnects
    clients_.send(*conn, wire::RequestError{s->channel, id, RAFTCS_ERR_EVICTED, 0, kInDoubtText});
  }
  meter.flush();
}

// A command whose client has given up counts as failed. It may be the slowest of all.
void Requests::session_ended(SessionNum session) {
  doubts_.erase(doubts_.lower_bound({session, {}}), doubts_.lower_bound({session.next(), {}}));
  if (Session* s = sessions_.find(session)) {
    s->pending.for_each([this](const AdmittedCall& call) { meter.ended(call, {}); });
    s->pending.clear();
  }
  meter.flush();
}

// Clients send their commands to the next leader, which counts them.
void Requests::lost_leadership() {
  doubts_.clear();
  sessions_.for_each([](Session& s) {
    s.pending.clear();
    s.highest_evaluated = s.last_after_gap = {};  // the log now tells which of them have run
  });
  decoupled_budgets.clear();
}

void Requests::answer_queries(std::vector<QueryDone>& queries) {
  for (QueryDone& q : queries) {
    if (node_.has(Trouble::failed)) {  // S21: no results after a failure, even if already computed
      refuse_accepted(q.item, RAFTCS_ERR_NO_LEADER);
      continue;
    }
    if (node_.has_diverged_replica(q.item.service)) {  // it diverged while the query ran
      refuse_accepted(q.item, redirect_status());
      continue;
    }
    const raftcs_status_t code = q.result.status.code();
    if (q.item.elsewhere && (code == RAFTCS_ERR_PLUGIN_FAILED || code == RAFTCS_ERR_BUSY)) {
      refuse_accepted(q.item, RAFTCS_ERR_NOT_LEADER, q.result.status.text());
      continue;
    }
    settle(q.item);
    if (q.result.status.is_ok() && q.result.data.size() > node_.wire_limits.payload_bytes_max)
      q.result.status = clients_.too_large("the result", q.result.data.size());
    if (code != RAFTCS_ERR_BUSY)  // the client sends that one again
      meter.ended({q.item.service, q.item.since, MethodName(method_of(q.item.payload.view()))},
                  q.is_shed ? CallEnding{.is_query = true, .is_shed = true} : ending_of(q.result));
    Connection* conn = clients_.find(q.item.conn);
    if (conn == nullptr) continue;
    wire::QueryResponse m;
    m.channel = q.item.channel;
    m.correlation = q.item.correlation;
    m.status = q.result.status.code();
    m.app_code = q.result.app_code;
    m.result = q.result.status.is_ok() ? q.result.data : Bytes::copy(q.result.status.text());
    m.index = q.applied;
    if (q.is_shed) m.retry_after_ms = wire::kNeverAgain;
    clients_.send(*conn, m);
  }
  meter.flush();
}

void Requests::settle(const QueryItem& item) {
  if (!item.budget && inline_budget.queries > 0) --inline_budget.queries;
  admission_.answered(asker_of(item), item.payload.size(), item.since, node_.now, item.budget);
}

void Requests::refuse_accepted(const QueryItem& item, raftcs_status_t status,
                               const std::string& text) {
  settle(item);
  refuse(item, status, 0, text);
}

void Requests::refuse(const QueryItem& item, raftcs_status_t status, uint64_t retry_after_ms,
                      const std::string& text) {
  Connection* conn = clients_.find(item.conn);
  if (conn == nullptr) return;
  wire::QueryResponse m;
  m.channel = item.channel;
  m.correlation = item.correlation;
  m.status = status;
  m.result = Bytes::copy(text);
  if (status == RAFTCS_ERR_NOT_LEADER) m.leader = node_.leader_hint();
  if (status == RAFTCS_ERR_NOT_LEADER && !m.leader.id) m.status = RAFTCS_ERR_NO_LEADER;
  if (m.status == RAFTCS_ERR_NO_LEADER) m.retry_after_ms = kRetrySoonMs;
  if (m.status == RAFTCS_ERR_BUSY) m.retry_after_ms = retry_after_ms;
  clients_.send(*conn, m);
}

}  // namespace raftcs::server
