// sql.cpp: an SQLite database as a service: its commands and queries (README.md).
//
// The database is in host files (raftcs_sqlite.hpp), and only SQLite itself caches any of it. So an
// instance can answer each query from a different point-in-time view of the files.
#include <cstdio>
#include <optional>

#include "fingerprint.hpp"
#include "history.hpp"
#include "lock.hpp"
#include "parts.hpp"
#include "shared_transaction.hpp"
#include "staged_steps.hpp"
#include "steps.hpp"
#include "trials.hpp"

namespace sql {
namespace {

using raftcs_sm::Answer;
using raftcs_sm::Command;
using raftcs_sm::Query;

constexpr uint32_t kStatementsMax = 65'536;
constexpr uint32_t kFollowedMax = 100;
constexpr size_t kReplyBytesMax = 1 << 20;  // members keep it until the client has it

// The quoted names of partial indexes, and of indexes on expressions or virtual generated columns.
constexpr std::string_view kComputedIndexes = R"(
    select printf('"%w"', i.name) from sqlite_schema t, pragma_index_list(t.name) i
    where t.type = 'table' and t.rootpage != 0 and (i.partial or exists (
      select 1 from pragma_index_xinfo(i.name) c where c.cid = -2 or c.cid in (
        select cid from pragma_table_xinfo(t.name) where hidden = 2)))
    order by 1)";

class SqlService : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.raftcs.sql",
                                         .flags = RAFTCS_SM_ON_DISK | RAFTCS_SM_CONCURRENT_QUERY |
                                                  RAFTCS_SM_BEGIN_HIGHEST | RAFTCS_SM_EARLY_REPLIES,
                                         .apply_version_max = kCorrectedFrom,
                                         .leaps = true};

  void begin() override {
    StatementMemory::install();
    long_calls_ = static_cast<const raftcs_long_calls_t*>(
        host()->extension(host(), RAFTCS_LONG_CALLS_EXTENSION));
    note_lock();
    sharing_.emplace(files());
    if (History::is_there(files())) history_.emplace(files());
    record();
    numbers_ = &RowNumbers::of(service());
  }

  void apply_batch(const raftcs_sm::CommandBatch& batch) override {
    for (size_t at = 0; at < batch.size();) {
      const size_t shared = apply_shared(batch, at);
      at += shared;
      if (shared > 0) continue;
      Answer answer = batch.answer(at);
      apply(batch.command(at++), answer);
    }
  }
  void apply(const Command& command, Answer& answer) override {
    parts_.forget(command.time_ns);
    Recorded recorded;
    answer_with(answer, command.time_ns, [&](Packer* out) {
      Unpacker in(command.data);
      const uint32_t fields = in.next(Kind::array, "an array").count;
      const std::string_view what = in.next(Kind::text, "the name of a command").bytes;
      if (command.apply_version >= 2 && apply_since_2(command, what, fields, in, out)) return;
      if (command.apply_version >= kCorrectedFrom &&
          apply_since_6(command, what, fields, in, out, &recorded))
        return;
      if (what != "run" && what != "commit") throw Malformed("there is no such command");
      if (is_lock_wanted_) admit(command, sender_of(in, fields, what == "run" ? 6 : 3));
      if (what == "run") return apply_run(command, in, fields, out, &recorded);
      recorded = write(command, [&] { commit(command, in, fields, out); });
    });
    if (is_lock_wanted_) note_lock();
    if (const auto done = std::exchange(committer_, std::nullopt))
      version() == done->version ? numbers_->release(done->name)
                                 : numbers_->retire(done->name, done->version);
    recorder_.stop();
    if (!recorded.changes.empty() || recorded.is_lost) {
      history_->add(command, recorded, answer);
      record();
    }
  }
  void query(const Query& query, Answer& answer) override {
    parts_.forget(query.time_ns);
    trials_.forget(query);
    answer_with(answer, query.time_ns, [&](Packer* out) {
      Unpacker in(query.data);
      const uint32_t fields = in.next(Kind::array, "an array").count;
      const std::string_view what = in.next(Kind::text, "the name of a query").bytes;
      const bool is_corrected = query.apply_version >= kCorrectedFrom;
      if (what == "try" || (is_corrected && what == "try_large"))
        return try_steps(in, fields, what != "try", query, out);
      if (is_corrected && what == "writable" && fields == 1)
        return Lock(files()).look_for_writer(query.time_ns, out);
      if (query.apply_version >= 2 && what == "lock" && fields == 2)
        return Lock(files()).look(in, query.time_ns, out);
      if (query.apply_version >= 2 && what == "changes" && fields == 3)
        return read_changes(in, query, out);
      if (what != "run") throw Malformed("there is no such query");
      engine_->transaction(query, [&] { run(in, fields, &query, out); });
    });
  }
  // The host calls this when the service continues under another SQLite version, which may
  // compute other keys. A failure halts the service: a stale index would give wrong results.
  void leap(const raftcs_sm::Leap& to) override {
    const Command command{to.index, 0, 0, to.apply_version, {}};
    std::vector<std::string> names;
    engine_->transaction(Query{0, 0, to.apply_version, {}}, [&] {
      engine_->run(kComputedIndexes, nullptr, [&](const Prepared& row) {
        const auto* name = reinterpret_cast<const char*>(sqlite3_column_text(row.made, 0));
        if (name == nullptr) throw std::bad_alloc();
        names.emplace_back(name);
        return true;
      });
    });
    for (const std::string& name : names) {
      try {
        engine_->transaction(command, [&] { engine_->db().exec("reindex main." + name); });
      } catch (const raftcs_sm::Sqlite::Refused& why) {
        throw std::runtime_error("cannot rebuild index " + name + ": " + why.what() +
                                 ". Drop the index under the original SQLite and try again");
      }
    }
  }

 private:
  // Gives how many commands from there on are done. Followers are told where transactions end.
  size_t apply_shared(const raftcs_sm::CommandBatch& batch, size_t from) {
    if (!recorder_.followed().empty() || is_lock_wanted_) return 0;
    const auto replies = sharing_->apply(*engine_, batch, from, [this](const Command& command) {
      parts_.forget(command.time_ns);
      numbers_->written(command.session, command.time_ns);
      Unpacker in(command.data);
      const uint32_t fields = in.next().count;
      in.skip();  // "run"
      Packer out;
      run(in, fields, nullptr, &out);
      return out.take();
    });
    for (size_t i = 0; i < replies.size(); ++i) batch.answer(from + i).reply(kDone, replies[i]);
    return replies.size();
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

  void apply_run(const Command& command, Unpacker in, uint32_t fields, Packer* out,
                 Recorded* recorded) {
    const bool is_corrected = command.apply_version >= kCorrectedFrom;
    if (is_corrected && fields == 6)
      Lock(files()).give_up(sender_of(in, fields, 6), command.time_ns);
    Packer partial;
    *recorded = write(command, [&] {
      if (is_corrected) engine_->allow_maintenance();
      try {
        run(in, fields, nullptr, out);
      } catch (const raftcs_sm::Sqlite::Refused& why) {
        const bool is_constraint = (why.code() & 0xff) == SQLITE_CONSTRAINT;
        if (!is_corrected || !is_constraint || at_ + 1 != in.next().count ||
            !engine_->has_kept_rows())
          throw;
        partial.array(5);
        partial.integer(at_);
        partial.integer(why.code());
        partial.text(why.what());
        partial.boolean(false);
        partial.array(2);
        partial.integer(engine_->changes());
        partial.integer(sqlite3_last_insert_rowid(engine_->db().c()));
      }
    });
    if (partial.size() > 0) throw Refusal{kRefused, partial.take()};
    if (!engine_->wants_vacuum()) return;
    recorder_.stop();
    engine_->vacuum();
    // It renumbers the rows of tables without a primary key.
    if (!recorder_.followed().empty()) *recorded = {{}, {}, true};
  }

  // The connection's name, which is the last value of a command with `named_fields`; or "".
  static std::string_view sender_of(Unpacker in, uint32_t fields, uint32_t named_fields) {
    if (fields != named_fields) return {};
    for (uint32_t i = 2; i < fields; ++i) in.skip();
    return in.next(Kind::blob, "a name").bytes;
  }
  // Refuses the command if another connection holds the write lock.
  void admit(const Command& command, std::string_view sender) {
    Lock lock(files());
    lock.expire(command.time_ns);
    if (const std::string writer = lock.writer(); !writer.empty() && writer != sender)
      throw Lock::busy();
  }
  void require_write_lock(std::string_view name) {
    if (name.empty() || Lock(files()).writer() != name)
      throw Lock::busy("this transaction was idle for too long and has lost the write lock");
  }
  void note_lock() {
    Lock lock(files());
    is_lock_wanted_ = lock.is_wanted_for_writing();
    const std::string before = std::exchange(writer_, lock.writer());
    if (!before.empty() && before != writer_) LargeTrial::of(before)->drop();
  }

  // False: it is no command that version 6 has added.
  bool apply_since_6(const Command& command, std::string_view what, uint32_t fields, Unpacker in,
                     Packer* out, Recorded* recorded) {
    if (what == "write_lock" && fields == 4) {
      is_lock_wanted_ = true;
      Lock(files()).ask(Lock::Mode::kWrite, in, command.time_ns, out);
    } else if (what == "reserve" && fields == 4) {
      reserve(command, in, out);
    } else if (what == "stage" && fields == 4) {
      stage(in, out);
    } else if (what == "commit_staged" && fields == 3) {
      *recorded = commit_staged(command, in, out);
    } else {
      return false;
    }
    return true;
  }
  // ["reserve", sql, id, name]
  void reserve(const Command& command, Unpacker in, Packer* out) {
    const std::string_view sql = in.next(Kind::text, "an INSERT statement").bytes;
    const int64_t wanted = in.next(Kind::integer, "a row id").integer;
    const std::string_view name = in.next(Kind::blob, "a name").bytes;
    if (!in.at_end()) throw Malformed("something follows that has no meaning");
    if (is_lock_wanted_) admit(command, name);
    Lock(files()).give_up(name, command.time_ns);
    engine_->transaction(command, [&] {
      const std::optional<NumberedInsert> insert = numbered(*engine_, sql);
      const auto number = insert ? reserve_number(*engine_, insert->table, wanted) : std::nullopt;
      out->array(1);
      out->integer(number.value_or(0));
    });
  }
  // ["stage", name, n, [step, ...]]
  void stage(Unpacker in, Packer* out) {
    const std::string_view name = in.next(Kind::blob, "a name").bytes;
    const auto before = static_cast<uint64_t>(in.next(Kind::integer, "a number of steps").integer);
    const std::string_view packed = in.rest();
    const size_t count = read_steps(&in).size();
    if (!in.at_end()) throw Malformed("something follows that has no meaning");
    require_write_lock(name);
    LargeTrial::of(name)->drop();  // the commit needs its disk space
    StagedSteps staged(files());
    if (before == 0) staged.clear();
    check_staged(before);
    const Limits limits = Limits::read(files());
    if (staged.bytes() + packed.size() > static_cast<uint64_t>(limits.temp_mib) << 20)
      throw TooMuchWork{limits.exceeded(&Limits::temp_mib)};
    staged.add(packed, count);
    out->array(0);
  }
  void check_staged(uint64_t count) {
    if (StagedSteps(files()).count() != count)
      throw Lock::busy("the transaction lost the write lock during its commit: run it again");
  }
  // ["commit_staged", name, n]
  Recorded commit_staged(const Command& command, Unpacker in, Packer* out) {
    const std::string_view name = in.next(Kind::blob, "a name").bytes;
    const auto count = static_cast<uint64_t>(in.next(Kind::integer, "a number of steps").integer);
    if (!in.at_end()) throw Malformed("something follows that has no meaning");
    require_write_lock(name);
    committer_ = {hash_of(name), version()};
    Recorded changes;
    try {
      check_staged(count);
      changes = write(command, [&] {
        engine_->allow_large_statements();
        const int64_t before = sqlite3_total_changes64(engine_->db().c());
        StagedSteps(files()).for_each_array([&](std::string_view packed) {
          Unpacker steps(packed);
          for (Step& step : read_steps(&steps)) {
            step.name = name;
            repeat(*engine_, step, at_, nullptr);
            ++at_;
          }
        });
        add_commit_reply(before, out);
      });
    } catch (...) {
      Lock(files()).give_up(name, command.time_ns);
      throw;
    }
    Lock(files()).give_up(name, command.time_ns);
    return changes;
  }

  // Whatever f refuses becomes the reply. What is thrown otherwise ends the call.
  template <class F>
  void answer_with(Answer& answer, int64_t time_ns, F&& f) {
    const Refusal outcome = outcome_of(time_ns, f);
    answer.reply(outcome.code, outcome.reply);
  }
  template <class F>
  Refusal outcome_of(int64_t time_ns, F&& f) {
    at_ = 0;
    trial_has_ended_.reset();
    Refusal refused;
    try {
      Packer out;
      f(&out);
      return {kDone, out.take()};
    } catch (const Refusal& why) {
      refused = why;
      if (why.code == kConflict) numbers_->conflicted(time_ns);
    } catch (const Malformed& why) {
      refused = refusal(kMalformed, why.what());
    } catch (const TooMuchWork& why) {
      refused = too_much_work(why.message);
    } catch (const raftcs_sm::Sqlite::Refused& why) {
      Packer reply;
      const bool has_ended = trial_has_ended_.value_or(engine_->db().has_ended());
      reply.array(has_ended ? 4 : 3);
      reply.integer(at_);
      reply.integer(why.code());
      reply.text(why.what());
      if (has_ended) reply.boolean(true);
      refused = {kRefused, reply.str()};
    }
    return refused;
  }

  Refusal too_much_work(std::string_view message) const {
    Packer reply;
    reply.array(2);
    reply.integer(at_);
    reply.text(message);
    return {kTooMuchWork, reply.take()};
  }

  // What is recorded depends on who follows.
  void record() {
    const TableNames followed = history_ ? history_->followed() : TableNames();
    const bool has_hook = !recorder_.followed().empty();
    if (followed != recorder_.followed()) recorder_.follow(followed);
    if (!engine_ || has_hook == followed.empty())
      engine_.emplace(Host{sharing_->files(), long_calls_}, kCorrectedFrom, &recorder_);
  }

  // False: it is no command that version 2 has added.
  bool apply_since_2(const Command& command, std::string_view what, uint32_t fields, Unpacker in,
                     Packer* out) {
    if (what == "lock" && fields == 4)
      return Lock(files()).ask(Lock::Mode::kAdvisory, in, command.time_ns, out), true;
    if (what == "follow" && (fields == 2 || fields == 3)) return follow(command, in, out), true;
    if (what != "unlock" || fields != 2) return false;
    Lock(files()).give_up(in.next(Kind::blob, "a name").bytes, command.time_ns);
    out->array(0);
    return true;
  }

  // nil: all tables, which have no name here.
  static std::vector<std::string_view> read_tables(Unpacker* in) {
    const Item all = in->next();
    if (all.kind == Kind::nil) return {""};
    if (all.kind != Kind::array || all.count == 0 || all.count > kFollowedMax)
      throw Malformed("the names of 1 to 100 tables are expected here, or nil");
    std::vector<std::string_view> names(all.count);
    for (auto& name : names) {
      name = in->next(Kind::text, "the name of a table").bytes;
      if (name.empty()) throw Malformed("a table has no name");
    }
    return names;
  }
  // ["follow", tables, version]
  void follow(const Command& command, Unpacker in, Packer* out) {
    const std::vector<std::string_view> names = read_tables(&in);
    std::optional<int64_t> version;
    if (!in.at_end()) version = in.next(Kind::integer, "a version").integer;
    if (!in.at_end()) throw Malformed("something follows that has no meaning");
    TableNames tables;
    engine_->transaction(command, [&] {
      for (const std::string_view name : names)
        tables.insert(name.empty() ? "" : Recorder::name_of(engine_->db(), name));
    });
    if (!history_) history_.emplace(files());
    trial_has_ended_ = false;  // what is refused from here on is no matter of the engine
    history_->follow(command, tables, version, out);
    record();
  }
  // ["changes", tables, version]
  void read_changes(Unpacker in, const Query& query, Packer* out) {
    TableNames tables;
    for (const std::string_view name : read_tables(&in)) tables.emplace(name);
    const int64_t version = in.next(Kind::integer, "a version").integer;
    if (!in.at_end()) throw Malformed("something follows that has no meaning");
    if (!History::is_there(files())) throw Refusal{kLost, "\x90"};
    if (!history_) history_.emplace(files());
    history_->read(query, tables, version, out);
  }

  // ["run", [statement, ...], from, time_ms, seed]; `query` is NULL for a command
  void run(Unpacker in, uint32_t fields, const Query* query, Packer* out) {
    const bool is_named = fields == 6 && query == nullptr && engine_->is_corrected();
    if (fields < 2 || (fields > 5 && !is_named)) throw Malformed("run has 1 to 4 values");
    const std::string_view begin = in.rest();
    const uint32_t count = in.next(Kind::array, "an array of statements").count;
    if (count > kStatementsMax) throw Malformed("there are more than 65536 statements");
    Unpacker behind = in;  // it holds from the first statement on
    for (uint32_t i = 0; i < count; ++i) behind.skip();
    const std::string_view statements = begin.substr(0, begin.size() - behind.rest().size());
    const From from = fields > 2 ? read_from(&behind, query) : From{};
    const std::string_view circumstances = behind.rest();
    const auto identity = [&] { return std::string(statements) + std::string(circumstances); };
    const Item time = fields > 3 ? behind.next() : Item{};
    const Item seed = fields > 4 ? behind.next() : Item{};
    if (time.kind == Kind::integer) engine_->db().set_time(time.integer);
    if (seed.kind == Kind::integer) engine_->seed_run(time.integer, seed.integer);
    if (is_named) behind.skip();
    if (!behind.at_end()) throw Malformed("something follows that has no meaning");
    if (from.row > 0) {
      const std::string* kept = parts_.find(identity(), from.version, from.row, query->time_ns);
      if (kept != nullptr) return out->append(*kept);
      if (from.version != version()) throw Refusal{kChanged, "\x90"};
    }

    out->array(count);
    std::string_view sql;
    for (at_ = 0; at_ < count; ++at_) {
      const uint32_t values = in.next(Kind::array, "a statement").count;
      if (values != 1 && values != 2) throw Malformed("a statement is [sql] or [sql, parameters]");
      sql = read_sql(&in, sql);
      Unpacker* const parameters = values == 2 ? &in : nullptr;
      if (query == nullptr || at_ + 1 < count) {
        add_result(*engine_, sql, parameters, query ? kResultBytesMax : kReplyBytesMax, out);
        continue;
      }
      const uint32_t now = version();
      std::vector<Part> parts = result_in_parts(*engine_, sql, parameters, from.row, now, *out);
      *out = std::move(parts[0].reply);
      parts.erase(parts.begin());
      if (!parts.empty()) parts_.keep(identity(), now, std::move(parts), query->time_ns);
    }
  }
  struct From {
    int64_t version = 0, row = 0;
  };
  static From read_from(Unpacker* in, const Query* query) {
    const Item from = in->next();
    if (from.kind == Kind::nil) return {};
    if (from.kind != Kind::array || from.count != 2 || query == nullptr)
      throw Malformed("a query may go on from [version, row], a command from nothing");
    const int64_t version = in->next(Kind::integer, "a version").integer;
    return From{version, in->next(Kind::integer, "the number of a row").integer};
  }
  // SQLite's change counter: it grows with each transaction that has changed something.
  uint32_t version() const {
    uint8_t bytes[4] = {};
    files().open("main.db").read(24, bytes, sizeof bytes);
    return uint32_t{bytes[0]} << 24 | uint32_t{bytes[1]} << 16 | uint32_t{bytes[2]} << 8 | bytes[3];
  }

  static uint64_t hash_of(std::string_view name) { return std::hash<std::string_view>()(name); }

  // ["try" or "try_large", [step, ...], [name, n, turn], [step, row, digest]]
  void try_steps(Unpacker in, uint32_t fields, bool is_large, const Query& query, Packer* out) {
    std::vector<Step> steps = read_steps(&in, true);
    std::string_view name;
    uint32_t before = 0;  // steps that are left out
    int64_t turn = 0;
    if (fields > 2) {
      const uint32_t parts = in.next(Kind::array, "[name, n, turn]").count;
      if (parts < 2 || parts > 3) throw Malformed("[name, n, turn] is expected here");
      name = in.next(Kind::blob, "a name").bytes;
      for (Step& step : steps) step.name = name;
      const int64_t count = in.next(Kind::integer, "a number of steps").integer;
      if (count < 0 || count > UINT32_MAX) throw Malformed("there are no so many steps");
      before = static_cast<uint32_t>(count);
      if (parts == 3) turn = in.next(Kind::integer, "a turn").integer;
    }
    std::optional<PartFrom> part;
    if (fields > 3) part = read_part_from(&in, steps.size());
    if (part && before != 0) throw Malformed("a part needs all steps");
    if (!in.at_end()) throw Malformed("something follows that has no meaning");
    Program program{numbers_, hash_of(name), turn, query.session, query.time_ns, version()};
    program.has_write_lock = !name.empty() && Lock(files()).writer() == name;
    if (is_large)
      return try_large(name, turn, before, query, out, [&](Engine& engine, Packer* results) {
        try_steps(engine, steps, before, program, part, results);
      });
    if (name.empty()) {  // then the first step, which is in all queries, tells transactions apart
      program.name = steps.empty() ? 0 : static_cast<uint64_t>(steps[0].seed.value_or(0));
      return engine_->transaction(query,
                                  [&] { try_steps(*engine_, steps, 0, program, part, out); });
    }

    if (before == 0) numbers_->release(program.name, steps.empty() ? 0 : turn);
    if (before == 0 && steps.empty()) {
      trials_.end(name);
      out->array(0);
      return;
    }
    Trial* const trial = before == 0
                             ? &trials_.begin(name, turn, {files(), long_calls_}, version(), query)
                             : trials_.find(name, turn, before, version(), query.time_ns);
    if (trial == nullptr) throw Refusal{kForgotten, "\x90"};
    const auto keep = [&](uint32_t count) {
      trial->steps = count;
      // Only the holder of the write lock may keep scratch files between queries.
      if (trial->engine.db().has_written() || trial->engine.is_over()) trials_.end(name);
    };
    try {
      trial->engine.hold(query,
                         [&] { try_steps(trial->engine, steps, before, program, part, out); });
    } catch (const raftcs_sm::Sqlite::Refused&) {  // the program has seen that, and may go on
      trial_has_ended_ = trial->engine.db().has_ended();
      keep(at_ + 1);
      throw;
    } catch (...) {
      trials_.end(name);
      throw;
    }
    keep(at_);
  }
  template <class F>
  void try_large(std::string_view name, int64_t turn, uint32_t before, const Query& query,
                 Packer* out, F&& f) {
    require_write_lock(name);
    large_trial_ = LargeTrial::of(name);
    LargeTrial::Loan loan = large_trial_->borrow(query.data);
    if (loan.reply) throw Refusal(*loan.reply);
    std::unique_ptr<Trial> trial = std::move(loan.trial);
    const auto keep = [&](uint32_t count) {
      trial->steps = count;
      if (!trial->engine.is_over()) loan.trial = std::move(trial);
    };
    const auto run_steps = [&](Packer* results) {
      const Host here{files(), long_calls_};
      if (before == 0) trial = std::make_unique<Trial>(name, turn, here, version(), query);
      if (!trial || !trial->is_at(name, turn, before, version())) throw Refusal{kForgotten, "\x90"};
      Engine& engine = trial->engine;
      engine.files().attach(here);
      try {
        engine.hold(query, [&] {
          engine.allow_large_statements();
          f(engine, results);
        });
      } catch (const raftcs_sm::Sqlite::Refused&) {
        trial_has_ended_ = engine.db().has_ended();
        keep(at_ + 1);
        throw;
      }
      keep(at_);
    };
    Refusal outcome;
    try {
      outcome = outcome_of(query.time_ns, run_steps);
    } catch (...) {
      large_trial_->give_back(std::move(loan),
                              too_much_work("the member has ended the statement: raise "
                                            "plugins.query_timeout_ms, or check its disk space"));
      throw;
    }
    large_trial_->give_back(std::move(loan), outcome);
    if (outcome.code != kDone) throw Refusal(outcome);
    out->append(outcome.reply);
  }
  void try_steps(Engine& engine, const std::vector<Step>& steps, uint32_t before,
                 const Program& program, const std::optional<PartFrom>& part, Packer* out) {
    size_t old = steps.size();
    while (old > 0 && steps[old - 1].seen.is_new) --old;
    out->array(steps.size() - old + (part && part->step < old ? 1 : 0));
    at_ = before;
    for (size_t i = 0; i < steps.size(); ++i, ++at_) {
      if (i < old) repeat(engine, steps[i], at_, &program);
      if (part && part->step == i)
        try_part(engine, steps[i], *part, out);
      else if (i >= old)
        try_new(engine, steps[i], program, kResultBytesMax, out);
    }
  }

  // ["commit", [step, ...], name]
  void commit(const Command& command, Unpacker in, uint32_t fields, Packer* out) {
    std::vector<Step> steps = read_steps(&in);
    if (fields > 2) {
      const std::string_view name = in.next(Kind::blob, "a name").bytes;
      for (Step& step : steps) step.name = name;
      committer_ = {hash_of(name), version()};
      if (command.apply_version >= 2) Lock(files()).give_up(name, command.time_ns);
    }
    if (!in.at_end()) throw Malformed("something follows that has no meaning");
    const int64_t before = sqlite3_total_changes64(engine_->db().c());
    for (at_ = 0; at_ < steps.size(); ++at_) repeat(*engine_, steps[at_], at_, nullptr);
    add_commit_reply(before, out);
  }
  void add_commit_reply(int64_t changes_before, Packer* out) {
    sqlite3* const db = engine_->db().c();
    out->array(2);
    out->integer(sqlite3_total_changes64(db) - changes_before);
    out->integer(sqlite3_last_insert_rowid(db));
  }

  Recorder recorder_;
  std::optional<Sharing> sharing_;
  std::optional<Engine> engine_;
  std::optional<History> history_;  // from the first time that somebody follows a table
  Parts parts_;
  Trials trials_;
  std::shared_ptr<LargeTrial> large_trial_;
  const raftcs_long_calls_t* long_calls_ = nullptr;
  // As in the lock's file after the last command, which most commands then need not read.
  bool is_lock_wanted_ = false;
  std::string writer_;
  std::optional<bool> trial_has_ended_;
  struct Committer {
    uint64_t name;
    uint32_t version;  // of the database before its command
  };
  std::optional<Committer> committer_;
  RowNumbers* numbers_ = nullptr;
  uint32_t at_ = 0;  // the statement that runs
};

}  // namespace
}  // namespace sql

// Members that have another SQLite are found by it.
static const char* version() {
  static char text[64];
  std::snprintf(text, sizeof text, "1.4.0 (SQLite %s)", sqlite3_libversion());
  const size_t size = std::string_view(text).size();
  std::snprintf(text + size, sizeof text - size, " fingerprint %08x", sql::engine_fingerprint());
  return text;
}

RAFTCS_PLUGIN("sql", version(), "raftcs", "same as raftcs", sql::SqlService)
