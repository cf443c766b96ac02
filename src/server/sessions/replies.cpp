// replies.cpp: see replies.hpp.
#include "server/sessions/replies.hpp"

#include <algorithm>

#include "base/mutant.hpp"
#include "rsm/evicted_reply.hpp"
#include "tables/admin/service_import.hpp"
#include "tables/admin/tool_calls.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::server {
namespace {

constexpr const char* kInDoubtText =
    "the service is halted or stalled: the command may still be applied";
constexpr const char* kEvictedReplyText =
    "the command ran, but its reply exceeded 16 MiB and was discarded. Do not submit it again: "
    "read its effects with a query, and ask for less in one command";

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
  if (reply.app_code == rsm::kReplyEvicted) return {.has_run = true};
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

wire::RequestError request_error_of(const rsm::Reply& r, wire::Channel channel) {
  wire::RequestError error{channel, r.id, RAFTCS_OK, 0, {}};
  switch (r.kind) {
    case rsm::ReplyKind::applied:
    case rsm::ReplyKind::duplicate:
    case rsm::ReplyKind::in_doubt:
      break;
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
    case rsm::ReplyKind::name_misuse:
      error.status = RAFTCS_ERR_MISUSE;
      error.text =
          "this idempotency key was used for another command, or by another user. That earlier "
          "command holds the key and may have run: resend it unchanged, or check its effect before "
          "you use a new key";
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
  return error;
}

}  // namespace

Admission::Asker asker_of(const QueryItem& item) {
  return item.session ? Admission::asker(item.session) : Admission::asker_of_connection(item.conn);
}

void Replies::answer_commands(std::vector<rsm::Reply>& replies) {
  Session* found = nullptr;  // the replies of a session usually follow each other
  ServiceNum checked;        // the last service that has replied to that session
  bool may_renew = false;
  for (rsm::Reply& r : replies) {
    if (found == nullptr || found->num != r.session) {
      found = sessions_.find(r.session);
      checked = {};
      may_renew = found != nullptr && renewal_.is_harmless(*found);
    }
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
    if (call != nullptr) meter_.ended(*call, ending_of(r), Admission::asker(r.session));
    if (may_renew && has_reply && call != nullptr &&
        std::exchange(checked, call->service) != call->service) {
      renewal_.replied(s, checked);
      may_renew = renewal_.is_harmless(s);
    }
    if (!s.bound) continue;
    Connection* conn = clients_.find(s.conn);
    if (conn == nullptr) continue;
    Connection& c = *conn;
    if (s.inflight > 0) --s.inflight;
    ++node_.counters.replies;
    clients_.mark_dirty(c);
    if (has_reply && r.app_code == rsm::kReplyEvicted)
      clients_.send(c,
                    wire::RequestError{s.channel, r.id, RAFTCS_ERR_EVICTED, 0, kEvictedReplyText});
    else if (has_reply)
      c.out.add_response(s.channel, r.id, r.app_code, r.data.data(), r.data.size(), r.index,
                         may_renew);
    else if (r.kind != rsm::ReplyKind::in_doubt)  // see report_in_doubt
      clients_.send(c, request_error_of(r, s.channel));
  }
  meter_.flush();
}

void Replies::send_doubts() {
  for (const auto& [session, id] : std::exchange(doubts_, {})) {
    Session* s = sessions_.find(session);
    if (const AdmittedCall* call = s != nullptr ? s->pending.take(id) : nullptr)
      meter_.ended(*call, {}, Admission::asker(session));
    Connection* conn = s != nullptr && s->bound ? clients_.find(s->conn) : nullptr;
    if (conn == nullptr) continue;  // the client resends the command after it reconnects
    clients_.send(*conn, wire::RequestError{s->channel, id, RAFTCS_ERR_EVICTED, 0, kInDoubtText});
  }
  meter_.flush();
}

// A command whose client has given up counts as failed. It may be the slowest of all.
void Replies::session_ended(SessionNum session) {
  doubts_.erase(doubts_.lower_bound({session, {}}), doubts_.lower_bound({session.next(), {}}));
  if (Session* s = sessions_.find(session)) {
    s->pending.for_each([&](const AdmittedCall& call) { meter_.abandoned(call, session); });
    s->pending.clear();
  }
  meter_.flush();
}

// Clients send their commands to the next leader, which counts them.
void Replies::lost_leadership() {
  doubts_.clear();
  sessions_.for_each([](Session& s) {
    s.pending.clear();
    s.highest_evaluated = s.last_after_gap = {};  // the log now tells which of them have run
  });
  budgets_.decoupled.clear();
}

void Replies::answer_queries(std::vector<QueryDone>& queries) {
  for (QueryDone& q : queries) {
    const auto verdict = RCS_MUTANT("RD-08") ? EarlyQueries::Verdict::send : early_queries.take(q);
    if (verdict == EarlyQueries::Verdict::held) continue;
    if (node_.has(Trouble::failed)) {  // S21: no results after a failure, even if already computed
      refuse_accepted(q.item, RAFTCS_ERR_NO_LEADER);
      continue;
    }
    if (verdict == EarlyQueries::Verdict::discard) {
      refuse_accepted(q.item, RAFTCS_ERR_NOT_LEADER);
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
      meter_.ended({.service = q.item.service,
                    .since = q.item.since,
                    .method = MethodName(method_of(q.item.payload.view())),
                    .is_of_tool = tables::is_tool_call(q.item.payload.view())},
                   q.is_shed ? CallEnding{.is_query = true, .is_shed = true} : ending_of(q.result),
                   tables::kNoCaller);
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
  meter_.flush();
}

void Replies::settle(const QueryItem& item) {
  if (!item.budget && budgets_.shared.queries > 0) --budgets_.shared.queries;
  admission_.answered(asker_of(item), item.payload.size(), item.since, node_.now, item.budget);
}

void Replies::refuse_accepted(const QueryItem& item, raftcs_status_t status,
                              const std::string& text) {
  settle(item);
  refuse(item, status, 0, text);
}

void Replies::refuse(const QueryItem& item, raftcs_status_t status, uint64_t retry_after_ms,
                     std::string_view text) {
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

// This node's state machine cannot serve. The error is final only if no other node can take over.
raftcs_status_t Replies::redirect_status() const {
  if (node_.view.leader && node_.view.leader != node_.identity.node) return RAFTCS_ERR_NOT_LEADER;
  return handover_.best_successor() ? RAFTCS_ERR_NO_LEADER : RAFTCS_ERR_PLUGIN_FAILED;
}

}  // namespace raftcs::server
