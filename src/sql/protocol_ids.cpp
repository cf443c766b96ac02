// protocol_ids.cpp: the part of Protocol that reserves the ids of a transaction's new rows before
// the program can read them, so that no other writer takes them.
#include <algorithm>
#include <utility>

#include "sql/protocol.hpp"

namespace raftcs::sql {
namespace {

// A reservation costs a command, and its unused ids become a gap if another client inserts.
constexpr int64_t kReservedIdsMin = 4, kReservedIdsGrowth = 3;
constexpr int kReservationAttemptsMax = 4;  // for one statement or batch
// After this many consecutive commits whose ids were not read, a connection stops reserving ids.
constexpr uint64_t kBlindCommitsMax = 100;

}  // namespace

bool Protocol::wants_ids() {
  if (transaction_->is_locked() || now_.time_ms < lacks_ids_until_ms_) return false;
  Steps& steps = transaction_->steps;
  for (size_t i = steps.known(); i < steps.size(); ++i) {
    const std::string verb = folded(std::string_view(steps[i].sql).substr(0, 4));
    if (verb == "inse" || verb == "repl") return true;
  }
  return false;
}

Turn Protocol::tried_with_ids(const Answer& answer) {
  if (answer.status == RAFTCS_OK && answer.app_code == kMalformed)
    return send_attempt(known_, &Protocol::tried_without_ids);
  if (answer.status != RAFTCS_OK || answer.app_code != kDone) return tried(answer);
  std::map<std::string, StepIds> wanted;
  bool may_read = blind_commits_ < kBlindCommitsMax;
  wire::MsgpackIn in(answer.data);
  const Steps& steps = transaction_->steps;
  in.read_array("results");
  for (size_t i = steps.known(); i < steps.size() && !in.failed(); ++i) {
    const bool has_ids = in.read_array("result and digests") > 2;
    may_read |= read_result(in, answer.data).has_columns && steps[i].result != 0;
    in.skip("digests");
    if (!has_ids) continue;
    const StepIds ids = read_ids(in);
    StepIds& range = wanted[ids.table];
    // If the range moves, all new steps are tried again, and must fit in it.
    const int64_t count = range.count + ids.count;
    if (!range.unreserved) range = ids;
    range.count = count;
  }
  std::erase_if(wanted, [](const auto& each) { return !each.second.unreserved; });
  if (in.failed() || wanted.empty() || !may_read ||
      reservation_attempts_++ >= kReservationAttemptsMax)
    return take_results(answer);
  postpone(answer);
  Message out;
  out.array(3).text("reserve_ids").blob(name_).array(wanted.size());
  for (const auto& [table, range] : wanted) {
    const int64_t ahead = kReservedIdsGrowth * transaction_->ids_used[table];
    out.array(4).text(table).number(range.first);
    out.number(std::max({range.count, ahead, kReservedIdsMin})).number(*range.unreserved);
  }
  transaction_->has_reserved = true;
  return write({out.take(), {}, &Protocol::reserved, &Protocol::fail_steps});
}

// If this is malformed too, the statement is at fault and not the service's version.
Turn Protocol::tried_without_ids(const Answer& answer) {
  if (answer.status == RAFTCS_OK && answer.app_code == kDone)
    lacks_ids_until_ms_ = now_.time_ms + kOldServiceMs;
  return tried(answer);
}

Turn Protocol::reserved(const Answer& answer) {
  if (auto refused = refusal(answer, 0)) return fail_steps(std::move(*refused));
  wire::MsgpackIn in(answer.data);
  in.read_array("reply");
  const bool has_moved = in.read_bool("moved");
  if (in.failed()) return fail_steps(unreadable(answer));
  return has_moved ? attempt(0) : take_results(postponed_);
}

// Under the write lock nothing has changed, and later rows depend on the ids of earlier ones.
void Protocol::settle_ids(OpenTransaction& ending) {
  if (ending.is_locked() || !ending.steps.has_ids()) return;
  ending.steps.forget_unread_ids();
  blind_commits_ = ending.steps.has_ids() ? 0 : blind_commits_ + 1;
}

}  // namespace raftcs::sql
