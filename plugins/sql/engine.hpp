// engine.hpp: runs SQL statements, with a prepared-statement cache, parameters bound as received,
// and a work limit.
#pragma once

#include <chrono>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "child_rows.hpp"
#include "counts.hpp"
#include "functions.hpp"
#include "id_allocator.hpp"
#include "limits.hpp"
#include "local_files.hpp"
#include "memory.hpp"
#include "packing.hpp"
#include "raftcs_sqlite.hpp"
#include "random.hpp"
#include "recorder.hpp"
#include "skipped_ids.hpp"

namespace sql {

// What a query may change, unless it belongs to a large transaction. An optimistic transaction
// repeats its steps, so beyond this its client takes the write lock.
constexpr int64_t kQueryRowsMax = 200'000, kQueryChangesMibMax = 64;
// A step costs more with long values, and a recursive query can grow them without end, for example
// on a path through a cycle. So there a value has at most this many bytes, divided by the
// statement's steps so far: 64 MiB at first, 1 MiB after 32,768 steps.
constexpr int64_t kRecursiveByteSteps = int64_t{1} << 35;
constexpr int kRecursiveLookSteps = 1'024;
constexpr int64_t kRecursiveValueBytesMin = 4'096;  // from kCorrectedFrom on
// From this behaviour version on, that limit applies and let_pass_as_before() is off.
constexpr uint32_t kStrictFrom = 4;
// From this one on, the corrections that README.md lists under "Behaviour versions" apply.
constexpr uint32_t kCorrectedFrom = 6;
// From this one on, transactions reserve ranges of row ids.
constexpr uint32_t kReservationsFrom = 8;
// From this one on, child_rows.hpp applies, and Django's arithmetic on durations is corrected.
constexpr uint32_t kKeepsChildrenFrom = 10;
// From this one on, the lock and reserved ids end with their session.
constexpr uint32_t kSessionLocksFrom = 10;
// From this one on, a client can ask for Counts.
constexpr uint32_t kCountsFrom = 12;
// From this one on, a feed of all tables is refused if it would omit an ordinary table.
constexpr uint32_t kCompleteFeedsFrom = 14;
// From this one on, a client can ask for a short first part of a large result.
constexpr uint32_t kShortPartsFrom = 14;

// The statements would exceed a limit.
struct TooMuchWork {
  std::string message;
};

// Thrown in a shared transaction if the command might behave differently than it does alone.
struct NotPlain {};

struct Prepared {
  std::string sql;
  sqlite3_stmt* made = nullptr;
  int width = 0;        // columns
  std::string columns;  // [name, declared type or nil] for each, packed
  bool reads = false;   // and changes nothing
  bool counts = false;  // changes() counts its rows
  bool is_recursive = false;
  bool is_setting = false;       // which is applied instead of running the statement
  bool is_plain = false;         // reads or changes rows, and nothing else
  bool may_ask_changes = false;  // its text mentions changes()
  bool mentions_replace = false;
  std::string adds_to;  // its plain_insert_target()
};

class Engine {
 public:
  // `recorder`: gets what commands change, or is NULL.
  Engine(const Host& host, uint32_t apply_version, Recorder* recorder = nullptr);
  ~Engine() { forget(); }
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  raftcs_sm::Sqlite& db() { return db_; }
  LocalFiles& files() { return files_; }
  const LocalFiles& files() const { return files_; }
  uint32_t version() const { return version_; }
  bool is_corrected() const { return version_ >= kCorrectedFrom; }
  // NULL except in commands from kCorrectedFrom on.
  SkippedIds* skipped_ids() { return is_command_ && skipped_ids_ ? &*skipped_ids_ : nullptr; }

  template <class Call, class F>
  void transaction(const Call& call, F&& f) {
    const Ending ending{this};
    is_command_ = std::is_same_v<Call, raftcs_sm::Command>;
    if (!is_command_) files_.begin_overlay();
    use_version(call.apply_version);
    const uint32_t schema_before = skipped_ids() != nullptr ? db_.schema_version() : 0;
    db_.transaction(call, [&] {
      start(call);
      follow();
      f();
    });
    counts_.changes += db_.commit_changes();  // none in together(), which refuses virtual tables
    if (SkippedIds* const ids = skipped_ids())
      db_.schema_version() == schema_before ? ids->commit() : ids->clear();
    if (maintenance_ && maintenance_->limits) store_limits(*maintenance_->limits);
  }

  // These two hold for the rest of the command or query.
  // Each statement may do as much as a whole command, however long that takes.
  void allow_large_statements();
  // VACUUM and PRAGMAs that set limits are accepted, and take effect after the transaction.
  void allow_maintenance() { maintenance_.emplace(); }
  bool wants_vacuum() const { return maintenance_ && maintenance_->vacuums; }
  void vacuum();

  // One transaction for several commands (raftcs_sm::Sqlite::together). Throws NotPlain.
  template <class F>
  void together(uint32_t apply_version, F&& f) {
    const Ending ending{this};
    is_command_ = is_shared_ = true;
    use_version(apply_version);
    db_.together([&] {
      follow();
      if (!has_plain_tables()) throw NotPlain();
      f();
    });
  }
  void next(const raftcs_sm::Command& command, int steps_max) {
    db_.next_with_old_changes(command);
    start(command);
    steps_left_ = steps_max;
  }

  // One transaction for several queries (raftcs_sm::Sqlite::hold).
  template <class F>
  void hold(const raftcs_sm::Query& query, F&& f) {
    files_.begin_overlay();
    use_version(query.apply_version);
    db_.hold(query, [&] {
      start(query);
      follow();
      f();
    });
  }

  // Rolls that transaction back. The connection can then begin another.
  void release();
  bool is_writing() const { return sqlite3_txn_state(db_.c(), "main") == SQLITE_TXN_WRITE; }
  // About what the page cache, the parsed schema and the prepared statements occupy.
  size_t memory_bytes();

  // Seeds random() for a `run`. A repeated command gets new numbers; a repeated query gets the
  // same.
  void seed_run(int64_t time_ms, int64_t seed);
  // The same for a step, which gives the same numbers in `try` and `commit`.
  void seed_step(std::string_view name, int64_t time_ms, int64_t seed);

  // What next_row_number() gives from here on (row_numbers.hpp); at first NULL.
  void set_row_number(std::optional<int64_t> number) { row_number_ = number; }

  IdAllocator& ids() { return ids_; }
  // The statements of this transaction skip the ids that connections other than `owner` reserved.
  void respect(const Reservations& reservations, std::string_view owner) {
    ids_.use(reservations, owner, skipped_ids());
  }

  // How many rows the last statement has changed.
  int64_t changes() const { return changes_; }
  // Of all statements, also refused ones, until the caller resets them.
  Counts& counts() { return counts_; }
  // After a refusal: SQLite has ended the transaction, or must, as with OR ROLLBACK.
  bool is_over() const;
  // After a refusal: the transaction's only write has kept some rows, as with OR FAIL.
  bool has_kept_rows() const { return changes_ > 0 && writes_ == 1 && !is_shared_ && !is_over(); }

  // Runs one statement, or several without parameters. `in` has the parameters, or is NULL. Calls
  // each_row(const Prepared&) for the rows of the last statement, until that returns false. Returns
  // the last statement, whose columns are valid until the next call.
  template <class F>
  const Prepared& run(std::string_view sql, Unpacker* in, F&& each_row) {
    if (version_ >= kCountsFrom && sql == kAsksForCounts) counts_.is_wanted = true;
    for (;;) {
      changes_ = 0;
      std::string_view rest;
      ChildGuard guard(db_, recorder_);
      if (keeps_children() && ChildGuard::drops_or_alters(sql)) guard.suspend_keys();
      const Prepared& one = ids_.is_active() ? prepare_with_ids(sql, &rest) : prepare(sql, &rest);
      const bool is_last = rest.empty();
      if (one.made != nullptr && !one.reads)
        writes_ += is_last ? 1 : 2;  // a script is no single write
      const Use use{this, &one, sqlite3_total_changes64(db_.c())};
      if (one.counts) running_change_ = sql.substr(0, sql.size() - rest.size());
      if (!is_last && in != nullptr) refuse_parameters();
      if (is_shared_ && !one.is_plain) throw NotPlain();
      if (is_shared_ && (one.may_ask_changes || schema_may_ask_changes_)) db_.zero_old_changes();
      if (one.made != nullptr) {
        bind(one, in);
        for (bool has_next = first_step(one, sql.substr(0, sql.size() - rest.size()), guard);
             has_next; has_next = step(one))
          if (is_last && !each_row(one)) break;
      } else if (in != nullptr && is_corrected()) {
        in->skip();
      }
      if (is_last) return one;
      sql = rest;
    }
  }

 private:
  using Clock = std::chrono::steady_clock;
  struct Ending {  // of a transaction
    Engine* engine;
    ~Ending() {
      engine->is_shared_ = false;
      engine->files_.end_overlay();
      engine->ids_.end_transaction();
      engine->earlier_changes_.reset();
      engine->has_set_keys_ = false;
      if (engine->db_.connections() != engine->connection_) engine->forget();
    }
  };
  // Releases the running statement's resources, however it ends.
  struct Use {
    Engine* engine;
    const Prepared* one;
    int64_t changes_before;
    ~Use() { engine->end(*one, changes_before); }
  };

  struct Maintenance {
    std::optional<Limits> limits;
    bool vacuums;
  };
  struct LimitChange {
    Limits::Field field;
    std::string value;
  };

  bool ignores_pragma(const char* name, const char* value);
  void note_maintenance(std::string_view statement, Prepared* one);
  void store_limits(const Limits& limits);
  void renew_budget();
  bool is_timed() const { return !is_command_ && !is_large_; }
  bool has_changed_too_much() const;
  [[noreturn]] void exceed(Limits::Field limit) const;
  void check_limits(const Prepared& one, int stepped);
  void add_functions(raftcs_sm::Sqlite& db);
  const Prepared& prepare(std::string_view sql, std::string_view* rest);
  const Prepared& prepare_with_ids(std::string_view sql, std::string_view* rest);
  void bind(const Prepared& one, Unpacker* in);
  void bind(const Prepared& one, int number, const Item& value);
  [[noreturn]] static void refuse_parameters();
  void use_version(uint32_t apply_version);
  void start(const raftcs_sm::Command& command);
  void start(const raftcs_sm::Query& query);
  void apply_setting();
  void note_row_zero(const char* table);
  bool has_added_row_id(const Prepared& one);
  bool keeps_children() const { return version_ >= kKeepsChildrenFrom && !has_set_keys_; }
  // Runs a statement up to its first row. False: it has none.
  bool first_step(const Prepared& one, std::string_view text, ChildGuard& guard);
  void begin(const Prepared& one);
  static int count_steps(void* self);
  bool step(const Prepared& one);
  void end(const Prepared& one, int64_t changes_before);
  bool is_strict() const { return version_ >= kStrictFrom; }
  bool is_recorded() const { return recorder_ != nullptr && recorder_->is_recording(); }
  void follow();  // drops the cached statements if the connection was replaced
  void forget();
  bool has_plain_tables();
  bool has_row(const char* select);

  LocalFiles files_;
  Recorder* const recorder_;
  uint32_t version_;
  Deadline deadline_;
  bool has_corrected_durations_ = false;
  Random random_;
  Random::Origin origin_{};  // of a `run`
  StatementMemory memory_;
  std::optional<SkippedIds> skipped_ids_;
  std::optional<std::string> tuning_reply_;  // for the statement that was compiled last
  std::optional<int64_t> earlier_changes_;   // what changes() gives until rows change
  std::optional<LimitChange> limit_change_;  // of the statement that was compiled last
  std::optional<Maintenance> maintenance_;   // nullopt: not allowed
  Limits limits_;
  bool has_read_limits_ = false;
  raftcs_sm::Sqlite db_;
  IdAllocator ids_{db_};
  DeleteActions delete_actions_{db_};
  bool has_set_keys_ = false;  // this transaction has run PRAGMA foreign_keys
  std::list<Prepared> kept_;   // the statement cache, most recently used first
  std::unordered_map<std::string_view, std::list<Prepared>::iterator> found_;
  Prepared once_;  // the current statement, if it is not cached
  uint64_t connection_ = 0, alterations_ = 0;
  std::optional<int64_t> row_number_;
  bool is_command_ = false, is_shared_ = false, is_large_ = false;
  std::optional<bool> has_plain_tables_;
  bool schema_may_ask_changes_ = true;  // in a view, trigger or default; known with the one above
  bool has_others_ = true;              // virtual tables may have statements of their own
  int64_t changes_ = 0;
  Counts counts_;
  std::string_view running_change_;                  // the text of an INSERT, UPDATE or DELETE
  std::optional<std::vector<std::string>> targets_;  // its insert_targets(), once they are needed
  int64_t writes_ = 0;                               // statements of this command
  int64_t steps_left_ = 0, last_allowed_row_ = 0;
  struct Counting {  // of the statement that runs
    int64_t steps = 0;
    int period = 0;
    bool shortens_values = false;
  } counting_;
  struct Measured {  // SQLite walks the schema and the statements to find their size
    std::pair<uint64_t, uint64_t> schema_of;  // connections and alterations
    size_t statements = 0;
    size_t schema_bytes = 0, statement_bytes = 0;
  } measured_;
};

}  // namespace sql
