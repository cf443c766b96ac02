// answer.cpp: see answer.hpp.
#include "sql/answer.hpp"

#include "raftcs_sql.h"
#include "sql/steps.hpp"
#include "wire/msgpack_in.hpp"

namespace raftcs::sql {
namespace {

constexpr char kChangedText[] =
    "conflict: another client changed the data that was read. Nothing was applied; run it again";

Counts read_counts(wire::MsgpackIn& in) {
  Counts counts;
  in.read_array("counts");
  counts.changes = in.read_int("changes", 0, INT64_MAX);
  if (!in.take_nil()) counts.last_id = in.read_int("last_id", INT64_MIN, INT64_MAX);
  return counts;
}

}  // namespace

Answer split_counts(Answer answer) {
  if (answer.status != RAFTCS_OK) return answer;
  wire::MsgpackIn in(answer.data);
  const uint32_t fields = in.read_array("reply");
  const auto rest = [&] { return answer.data.view().substr(in.position()); };
  if (answer.app_code == kRefused && fields > 5) {
    for (int i = 0; i < 5; ++i) in.skip("refusal");
    Counts counts = read_counts(in);
    if (fields > 6) counts.uncommitted = in.read_int("uncommitted", 0, counts.changes);
    if (!in.failed()) answer.counts = counts;
  } else if (answer.app_code == kDone && fields > 0 && rest().starts_with("\x94\x90\x91\x92")) {
    // [[], [counts], n, 0]: no statement gives values without columns.
    for (const char* what : {"result", "columns", "rows"}) in.read_array(what);
    Counts counts = read_counts(in);
    counts.results_with_id = in.read_uint("results with an id", UINT32_MAX);
    in.skip("last_id");
    if (in.failed()) return answer;
    answer.counts = counts;
    answer.unsplit = answer.data;
    answer.data = Message().array(fields - 1).packed(rest()).take();
  }
  return answer;
}

Refusal unreadable_answer() {
  return {RAFTCS_ERR_MALFORMED, "cannot decode the reply: is the service of type org.raftcs.sql?",
          0, false};
}

std::optional<Refusal> refusal_of(const Answer& answer) {
  if (answer.status != RAFTCS_OK) return Refusal{answer.status, answer.text};
  if (answer.app_code == kDone) return {};
  if (answer.app_code == kConflict || answer.app_code == kChanged)
    return Refusal{RAFTCS_SQL_CONFLICT, kChangedText};
  // [statement, code, text], [statement, text] or [text]
  Refusal refusal{RAFTCS_SQL_MISUSE, {}};
  wire::MsgpackIn in(answer.data);
  in.read_array("refusal");
  if (answer.app_code == kRefused || answer.app_code == kTooMuchWork)
    refusal.statement = static_cast<uint32_t>(in.read_uint("statement", UINT32_MAX));
  if (answer.app_code == kRefused)
    refusal.code = static_cast<int32_t>(in.read_int("code", 1, INT32_MAX));
  if (answer.app_code == kTooMuchWork) refusal.code = RAFTCS_SQL_INTERRUPT;
  if (answer.app_code == kTooLarge) refusal.code = RAFTCS_SQL_TOOBIG;
  refusal.text = in.read_str("text", UINT32_MAX);
  return in.failed() ? unreadable_answer() : refusal;
}

}  // namespace raftcs::sql
