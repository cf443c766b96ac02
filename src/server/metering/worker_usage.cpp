// worker_usage.cpp: see worker_usage.hpp.
#include "server/metering/worker_usage.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

using tables::RunKind;
using tables::RunMeter;

constexpr DurationNs kDelayLastingNs = 10 * kNsPerSecond, kDelayQuietNs = 5 * kNsPerSecond;
// A shorter wait is not why a call has been given up.
constexpr DurationNs kVainWaitMinNs = 100 * kNsPerMs;
constexpr size_t kCallerNameBytesMax = 200;

std::string run_kind_text(RunKind kind) {
  return kind == RunKind::live_query ? "live query" : text_of(kind);
}

std::string run_row_text(const RunMeter::Row& row) {
  return row.name.empty() ? "other methods" : run_kind_text(row.kind) + " '" + row.name + "'";
}

std::string whole_ms_text(DurationNs ns) { return std::to_string(ns / kNsPerMs) + " ms"; }

}  // namespace

RunMeter& WorkerUsage::open(ServiceNum service) {
  return services_.try_emplace(service, node_.now).first->second.meter;
}

WorkerUsage::Service* WorkerUsage::find(ServiceNum service) {
  const auto found = services_.find(service);
  if (found == services_.end()) return nullptr;
  found->second.meter.set_time(node_.now);
  return &found->second;
}

std::string WorkerUsage::name_of(ServiceNum service) const {
  for (const auto& [name, info] : node_.services)
    if (info.num == service) return name;
  return {};
}

// --- events -------------------------------------------------------------------------------------

void WorkerUsage::take_events(ServiceNum num) {
  Service& service = services_.at(num);
  const RunMeter::Events events = service.meter.take_events();
  for (const size_t place : events.callers) name_caller(service, place);
  for (const RunMeter::Run& run : events.slow_runs) slow_run(num, run);
}

// The name is copied, because the caller may have left by the time that an operator asks.
void WorkerUsage::name_caller(Service& service, size_t place) {
  const tables::CallerId id = service.meter.callers()[place].id;
  CallerName& name = service.names[place];
  if (name.id == id) return;
  name = {.id = id};
  if (const auto conn = static_cast<uint32_t>(id); id == Admission::asker_of_connection(conn)) {
    if (const Connection* connection = clients_.find(conn))
      name.key = node_.access.name_of(connection->key);
  } else {
    const SessionNames names = name_session_(SessionNum(id));
    name.key = names.key;
    name.client = tables::message_of(names.client, kCallerNameBytesMax);
  }
}

void WorkerUsage::count_without_worker(const WaitedCall& call, const tables::RunCounts& counts) {
  if (Service* service = find(call.service))
    service->meter.add_without_worker(service->meter.row_of(call.kind, call.method), counts);
}

void WorkerUsage::waited_in_vain(const WaitedCall& call) {
  Service* service = find(call.service);
  if (service == nullptr || node_.now - call.since < kVainWaitMinNs ||
      node_.now < service->samples_vain_wait_at)
    return;
  service->samples_vain_wait_at = node_.now + kVainWaitMinNs;
  const std::optional<Cause> cause = find_cause(call, nullptr);
  if (!cause) return;
  WaitedCall known = call;  // a client can send any name
  known.method = service->meter.row(service->meter.row_of(call.kind, call.method)).name;
  note_delay(known, node_.now - call.since, *cause);
  if (cause->service == call.service) extend_spell(*service, call, cause->blocker.row);
}

// A batch job waits behind its own calls. That is no fault while it meets its deadlines, but
// without a deadline the member cannot know whether the client is still waiting.
void WorkerUsage::slow_run(ServiceNum num, const RunMeter::Run& run) {
  Service& service = services_.at(num);
  const RunMeter::Row& row = service.meter.row(run.row);
  const WaitedCall call{num, row.kind, row.name, run.caller, run.since};
  const DurationNs wait_ns = std::max<DurationNs>(node_.now - run.since - run.run_ns, 0);
  const std::optional<Cause> cause =
      wait_ns >= kVainWaitMinNs ? find_cause(call, &run) : std::nullopt;
  const bool has_client = row.kind != RunKind::task && row.kind != RunKind::hook;
  if (cause && has_client && wait_ns >= tables::kSlowCallNs) {
    const bool is_here = cause->service == num;
    const bool is_own_backlog = run.has_deadline && cause->blocker.caller == run.caller;
    if (!is_here || !is_own_backlog || cause->blocker.row != run.row)
      note_delay(call, wait_ns, *cause);
    if (is_here && !is_own_backlog) extend_spell(service, call, cause->blocker.row);
  }

  SlowLine& last = service.lines[run.row];
  // Health already reports why the calls of an unhealthy service wait.
  if (node_.now < last.quiet_until || node_.service_faults.contains(num)) return;
  std::string line = "slow " + run_kind_text(row.kind) + ": service '" + name_of(num) + "'";
  if (!row.name.empty()) line += ", method '" + row.name + "'";
  line += std::string(": ") + kCallOutcomeNames.at(static_cast<size_t>(run.outcome)) + " after " +
          whole_ms_text(wait_ns + run.run_ns) + ": it ran for " + whole_ms_text(run.run_ns) +
          " and waited for " + whole_ms_text(wait_ns);
  if (cause) line += cause_text(call, *cause);
  if (const uint64_t more = row.slow_runs - last.slow_runs - 1; more > 0 && last.slow_runs > 0)
    line += " (and " + std::to_string(more) + " more since the last such line)";
  last = {.quiet_until = node_.now + kSlowLinePauseNs, .slow_runs = row.slow_runs};
  node_.log_line(RAFTCS_LOG_INFO, std::move(line));
}

bool WorkerUsage::has_logged_run(const WaitedCall& call) {
  Service* service = find(call.service);
  if (service == nullptr) return false;
  const auto line = service->lines.find(service->meter.row_of(call.kind, call.method));
  return line != service->lines.end() && call.since < line->second.quiet_until;
}

std::string WorkerUsage::explain_reply(const WaitedCall& call) {
  const std::optional<Cause> cause = find_cause(call, nullptr);
  if (!cause) return {};
  if (!services_.contains(call.service)) note_delay(call, node_.now - call.since, *cause);
  return cause_text(call, *cause);
}

// --- causes -------------------------------------------------------------------------------------

// A session's commands keep their order, so a command that has waited until another service ran
// one of them has waited for that service.
std::optional<WorkerUsage::Cause> WorkerUsage::find_cause(const WaitedCall& call,
                                                          const RunMeter::Run* own) {
  const tables::WorkerRole role = role_of(call.kind);
  const DurationNs wait_ns = node_.now - call.since - (own != nullptr ? own->run_ns : 0);
  if (call.kind == RunKind::command && call.caller != tables::kNoCaller)
    for (auto& [num, other] : services_) {
      if (num == call.service ||
          !other.meter.has_run_command_of(call.caller, call.since + wait_ns / 2))
        continue;
      other.meter.set_time(node_.now);
      if (const auto blocker = other.meter.find_blocker(role, call.since))
        return Cause{.service = num, .blocker = *blocker};
    }
  const Service* service = find(call.service);
  if (service == nullptr) return std::nullopt;
  const auto blocker = service->meter.find_blocker(role, call.since, own);
  if (!blocker) return std::nullopt;
  return Cause{.service = call.service, .blocker = *blocker};
}

std::string WorkerUsage::cause_text(const WaitedCall& call, const Cause& cause) const {
  const std::string row = run_row_text(services_.at(cause.service).meter.row(cause.blocker.row));
  if (cause.service != call.service)
    return ", behind its client's earlier command to service '" + name_of(cause.service) +
           "', whose worker mostly ran " + row;
  const tables::CallerId caller = cause.blocker.caller;
  std::string text = ", while the worker mostly ran " + row;
  if (caller == tables::kNoCaller) return text;
  if (caller == call.caller) return text + " for the same client";
  if (caller == Admission::asker_of_connection(static_cast<uint32_t>(caller))) return text;
  return text + " for session " + std::to_string(caller);
}

void WorkerUsage::note_delay(const WaitedCall& call, DurationNs wait_ns, const Cause& cause) {
  if (cause.service != call.service) {
    std::erase_if(waits_behind_,
                  [this](const auto& each) { return node_.now >= each.second.until; });
    waits_behind_[call.service] = {cause.service, node_.now + kDelayLastingNs};
  }
  std::optional<Delay>& delay = services_.at(cause.service).delay;
  if (delay && delay->wait_ns > wait_ns && node_.now - delay->at < kDelayQuietNs) return;
  delay = {.at = node_.now,
           .wait_ns = wait_ns,
           .service = call.service,
           .kind = call.kind,
           .method = std::string(call.method),
           .blocker = cause.blocker};
}

// --- health -------------------------------------------------------------------------------------

// The suspect is chosen by a majority vote, because each new text of the warning is logged.
void WorkerUsage::extend_spell(Service& service, const WaitedCall& call, RowId blocker) {
  if (!service.spell || call.since - service.spell->last >= kDelayQuietNs)
    service.spell = {.first = call.since, .suspect = blocker};
  Spell& spell = *service.spell;
  spell.last = node_.now;
  const DurationNs vote_ns = std::min(node_.now - call.since, kNsPerSecond);
  spell.lead_ns += blocker == spell.suspect ? vote_ns : -vote_ns;
  if (spell.lead_ns < 0) spell.suspect = blocker;
  spell.lead_ns = std::min(std::abs(spell.lead_ns), kDelayLastingNs);
}

bool WorkerUsage::has_lasting_delay(ServiceNum service) const {
  const auto found = services_.find(service);
  if (found == services_.end() || !found->second.spell) return false;
  const Spell& spell = *found->second.spell;
  return spell.last - spell.first >= kDelayLastingNs && node_.now - spell.last < kDelayQuietNs;
}

std::string WorkerUsage::delay_warning(ServiceNum num) const {
  const Service& service = services_.at(num);
  return "its calls have been delayed for more than 10 s, because the worker mostly runs " +
         run_row_text(service.meter.row(service.spell.value().suspect)) +
         ". Make that faster, or run it less often; see: raftcs top " + name_of(num);
}

std::string WorkerUsage::hang_warning(ServiceNum num, const std::set<RowId>& rows) const {
  std::string methods;
  for (const RowId row : rows)
    methods += (methods.empty() ? "" : " or ") + run_row_text(services_.at(num).meter.row(row));
  return "its command worker has been in " + (methods.empty() ? "one call" : methods) +
         " for more than 10 s, so its other commands and tasks wait. The call fails at the "
         "service's timeout. For the worker's process, see: raftcs top " +
         name_of(num);
}

std::string WorkerUsage::shared_client_advice(ServiceNum service) const {
  const auto found = waits_behind_.find(service);
  if (found == waits_behind_.end() || node_.now >= found->second.until) return {};
  return " Commands for '" + name_of(service) + "' wait behind their client's commands for '" +
         name_of(found->second.service) + "', so give that service a client of its own.";
}

}  // namespace raftcs::server
