// engine.cpp: preparing, binding and stepping (engine.hpp).
#include "engine.hpp"

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "insert_text.hpp"
#include "portable_math.hpp"
#include "tuning.hpp"

namespace sql {
namespace {

using Refused = raftcs_sm::Sqlite::Refused;

constexpr size_t kKeptMax = 100;
constexpr size_t kKeptBytesMax = 10'000;  // of one statement
constexpr int kValueBytesMax = 64 << 20;  // as raftcs_sm::Sqlite has it
constexpr uint32_t kParametersMax = 32'766;
constexpr int kStepsPerClockReading = 500;
// Far more than the statements that SQLite runs only on a cold connection, which must not count.
constexpr int64_t kStepsPerCount = 1'000'000;

raftcs_sm::Sqlite::Revision revision_of(uint32_t apply_version) {
  using Revision = raftcs_sm::Sqlite::Revision;
  return apply_version >= kCorrectedFrom ? Revision::kSecond : Revision::kFirst;
}

std::string packed_columns(sqlite3_stmt* made, int width) {
  Packer out;
  for (int i = 0; i < width; ++i) {
    out.array(2);
    const char* name = sqlite3_column_name(made, i);
    const char* type = sqlite3_column_decltype(made, i);
    if (name == nullptr) throw std::bad_alloc();
    out.text(name);
    type == nullptr ? out.nil() : out.text(type);
  }
  return out.str();
}

// Skips leading whitespace, semicolons and comments.
std::string_view begin_of(std::string_view sql) {
  for (;;) {
    sql.remove_prefix(std::min(sql.find_first_not_of(" \t\r\n\f;"), sql.size()));
    const std::string_view end = sql.starts_with("--") ? "\n" : sql.starts_with("/*") ? "*/" : "";
    if (end.empty()) return sql;
    const size_t at = sql.find(end, 2);
    if (at == std::string_view::npos) return {};
    sql.remove_prefix(at + end.size());
  }
}

bool begins_with(std::string_view sql, std::string_view word) {
  return sql.size() >= word.size() &&
         sqlite3_strnicmp(sql.data(), word.data(), static_cast<int>(word.size())) == 0;
}

bool contains(std::string_view sql, std::string_view word) {
  for (; !sql.empty(); sql.remove_prefix(1))
    if ((sql[0] | 0x20) == word[0] && begins_with(sql, word)) return true;
  return false;
}

// False for CREATE and other statements that write only to SQLite's internal tables.
bool changes_rows(std::string_view sql) {
  for (const std::string_view word : {"insert", "replace", "update", "delete", "with"})
    if (begins_with(sql, word)) return true;
  return false;
}

}  // namespace

Engine::Engine(const Host& host, uint32_t apply_version, Recorder* recorder)
    : files_(host),
      recorder_(recorder),
      version_(apply_version),
      db_(
          files_.files(), "main.db", 8'000, [this](raftcs_sm::Sqlite& db) { add_functions(db); },
          revision_of(apply_version)) {
  db_.ignore_pragmas(
      [this](const char* name, const char* value) { return ignores_pragma(name, value); });
  db_.watch_rows([this](const char* table, int64_t row, bool is_new) {
    try {
      if (SkippedIds* const ids = skipped_ids()) ids->use(table, row);
      if (is_timed()) ids_.note_row(table, row);
      if (is_new && row == 0) note_row_zero(table);
    } catch (const std::bad_alloc&) {
      StatementMemory::report_shortage();
    }
  });
}

// last_insert_rowid() starts at 0, so it cannot reveal this row. A trigger's row does not set it.
void Engine::note_row_zero(const char* table) {
  if (!counts_.is_wanted || counts_.last_id) return;
  if (!targets_) targets_ = insert_targets(running_change_);
  if (!targets_->empty() && sqlite3_stricmp(targets_->front().c_str(), table) == 0)
    counts_.last_id = 0;
}

// For virtual tables, whose rows the update hook does not report.
bool Engine::has_added_row_id(const Prepared& one) {
  if (!counts_.is_wanted || changes_ <= 0 || one.adds_to.empty()) return false;
  // A column may have any of these names, but the key of a WITHOUT ROWID table is NOT NULL.
  for (const char* name : {"_rowid_", "rowid", "oid"}) {
    int is_not_null = 0;
    int is_key = 0;
    const int code =
        sqlite3_table_column_metadata(db_.c(), "main", one.adds_to.c_str(), name, nullptr, nullptr,
                                      &is_not_null, &is_key, nullptr);
    if (code != SQLITE_OK) return false;
    if (is_key != 0 && is_not_null == 0) return true;
  }
  return false;
}

bool Engine::ignores_pragma(const char* name, const char* value) {
  if (!is_corrected()) return false;
  const Limits::Field limit = Limits::of_pragma(name);
  if (limit == nullptr) {
    tuning_reply_ = tuning_reply(name, value);
    return tuning_reply_.has_value();
  }
  const Limits& latest = maintenance_ && maintenance_->limits ? *maintenance_->limits : limits_;
  if (value != nullptr)
    limit_change_ = {limit, value};
  else
    tuning_reply_ = "select " + std::to_string(latest.*limit) + " as " + name;
  return true;
}

// Such a statement is not run: `one` becomes an empty one.
void Engine::note_maintenance(std::string_view statement, Prepared* one) {
  const bool sets_limit = limit_change_ && begins_with(statement, "pragma");
  if (!sets_limit && !(maintenance_ && begins_with(statement, "vacuum"))) return;
  sqlite3_finalize(std::exchange(one->made, nullptr));
  ++writes_;
  if (!maintenance_) throw Refused(SQLITE_ERROR, "a limit cannot be set within a transaction");
  if (sets_limit) {
    if (!maintenance_->limits) maintenance_->limits = limits_;
    return maintenance_->limits->set(limit_change_->field, limit_change_->value);
  }
  if (contains(statement, "into"))
    throw Refused(SQLITE_AUTH, "VACUUM INTO is not supported: use 'raftcs sql export'");
  maintenance_->vacuums = true;
}

void Engine::store_limits(const Limits& limits) {
  limits.write(files_.host().files);
  limits_ = limits;
}

// The size of the database bounds its work, so no limit applies.
void Engine::vacuum() {
  const Ending ending{this};
  forget();
  db_.limit_rows(INT64_MAX);
  db_.limit_temporary_mib(UINT32_MAX);
  db_.vacuum();
}

void Engine::release() {
  const Ending ending{this};
  counts_ = {};
  db_.release();
}

size_t Engine::memory_bytes() {
  const auto used = [this](int kind) {
    int bytes = 0, highest = 0;
    sqlite3_db_status(db_.c(), kind, &bytes, &highest, 0);
    return static_cast<size_t>(bytes);
  };
  const std::pair schema_of(db_.connections(), db_.alterations());
  if (std::exchange(measured_.schema_of, schema_of) != schema_of)
    measured_.schema_bytes = used(SQLITE_DBSTATUS_SCHEMA_USED);
  if (std::exchange(measured_.statements, kept_.size()) != kept_.size())
    measured_.statement_bytes = used(SQLITE_DBSTATUS_STMT_USED);
  return used(SQLITE_DBSTATUS_CACHE_USED) + measured_.schema_bytes + measured_.statement_bytes;
}

void Engine::allow_large_statements() {
  is_large_ = true;
  deadline_.at.reset();
}

void Engine::renew_budget() {
  steps_left_ = limits_.steps;
  last_allowed_row_ =
      is_timed() ? std::min(limits_.rows, kQueryRowsMax) : db_.changed_rows() + limits_.rows;
  db_.limit_rows(last_allowed_row_);
}

void Engine::add_functions(raftcs_sm::Sqlite& db) {
  if (recorder_ != nullptr) recorder_->attach(db.c());
  const auto add = [&](const char* name, auto function) {
    db.check(sqlite3_create_function(db.c(), name, 0, SQLITE_UTF8 | SQLITE_INNOCUOUS, this,
                                     function, nullptr, nullptr));
  };
  sql::add_functions(db.c(), &deadline_);
  add_date_functions(db.c(), &has_corrected_durations_);
  add("rand", [](sqlite3_context* call, int, sqlite3_value**) {  // from 0 to 1, as elsewhere
    auto& of = *static_cast<Engine*>(sqlite3_user_data(call));
    sqlite3_result_double(call, static_cast<double>(of.db_.draw() >> 11) * 0x1p-53);
  });
  add("next_row_number", [](sqlite3_context* call, int, sqlite3_value**) {
    const auto& of = *static_cast<Engine*>(sqlite3_user_data(call));
    if (of.row_number_) sqlite3_result_int64(call, *of.row_number_);
  });
  if (!is_corrected()) return db.set_generator(nullptr);
  db.set_generator([this] { return random_.next(); });
  add("changes", [](sqlite3_context* call, int, sqlite3_value**) {
    const auto& of = *static_cast<Engine*>(sqlite3_user_data(call));
    sqlite3_result_int64(call, of.earlier_changes_.value_or(sqlite3_changes64(of.db_.c())));
  });
}

void Engine::start(const raftcs_sm::Command& command) {
  renew_budget();
  writes_ = 0;
  row_number_.reset();
  deadline_.at.reset();
  origin_ = {command.index, db_.seed()};
  random_.restart(origin_, 0, 0);
  if (skipped_ids_) skipped_ids_->begin();
}

void Engine::start(const raftcs_sm::Query& query) {
  renew_budget();
  row_number_.reset();
  deadline_.at = Clock::now() + std::chrono::milliseconds(limits_.query_ms);
  origin_ = {};
  random_.restart(origin_, 0, query.time_ns);
}

void Engine::seed_run(int64_t time_ms, int64_t seed) {
  if (is_corrected()) return random_.restart(origin_, time_ms, seed);
  const auto bits = static_cast<uint64_t>(seed);
  is_command_ ? db_.add_seed(bits) : db_.set_seed(bits);
}

void Engine::seed_step(std::string_view name, int64_t time_ms, int64_t seed) {
  if (is_corrected()) return random_.restart(Random::origin_of(name), time_ms, seed);
  db_.set_seed(static_cast<uint64_t>(seed));
}

// PRAGMA last_insert_rowid = '17,3' also sets changes(). Earlier versions read up to the comma, so
// clients need not know the version.
void Engine::apply_setting() {
  const std::string& value = db_.setting_value();
  const size_t comma = value.find(',');
  if (db_.setting_name() == "last_insert_rowid" && comma != std::string::npos)
    earlier_changes_ = std::strtoll(value.c_str() + comma + 1, nullptr, 10);
  has_set_keys_ = has_set_keys_ || db_.setting_name() == "foreign_keys";
  db_.apply_setting();
}

bool Engine::first_step(const Prepared& one, std::string_view text, ChildGuard& guard) {
  if (!keeps_children() || !one.counts ||
      !delete_actions_.may_replace_parent(text, one.mentions_replace)) {
    begin(one);
    if (one.is_setting) apply_setting();
    return !one.is_setting && step(one);
  }
  if (is_shared_) throw NotPlain();
  // The first run checks the foreign keys. If it is undone, the second must see the same values.
  const Random random = random_;
  const auto next_id = ids_.next();
  const int64_t last_id = sqlite3_last_insert_rowid(db_.c());
  if (!earlier_changes_) earlier_changes_ = sqlite3_changes64(db_.c());
  const int64_t total = sqlite3_total_changes64(db_.c());
  guard.watch(delete_actions_);
  begin(one);
  const bool has_first_row = step(one);  // it has made all its changes, also with RETURNING
  if (!guard.has_lost_children()) return has_first_row;
  sqlite3_reset(one.made);
  guard.undo();
  counts_.changes -= sqlite3_total_changes64(db_.c()) - total;
  random_ = random;
  ids_.rewind(next_id);
  sqlite3_set_last_insert_rowid(db_.c(), last_id);
  return step(one);
}

const Prepared& Engine::prepare(std::string_view sql, std::string_view* rest) {
  if (const auto known = found_.find(sql); known != found_.end()) {
    kept_.splice(kept_.begin(), kept_, known->second);
    if (is_recorded()) recorder_->runs(begin_of(sql));
    return kept_.front();
  }
  if (sql.find('\0') != std::string_view::npos) throw Malformed("a statement has a zero byte");
  if (is_strict() && !is_corrected() && begins_with(begin_of(sql), "vacuum"))
    throw Refused(SQLITE_AUTH, "VACUUM is not supported: the space of deleted rows is used again");
  const char* tail = nullptr;
  Prepared one;
  tuning_reply_.reset();
  limit_change_.reset();
  one.made = db_.compile(sql, &tail);
  const std::optional<std::string> tuning = std::exchange(tuning_reply_, std::nullopt);
  if (tuning && !tuning->empty()) {
    sqlite3_finalize(one.made);
    one.made = db_.compile(*tuning);
  }
  // The output of EXPLAIN contains memory addresses.
  const bool explains = one.made != nullptr && sqlite3_stmt_isexplain(one.made) == 1;
  if (explains && is_command_) {
    sqlite3_finalize(one.made);
    throw Refused(SQLITE_AUTH, "EXPLAIN is for queries; EXPLAIN QUERY PLAN is for both");
  }
  const auto size = static_cast<size_t>(tail - sql.data());
  if (is_recorded()) recorder_->runs(begin_of(sql.substr(0, size)));
  *rest = begin_of(sql.substr(size));
  note_maintenance(begin_of(sql.substr(0, size)), &one);
  if (one.made != nullptr) {
    one.width = sqlite3_column_count(one.made);
    one.reads = sqlite3_stmt_readonly(one.made) != 0;
    one.counts = !one.reads && changes_rows(begin_of(sql));
    one.is_setting = is_corrected() && db_.is_setting() && sqlite3_stmt_isexplain(one.made) == 0;
    one.is_recursive = db_.is_recursive();
    one.may_ask_changes = contains(sql.substr(0, size), "changes");
    one.mentions_replace = one.counts && contains(sql.substr(0, size), "replace");
    if (one.counts) one.adds_to = plain_insert_target(sql.substr(0, size));
    one.columns = packed_columns(one.made, one.width);
  }
  const bool alters = db_.alterations() != alterations_;
  one.is_plain = !alters && (changes_rows(begin_of(sql)) || begins_with(begin_of(sql), "select"));
  if (alters) {  // cached statements may now have other columns
    forget();
    alterations_ = db_.alterations();
    has_others_ = true;
  }
  // SQLite does not recompile a PRAGMA when the schema changes.
  const bool is_pragma = begins_with(begin_of(sql), "pragma");
  const bool is_vacuum = begins_with(begin_of(sql), "vacuum");
  if (alters || explains || is_pragma || is_vacuum || db_.is_setting() || one.made == nullptr ||
      !rest->empty() || sql.size() > kKeptBytesMax) {
    once_ = std::move(one);
    return once_;
  }
  if (kept_.size() >= kKeptMax) {
    found_.erase(kept_.back().sql);
    sqlite3_finalize(kept_.back().made);
    kept_.pop_back();
  }
  one.sql = sql;
  kept_.push_front(std::move(one));
  found_.emplace(kept_.front().sql, kept_.begin());
  return kept_.front();
}

const Prepared& Engine::prepare_with_ids(std::string_view sql, std::string_view* rest) {
  const int64_t changes = sqlite3_changes64(db_.c());
  const IdAllocator::Rewritten rewritten = ids_.prepare(sql);
  if (!earlier_changes_ && sqlite3_changes64(db_.c()) != changes) earlier_changes_ = changes;
  if (rewritten.sql.empty()) return prepare(sql, rest);
  const Prepared& one = prepare(rewritten.sql, rest);
  *rest = begin_of(sql.substr(rewritten.replaced));
  return one;
}

void Engine::refuse_parameters() {
  throw Refused(SQLITE_RANGE, "several statements at once cannot have parameters");
}

void Engine::bind(const Prepared& one, Unpacker* in) {
  const auto wanted = static_cast<uint32_t>(sqlite3_bind_parameter_count(one.made));
  const Item all = in != nullptr ? in->next() : Item{.kind = Kind::array};
  if (all.kind == Kind::nil && wanted == 0) return;
  if (all.kind == Kind::array) {
    if (all.count != wanted || all.count > kParametersMax)
      throw Refused(SQLITE_RANGE,
                    "wrong number of values for parameters: " + std::to_string(all.count) +
                        " came, and " + std::to_string(wanted) + " are needed");
    for (uint32_t i = 1; i <= all.count; ++i) bind(one, static_cast<int>(i), in->next());
    return;
  }
  if (all.kind != Kind::map) throw Malformed("parameters are an array or a map");
  std::vector<bool> bound(wanted);
  for (uint32_t i = 0; i < all.count; ++i) {
    const std::string name(in->next(Kind::text, "the name of a parameter").bytes);
    const Item value = in->next();
    for (const char* sign : {":", "@", "$"}) {
      const int number = sqlite3_bind_parameter_index(one.made, (sign + name).c_str());
      if (number == 0) continue;
      bind(one, number, value);
      bound[static_cast<size_t>(number) - 1] = true;
    }
  }
  for (uint32_t i = 0; i < wanted; ++i) {
    if (bound[i]) continue;
    const char* name = sqlite3_bind_parameter_name(one.made, static_cast<int>(i + 1));
    throw Refused(SQLITE_RANGE, std::string("no value came for the parameter ") +
                                    (name != nullptr ? name : "?" + std::to_string(i + 1)));
  }
}

// The command's bytes outlive the statement's run, so SQLite need not copy them.
void Engine::bind(const Prepared& one, int number, const Item& value) {
  const auto bound = [&] {
    switch (value.kind) {
      case Kind::nil:
        return sqlite3_bind_null(one.made, number);
      case Kind::integer:
        return sqlite3_bind_int64(one.made, number, value.integer);
      case Kind::real:
        return sqlite3_bind_double(one.made, number, value.real);
      case Kind::text:
        return sqlite3_bind_text64(one.made, number, value.bytes.data(), value.bytes.size(),
                                   SQLITE_STATIC, SQLITE_UTF8);
      case Kind::blob:
        return sqlite3_bind_blob64(one.made, number, value.bytes.data(), value.bytes.size(),
                                   SQLITE_STATIC);
      case Kind::array:
      case Kind::map:
        break;
    }
    throw Malformed("a parameter is an array or a map: SQLite has no such value");
  };
  db_.check(bound());
}

// Discards the statements that were prepared under another version's rules.
void Engine::use_version(uint32_t apply_version) {
  const bool was_strict = is_strict();
  version_ = apply_version;
  use_portable_math(is_corrected());
  has_corrected_durations_ = version_ >= kKeepsChildrenFrom;
  if (is_strict() != was_strict) forget();
  db_.let_pass_as_before(!is_strict());
  db_.use_revision(revision_of(apply_version));
  if (is_command_ && is_corrected() && !skipped_ids_) skipped_ids_.emplace(files_.host().files);
  is_large_ = false;
  maintenance_.reset();
  // The instance that runs commands is the only one that changes the limits.
  if (!is_corrected())
    limits_ = kLimitsBeforeVersion6;
  else if (!is_command_ || !has_read_limits_)
    limits_ = Limits::read(files_.host().files);
  has_read_limits_ = is_corrected();
  db_.limit_growth_mib(static_cast<uint64_t>(limits_.growth_mib));
  db_.limit_temporary_mib(static_cast<uint64_t>(limits_.temp_mib));
}

// SQLite counts steps per statement, also for the internal ones of FTS5 and other modules. All
// counters are reset, or the point at which the limit is reached would depend on the member's
// history.
void Engine::begin(const Prepared& one) {
  memory_ = is_corrected() ? StatementMemory(kLargeBlocksBytesMax) : StatementMemory();
  if (one.is_setting) return;
  if (is_timed()) {
    if (deadline_.has_passed()) exceed(&Limits::query_ms);
    const int64_t temp_mib = one.reads || !is_corrected() ? limits_.temp_mib : kQueryChangesMibMax;
    db_.limit_temporary_mib(static_cast<uint64_t>(std::min(temp_mib, limits_.temp_mib)));
    const auto must_end = [](void* self) {
      const auto& engine = *static_cast<Engine*>(self);
      return engine.deadline_.has_passed() || engine.has_changed_too_much() ? 1 : 0;
    };
    return sqlite3_progress_handler(db_.c(), kStepsPerClockReading, must_end, this);
  }
  if (is_large_) renew_budget();
  if (steps_left_ <= 0) exceed(&Limits::steps);
  for (sqlite3_stmt* s = nullptr; has_others_ && (s = sqlite3_next_stmt(db_.c(), s)) != nullptr;)
    sqlite3_stmt_status(s, SQLITE_STMTSTATUS_VM_STEP, 1);
  counting_.shortens_values = is_strict() && one.is_recursive;
  counting_.period =
      static_cast<int>(is_corrected() ? std::min(steps_left_, kStepsPerCount) : steps_left_);
  if (counting_.shortens_values || !is_command_) counting_.period = kRecursiveLookSteps;
  sqlite3_progress_handler(db_.c(), counting_.period, count_steps, this);
}

int Engine::count_steps(void* self) {
  auto& engine = *static_cast<Engine*>(self);
  Counting& counting = engine.counting_;
  counting.steps += counting.period;
  engine.files_.add_work(static_cast<uint64_t>(counting.period));
  if (counting.shortens_values) {
    const int64_t least = engine.is_corrected() ? kRecursiveValueBytesMin : 0;
    const auto most =
        std::clamp<int64_t>(kRecursiveByteSteps / counting.steps, least, kValueBytesMax);
    sqlite3_limit(engine.db_.c(), SQLITE_LIMIT_LENGTH, static_cast<int>(most));
  }
  if (!engine.is_command_ && engine.files_.is_cancelled()) return 1;
  return counting.steps >= engine.steps_left_ ? 1 : 0;
}

bool Engine::has_changed_too_much() const {
  return is_timed() && files_.overlay_bytes() > uint64_t{kQueryChangesMibMax} << 20;
}

void Engine::exceed(Limits::Field limit) const {
  if (is_corrected()) throw TooMuchWork{limits_.exceeded(limit)};
  throw TooMuchWork{
      "it would take more than 50000000 steps of SQLite's machine, change more than 200000 rows, "
      "or take a query more than 8 s"};
}

void Engine::check_limits(const Prepared& one, int stepped) {
  const bool has_too_many_rows = db_.changed_rows() > last_allowed_row_;
  const bool is_full = stepped == SQLITE_FULL && is_corrected();
  const bool has_filled_temp = is_full && db_.has_exceeded_temporary_limit();
  if (has_changed_too_much() ||
      (is_timed() && ((has_too_many_rows && limits_.rows > kQueryRowsMax) ||
                      (has_filled_temp && !one.reads && limits_.temp_mib > kQueryChangesMibMax))))
    throw TooMuchWork{"an optimistic transaction can change at most " +
                      std::to_string(kQueryRowsMax) + " rows and " +
                      std::to_string(kQueryChangesMibMax) +
                      " MiB: upgrade the client library and the service, or run the statement "
                      "outside a transaction"};
  if (has_too_many_rows) exceed(&Limits::rows);
  if (has_filled_temp) exceed(&Limits::temp_mib);
  if (is_full)
    throw Refused(SQLITE_FULL, "no row ids are left, or " + limits_.exceeded(&Limits::growth_mib));
  if (stepped == SQLITE_INTERRUPT && !is_command_ && files_.is_cancelled())
    throw raftcs_sm::Error(RAFTCS_ERR_CANCELLED, "the query was cancelled");
  if (stepped == SQLITE_INTERRUPT) exceed(is_timed() ? &Limits::query_ms : &Limits::steps);
}

bool Engine::step(const Prepared& one) {
  const int stepped = memory_.step(one.made);
  if (memory_.failure() == StatementMemory::Failure::kShortage) throw std::bad_alloc();
  if (memory_.failure() == StatementMemory::Failure::kOverLimit)
    throw TooMuchWork{"the statement needs more than " +
                      std::to_string(kLargeBlocksBytesMax >> 20) +
                      " MiB for large values at once: handle fewer of them in one statement"};
  if (stepped == SQLITE_NOMEM)  // although no allocation has failed
    throw Refused(
        SQLITE_ERROR,
        "a function cannot use its arguments: check for NULL, as in snippet(), and for huge sizes");
  if (is_shared_ && skipped_ids_ && skipped_ids_->has_changes()) throw NotPlain();
  if (stepped == SQLITE_TOOBIG && counting_.shortens_values && counting_.steps > 0)
    throw TooMuchWork{
        "a recursive query takes too many steps for values as long as these: do its rows form a "
        "cycle?"};
  check_limits(one, stepped);
  db_.check(stepped);
  return stepped == SQLITE_ROW;
}

void Engine::end(const Prepared& one, int64_t changes_before) {
  const bool has_changed = one.counts && sqlite3_total_changes64(db_.c()) != changes_before;
  changes_ = has_changed ? sqlite3_changes64(db_.c()) : 0;
  counts_.changes += sqlite3_total_changes64(db_.c()) - changes_before;
  const int64_t id = sqlite3_last_insert_rowid(db_.c());
  if (id != 0 || counts_.last_id || has_added_row_id(one)) counts_.last_id = id;
  running_change_ = {};
  targets_.reset();
  if (one.counts) earlier_changes_.reset();
  if (one.made == nullptr) return;  // blanks, or a comment
  // Otherwise it would count BEGIN and COMMIT, whose steps accumulate since this member started.
  sqlite3_progress_handler(db_.c(), 0, nullptr, nullptr);
  const Counting counted = std::exchange(counting_, {});
  if (counted.shortens_values) sqlite3_limit(db_.c(), SQLITE_LIMIT_LENGTH, kValueBytesMax);
  const auto steps =
      static_cast<uint32_t>(sqlite3_stmt_status(one.made, SQLITE_STMTSTATUS_VM_STEP, 1));
  steps_left_ -=
      counted.steps > INT32_MAX ? counted.steps : int64_t{steps};  // SQLite's count wraps
  files_.add_work(steps);
  sqlite3_stmt_status(one.made, SQLITE_STMTSTATUS_SORT, 1);  // parts.cpp asks for each run
  sqlite3_reset(one.made);
  if (&one == &once_) sqlite3_finalize(std::exchange(once_.made, nullptr));
}

bool Engine::is_over() const {
  return sqlite3_get_autocommit(db_.c()) != 0 || db_.has_refused_row();
}

void Engine::follow() {
  if (version_ >= kReservationsFrom) ids_.add_function();
  alterations_ = db_.alterations();
  if (db_.connections() == connection_) return;
  connection_ = db_.connections();
  forget();
  has_others_ = has_row("select 1 from sqlite_schema where rootpage = 0 and type = 'table'");
  has_plain_tables_.reset();
}

// Virtual tables write at a commit, and deferred foreign keys are checked there.
bool Engine::has_plain_tables() {
  if (has_plain_tables_) return *has_plain_tables_;
  schema_may_ask_changes_ =
      has_row("select 1 from sqlite_schema where instr(lower(sql), 'changes')");
  has_plain_tables_ = !has_row(
      "select 1 from sqlite_schema where type = 'table' and "
      "(rootpage = 0 or instr(lower(sql), 'deferred'))");
  return *has_plain_tables_;
}

// Also returns true if the query fails.
bool Engine::has_row(const char* select) {
  sqlite3_stmt* made = nullptr;
  db_.check(sqlite3_prepare_v2(db_.c(), select, -1, &made, nullptr));
  const int found = sqlite3_step(made);
  sqlite3_finalize(made);
  return found != SQLITE_DONE;
}

void Engine::forget() {
  found_.clear();
  for (const Prepared& one : kept_) sqlite3_finalize(one.made);
  kept_.clear();
}

}  // namespace sql
