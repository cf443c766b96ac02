// sessions.cpp: see sessions.hpp.
#include "server/sessions/sessions.hpp"

#include <algorithm>

#include "base/earliest.hpp"
#include "server/admission/service_budgets.hpp"

namespace raftcs::server {
namespace {

Admission::Limits admission_limits(const Options& o) {
  Admission::Limits a;
  a.inflight_bytes_max = o.inflight_bytes_max;
  a.requests_per_session_max = o.requests_per_session_max;
  a.delay_target = o.queue_delay_ns;
  a.commands_per_second = o.commands_per_second_max;
  a.queries_per_second = o.queries_per_second_max;
  a.sessions_per_second = o.sessions_per_second_max;
  a.pending_sessions_max = o.bounds.creates_max;
  return a;
}

WorkerUsage::SessionNames names_of(const Session* session) {
  WorkerUsage::SessionNames names;
  if (session == nullptr) return names;
  names.key = session->key_name;
  for (const auto& [capability, value] : session->capabilities)
    if (capability == wire::kNameCapability) names.client = value;
  return names;
}

}  // namespace

Sessions::Sessions(NodeState& node, Clients& clients, const Handover& handover, Mono now)
    : admission(admission_limits(node.options)),
      table(node, clients),
      proposals(node, admission),
      revocation(node, table, proposals, clients),
      pushes(node, clients, table, proposals, revocation),
      liveness(node, table, proposals, now),
      timers(node, clients, table, proposals),
      opening(node, clients, handover, table, proposals, admission, pushes, liveness, revocation),
      usage(node, clients, [this](SessionNum num) { return names_of(table.find(num)); }),
      meter(node, usage),
      replies(node, clients, handover, table, admission, renewal, meter, budgets),
      node_(node) {}

void Sessions::tick(Mono now) {
  if (node_.serving()) liveness.tick(now);
  timers.tick(now);
}

Mono Sessions::next() const {
  const Mono at = std::min(pushes.next(), proposals.next());
  return node_.serving() ? earliest(at, liveness.next(), timers.next()) : at;
}

SessionFacts Sessions::facts() const {
  SessionFacts facts;
  facts.sessions = table.size();
  facts.commands_inflight = admission.commands().used() + admission.service_commands().used();
  facts.commands_budget = admission.commands().budget() + admission.service_commands().budget();
  facts.queries_inflight = admission.queries().used() + admission.service_queries().used();
  facts.queries_budget = admission.queries().budget() + admission.service_queries().budget();
  facts.commands = admission.command_counts();
  facts.queries = admission.query_counts();
  facts.sessions_opened = admission.session_counts();
  return facts;
}

void Sessions::lost_leadership() {
  proposals.lost();
  table.close_all(wire::CloseReason::not_leader);
  opening.refuse_creates();
  opening.refuse_takeovers();
  replies.lost_leadership();
  opening.refuse_continues();
  pushes.drop_acks();
  timers.lost();
  liveness.lost();
}

void Sessions::restored(const Restored& restored) {
  table.close_all(wire::CloseReason::not_leader);
  opening.refuse_takeovers();
  liveness.forget_all();
  pushes.forget_acks();
  table.restore(restored.sessions);
  revocation.restored(restored);
}

void Sessions::applied(ApplyDone& done, Mono now) {
  proposals.applied(now);
  revocation.applied(done.output);
  for (const auto& started : done.output.sessions_started) opening.started(started, now);
  for (const auto& writer : done.output.writers)
    if (Session* s = table.find(writer.session)) s->writes_to.emplace(writer.service, writer.name);
  for (const auto& [session, service] : done.output.first_table_uses)
    if (Session* s = table.find(session)) s->table_services.insert(service);
  for (const SessionNum session : done.output.sessions_relied_on)
    if (Session* s = table.find(session)) s->is_followed = true;
  for (const auto& taken : done.output.takeovers) opening.taken(taken, now);
  replies.answer_commands(done.output.replies);
  for (auto& push : done.output.pushes) pushes.deliver(push);
  for (auto& fetched : done.pushes_fetched) pushes.fetched(fetched);
  for (const auto& ended : done.output.sessions_ended) {
    replies.session_ended(ended.num);
    opening.ended(ended);
  }
  for (const auto& change : done.output.presence) timers.presence_changed(change);
}

}  // namespace raftcs::server
