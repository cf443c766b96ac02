// protocol_lock.cpp: the part of Protocol that takes the write lock, and waits for its holder.
#include <algorithm>
#include <utility>

#include "sql/protocol.hpp"

namespace raftcs::sql {
namespace {

constexpr int32_t kLockPauseMs = 2, kLockPauseMaxMs = 50;
constexpr int64_t kLargeLeaseMs = 60'000;  // it cannot be renewed while a statement runs
constexpr int64_t kWriterLeaseMs = 1'000;  // to send one command again
constexpr int64_t kRenewalsPerLease = 10;

}  // namespace

bool Protocol::is_lock_refusal(const Answer& answer) {
  return answer.status == RAFTCS_OK && answer.app_code == kRefused &&
         refusal_of(answer)->code == RAFTCS_SQL_BUSY;
}

// ---- waiting in the lock's queue

Turn Protocol::acquire(Lock kind, Next granted, Failed failed) {
  if (kind != Lock::kNone) wait_.until_ms = now_.time_ms + waits_.for_lock_ms;
  wait_ = {kind, granted, failed, wait_.until_ms, 0, kLockPauseMs};
  return ask_lock();
}

int64_t Protocol::lease_ms() const {
  if (wait_.kind == Lock::kLarge) return kLargeLeaseMs;
  return wait_.kind == Lock::kNone ? kWriterLeaseMs : waits_.with_lock_ms;
}

Turn Protocol::ask_lock() {
  Message out;
  out.array(4).text(wait_.kind >= Lock::kWrite ? "write_lock" : "lock").blob(name_);
  out.number(std::max<int64_t>(wait_.until_ms - now_.time_ms, 0)).number(lease_ms());
  return send(RAFTCS_SQL_NEXT_COMMAND, out.take(), &Protocol::lock_answered);
}

// The reply is [whether this connection has the lock, ms left of the holder's lease].
Turn Protocol::lock_answered(const Answer& answer) {
  if (auto refused = refusal(answer, 0)) {
    refused->outcome = RAFTCS_OUTCOME_NOT_APPLIED;  // a lock changes no data
    if (answer.status != RAFTCS_OK) return leave_queue(std::move(*refused));
    if (answer.app_code == kMalformed) {
      lacks_write_lock_until_ms_ = now_.time_ms + kOldServiceMs;
      refused->code = RAFTCS_ERR_UNSUPPORTED;
    }
    return (this->*wait_.failed)(std::move(*refused));
  }
  wire::MsgpackIn in(answer.data);
  in.read_array("lock");
  const bool is_ours = in.read_bool("held");
  if (is_command_) wait_.free_ms = now_.time_ms + in.read_int("ms", 0, INT32_MAX);
  if (in.failed()) return (this->*wait_.failed)(unreadable(answer));
  if (is_ours) {
    renew_at_ms_ = now_.time_ms + lease_ms() / kRenewalsPerLease;
    return (this->*wait_.granted)();
  }
  // The service's clock advances only with commands, so a query cannot expire the lease.
  if (!is_command_ && now_.time_ms >= wait_.free_ms) return ask_lock();
  if (now_.time_ms >= wait_.until_ms)
    return leave_queue(refuse(RAFTCS_SQL_BUSY,
                              "database is locked: another transaction holds the write lock. Try "
                              "again, or raise PRAGMA busy_timeout"));
  Message out;
  wait_.kind == Lock::kNone ? out.array(1).text("writable") : out.array(2).text("lock").blob(name_);
  Turn turn = send(RAFTCS_SQL_NEXT_QUERY, out.take(), &Protocol::lock_answered);
  turn.wait_ms = std::exchange(wait_.pause_ms, std::min(2 * wait_.pause_ms, kLockPauseMaxMs));
  return turn;
}

// A connection that stops waiting must not be granted the lock later.
Turn Protocol::leave_queue(Turn afterwards) {
  afterwards_ = std::move(afterwards);
  renew_at_ms_ = 0;
  return send(RAFTCS_SQL_NEXT_COMMAND, Message().array(2).text("unlock").blob(name_).take(),
              &Protocol::unlocked);
}

Turn Protocol::unlocked(const Answer&) { return (this->*wait_.failed)(std::move(afterwards_)); }

Turn Protocol::unlock(Turn afterwards) {
  transaction_.reset();
  wait_.failed = &Protocol::finish;
  return leave_queue(std::move(afterwards));
}

Turn Protocol::finish(Turn turn) {
  write_ = {};
  committing_.reset();
  return turn;
}

// ---- BEGIN IMMEDIATE

Turn Protocol::lock() {
  return acquire(has_write_lock() ? Lock::kWrite : Lock::kAdvisory, &Protocol::locked,
                 &Protocol::not_locked);
}

Turn Protocol::locked() {
  Turn turn = transaction_ ? done() : begin(false);
  transaction_->lock = wait_.kind;
  return turn;
}

// With an older service, COMMIT may be a conflict, as after BEGIN.
Turn Protocol::not_locked(Turn why) {
  if (why.code != RAFTCS_ERR_UNSUPPORTED) return why;
  if (wait_.kind == Lock::kAdvisory) return transaction_ ? done() : begin(false);
  return acquire(Lock::kAdvisory, &Protocol::locked, &Protocol::not_locked);
}

// ---- commands that the write lock holds back

Turn Protocol::write(Write command) {
  write_ = std::move(command);
  return send_write();
}

Turn Protocol::send_write() {
  Turn turn = send(RAFTCS_SQL_NEXT_COMMAND, write_.message, &Protocol::written);
  turn.same = write_.same;
  return turn;
}

// A refused writer takes a place in the queue, or a series of lock holders would starve it.
Turn Protocol::written(const Answer& answer) {
  if (!is_lock_refusal(answer)) return (this->*std::exchange(write_, {}).then)(answer);
  if (!std::exchange(write_.has_waited, true)) {
    wait_.until_ms = now_.time_ms + waits_.for_lock_ms;
    // With the connection's name, the command releases that place.
    if (write_.then == &Protocol::ran)
      write_.message =
          Message().array(6).packed(write_.message.view().substr(1)).blob(name_).take();
  } else if (now_.time_ms >= wait_.until_ms) {
    return leave_queue(*refusal(answer, 0));
  }
  return acquire(Lock::kNone, &Protocol::send_write, write_.failed);
}

}  // namespace raftcs::sql
