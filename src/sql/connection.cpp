// connection.cpp: see connection.hpp.
#include "sql/connection.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::sql {

Turn Connection::run(const Bytes& statements, const Moment& now, raftcs_sql_mode mode) {
  if (commit_ || protocol_.then_ != nullptr)
    return protocol_.refuse(RAFTCS_SQL_MISUSE, "the last message has no answer yet");
  running_.reset();
  sent_.reset();
  wire::MsgpackIn in(statements);
  if (in.next_is_str()) {
    const std::string_view text = in.read_str("script", UINT32_MAX);
    if (!in.at_end()) return protocol_.refuse(RAFTCS_SQL_MISUSE, "a script must be one string");
    // A single string needs no result per statement, so it may contain more statements.
    if (mode == RAFTCS_SQL_MODE_ATOMIC && !mentions(text, "foreign_keys") &&
        whole_text(text, protocol_.in_transaction()))
      return run(Message().array(1).array(2).text(text).array(0).take(), now);
    wanted_.clear();
    if (failed_) follow_failure({}, false);
    running_.emplace(text, mode);
    return continue_script(run_batch(now), now);
  }
  const auto wanted = std::exchange(wanted_, {});
  const bool is_implicit = mode == RAFTCS_SQL_MODE_IMPLICIT;
  if (!protocol_.in_transaction() && !failed_ && !is_implicit)
    return protocol_.run(statements, now, mode);
  const Statement control = control_of(statements);
  if (failed_) {
    if (auto turn = follow_failure(control, is_implicit)) return std::move(*turn);
  }
  const bool commits = control.kind == Kind::kCommit;
  if (commits && protocol_.in_transaction()) return note_commit(commit(statements, now, wanted));
  if (is_implicit && !protocol_.in_transaction() && (commits || control.kind == Kind::kRollback))
    return protocol_.done();
  if (is_implicit && protocol_.in_transaction() && control.kind == Kind::kBeginLocked) {
    protocol_.now_ = now;
    return protocol_.transaction_->is_locked() ? protocol_.done() : protocol_.lock();
  }
  return protocol_.run(statements, now, is_implicit ? RAFTCS_SQL_MODE_ATOMIC : mode);
}

Turn Connection::commit(const Bytes& statements, const Moment& now,
                        const std::map<uint64_t, uint32_t>& wanted) {
  OpenTransaction& open = *protocol_.transaction_;
  if (open.writes || open.failed || open.needs_late_check()) sent_.emplace(open);
  if (wanted.empty() || open.failed || !open.writes) return protocol_.run(statements, now);
  protocol_.now_ = now;
  auto checked = std::make_unique<CheckedCommit>(protocol_, wanted);
  Turn turn = checked->start();
  if (turn.next != RAFTCS_SQL_NEXT_DONE) commit_ = std::move(checked);
  return turn;
}

Turn Connection::note_commit(Turn turn) {
  if (!sent_ || turn.next != RAFTCS_SQL_NEXT_DONE) return turn;
  if (turn.code != RAFTCS_SQL_OK && !protocol_.in_transaction())
    failed_.emplace(std::move(*sent_)).fail(turn);
  sent_.reset();
  return turn;
}

// Returns the result of the statement, unless it is to run as usual.
std::optional<Turn> Connection::follow_failure(const Statement& next, bool is_implicit) {
  std::optional<OpenTransaction>& open = protocol_.transaction_;
  if (next.kind == Kind::kBegin || next.kind == Kind::kBeginLocked) {
    if (!is_implicit && !open) failed_.reset();  // the program knows that no transaction is open
  } else if (next.kind == Kind::kRollback) {
    failed_.reset();
    if (!open) return protocol_.done();
  } else if (next.kind != Kind::kCommit) {
    if (!next.is_busy_timeout && !failed_->outlasts_statement()) failed_.reset();
  } else if (open || is_implicit) {
    if (std::optional<OpenTransaction> again = failed_->take_transaction())
      open = std::move(again);
    else if (!open)
      return failed_->report();
    else if (!failed_->is_repeated_by(open->steps))
      open->failed = failed_->report();
    failed_.reset();
  }
  return std::nullopt;
}

Turn Connection::answer(const Answer& reply, const Moment& now) {
  // Moved out, so that running out of memory leaves no commit or message in progress.
  auto commit = std::move(commit_);
  const Protocol::Then then = std::exchange(protocol_.then_, nullptr);
  const Answer answer = split_counts(reply);
  protocol_.then_ = then;
  Turn turn = commit ? commit->answer(answer, now) : protocol_.answer(answer, now);
  if (commit && turn.next != RAFTCS_SQL_NEXT_DONE) commit_ = std::move(commit);
  if (running_) return continue_script(std::move(turn), now);
  return note_commit(std::move(turn));
}

void Connection::saw(uint64_t result, uint64_t rows, uint32_t flags) {
  const uint32_t later = flags & (RAFTCS_SQL_SAW_CHANGES_LATER | RAFTCS_SQL_SAW_LAST_ID_LATER);
  if ((flags & RAFTCS_SQL_SAW_BATCH) == 0) {
    if (later != 0 && result != 0) wanted_[result] |= later;
    if (flags != later || rows != 0) protocol_.saw(result, rows, flags);
    return;
  }
  if (!protocol_.transaction_) return;
  Steps& steps = protocol_.transaction_->steps;
  for (size_t i = steps.size(); i-- > 0;) {
    Step& step = steps[i];
    if (step.result == 0) continue;
    if (step.result < result) break;
    if (step.result - result >= rows) continue;
    if (later != 0) wanted_[step.result] |= later;
    if ((flags & RAFTCS_SQL_SAW_CHANGES) != 0 && !step.digests.empty()) step.saw_changes = true;
  }
}

// Classifies a lone statement; several count as ordinary. A RELEASE that ends the transaction is a
// COMMIT.
Statement Connection::control_of(const Bytes& statements) const {
  wire::MsgpackIn in(statements);
  if (in.read_array("statements") != 1 || in.read_array("statement") != 2) return {};
  Statement statement = whole_text(in.read_str("sql", UINT32_MAX), true).value_or(Statement{});
  const std::optional<OpenTransaction>& open = protocol_.transaction_;
  if (statement.kind != Kind::kRelease || !open || !open->of_savepoint) return statement;
  const auto& names = open->savepoints;
  if (names.rend() - std::find(names.rbegin(), names.rend(), folded(statement.name)) == 1)
    statement.kind = Kind::kCommit;
  return statement;
}

void Connection::RunningScript::add(Turn& turn, bool is_id_zero) {
  if (turn.count == 0) return;
  wire::MsgpackIn in(turn.data);
  ResultHead head;
  size_t last = 0;
  for (uint32_t i = 0; i < turn.count; ++i) {
    last = in.position();
    head = read_result(in, turn.data);
    changes += head.changes;
    if (head.last_id != 0) last_id = head.last_id;
  }
  if (is_id_zero) last_id = 0;
  const Bytes result = turn.data.slice(last, turn.data.size() - last);
  wire::MsgpackIn fields(result);
  fields.read_array("result");
  fields.skip("columns");
  fields.skip("rows");
  Message out;
  out.packed(result.view().substr(0, fields.position())).number(head.changes).number(last_id);
  turn.data = out.packed(head.more).take();
  count += turn.count;
  turn.result += std::exchange(turn.count, 1) - 1;
}

Turn Connection::run_batch(const Moment& now) {
  running_->had_set_keys = protocol_.settings_.contains("foreign_keys");
  const Bytes batch = running_->script.next(protocol_.in_transaction(), running_->had_set_keys);
  Turn turn = protocol_.run(batch, now, running_->mode);
  protocol_.run_.is_block = running_->script.was_whole_block();
  return turn;
}

Turn Connection::continue_script(Turn turn, const Moment& now) {
  RunningScript& running = *running_;
  while (turn.next == RAFTCS_SQL_NEXT_DONE) {
    if (running.failure) {
      turn = std::move(*running.failure);
    } else if (turn.code != RAFTCS_SQL_OK) {
      turn.statement += running.count;
      // Roll back, so that the block is atomic like one that is sent as a single command.
      if (running.script.is_in_block() && protocol_.in_transaction()) {
        running.failure = std::exchange(turn, protocol_.rollback());
        continue;
      }
    } else {
      running.add(turn, protocol_.last_id() == 0);
      // SQLite ignores this PRAGMA between BEGIN and COMMIT, so it must not outlast the block.
      if (running.script.was_whole_block() && !running.had_set_keys)
        protocol_.settings_.erase("foreign_keys");
      if (!running.script.at_end()) {
        turn = run_batch(now);
        continue;
      }
    }
    turn.script_changes = running.changes;
    running_.reset();
    break;
  }
  turn.same = {};  // an idempotency key covers one command, and a script may be several
  return turn;
}

}  // namespace raftcs::sql
