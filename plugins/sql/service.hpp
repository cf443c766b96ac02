// service.hpp: an SQLite database as a service: its commands and queries (README.md).
//
// The database is in host files (raftcs_sqlite.hpp), and only SQLite itself caches any of it. So an
// instance can answer each query from a different point-in-time view of the files.
#pragma once

#include <optional>

#include "history.hpp"
#include "parts.hpp"
#include "raftcs_plugin_kept_views.h"
#include "shared_transaction.hpp"
#include "steps.hpp"
#include "trials.hpp"

namespace sql {

using raftcs_sm::Answer;
using raftcs_sm::Command;
using raftcs_sm::Query;

class SqlService : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.raftcs.sql",
      .flags = RAFTCS_SM_ON_DISK | RAFTCS_SM_CONCURRENT_QUERY | RAFTCS_SM_BEGIN_HIGHEST |
               RAFTCS_SM_EARLY_REPLIES | RAFTCS_SM_OWN_SESSIONS | RAFTCS_SM_STATUS_QUERY,
      .apply_version_max = kCompleteFeedsFrom,
      .leaps = true,
      .subscriptions = "follow",
      .retry_code = kRefused,
      .retry_prefix = {"\x93\x00\x05", 3}};  // Lock::busy()

  void begin() override;
  void apply_batch(const raftcs_sm::CommandBatch& batch) override;
  void apply(const Command& command, Answer& answer) override;
  void query(const Query& query, Answer& answer) override;
  void leap(const raftcs_sm::Leap& to) override;
  void session_ended(const raftcs_sm::SessionEvent& event, Answer&) override;

 private:
  struct Run {
    Unpacker statements;
    uint32_t count;
    Cursor from;
    Item time, seed;
    std::string_view packed_statements, packed_time_and_seed;

    // All that its result depends on, except the database.
    std::string identity() const {
      return std::string(packed_statements) + std::string(packed_time_and_seed);
    }
  };

  static uint64_t hash_of(std::string_view name) { return std::hash<std::string_view>()(name); }

  // The session that the command's lock or ids belong to, or 0.
  static uint64_t owner_of(const Command& command) {
    return command.apply_version >= kSessionLocksFrom ? command.session : 0;
  }

  // Runs f in a transaction, and returns the changes for the change feed.
  template <class F>
  Recorded write(const Command& command, F&& f) {
    numbers_->written(command.session, command.time_ns);
    Recorded changes;
    engine_->transaction(command, [&] {
      recorder_.begin(engine_->db());
      f();
      changes = recorder_.end();
    });
    return changes;
  }

  // A refusal thrown by f becomes the reply. Any other exception fails the call.
  template <class F>
  void answer_with(Answer& answer, F&& f) {
    const Refusal outcome = outcome_of(f);
    answer.reply(outcome.code, outcome.reply);
  }

  template <class F>
  Refusal outcome_of(F&& f) {
    at_ = 0;
    trial_has_ended_.reset();
    trial_counts_.reset();
    engine_->counts() = {};
    Refusal refused;
    try {
      Packer out;
      f(&out);
      return {kDone, take_counts().added_to(out.take())};
    } catch (const Refusal& why) {
      refused = why;
    } catch (const Malformed& why) {
      refused = refusal(kMalformed, why.what());
    } catch (const TooMuchWork& why) {
      refused = too_much_work(why.message);
    } catch (const raftcs_sm::Sqlite::Refused& why) {
      Packer reply;
      const bool has_ended = trial_has_ended_.value_or(engine_->db().has_ended());
      const Counts counts = take_counts();
      const size_t fields = has_ended ? 4 : 3;
      const size_t counted_fields = counts.uncommitted != 0 ? 7 : 6;
      reply.array(counts.is_wanted ? counted_fields : fields);
      reply.integer(at_);
      reply.integer(why.code());
      reply.text(why.what());
      if (has_ended || counts.is_wanted) reply.boolean(has_ended);
      if (counts.is_wanted) {
        reply.nil();
        counts.pack(&reply);
        if (counts.uncommitted != 0) reply.integer(counts.uncommitted);
      }
      refused = {kRefused, reply.str()};
    }
    return refused;
  }

  Counts take_counts() { return std::exchange(trial_counts_, {}).value_or(engine_->counts()); }

  // sql.cpp
  size_t apply_shared(const raftcs_sm::CommandBatch& batch, size_t from);
  void apply_run(const Command& command, Unpacker in, uint32_t fields, Packer* out,
                 Recorded* recorded);
  static std::string_view sender_of(Unpacker in, uint32_t fields, uint32_t named_fields);
  Refusal too_much_work(std::string_view message) const;
  void record();
  bool apply_since_2(const Command& command, std::string_view what, uint32_t fields, Unpacker in,
                     Packer* out);
  static std::vector<std::string_view> read_tables(Unpacker* in);
  void follow(const Command& command, Unpacker in, Packer* out);
  void read_changes(Unpacker in, const Query& query, Packer* out);
  Run read_run(Unpacker in, uint32_t fields, const Query* query) const;
  void run_query(Run asked, const Query& query, Packer* out);
  void run(Run asked, const Query* query, Packer* out);
  uint32_t version() const;
  // A view's key is the version of its database. Both return false if there is no such view.
  bool hold_view(uint32_t key, uint64_t holder) const;
  bool use_view(int64_t key) const;
  void release_view(int64_t key, uint64_t holder) const;

  // service_commits.cpp
  void admit(const Command& command, std::string_view sender);
  void require_write_lock(std::string_view name);
  bool note_lock();
  void settle_reservations(int64_t now_ns);
  bool apply_since_6(const Command& command, std::string_view what, uint32_t fields, Unpacker in,
                     Packer* out, Recorded* recorded);
  void reserve_ids(const Command& command, Unpacker in, Packer* out);
  static Reservation read_range(Unpacker* in);
  void reserve(const Command& command, Unpacker in, Packer* out);
  void stage(const Command& command, Unpacker in, Packer* out);
  void check_staged(uint64_t count);
  Recorded commit_staged(const Command& command, Unpacker in, Packer* out);
  void commit(const Command& command, Unpacker in, uint32_t fields, Packer* out);
  void add_commit_reply(int64_t changes_before, Packer* out);

  // service_trials.cpp
  void try_steps(Unpacker in, uint32_t fields, bool is_large, const Query& query, Packer* out);
  std::unique_ptr<Trial> begin_trial(std::string_view name, int64_t turn, const Query& query);
  std::unique_ptr<Trial> resume_trial(std::unique_ptr<Trial> trial, const Program& program,
                                      const Query& query);
  template <class F>
  void try_large(std::string_view name, int64_t turn, uint32_t before, const Query& query,
                 Packer* out, F&& f);
  void try_steps(Engine& engine, const std::vector<Step>& steps, uint32_t before,
                 const Program& program, const std::optional<PartFrom>& part, Packer* out);

  Recorder recorder_;
  std::optional<Sharing> sharing_;
  std::optional<Engine> engine_;
  std::optional<History> history_;  // created at the first subscription
  Reservations reservations_;       // for commands; a query reads those of its own view
  std::shared_ptr<Parts> parts_;
  std::shared_ptr<Trials> trials_;
  std::shared_ptr<LargeTrial> large_trial_;
  const raftcs_long_calls_t* long_calls_ = nullptr;
  const raftcs_kept_views_t* views_ = nullptr;  // only in an instance for concurrent queries
  // Caches the lock file's state, so that most commands need not read the file.
  bool is_lock_wanted_ = false;
  std::string writer_;
  std::optional<bool> trial_has_ended_;
  std::optional<Counts> trial_counts_;  // a copy: the trial may end before the reply is made
  struct Committer {
    uint64_t name;
    uint32_t version;  // of the database before its command
  };
  std::optional<Committer> committer_;
  RowNumbers* numbers_ = nullptr;
  uint32_t at_ = 0;  // the statement that runs
};

}  // namespace sql
