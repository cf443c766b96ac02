// command_intake.cpp: see command_intake.hpp.
#include "server/requests/command_intake.hpp"

#include <algorithm>

#include "base/mutant.hpp"
#include "plugin/builtin_types.hpp"
#include "server/sessions/missing_service.hpp"
#include "server/tables/user_access.hpp"
#include "tables/admin/tool_calls.hpp"
#include "tables/deploy/call_fingerprint.hpp"
#include "wire/command_name.hpp"
#include "wire/comparable.hpp"

namespace raftcs::server {
namespace {

// A session that writes at most this often is not throttled. Rejected commands do not queue, so it
// would otherwise rarely be admitted during a bulk load.
constexpr DurationNs kSeldomNs = kNsPerSecond;

}  // namespace

// Every command takes these steps, so they are inlined.
void CommandIntake::submit(Connection& c, Session& s, const wire::Request& m,
                           const std::shared_ptr<const rsm::CommandName>& key, const Bytes& user,
                           Mono now) {
  ++node_.counters.requests;
  const auto found = node_.services.find(m.service);
  const rsm::ServiceInfo* service = found == node_.services.end() ? nullptr : &found->second;
  const Arrival call{.connection = c,
                     .session = s,
                     .request = m,
                     .key = key,
                     .user = user,
                     .service = service,
                     .num = service != nullptr ? service->num : ServiceNum(),
                     .has_tables = service != nullptr && service->tables,
                     .is_new = m.id > s.highest_request,
                     .now = now};
  s.order.skipped(m.id, m.hints.skipped);
  const bool is_next = s.order.lets(m.id, m.lowest_pending);
  if (const Status valid = check_request(call); !valid.is_ok()) return refuse(c, s, m, valid);
  if (m.hints.given_up > 0 && s.refused_for != Refusal::command_rate)
    sessions_.meter.were_late(call.num, m.hints.given_up);
  if (const auto why = check_readiness(call, is_next)) return refuse(c, s, m, *why);

  const ServiceNum waits_for = !s.waits_for && call.has_tables ? call.num : s.waits_for;
  TimeBudget* budget = nullptr;
  if (service != nullptr && !call.has_tables)
    budget = service->apart ? &sessions_.budgets.decoupled[call.num] : &sessions_.budgets.shared;
  if (const Decision load = check_load(call, waits_for, budget); !load.accepted()) {
    sessions_.meter.was_refused(load.verdict, call.num, call.deadline());
    const Refusal why = refusal_of_command(load.verdict);
    RefusalInfo info = describe_refusal(why);
    info.retry_after_ms = load.retry_after_ms;
    return send_refusal(c, s, m, why, info);
  }

  s.order.accepted(m.id);
  ++s.inflight;
  s.pending.add(m.id, {call.num, now, MethodName(method_of(m.payload.view())),
                       waits_for ? nullptr : budget, tables::is_tool_call(m.payload.view())});
  s.last_command = now;
  if (service != nullptr) note_use(call);
  if (waits_for)
    pass_to_tables(call, budget);
  else
    pass_to_log(call);
}

[[gnu::always_inline]] inline Status CommandIntake::check_request(const Arrival& call) {
  const wire::Request& m = call.request;
  if (m.payload.size() > node_.options.payload_bytes_max) {
    ++node_.counters.too_large;
    return {RAFTCS_ERR_TOO_LARGE, too_large_text(node_, m.payload.size())};
  }
  if (call.service == nullptr) {
    // A new cluster raises its feature level before it creates its services.
    if (node_.is_creating_service(m.service)) return Status::ok();
    // If services were dropped or renamed, the command may have run in an earlier service of this
    // name. Only the log can decide that.
    if (!node_.services_changed)
      return {RAFTCS_ERR_NOT_FOUND, missing_service_text(node_, sessions_.table, m.service)};
  }
  if (call.key != nullptr &&
      (call.key->name.empty() || call.key->name.size() > wire::kCommandNameBytesMax))
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "an idempotency key has 1 to " + std::to_string(wire::kCommandNameBytesMax) + " bytes"};
  if (call.has_tables && !call.user.empty())
    return authorize_user(node_.access, call.connection.key, call.user);
  if (call.has_tables && !tables::is_tool_call(m.payload.view()))
    return node_.access.to_omit_user(call.connection.key);
  return Status::ok();
}

// Final refusals come first, or a pipeline of them would end at one command per retry.
[[gnu::always_inline]] inline std::optional<Refusal> CommandIntake::check_readiness(
    const Arrival& call, bool is_next) const {
  const Session& s = call.session;
  if (call.service == nullptr && node_.is_creating_service(call.request.service))
    return Refusal::creating_service;
  // A failure in the log would mean that the key is unused, but the import may yet bring it.
  if (call.key != nullptr && call.is_new && tables_.is_importing(call.num))
    return Refusal::importing;
  if (call.is_new && node_.backlog_full.contains(call.num)) return Refusal::backlog_full;
  const bool has_space = !call.is_new || node_.majority_has_space(call.now);
  if (!is_next && !has_space) return Refusal::no_space;
  if (!is_next)
    return describe_refusal(s.refused_for).status == RAFTCS_ERR_BUSY ? s.refused_for
                                                                     : Refusal::behind_refused;
  // A takeover closes the ids that a command has passed, so none may follow it in the log.
  if (sessions_.opening.is_taking_over(s.num)) return Refusal::taking_over;
  // A halted node cannot evaluate it, and lacks the tables of a service that it has just created.
  if (call.has_tables && node_.has(Trouble::halted)) return Refusal::node_halted;
  if (!call.is_new) return std::nullopt;
  // If a service lags, the log may declare it stalled and reject the command permanently.
  if (node_.catching_up.contains(call.num) || node_.comparing_engine.contains(call.num))
    return Refusal::catching_up;
  if (call.now < node_.paused_until && call.service != nullptr && !call.has_tables &&
      (call.service->apart || !plugin::is_builtin_type(call.service->type)))
    return Refusal::paused;
  if (node_.throttled.contains(call.num) && call.now - s.last_command < kSeldomNs)
    return Refusal::throttled;
  if (!has_space) return Refusal::no_space;
  // After an outage, the time of day in the log is behind until this leader has set it.
  if (node_.uses_time_of_day && call.service != nullptr &&
      call.service->has(rsm::ServiceCapabilities::kTimeOfDay) && !RCS_MUTANT("TD-01") &&
      !sessions_.proposals.refresh_time_of_day())
    return Refusal::unknown_time;
  return std::nullopt;
}

[[gnu::always_inline]] inline Decision CommandIntake::check_load(const Arrival& call,
                                                                 ServiceNum waits_for,
                                                                 const TimeBudget* budget) {
  const Session& s = call.session;
  if (budget != nullptr && !waits_for &&
      !budget->admits(call.deadline(), s.inflight, node_.options.queue_delay_ns))
    return sessions_.admission.behind(Verdict::delay, 0, call.now);
  return sessions_.admission.command(Admission::asker(s.num), s.inflight,
                                     call.request.payload.size(), call.now, waits_for);
}

[[gnu::always_inline]] inline void CommandIntake::note_use(const Arrival& call) {
  Session& s = call.session;
  const auto is_subscribing = [&] {
    return subscribes(*call.service, call.request).value_or(false);
  };
  // A new session would not get the pushes that this one asks for.
  if (call.has_tables && !s.is_followed) s.is_followed = is_subscribing();
  if (node_.access.list() != nullptr && !tables::is_tool_call(call.request.payload.view()))
    sessions_.revocation.admitted(
        s, *call.service, {.has_written = !is_subscribing(), .has_vouched = names_user(call.user)});
}

// The command may reach the log much later, so it is no sign of life there.
[[gnu::always_inline]] inline void CommandIntake::pass_to_tables(const Arrival& call,
                                                                 TimeBudget* budget) {
  Session& s = call.session;
  const wire::Request& m = call.request;
  if (RCS_MUTANT("T10")) s.last_logged = call.now;
  const bool may_be_known = !call.is_new || m.id <= s.highest_evaluated;
  if (m.id > std::max(s.highest_request, s.highest_evaluated) + 1) s.last_after_gap = m.id;
  s.highest_evaluated = std::max(s.highest_evaluated, m.id);
  const bool may_shed = !may_be_known && !tables::is_tool_call(m.payload.view());
  tables_.command(s, budget,
                  {.command = {s.num, m.id, m.lowest_pending, call.num, m.payload, key_of(call)},
                   .caller = Bytes::copy(s.key_name),
                   .since = call.now,
                   .may_be_known = may_be_known,
                   .user = call.user,
                   .deadline = may_shed ? call.deadline().at : Mono::never()});
}

[[gnu::always_inline]] inline void CommandIntake::pass_to_log(const Arrival& call) {
  Session& s = call.session;
  const wire::Request& m = call.request;
  s.last_logged = call.now;
  if (call.key == nullptr)
    sessions_.proposals.add_command(s.num, m, call.num);
  else
    sessions_.proposals.add(
        rsm::Command{s.num, m.id, m.lowest_pending, call.num, m.payload, key_of(call)});
}

[[gnu::always_inline]] inline std::shared_ptr<const rsm::CommandName> CommandIntake::key_of(
    const Arrival& call) const {
  const Bytes& payload = call.request.payload;
  if (call.key == nullptr || tables::is_tool_call(payload.view())) return call.key;
  return call.has_tables || wire::has_map(payload) ? tables::with_fingerprint(call.key, payload)
                                                   : call.key;
}

std::optional<bool> CommandIntake::is_subscription(const wire::Request& m) const {
  if (const auto service = node_.services.find(m.service); service != node_.services.end())
    return subscribes(service->second, m);
  if (node_.is_creating_service(m.service)) return std::nullopt;
  return false;
}

std::optional<bool> CommandIntake::subscribes(const rsm::ServiceInfo& service,
                                              const wire::Request& m) const {
  const std::string_view method = method_of(m.payload.view());
  if (!service.tables)
    return node_.environment.is_subscription &&
           node_.environment.is_subscription(service.type, method);
  const TableService* hosted = tables_.find(service.num);
  if (hosted == nullptr || hosted->is_loading()) return std::nullopt;
  return hosted->has_code() && hosted->definition().is_subscription(method);
}

void CommandIntake::refuse(Connection& c, Session& s, const wire::Request& m, Refusal why) {
  RefusalInfo info = describe_refusal(why);
  if (const Verdict verdict = verdict_of(why); verdict != Verdict::accepted)
    info.retry_after_ms =
        sessions_.admission.behind(verdict, m.payload.size(), node_.now).retry_after_ms;
  if (why == Refusal::no_space) ++node_.counters.no_space;
  send_refusal(c, s, m, why, info);
}

void CommandIntake::refuse(Connection& c, Session& s, const wire::Request& m, const Status& why) {
  send_refusal(c, s, m, Refusal::invalid, {why.code(), 0, why.text()});
}

// Every refusal that is not in the log must hold back later commands. That includes a final one: if
// it is lost, the client resends the command, and the cause may be gone by then.
void CommandIntake::send_refusal(Connection& c, Session& s, const wire::Request& m, Refusal why,
                                 const RefusalInfo& info) {
  clients_.send(c, wire::RequestError{m.channel, m.id, info.status, info.retry_after_ms,
                                      std::string(info.text)});
  if (RCS_MUTANT("X11-space") && why == Refusal::no_space) return;
  s.order.refused(m.id);
  s.refused_for = why;
}

}  // namespace raftcs::server
