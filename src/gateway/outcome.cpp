// outcome.cpp: see outcome.hpp.
#include "gateway/outcome.hpp"

#include <algorithm>

#include "gateway/json_values.hpp"
#include "tools/common/methods.hpp"

namespace gateway {

namespace {

constexpr int64_t kMsPerSecond = 1000;

Json document(unsigned status, std::string_view detail, std::string_view outcome) {
  Json json;
  json["status"] = status;
  json["detail"] = detail;
  json["outcome"] = outcome;
  return json;
}

Answer answer_of(unsigned status, const Json& json) {
  Answer answer{status, kProblemType, text_of(json) + "\n"};
  if (status == 503) answer.retry_after_s = 1;
  return answer;
}

// The HTTP status for a rejection that a retry would not change.
unsigned status_of_refusal(raftcs_status_t status) {
  switch (status) {
    case RAFTCS_ERR_MISUSE:
      return 422;
    case RAFTCS_ERR_NOT_FOUND:
      return 404;
    case RAFTCS_ERR_TOO_LARGE:
      return 413;
    case RAFTCS_ERR_PERMISSION_DENIED:
    case RAFTCS_ERR_SESSION_REJECTED:
      return 403;
    case RAFTCS_ERR_INVALID_ARGUMENT:
    case RAFTCS_ERR_MALFORMED:
      return 400;
    default:
      return 500;
  }
}

std::string sentence_of(const Reply& reply) {
  return std::string(raftcs_status_name(reply.status)) + ": " +
         std::string(reply.text.empty() ? raftcs_status_text(reply.status) : reply.text);
}

std::string advice_of(Repetition repetition) {
  if (repetition == Repetition::named)
    return " The request may have been applied. Send the same request again with the same "
           "Idempotency-Key: it runs once.";
  return " The request may have been applied, or may be applied later, at most once. Check before "
         "you retry, or give such requests an Idempotency-Key.";
}

// The client opens a new session by itself.
bool has_lost_session(raftcs_status_t status) {
  return status == RAFTCS_ERR_SESSION_EXPIRED || status == RAFTCS_ERR_WRONG_CLUSTER;
}

// A server may refuse so without looking at the idempotency key, and the cause may be new.
bool may_hide_earlier_attempt(raftcs_status_t status) {
  return status == RAFTCS_ERR_NOT_FOUND || status == RAFTCS_ERR_PERMISSION_DENIED ||
         status == RAFTCS_ERR_SESSION_REJECTED || status == RAFTCS_ERR_PLUGIN_FAILED;
}

}  // namespace

bool may_repeat(const Reply& reply, Repetition repetition) {
  if (reply.status == RAFTCS_OK || reply.status == RAFTCS_ERR_TIMED_OUT) return false;
  if (repetition != Repetition::harmless && reply.index != 0)
    return false;  // the log has refused it
  if (raftcs_status_is_retriable(reply.status) == 0 && !has_lost_session(reply.status))
    return false;
  return repetition != Repetition::doubled || reply.outcome == raftcs::Outcome::kNotApplied;
}

Answer problem(unsigned status, std::string_view detail, std::string_view outcome) {
  return answer_of(status, document(status, detail, outcome));
}

Answer refusal(unsigned status, std::string_view detail, int32_t code, std::string_view reply) {
  Json json = document(status, detail, "refused");
  json["code"] = code;
  if (!reply.empty()) put_bytes(json, "reply", reply);
  return answer_of(status, json);
}

Answer with_unknown_outcome(const Answer& refused) {
  Json json = Json::parse(refused.body);
  auto detail = json["detail"].get<std::string>();
  if (!detail.ends_with('.')) detail += '.';
  json["detail"] = detail +
                   " This attempt was not applied, but an earlier one with its Idempotency-Key may "
                   "have been. Keep the key when you retry.";
  json["outcome"] = "unknown";
  return answer_of(refused.status, json);
}

Answer bad_result(Repetition repetition) {
  Json json = document(500, tools::bad_result_text(repetition == Repetition::harmless), "done");
  json["code"] = int32_t{tools::kBadResult};
  return answer_of(500, json);
}

Answer failure(const Reply& reply, Repetition repetition) {
  const std::string sentence = sentence_of(reply);
  if (repetition != Repetition::harmless && reply.outcome == raftcs::Outcome::kUnknown)
    return problem(504, sentence + "." + advice_of(repetition), "unknown");
  // The log reports a duplicate in a unique index only if the idempotency key is unused.
  if (reply.status == RAFTCS_ERR_ALREADY_EXISTS) return problem(409, sentence, "not_applied");
  if (reply.status == RAFTCS_ERR_PLUGIN_FAILED && reply.app_code != 0) {  // at the quota
    Json json = document(500, sentence, "refused");
    json["code"] = reply.app_code;
    return answer_of(500, json);
  }
  // The command that holds the key may be this same request, spelled differently.
  if (repetition == Repetition::named && reply.status == RAFTCS_ERR_MISUSE)
    return problem(status_of_refusal(reply.status), sentence, "unknown");
  const bool is_late = reply.status == RAFTCS_ERR_TIMED_OUT || reply.status == RAFTCS_ERR_CLOSED ||
                       reply.status == RAFTCS_ERR_CANCELLED || has_lost_session(reply.status);
  if (repetition == Repetition::named && may_hide_earlier_attempt(reply.status))
    return with_unknown_outcome(problem(status_of_refusal(reply.status), sentence));
  if (!is_late && raftcs_status_is_retriable(reply.status) == 0)
    return problem(status_of_refusal(reply.status), sentence);
  // This attempt was not applied, but an earlier one with the same idempotency key may have been.
  // Only a refusal with an index comes from the log, which has looked for the key.
  Answer answer =
      repetition == Repetition::named && reply.index == 0
          ? problem(504, sentence + "." + advice_of(repetition), "unknown")
          : problem(503, sentence + ". The request was not applied: send it again.", "not_applied");
  const int64_t pause_s = (reply.retry_after_ms + kMsPerSecond - 1) / kMsPerSecond;
  answer.retry_after_s = static_cast<int>(std::max<int64_t>(pause_s, 1));
  return answer;
}

}  // namespace gateway
