// failed_commit.cpp: see failed_commit.hpp.
#include "sql/failed_commit.hpp"

namespace raftcs::sql {
namespace {

constexpr int32_t kForeignKeyFailed = 787;  // SQLITE_CONSTRAINT_FOREIGNKEY

std::string text_and_parameters(const Step& step) {
  const Bytes rest = Bytes::borrow(step.rest.data(), step.rest.size());
  wire::MsgpackIn in(rest);
  in.skip("parameters");
  return step.sql + step.rest.substr(0, in.position());
}

}  // namespace

FailedCommit::FailedCommit(const OpenTransaction& sent) {
  if (sent.failed) return;
  for (size_t i = 0; i < sent.steps.size() && first_write_.empty(); ++i)
    if (!sent.steps[i].reads) first_write_ = text_and_parameters(sent.steps[i]);
  if (sent.is_large()) return;  // a copy would cost too much memory
  transaction_ = sent;
  transaction_->lock = Lock::kNone;  // COMMIT releases it
}

void FailedCommit::fail(const Turn& why) {
  const bool stays_open = why.code == RAFTCS_SQL_BUSY || why.code == kForeignKeyFailed;
  if (why.outcome != RAFTCS_OUTCOME_NOT_APPLIED) unknown_ = why;
  if (!stays_open) first_write_.clear();
  if (unknown_ || (!stays_open && why.code > 0)) transaction_.reset();
}

// The program may be running the transaction again, so it must not be sent any more.
bool FailedCommit::outlasts_statement() {
  transaction_.reset();
  return !first_write_.empty();
}

bool FailedCommit::is_repeated_by(const Steps& steps) const {
  for (size_t i = 0; i < steps.size(); ++i)
    if (!steps[i].reads && text_and_parameters(steps[i]) == first_write_) return true;
  return false;
}

Turn FailedCommit::report() {
  first_write_.clear();  // from here on the program knows
  if (unknown_) return *unknown_;
  Turn turn;
  turn.code = RAFTCS_SQL_ERROR;
  turn.outcome = RAFTCS_OUTCOME_NOT_APPLIED;
  turn.text =
      "cannot commit - an earlier commit failed, which rolled the transaction back. Call rollback, "
      "then run the whole transaction again";
  return turn;
}

}  // namespace raftcs::sql
