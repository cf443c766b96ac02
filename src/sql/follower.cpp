// follower.cpp: see follower.hpp.
#include "sql/follower.hpp"

#include <algorithm>
#include <utility>

#include "sql/steps.hpp"

namespace raftcs::sql {
namespace {

constexpr int64_t kAskAgainMs = 60'000;  // an idle subscriber renews its registration this often
constexpr int64_t kPauseMs = 50;    // between commands, so that one covers many changes under load
constexpr size_t kTablesMax = 100;  // the service's limit

// Returns true for transient errors, which are retried and not reported to the application.
bool is_transient_error(raftcs_status_t status) {
  switch (status) {
    case RAFTCS_ERR_BUSY:
    case RAFTCS_ERR_NO_SPACE:
    case RAFTCS_ERR_NO_LEADER:
    case RAFTCS_ERR_UNREACHABLE:
    case RAFTCS_ERR_TIMED_OUT:
    case RAFTCS_ERR_CANCELLED:
    case RAFTCS_ERR_NOT_LEADER:
    case RAFTCS_ERR_DROPPED:
    case RAFTCS_ERR_SESSION_EXPIRED:
    case RAFTCS_ERR_EVICTED:
      return true;
    default:
      return false;
  }
}

}  // namespace

Follower::Step Follower::next(int64_t now_ms) {
  if (failed_) return *std::exchange(failed_, {});
  if (has_lost_ && version_ >= 0) {
    Step step{RAFTCS_SQL_FOLLOWER_CHANGES, lost_change(version_)};
    has_lost_ = false;
    return step;
  }
  const std::optional<Bytes> changes = changes_.next(&version_);
  if (!changes) return failure(unreadable_answer());
  if (!changes->empty()) return {RAFTCS_SQL_FOLLOWER_CHANGES, *changes};
  if (next_ == Next::kWait) {
    if (!has_news_ && !is_session_lost_ && now_ms < ask_again_ms_)
      return {RAFTCS_SQL_FOLLOWER_NEWS, {}, ask_again_ms_ - now_ms};
    next_ = has_news_ ? Next::kRead : Next::kFollow;
  }
  return ask(now_ms);
}

Follower::Step Follower::ask(int64_t now_ms) {
  const bool is_command = next_ == Next::kFollow;
  int64_t from_ms = is_command ? command_from_ms_ : now_ms;
  if (std::exchange(is_asked_, true)) from_ms = now_ms + kPauseMs;  // the last request failed
  has_news_ = is_session_lost_ = false;
  return {is_command ? RAFTCS_SQL_FOLLOWER_COMMAND : RAFTCS_SQL_FOLLOWER_QUERY, message(),
          std::max<int64_t>(from_ms - now_ms, 0)};
}

// ["follow", tables], ["follow", tables, version] or ["changes", tables, version]
Bytes Follower::message() const {
  Message out;
  out.array(version_ < 0 ? 2 : 3).text(next_ == Next::kFollow ? "follow" : "changes");
  tables_.empty() ? out.nil() : out.array(tables_.size());
  for (const std::string& table : tables_) out.text(table);
  if (version_ >= 0) out.number(version_);
  return out.take();
}

void Follower::answer(const Answer& answer, int64_t now_ms) {
  if (!is_asked_ || is_transient_error(answer.status)) return;
  if (answer.status == RAFTCS_OK && answer.app_code == kLost) {
    is_asked_ = false;
    version_ = -1;  // resubscribe; the feed is complete again from the new version on
    has_lost_ = true;
    next_ = Next::kFollow;
    return;
  }
  if (const auto refusal = refusal_of(answer)) {
    failed_ = failure(answer.app_code == kMalformed ? misunderstood(*refusal) : *refusal);
  } else if (next_ == Next::kFollow) {
    begin(answer, now_ms);
  } else {
    is_asked_ = false;
    next_ = changes_.read(answer.data) ? Next::kRead : Next::kFollow;
  }
}

// [version, more]
void Follower::begin(const Answer& answer, int64_t now_ms) {
  wire::MsgpackIn in(answer.data);
  if (in.read_array("begin") != 2) in.fail("begin", "has not two parts");
  const int64_t version = in.read_int("version", 0, INT64_MAX);
  const bool has_more = in.read_bool("more");
  if (in.failed()) {
    failed_ = failure(unreadable_answer());
    return;
  }
  version_ = version;
  is_asked_ = false;
  has_begun_ = true;
  next_ = has_more ? Next::kRead : Next::kWait;
  command_from_ms_ = now_ms + kPauseMs;
  ask_again_ms_ = now_ms + kAskAgainMs;
}

// A subscriber's requests change no data, so the outcome is always NOT_APPLIED.
Follower::Step Follower::failure(const Refusal& refusal) {
  return {RAFTCS_SQL_FOLLOWER_FAILED, {},          0, refusal.code,
          RAFTCS_OUTCOME_NOT_APPLIED, refusal.text};
}

Refusal Follower::misunderstood(const Refusal& refusal) const {
  const bool are_tables_right = tables_.size() <= kTablesMax &&
                                std::find(tables_.begin(), tables_.end(), "") == tables_.end();
  if (!refusal.is_readable || !are_tables_right) return refusal;
  return {RAFTCS_ERR_UNSUPPORTED,
          "tables can be followed since version 2 of the service: see raftcs service upgrade " +
              service_};
}

}  // namespace raftcs::sql
