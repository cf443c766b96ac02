// answer.cpp: see answer.hpp.
#include "sql/answer.hpp"

#include "raftcs_sql.h"
#include "wire/msgpack_in.hpp"

namespace raftcs::sql {
namespace {

constexpr char kChangedText[] =
    "conflict: another client changed the data that was read. Nothing was applied; run it again";

}  // namespace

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
