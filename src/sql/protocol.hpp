// protocol.hpp: the client protocol of the org.raftcs.sql service, without I/O
// (plugins/sql/README.md has the messages).
//
// Outside a transaction, a read-only statement is a query and any other a command. Transactions are
// optimistic: each statement has a trial run after the preceding ones, with no changes or locks.
// COMMIT sends them all as one command, which takes effect if the results read are unchanged. BEGIN
// IMMEDIATE and large transactions also hold the write lock (protocol_lock.cpp,
// protocol_large.cpp).
//
// Invariants
//  1 Sending COMMIT ends the transaction here, whatever the reply. It is sent again only if it
//    was certainly not applied, and the program commits again (failed_commit.hpp).
//  2 A rejected statement stays in the transaction: the program has seen the error.
//  3 After a conflict the transaction runs nothing more. Otherwise a program that continues would
//    commit only its second half.
//  4 A step records only what the program has read. Anything more causes needless conflicts.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "raftcs_sql.h"
#include "sql/answer.hpp"
#include "sql/statements.hpp"
#include "sql/steps.hpp"

namespace raftcs::sql {

// The caller's next action: send a message, or report the outcome of the call.
struct Turn {
  int32_t next = RAFTCS_SQL_NEXT_DONE;
  Bytes data;  // the message or, when done, `count` consecutive results
  // For a command that may have an idempotency key: the bytes that must match when the key is
  // reused. They exclude the message's time and seed.
  Bytes same{};
  int32_t wait_ms = 0;  // delay before sending
  int32_t code = RAFTCS_SQL_OK;
  int32_t outcome = RAFTCS_OUTCOME_NONE;
  uint32_t statement = 0;  // the index of the rejected statement within the call
  std::string text;        // the error message for `code`
  uint64_t result = 0;     // the number of the first result; the others follow consecutively
  uint32_t count = 0;
  int64_t script_changes = 0;
  uint64_t first_with_id = 0;  // as in raftcs_sql_turn_t
};

// Statements that run outside a transaction. They are kept while the last result has more parts.
struct PlainRun {
  Bytes statements;  // packed; first the `own` statements that the client adds
  uint32_t count = 0;
  uint32_t own = 0;
  Moment at;
  bool has_change = false, ends_with_change = false;  // INSERT, UPDATE or DELETE
  bool is_block = false;                              // the program wrote BEGIN and COMMIT
  Bytes from;                                         // where the next part begins

  std::map<std::string, std::string> settings;  // the connection keeps them if the run succeeds
};
enum class Lock {
  kNone,
  kAdvisory,  // the only lock of services before behaviour version 6
  kWrite,
  kLarge,  // the write lock, with a long lease
};
struct OpenTransaction {
  Steps steps;
  std::vector<std::string> savepoints;
  std::optional<Turn> failed;  // returned for every statement until the transaction ends
  bool writes = false;
  bool has_id = false;        // a step has set last_insert_rowid()
  bool of_savepoint = false;  // begun by SAVEPOINT, so its RELEASE commits
  Lock lock = Lock::kNone;
  uint64_t repeated = 0;  // the cost of the steps that have run again
  bool has_reserved = false;
  bool has_asked_counts = false;
  int64_t changes = 0;                      // its part of total_changes()
  std::map<std::string, int64_t> ids_used;  // by table
  // The hash of the last trial's query and reply. An unused copy of that query may have left a
  // trial of another database state, which the service must not continue.
  int64_t last_exchange = 0;
  // The steps of which the program has read more rows after a later trial had checked them.
  std::set<size_t> read_late;

  bool needs_late_check() const {
    return !read_late.empty() && !writes && !failed && lock != Lock::kLarge;
  }
  bool needs_unlock() const { return is_locked() || has_reserved; }
  bool is_locked() const { return lock != Lock::kNone; }
  bool is_large() const { return lock == Lock::kLarge || !steps.fit_in_message(); }
};

class Protocol {
 public:
  struct Waits {
    int64_t for_lock_ms;   // how long BEGIN IMMEDIATE waits for the lock
    int64_t with_lock_ms;  // the lease, after which other connections may take the lock
  };
  // `name` is a random id, under which the service keeps this connection's trials and locks.
  Protocol(std::string name, Waits waits) : name_(std::move(name)), waits_(waits) {}

  void begin_like(const Protocol& other) {
    settings_ = other.settings_;
    if (other.busy_timeout_ms_) set_busy_timeout(*other.busy_timeout_ms_);
  }
  void set_waits(Waits waits) { waits_ = waits; }
  const Waits& waits() const { return waits_; }

  // `statements` is MessagePack [[sql, parameters], ...]. By default, they take effect atomically.
  Turn run(const Bytes& statements, const Moment& now,
           raftcs_sql_mode mode = RAFTCS_SQL_MODE_ATOMIC);
  // The next part of a large result.
  Turn more(uint64_t result);
  // Handles the reply to the message that the last Turn contained.
  Turn answer(const Answer& answer, const Moment& now);

  // Records that the program has read `rows` rows of a result, and what `flags` (raftcs_sql_saw)
  // say.
  void saw(uint64_t result, uint64_t rows, uint32_t flags);
  bool in_transaction() const { return transaction_.has_value(); }
  // As sqlite3_total_changes64() and sqlite3_last_insert_rowid().
  int64_t total_changes() const { return total_changes_; }
  int64_t last_id() const { return last_id_; }

 private:
  friend class CheckedCommit;
  friend class Connection;

  static constexpr int64_t kOldServiceMs = 60'000;  // then retry a feature that the service lacked

  using Then = Turn (Protocol::*)(const Answer&);
  using Next = Turn (Protocol::*)();
  using Failed = Turn (Protocol::*)(Turn);
  struct LockWait {
    Lock kind = Lock::kNone;  // kNone: until nobody holds the write lock
    Next granted = nullptr;
    Failed failed = nullptr;  // gets UNSUPPORTED if the service has no such lock
    int64_t until_ms = 0;     // when this connection stops waiting
    int64_t free_ms = 0;      // when the holder's lease ends
    int32_t pause_ms = 0;
  };
  struct Write {  // a command that is sent again if the database is locked
    Bytes message, same;
    Then then = nullptr;
    Failed failed = nullptr;
    bool has_waited = false;
  };
  struct Chunks {
    size_t next = 0;  // the first step that was not sent
    int64_t sent_ms = 0;
    int restarts = 0;
    size_t count = 0;  // of results
    int64_t changes = 0;
    std::string results;
  };
  struct Asked {
    Statement statement;
    std::string_view parameters;  // packed
    bool has_parameters = false;
  };
  Turn send(int32_t next, Bytes data, Then then);
  Turn refuse(int32_t code, std::string text) const;
  // Returns the failure, or nullopt on success. `own` statements precede those of the caller.
  std::optional<Turn> refusal(const Answer& answer, size_t own) const;
  static Turn unreadable(const Answer& answer);
  Turn done();  // success with an empty result

  void set_busy_timeout(int32_t ms) { waits_.for_lock_ms = busy_timeout_ms_.emplace(ms); }
  Turn busy_timeout(const Statement& statement);
  // Returns the PRAGMA that restores last_insert_rowid() and changes() if `asked` uses them, or "".
  std::string earlier_counts(const std::vector<Asked>& asked) const;
  // `direct_changes` is the fallback for a reply without counts.
  void add_counts(const Answer& answer, int64_t direct_changes);
  Moment step_moment();
  void add_step(const Statement& statement, std::string_view parameters, uint64_t result);

  Turn run_one(const Asked& asked);
  Turn run_plain(const std::vector<Asked>& asked);
  Turn ran(const Answer& answer);
  Turn on_more_reply(const Answer& answer);
  Bytes payload(const PlainRun& run) const;
  // Reads the last `wanted` results of a reply; the final one may have more parts. Results of
  // settings precede them. With an idempotency key, those are the settings of the first sender.
  bool read_results(const Answer& answer, uint32_t wanted, Turn& turn, Bytes& more);

  Turn begin(bool of_savepoint);
  Turn try_steps(const std::vector<Asked>& asked);
  Turn attempt_new();
  Turn attempt(size_t kept);
  Turn send_attempt(size_t kept, Then then);
  Turn send_trial(Bytes query, Then then);
  void postpone(const Answer& answer);
  Turn fail_steps(Turn why);  // drops the steps of this call; the transaction continues
  Turn ask_part(const Step& step, size_t steps, Then then);
  bool needs_all_steps(const Answer& answer) const;
  Turn tried(const Answer& answer);
  Turn tried_in_parts(const Answer& answer);
  Turn on_part_reply(const Answer& answer);
  Turn take_results(const Answer& answer);
  Turn refused_in_transaction(Turn turn, const Answer& answer);
  Turn savepoint(const Asked& asked);
  Turn commit();
  Turn check_late_reads();
  Turn late_reads_checked(const Answer& answer);
  void keep_last_changes();
  Turn commit_at_once(const Steps& steps);
  Turn committed(const Answer& answer);
  Turn rollback();

  static bool is_lock_refusal(const Answer& answer);
  // Whether the service supports the write lock.
  bool has_write_lock() const { return now_.time_ms >= lacks_write_lock_until_ms_; }
  Turn acquire(Lock kind, Next granted, Failed failed);
  int64_t lease_ms() const;
  Turn ask_lock();
  Turn lock_answered(const Answer& answer);
  Turn leave_queue(Turn afterwards);
  Turn unlock(Turn afterwards);  // also ends the transaction
  Turn unlocked(const Answer& answer);
  Turn finish(Turn turn);
  Turn lock();
  Turn locked();
  Turn not_locked(Turn why);
  Turn write(Write command);
  Turn send_write();
  Turn written(const Answer& answer);

  bool wants_ids();
  Turn tried_with_ids(const Answer& answer);
  Turn tried_without_ids(const Answer& answer);
  void settle_ids(OpenTransaction& ending);
  Turn reserved(const Answer& answer);

  bool may_grow() const;
  Turn grow(Failed failed);
  Turn not_grown(Turn why);
  Turn not_grown_after_refusal(Turn why);
  Turn try_large();
  Turn renew_and(Next next, Failed failed);
  Turn try_chunk();
  Turn chunk_tried(const Answer& reply);
  Turn commit_large(Steps steps);
  Turn not_staged(Turn why);
  Turn stage_chunk();
  Turn chunk_staged(const Answer& answer);

  const std::string name_;
  Waits waits_;
  Moment now_;
  raftcs_sql_mode mode_ = RAFTCS_SQL_MODE_ATOMIC;

  Then then_ = nullptr;      // handles the next reply; null: no message is in flight
  bool is_command_ = false;  // the last message was a command; a query is never applied
  std::map<std::string, std::string> settings_;  // PRAGMA statements by setting name
  std::optional<int32_t> busy_timeout_ms_;
  bool wants_counts_ = false;  // set by Connection, which splits them from the replies
  int64_t total_changes_ = 0;
  int64_t tried_changes_ = 0;  // of the transaction whose COMMIT is in flight
  int64_t last_id_ = 0;
  int64_t last_changes_ = 0;  // of a statement before the open transaction
  std::optional<uint32_t> step_seed_;
  uint64_t next_result_ = 1;

  PlainRun run_;
  std::map<uint64_t, PlainRun> open_;  // by number: results that have more parts
  uint64_t more_of_ = 0;

  std::optional<OpenTransaction> transaction_;
  uint64_t turns_ = 0;  // transactions so far
  size_t known_ = 0;    // steps that the last trial expects the service to have kept
  size_t asked_ = 0;    // the first step of the current call
  Bytes trial_query_;   // the message in flight, if it is a trial
  Answer postponed_;    // a trial's reply, kept while follow-up messages are sent
  Chunks chunks_;
  std::optional<Steps> committing_;  // the steps of a COMMIT while they are staged

  LockWait wait_;
  Write write_;
  int64_t renew_at_ms_ = 0;
  int64_t lacks_write_lock_until_ms_ = INT64_MIN;
  Turn afterwards_;

  int64_t lacks_ids_until_ms_ = INT64_MIN;
  int reservation_attempts_ = 0;
  uint64_t blind_commits_ = 0;
};

}  // namespace raftcs::sql
