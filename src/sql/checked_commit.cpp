// checked_commit.cpp: see checked_commit.hpp.
#include "sql/checked_commit.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace raftcs::sql {
namespace {

constexpr int kCheckedAttempts = 8;
// Reserved row ids leave gaps, so they are used only when other writers keep taking the next id.
constexpr int kReservesFromAttempt = 2;

bool may_insert(const Step& step) {
  const std::string verb = folded(std::string_view(step.sql).substr(0, 6));
  return !step.reads && verb != "update" && verb != "delete";
}

bool has_shown_id(const Step& step) { return step.saw_id || step.rows > 0; }

// The service reserves a row id only if the text begins with its verb.
void use_next_id(Step& step) { step.sql = ';' + step.sql; }

}  // namespace

CheckedCommit::CheckedCommit(Protocol& protocol, const std::map<uint64_t, uint32_t>& wanted)
    : protocol_(protocol), transaction_(*std::exchange(protocol.transaction_, {})) {
  Steps& steps = transaction_.steps;
  first_ = steps.size();
  bool is_last = true;
  for (size_t i = steps.size(); i-- > 0;) {
    const Step& step = steps[i];
    const bool inserts = may_insert(step);
    if (const auto found = wanted.find(step.result); found != wanted.end() && step.refused == 0) {
      const bool count = (found->second & RAFTCS_SQL_SAW_CHANGES_LATER) != 0;
      const bool id = (found->second & RAFTCS_SQL_SAW_LAST_ID_LATER) != 0;
      unseen_[i] = {count && !step.reads && !step.saw_changes,
                    id && inserts && !is_last && !has_shown_id(step), id && is_last, step.head};
      if (is_expected(i)) first_ = i;
    }
    is_last = is_last && !inserts;
  }
}

// A step without digests was never tried, so there is no value to expect.
bool CheckedCommit::is_expected(size_t step) {
  const auto found = unseen_.find(step);
  return found != unseen_.end() && (found->second.changes || found->second.last_id) &&
         !transaction_.steps[step].digests.empty();
}

bool CheckedCommit::reserves_ids() const { return attempt_ >= kReservesFromAttempt; }

Turn CheckedCommit::start() {
  if (first_ == transaction_.steps.size()) return commit(State::kUnchecked);
  // A refused COMMIT would release the lock, and a tried row id may be a reserved one.
  const bool has_ids = std::any_of(unseen_.begin(), unseen_.end(),
                                   [](const auto& each) { return each.second.last_id; });
  return transaction_.lock == Lock::kAdvisory && has_ids ? refresh() : commit(State::kChecked);
}

Turn CheckedCommit::commit(State state) {
  state_ = state;
  Steps& steps = protocol_.transaction_.emplace(transaction_).steps;
  for (const auto& [i, unseen] : unseen_) {
    if (state != State::kChecked || !is_expected(i)) continue;
    Step& step = steps[i];
    step.saw_changes = step.saw_changes || unseen.changes;
    if (!unseen.last_id || step.head.changes == 0 || step.head.last_id == 0) continue;
    step.saw_id = true;
    if (!reserves_ids() && step.ids.first == 0) use_next_id(step);
  }
  return protocol_.commit();
}

Turn CheckedCommit::answer(const Answer& answer, const Moment& now) {
  if (state_ == State::kRefreshing) {
    if (answer.status == RAFTCS_OK)
      return commit(read_refreshed(answer) ? State::kChecked : State::kUnchecked);
    transaction_.failed = protocol_.refuse(answer.status, answer.text);
    return commit(State::kUnchecked);  // only releases the lock
  }
  Turn turn = protocol_.answer(answer, now);
  if (turn.next != RAFTCS_SQL_NEXT_DONE) return turn;
  if (turn.code == RAFTCS_SQL_OK) {
    turn.data = corrections(answer);
    const auto first = std::find_if(unseen_.begin(), unseen_.end(),
                                    [](const auto& each) { return each.second.has_final_id; });
    if (first != unseen_.end() && answer.counts && answer.counts->last_id)
      turn.first_with_id = transaction_.steps[first->first].result;
  }
  if (state_ != State::kChecked || turn.outcome != RAFTCS_OUTCOME_NOT_APPLIED) return turn;
  if (answer.status == RAFTCS_ERR_TOO_LARGE) return commit(State::kTooLarge);
  if (answer.status != RAFTCS_OK || (answer.app_code != kConflict && answer.app_code != kRefused))
    return turn;
  wire::MsgpackIn in(answer.data);
  in.read_array("refusal");
  const size_t failed = in.read_uint("step", UINT32_MAX);
  // Only a reserved row id can make a step without an expectation fail.
  if (!is_expected(failed))
    return failed > first_ && reserves_ids() ? commit(State::kUnchecked) : turn;
  return ++attempt_ < kCheckedAttempts ? refresh() : commit(State::kUnchecked);
}

// Tries the steps from `first_` on as if they were new.
Turn CheckedCommit::refresh() {
  if (transaction_.is_large()) return commit(State::kTooLarge);
  state_ = State::kRefreshing;
  // The failed commit has released the reservations.
  transaction_.steps.forget_unread_ids();
  Steps steps = transaction_.steps;
  size_t end = first_;
  for (size_t i = first_; i < steps.size(); ++i) {
    if (steps[i].refused != 0) continue;
    Step& step = steps[end++] = transaction_.steps[i];
    step.is_known = false;
    const bool is_reserved = reserves_ids() && is_expected(i) && unseen_[i].last_id;
    if (!is_reserved && !has_shown_id(step)) use_next_id(step);
  }
  Message out;
  steps.pack(out.array(3).text("try"), 0, end);
  out.array(3).blob(protocol_.name_).number(0).number(static_cast<int64_t>(protocol_.turns_));
  Turn turn;
  turn.next = RAFTCS_SQL_NEXT_QUERY;
  turn.data = out.take();
  return turn;
}

bool CheckedCommit::read_refreshed(const Answer& answer) {
  if (answer.app_code != kDone) return false;
  wire::MsgpackIn in(answer.data);
  in.read_array("results");
  for (size_t i = first_; i < transaction_.steps.size(); ++i) {
    Step& step = transaction_.steps[i];
    if (step.refused != 0) continue;
    in.read_array("result and digests");
    const ResultHead head = read_result(in, answer.data);
    in.skip("digests");
    if (in.failed()) return false;
    if (!step.saw_changes) step.head.changes = head.changes;
    if (!has_shown_id(step)) step.head.last_id = head.last_id;
  }
  return true;
}

Bytes CheckedCommit::corrections(const Answer& answer) {
  wire::MsgpackIn in(answer.data);
  in.read_array("reply");
  const int64_t total = in.read_int("changes", INT64_MIN, INT64_MAX);
  const int64_t final_id = in.read_int("last_id", INT64_MIN, INT64_MAX);
  Steps& steps = transaction_.steps;
  int64_t tried_total = 0;
  for (size_t i = 0; i < steps.size(); ++i) tried_total += steps[i].head.changes;
  // A bulk load has no room for expectations, so only its total is checked.
  const bool trusts_counts = state_ == State::kTooLarge && total == tried_total;
  Message rows;
  size_t count = 0;
  for (const auto& [i, unseen] : unseen_) {
    const bool is_checked = state_ == State::kChecked && is_expected(i);
    const bool has_count = !unseen.changes || is_checked || trusts_counts;
    const bool has_id = !unseen.last_id || is_checked;
    const int64_t changes = steps[i].head.changes;
    const int64_t id = unseen.has_final_id ? final_id : steps[i].head.last_id;
    if (has_count && has_id && changes == unseen.tried.changes && id == unseen.tried.last_id)
      continue;
    ++count;
    rows.array(3).number(static_cast<int64_t>(steps[i].result));
    has_count ? rows.number(changes) : rows.nil();
    has_id ? rows.number(id) : rows.nil();
  }
  Message out;
  out.array(4).array(0).array(count);
  if (count != 0) out.packed(rows.take().view());
  return out.number(total).number(final_id).take();
}

}  // namespace raftcs::sql
