// protocol_large.cpp: the part of Protocol for a transaction that is too large to run again and
// again, or to fit in a message.
//
// It takes the write lock, so the database stays as it is and the leader can keep what the steps
// have done. Steps travel in chunks: once to be tried, and once more to be staged for COMMIT. A new
// leader has no trial, and gets all steps again.
#include <utility>

#include "sql/protocol.hpp"

namespace raftcs::sql {
namespace {

constexpr int kChunkRestartsMax = 8;  // for one statement
constexpr int32_t kStillRunning = 9;  // the app_code for a copy of a slow try_large

}  // namespace

// ---- switching to a large transaction

bool Protocol::may_grow() const {
  return transaction_->lock != Lock::kLarge && has_write_lock() && transaction_->steps.has_writes();
}

Turn Protocol::grow(Failed failed) {
  chunks_ = {};
  return acquire(Lock::kLarge, &Protocol::try_chunk, failed);
}

// The transaction continues as it was, if it can.
Turn Protocol::not_grown(Turn why) {
  const bool can_wait = why.code == RAFTCS_SQL_BUSY && transaction_->steps.fit_in_message();
  if (why.code != RAFTCS_ERR_UNSUPPORTED && !can_wait) return fail_steps(std::move(why));
  transaction_->repeated = 0;
  return attempt_new();
}

Turn Protocol::not_grown_after_refusal(Turn why) {
  return why.code == RAFTCS_ERR_UNSUPPORTED ? take_results(postponed_) : fail_steps(std::move(why));
}

// ---- trial runs

Turn Protocol::try_large() {
  chunks_ = {};
  chunks_.next = transaction_->steps.known();
  return renew_and(&Protocol::try_chunk, &Protocol::fail_steps);
}

Turn Protocol::renew_and(Next next, Failed failed) {
  return now_.time_ms < renew_at_ms_ ? (this->*next)() : acquire(Lock::kLarge, next, failed);
}

Turn Protocol::try_chunk() {
  transaction_->lock = Lock::kLarge;
  const size_t first = std::exchange(chunks_.next, transaction_->steps.chunk_end(chunks_.next));
  chunks_.sent_ms = now_.time_ms;
  known_ = first;
  Message out;
  transaction_->steps.pack(out.array(3).text("try_large"), first, chunks_.next);
  out.array(3).blob(name_).number(static_cast<int64_t>(first)).number(static_cast<int64_t>(turns_));
  return send(RAFTCS_SQL_NEXT_QUERY, out.take(), &Protocol::chunk_tried);
}

Turn Protocol::chunk_tried(const Answer& reply) {
  Answer answer = reply;
  if (answer.counts) answer.counts->changes = chunks_.changes += answer.counts->changes;
  Steps& steps = transaction_->steps;
  if (answer.status == RAFTCS_OK && answer.app_code == kStillRunning) {
    const int64_t sent_ms = chunks_.sent_ms;
    chunks_.next = known_;
    Turn turn = try_chunk();
    chunks_.sent_ms = sent_ms;
    return turn;
  }
  if (is_lock_refusal(answer) || (answer.status == RAFTCS_OK && answer.app_code == kForgotten)) {
    const int restarts = chunks_.restarts + 1;
    if (restarts > kChunkRestartsMax)
      return fail_steps(refuse(RAFTCS_SQL_BUSY,
                               "the service keeps losing this transaction: check 'raftcs status' "
                               "for leader changes, and run the statement again"));
    Turn turn = grow(&Protocol::fail_steps);
    chunks_.restarts = restarts;
    return turn;
  }
  if (answer.status != RAFTCS_OK || answer.app_code != kDone) return tried(answer);
  if (chunks_.next > steps.known())
    steps[chunks_.next - 1].took_ms = now_.time_ms - chunks_.sent_ms;
  wire::MsgpackIn in(answer.data);
  chunks_.count += in.read_array("results");
  if (in.failed()) return fail_steps(unreadable(answer));
  chunks_.results += answer.data.view().substr(in.position());
  if (chunks_.next < steps.size()) return renew_and(&Protocol::try_chunk, &Protocol::fail_steps);
  const Chunks all = std::exchange(chunks_, {});
  Answer whole = answer;
  whole.data = Message().array(all.count).packed(all.results).take();
  return take_results(whole);
}

// ---- committing

Turn Protocol::commit_large(Steps steps) {
  committing_ = std::move(steps);
  chunks_ = {};
  return acquire(Lock::kLarge, &Protocol::stage_chunk, &Protocol::not_staged);
}

// An older service accepts the steps in one command if limits.payload_bytes was raised.
Turn Protocol::not_staged(Turn why) {
  if (why.code != RAFTCS_ERR_UNSUPPORTED) return finish(std::move(why));
  return commit_at_once(*std::exchange(committing_, {}));
}

Turn Protocol::stage_chunk() {
  const size_t first = chunks_.next;
  Message out;
  if (first == committing_->size()) {
    committing_.reset();
    out.array(3).text("commit_staged").blob(name_).number(static_cast<int64_t>(first));
    return send(RAFTCS_SQL_NEXT_COMMAND, out.take(), &Protocol::committed);
  }
  chunks_.next = committing_->chunk_end(first);
  out.array(4).text("stage").blob(name_).number(static_cast<int64_t>(first));
  committing_->pack(out, first, chunks_.next);
  return send(RAFTCS_SQL_NEXT_COMMAND, out.take(), &Protocol::chunk_staged);
}

Turn Protocol::chunk_staged(const Answer& answer) {
  auto refused = refusal(answer, 0);
  if (!refused) return renew_and(&Protocol::stage_chunk, &Protocol::finish);
  refused->outcome = RAFTCS_OUTCOME_NOT_APPLIED;  // staging changes no table
  return unlock(std::move(*refused));
}

}  // namespace raftcs::sql
