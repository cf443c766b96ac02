// entry_description.cpp: see entry_description.hpp. The replies of an entry are in the order of its
// commands.
#include "replay/entry_description.hpp"

#include <algorithm>

#include "rsm/ops.hpp"

namespace raftcs::replay {
namespace {

const char* outcome_text(rsm::ReplyKind kind) {
  switch (kind) {
    case rsm::ReplyKind::applied:
      return "";
    case rsm::ReplyKind::duplicate:
      return "a duplicate: the first reply again";
    case rsm::ReplyKind::evicted:
      return "a duplicate, whose reply was collected; not run again";
    case rsm::ReplyKind::unknown_session:
      return "not run: there is no such session";
    case rsm::ReplyKind::misuse:
      return "not run: the request's number was used with another payload";
    case rsm::ReplyKind::unknown_service:
      return "not run: there is no such service";
    case rsm::ReplyKind::service_stands:
      return "not run: the service is halted or stalled";
    case rsm::ReplyKind::in_doubt:
      return "the service is halted or stalled; it may run later";
    case rsm::ReplyKind::name_misuse:
      return "not run: its idempotency key was used for another command";
    case rsm::ReplyKind::too_many_names:
      return "not run: the limit of idempotency keys was reached";
    case rsm::ReplyKind::failed:
      return "not applied: the method failed, or could not start in time";
    case rsm::ReplyKind::too_many_replies:
      return "not run: the session must collect replies first";
  }
  return "";
}

const rsm::ServiceInfo* service_of(const Side& side, ServiceNum num) {
  const auto& services = side.services();
  const auto at = std::find_if(services.begin(), services.end(),
                               [&](const rsm::ServiceInfo& s) { return s.num == num; });
  return at == services.end() ? nullptr : &*at;
}

// Calls `each` with every command of the entry, its service (or null) and its reply's index.
template <class F>
void for_each_command(const AppliedEntry& told, F&& each) {
  if (told.entry.type != raft::EntryType::ops) return;
  rsm::OpsReader ops(told.entry.payload);
  size_t place = 0;
  auto ordered = told.out.ordered_commands.begin();
  for (rsm::Op op; ops.next(&op);) {
    const auto* command = std::get_if<rsm::Command>(&op);
    if (command == nullptr) continue;
    if (command->after && (ordered == told.out.ordered_commands.end() || ordered++->is_ignored))
      continue;
    // Transactions of table services have replies too.
    while (place < told.out.replies.size() &&
           (told.out.replies[place].session != command->session ||
            told.out.replies[place].id != command->id))
      ++place;
    if (place == told.out.replies.size()) return;  // the plugin failed here
    each(*command, service_of(told.side, command->service), place++);
  }
}

Step step_of(const AppliedEntry& told, const rsm::Command& command, const rsm::ServiceInfo* service,
             size_t place) {
  const rsm::Reply& reply = told.out.replies[place];
  Step step;
  step.kind = StepKind::command;
  step.index = told.entry.index;
  step.time = told.entry.time;
  if (service != nullptr) step.service = service->name;
  if (service != nullptr) step.apply_version = service->apply_version;
  step.session = command.session;
  step.number = command.id.value;
  step.data = command.payload;
  step.app_code = reply.app_code;
  step.reply = reply.data;
  step.text = outcome_text(reply.kind);
  return step;
}

bool is_wanted(const Side& side, const rsm::ServiceInfo& service, const std::string& only) {
  return side.hosted(service.name) != nullptr && (only.empty() || service.name == only);
}

std::string end_text(int32_t reason) {
  return reason == RAFTCS_SESSION_END_EXPIRED ? "the session has expired" : "the session has ended";
}

Step event_step(const AppliedEntry& told, std::string text) {
  Step step;
  step.kind = StepKind::event;
  step.index = told.entry.index;
  step.time = told.entry.time;
  step.text = std::move(text);
  return step;
}

// Reports the session events that the plugin's hooks receive.
void report_sessions(const AppliedEntry& told, const StepFn& tell) {
  const auto say = [&](SessionNum session, std::string text) {
    Step step = event_step(told, std::move(text));
    step.session = session;
    tell(step);
  };
  for (const auto& s : told.out.sessions_started)
    if (s.refused.empty() && !s.existed) say(s.num, "a session begins");
  for (const auto& p : told.out.presence)
    say(p.num, p.connected ? "its client reconnected" : "its client disconnected");
  for (const auto& s : told.out.sessions_ended) say(s.num, end_text(s.reason));
}

void report_services(const AppliedEntry& told, const std::string& only, const StepFn& tell) {
  const auto say = [&](ServiceNum num, std::string text) {
    const rsm::ServiceInfo* service = service_of(told.side, num);
    if (service == nullptr || !is_wanted(told.side, *service, only)) return;
    Step step = event_step(told, std::move(text));
    step.service = service->name;
    step.apply_version = service->apply_version;
    tell(step);
  };
  for (const auto& s : told.out.services_created)
    if (!s.existed) say(s.num, "the service begins, of type " + s.type);
  for (const auto& raised : told.out.versions_raised)
    say(raised.service,
        "behaviour version " + std::to_string(raised.apply_version) + " from here on");
}

}  // namespace

std::string Tally::text() const {
  std::string text = std::to_string(entries) + (entries == 1 ? " entry" : " entries");
  for (const auto& [name, s] : services)
    text += "; " + name + ": " + std::to_string(s.commands) + " commands, " +
            std::to_string(s.refused) + " refused";
  return text;
}

void count(const AppliedEntry& told, const std::string& service, Tally* tally) {
  ++tally->entries;
  for_each_command(told, [&](const rsm::Command&, const rsm::ServiceInfo* s, size_t place) {
    if (s == nullptr || !is_wanted(told.side, *s, service)) return;
    const rsm::Reply& reply = told.out.replies[place];
    if (reply.kind != rsm::ReplyKind::applied) return;
    auto& of = tally->services[s->name];
    ++of.commands;
    if (reply.app_code != 0) ++of.refused;
  });
}

void report_entry(const AppliedEntry& told, const std::string& service, const StepFn& tell) {
  const auto& services = told.side.services();
  const bool is_there = std::any_of(services.begin(), services.end(), [&](const auto& s) {
    return is_wanted(told.side, s, service);
  });
  if (!is_there) return;
  report_services(told, service, tell);
  report_sessions(told, tell);
  for_each_command(told, [&](const rsm::Command& c, const rsm::ServiceInfo* s, size_t place) {
    if (s == nullptr ? service.empty() : is_wanted(told.side, *s, service))
      tell(step_of(told, c, s, place));
  });
  for (const rsm::Push& push : told.out.pushes) {
    Step step;
    step.kind = StepKind::push;
    step.index = told.entry.index;
    step.time = told.entry.time;
    step.session = push.session;
    step.number = push.id.value;
    step.data = push.payload;
    tell(step);
  }
}

Step command_step(const AppliedEntry& told, size_t reply) {
  Step found;
  for_each_command(told, [&](const rsm::Command& c, const rsm::ServiceInfo* s, size_t place) {
    if (place == reply) found = step_of(told, c, s, place);
  });
  return found;
}

}  // namespace raftcs::replay
