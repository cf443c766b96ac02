// raftcs_sqlite.hpp: an SQLite database in the state files of a service. Link with -lsqlite3.
//
//   class Shop : public raftcs_sm::FilesMachine {
//    public:
//     void begin() override { db_.emplace(files(), raftcs_sm::Sqlite::Revision::kThird); }
//     void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
//       const std::string refused = db_->run(command, [&] {
//         db_->exec("create table if not exists orders (item)");
//         db_->exec("insert into orders values (?)", {command.data});
//       });
//       answer.reply(refused.empty() ? 0 : 1, refused);
//     }
//
// The same commands must produce the same bytes on every member. So the clock and random() come
// from the command, 'localtime' is UTC, changes() and last_insert_rowid() are reset, and
// per-connection state is rejected: TEMP tables, ATTACH, extensions, BEGIN and COMMIT, and PRAGMAs
// that change more than user_version. For everything else use SQLite's C API on c(), within run():
// elsewhere, as on the program's own connections, 'localtime' is the local zone.
//
// After a schema change, c() is a new connection, as after a restart: SQLite's in-memory schema
// depends on its history. Statements of the old connection must be finalized.
//
// Replicas are compared by their pages, which can differ between SQLite versions. So give each
// member the same version, or link SQLite into the plugin. If a view, a subquery or CREATE TABLE AS
// has six columns of the same name, SQLite picks random names: give them distinct ones.
#pragma once

#include <sqlite3.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <functional>
#include <initializer_list>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "raftcs_detail/sqlite_files.hpp"
#include "raftcs_detail/sqlite_zone.hpp"
#include "raftcs_plugin.hpp"

namespace raftcs_sm {

class Sqlite {
 public:
  // SQLite has rejected a statement, as for a constraint or a syntax error. what() is its message.
  class Refused : public std::runtime_error {
   public:
    Refused(int code, const std::string& text) : std::runtime_error(text), code_(code) {}
    int code() const { return code_; }  // an extended result code

   private:
    int code_;
  };

  // Corrections that change results or pages. New plugins should use the latest revision. An
  // existing plugin changes at a new behaviour version, so that its log replays as before.
  enum class Revision {
    kFirst,
    // A refused PRAGMA has no effect, no statement stays compiled for defer_foreign_keys, LIKE is
    // allowed in indexes and generated columns, and the padding of short keys is zero.
    kSecond,
    // 'now' is the time of day, instead of cluster time, which starts near 1970. A statement that
    // uses it is refused while the service lacks RAFTCS_SM_TIME_OF_DAY.
    kThird,
  };

  Sqlite(const Files& files, Revision revision) : Sqlite(files, "main.db", 8'000, {}, revision) {}
  // `opened` is called with each connection, to add functions to it.
  Sqlite(const Files& files, const char* name, int cache_kib,
         const std::function<void(Sqlite&)>& opened, Revision revision)
      : files_(files.c()),
        name_(name),
        cache_kib_(cache_kib),
        opened_(opened),
        revision_(revision) {
    try {
      open();
    } catch (...) {
      close();
      throw;
    }
  }
  // No default is right for both a new plugin and the log of an existing one.
  template <bool kNamesRevision = false>
  explicit Sqlite(const Files& files, const char* = nullptr, int = 0,
                  const std::function<void(Sqlite&)>& = {})
      : Sqlite(files, Revision::kFirst) {
    static_assert(kNamesRevision,
                  "name a Sqlite::Revision as the last argument. An existing plugin has used "
                  "Revision::kFirst here: name that, and keep any call of use_revision(), so that "
                  "its log replays as before. A new plugin names Revision::kThird");
  }
  ~Sqlite() { close(); }
  Sqlite(const Sqlite&) = delete;
  Sqlite& operator=(const Sqlite&) = delete;

  // Call it between transactions. After a change, c() is another connection.
  void use_revision(Revision revision) {
    if (std::exchange(revision_, revision) != revision) reopen();
  }

  sqlite3* c() const { return db_; }
  // The number of connections opened so far.
  uint64_t connections() const { return connections_; }
  uint32_t schema_version() { return files_.schema_version(); }  // before this transaction
  // The number of prepared statements that may change the schema or its statistics.
  uint64_t alterations() const { return alterations_; }

  // Runs f in a transaction. Returns "" on success. Otherwise returns the refusal's message, and
  // nothing has changed. A local failure, such as a full disk, is thrown and ends the call. Changes
  // that f makes for a Query are visible only to that query.
  template <class Call, class F>
  std::string run(const Call& call, F&& f) {
    try {
      transaction(call, f);
      return {};
    } catch (const Refused& refused) {
      return refused.what();
    }
  }
  // Like run(), but throws the refusal, and whatever else f throws. Nothing has changed then.
  template <class F>
  void transaction(const Command& command, F&& f) {
    set_time_and_seed(command);
    within(begin_write_, commit_, f);
  }
  template <class F>
  void transaction(const Query& query, F&& f) {
    set_time_of(query);
    set_seed(static_cast<uint64_t>(query.time_ns));
    follow_statistics();
    within(begin_read_, rollback_, f);
  }

  // Runs several commands in one transaction: f calls next() before each. If f throws, none takes
  // effect. SQLite counts transactions in the file, so replicas diverge unless the caller corrects
  // that count, as the sql plugin does.
  template <class F>
  void together(F&& f) {
    const uint64_t index = index_, same_index = same_index_;
    try {
      within(begin_write_, commit_, f);
    } catch (...) {
      index_ = index;
      same_index_ = same_index;
      throw;
    }
  }
  void next(const Command& command) {
    set_time_and_seed(command);
    forget_changes();
  }
  // A faster next(), after which changes() may be that of the previous command. Call
  // zero_old_changes() before a statement that may use changes().
  void next_with_old_changes(const Command& command) {
    set_time_and_seed(command);
    begin_counts();
  }
  void zero_old_changes() {
    const bool is_old = sqlite3_total_changes64(db_) == changes_before_;
    if (is_old && sqlite3_changes64(db_) != 0) control(no_changes_);
  }

  // Opens one transaction for several queries, which ends with release() or with this object. It is
  // valid while the files are as they were at the first query, and while its changes are in memory:
  // see has_written().
  template <class F>
  void hold(const Query& query, F&& f) {
    const SqliteUtcScope utc;
    set_time_of(query);
    set_seed(static_cast<uint64_t>(query.time_ns));
    if (sqlite3_get_autocommit(db_) != 0) {
      is_query_ = true;
      follow_statistics();
      follow();
      start(begin_read_);
    }
    try {
      f();
      refuse_missed_time();
    } catch (...) {
      has_ended_ = sqlite3_get_autocommit(db_) != 0;
      must_renew_ = true;
      throw;
    }
  }
  // Rolls back the transaction of hold(), and keeps the parsed schema. Requires: !has_written().
  void release() {
    const SqliteUtcScope utc;
    has_ended_ = has_last_row_ = false;
    note_rollback();
    if (sqlite3_get_autocommit(db_) == 0) control(rollback_);
    renew();
  }
  bool has_written() const { return files_.has_written(); }

  // Rebuilds the file without its free pages. Call it in a command, between transactions; the
  // limits for rows and temporary files apply. Afterwards c() is another connection.
  void vacuum() {
    const SqliteUtcScope utc;
    reopen();  // so that the pages cannot depend on what this member has cached
    controls_ = true;
    const int code = sqlite3_exec(db_, "vacuum", nullptr, nullptr, nullptr);
    controls_ = false;
    check(code);
    reopen();
  }

  // Whether the last refusal has ended the transaction, as OR ROLLBACK does.
  bool has_ended() const { return has_ended_; }
  // Whether the last refusal left its row in the table. Only a full rollback removes the row.
  bool has_refused_row() const { return has_last_row_; }

  // How many rows this transaction has changed, also by triggers. Above the limit SQLite soon ends
  // the statement with SQLITE_INTERRUPT. If the statement finishes first, the caller must refuse
  // it.
  int64_t changed_rows() const { return changed_rows_; }
  void limit_rows(int64_t most) { rows_max_ = most; }
  // The rows that virtual tables wrote while the last successful transaction() committed.
  int64_t commit_changes() const { return commit_changes_; }
  // How much later transactions may add to the file: at least this, and up to 512 MiB more.
  void limit_growth_mib(uint64_t most) { growth_mib_ = most; }
  // The size of each journal or sort. Beyond either limit a statement ends with SQLITE_FULL.
  void limit_temporary_mib(uint64_t most) { files_.limit_temporary_bytes(most << 20); }
  bool has_exceeded_temporary_limit() { return files_.was_too_large(); }  // since the last call
  // Sets a callback for each changed row. Use it instead of sqlite3_update_hook, which is taken.
  void watch_rows(std::function<void(const char* table, int64_t row, bool is_new)> watcher) {
    row_watcher_ = std::move(watcher);
  }

  // The last statement that was prepared has a recursive query, perhaps in a view.
  bool is_recursive() const { return is_recursive_; }

  // Earlier versions of this header accepted `CREATE TABLE temp.t` and fts3_tokenizer(), which make
  // replicas diverge. This accepts them again, to replay log entries from that time.
  void let_pass_as_before(bool passes) { passes_as_before_ = passes; }

  // These override the time and the random numbers, which otherwise derive from the command.
  void set_time(int64_t ms_since_1970) { files_.set_time(ms_since_1970); }
  void set_seed(uint64_t seed) { random_ = seed; }
  void add_seed(uint64_t seed) { random_ = mixed(random_ + seed); }

  // The next value for random(): from the caller's generator if one is set, else from the seed.
  uint64_t draw() { return generator_ ? generator_() : mixed(random_ += 0x9e3779b97f4a7c15); }
  void set_generator(std::function<uint64_t()> generator) { generator_ = std::move(generator); }
  uint64_t seed() const { return random_; }

  // The callback gets each PRAGMA that would be refused; `value` may be NULL. If it returns true,
  // the statement does nothing instead.
  void ignore_pragmas(std::function<bool(const char* name, const char* value)> ignores) {
    ignores_pragma_ = std::move(ignores);
  }

  // Prepares the first statement in `sql`, or returns NULL; `tail` points after it. A connection
  // setting holds until the transaction ends, although SQLite itself would accept foreign_keys only
  // outside a transaction.
  sqlite3_stmt* prepare(std::string_view sql, const char** tail = nullptr) {
    sqlite3_stmt* const made = compile(sql, tail);
    try {
      if (setting_ != nullptr && is_corrected()) apply_setting();
    } catch (...) {
      sqlite3_finalize(made);
      throw;
    }
    return made;
  }
  // For callers that may still refuse the statement. From the second revision on, a setting has no
  // effect here: if is_setting(), call apply_setting() instead of running the statement.
  sqlite3_stmt* compile(std::string_view sql, const char** tail = nullptr) {
    setting_ = nullptr;
    asks_data_version_ = is_recursive_ = false;
    sqlite3_stmt* made = nullptr;
    is_compiling_ = true;
    const int code = sqlite3_prepare_v3(db_, sql.data(), static_cast<int>(sql.size()),
                                        SQLITE_PREPARE_PERSISTENT, &made, tail);
    is_compiling_ = false;
    check(code);
    if (setting_ != nullptr && !is_corrected()) set(setting_, truth(setting_value_.c_str()));
    // FTS5 needs this PRAGMA. For other callers its result would depend on the member's history.
    const char* column = made != nullptr ? sqlite3_column_name(made, 0) : nullptr;
    if (asks_data_version_ && column != nullptr && std::strcmp(column, "data_version") == 0) {
      sqlite3_finalize(made);
      throw Refused(SQLITE_AUTH, "there is no data_version: the members have one database");
    }
    return made;
  }

  bool is_setting() const { return setting_ != nullptr; }  // of the last prepared statement
  std::string_view setting_name() const { return setting_ != nullptr ? setting_ : ""; }
  const std::string& setting_value() const { return setting_value_; }
  void apply_setting() {
    const std::string name(setting_name());
    const int64_t value = truth(setting_value_.c_str());
    if (name == "case_sensitive_like") {
      if (value <= 0 && !has_replaced_like_) return;
      if (!has_replaced_like_) refuse_if_schema_has_like();
      has_replaced_like_ = true;
    }
    set(name.c_str(), value);
    if (name == "last_insert_rowid" || name == "foreign_keys") return;
    const std::string sql = "pragma " + name + (value > 0 ? "=on" : "=off");
    controls_ = true;
    const int code = sqlite3_exec(db_, sql.c_str(), nullptr, nullptr, nullptr);
    controls_ = false;
    check(code);
  }

  // Runs one statement with string parameters. For other types, and for rows, use c().
  void exec(std::string_view sql, std::initializer_list<std::string_view> texts = {}) {
    const SqliteUtcScope utc;
    sqlite3_stmt* const made = prepare(sql);
    struct End {
      sqlite3_stmt* statement;
      ~End() { sqlite3_finalize(statement); }
    } end{made};
    if (made == nullptr) return;  // blanks, or a comment
    int number = 0;
    for (const std::string_view text : texts)
      check(sqlite3_bind_text64(made, ++number, text.data(), text.size(), SQLITE_TRANSIENT,
                                SQLITE_UTF8));
    int stepped = SQLITE_ROW;
    while (stepped == SQLITE_ROW) stepped = sqlite3_step(made);
    check(stepped);
  }

  // Throws for an error code: Refused if all replicas get it, and Error if it is local. Call it
  // after each sqlite3_prepare, sqlite3_bind and last sqlite3_step.
  void check(int code) {
    const int kind = code & 0xff;
    if (has_last_row_) {
      throw Refused(SQLITE_CONSTRAINT_ROWID, "9223372036854775807 is reserved as a row number");
    }
    if (kind == SQLITE_DONE || kind == SQLITE_CONSTRAINT) refuse_missed_time();
    if (kind == SQLITE_OK || kind == SQLITE_ROW || kind == SQLITE_DONE) return;
    std::string text = db_ == nullptr ? sqlite3_errstr(code) : sqlite3_errmsg(db_);
    if (kind == SQLITE_AUTH && !denied_.empty()) text = std::exchange(denied_, {});
    if (kind == SQLITE_FULL && !files_.has_failed())
      throw Refused(code, files_.was_too_large()
                              ? "it changes or sorts more than " +
                                    std::to_string(files_.temporary_bytes_max() >> 20) +
                                    " MiB at once: do it in parts"
                              : "it adds more than " + std::to_string(growth_mib_) +
                                    " MiB at once, or no row numbers are left");
    switch (kind) {
      case SQLITE_NOMEM:
        throw Error(RAFTCS_ERR_NO_MEMORY, text);
      case SQLITE_IOERR:
      case SQLITE_FULL:
      case SQLITE_CANTOPEN:
      case SQLITE_CORRUPT:
      case SQLITE_NOTADB:
      case SQLITE_INTERNAL:
      case SQLITE_MISUSE:
        if (code == SQLITE_CORRUPT_VTAB) break;  // a statement has corrupted a virtual table
        // Another SQLite version built the index with different values. REINDEX repairs it.
        if (code == SQLITE_CORRUPT_INDEX) break;
        // ROLLBACK TO may bring back an index with LIKE, which SQLite then cannot load.
        if (code == SQLITE_CORRUPT && has_replaced_like_) break;
        throw Error(RAFTCS_ERR_PLUGIN_FAILED, text);
      default:
        break;
    }
    throw Refused(code, text);
  }

 private:
  static Sqlite& of(sqlite3_context* call) {
    return *static_cast<Sqlite*>(sqlite3_user_data(call));
  }
  bool is_corrected() const { return revision_ >= Revision::kSecond; }

  void reopen() {
    close();
    open();
  }
  void open() {
    files_.zero_padding(is_corrected());
    has_replaced_like_ = false;
    pages_max_ = 0;
    const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    ++connections_;
    check(sqlite3_open_v2(name_.c_str(), &db_, flags, files_.name()));
    schema_ = files_.schema_version();
    sqlite3_extended_result_codes(db_, 1);
    sqlite3_limit(db_, SQLITE_LIMIT_LENGTH, 64 << 20);
    // Only FTS5 and other modules may change their own shadow tables.
    sqlite3_db_config(db_, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
    exec("pragma temp_store=file");
    exec("pragma synchronous=off");
    exec("pragma journal_mode=truncate");
    exec("pragma secure_delete=on");  // else freed bytes depend on the cache
    defaults();
    exec("pragma cache_size=-" + std::to_string(cache_kib_));
    add_functions();
    // Some builds have these tables, which expose in-memory pages and addresses.
    for (const char* module : {"sqlite_dbpage", "bytecode"})
      check(sqlite3_create_module(db_, module, nullptr, nullptr));
    if (opened_) opened_(*this);
    const std::pair<sqlite3_stmt**, const char*> all[] = {
        {&begin_write_, "begin immediate"},
        {&begin_read_, "begin"},
        {&commit_, "commit"},
        {&rollback_, "rollback"},
        {&no_changes_, "delete from raftcs_none"}};
    for (const auto& [made, sql] : all)
      check(sqlite3_prepare_v3(db_, sql, -1, SQLITE_PREPARE_PERSISTENT, made, nullptr));
    const int found =
        sqlite3_prepare_v2(db_, "select * from sqlite_stat1", -1, &read_statistics_, nullptr);
    if (found != SQLITE_ERROR) check(found);  // that table comes with the first ANALYZE
    if (read_statistics_ != nullptr) statistics_ = hash_statistics();
    sqlite3_set_authorizer(db_, &may, this);
    sqlite3_update_hook(
        db_,
        [](void* self, int what, const char*, const char* table, sqlite3_int64 row) {
          Sqlite& db = *static_cast<Sqlite*>(self);
          if (db.row_watcher_) db.row_watcher_(table, row, what == SQLITE_INSERT);
          if (row == INT64_MAX) db.has_last_row_ = true;
          if (++db.changed_rows_ > db.rows_max_) sqlite3_interrupt(db.db_);
        },
        this);
  }
  void defaults() {
    controls_ = true;
    for (const char* sql : {"pragma foreign_keys=on", "pragma recursive_triggers=off",
                            "pragma legacy_alter_table=off", "pragma ignore_check_constraints=off"})
      exec(sql);
    // This replaces LIKE, for the life of the connection, by one that indexes may not use.
    if (!is_corrected()) exec("pragma case_sensitive_like=off");
    controls_ = false;
  }
  // Writes under another LIKE would corrupt such an index.
  void refuse_if_schema_has_like() {
    const char* const sql = R"(
        select 1 from sqlite_schema s where instr(lower(sql), 'like') and rootpage != 0
        and lower(sql) glob '*[^a-z_]like[^a-z_0-9]*' and (type = 'index' or exists (
          select 1 from pragma_table_xinfo(s.name) where hidden > 1)))";
    const auto stop = [](void*, int, char**, char**) { return 1; };
    const int code = sqlite3_exec(db_, sql, stop, nullptr, nullptr);
    if (code != SQLITE_ABORT) return check(code);
    throw Refused(SQLITE_AUTH,
                  "PRAGMA case_sensitive_like cannot be set: an index or a table with generated "
                  "columns uses LIKE. Use GLOB for case-sensitive matching");
  }
  void close() {
    for (sqlite3_stmt** made :
         {&begin_write_, &begin_read_, &commit_, &rollback_, &no_changes_, &read_statistics_})
      sqlite3_finalize(std::exchange(*made, nullptr));
    sqlite3_close_v2(std::exchange(db_, nullptr));
  }

  // Each query may see the files at another point in time, with another schema. SQLite does not
  // notice that for every statement.
  void follow() {
    if (files_.schema_version() != schema_) reopen();
  }
  // SQLite does not notice changed statistics either. They decide the order of rows without ORDER
  // BY, which must be the same when a command runs the statement again.
  void follow_statistics() {
    if (read_statistics_ == nullptr || files_.schema_version() != schema_) return;
    if (files_.last_change() == statistics_at_ || hash_statistics() == statistics_) return;
    reopen();
  }
  uint64_t hash_statistics() {
    uint64_t hash = 0;
    while (sqlite3_step(read_statistics_) == SQLITE_ROW)
      for (int i = 0; i < sqlite3_column_count(read_statistics_); ++i) {
        const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(read_statistics_, i));
        hash = mixed(hash + std::hash<std::string_view>()(text != nullptr ? text : ""));
      }
    check(sqlite3_reset(read_statistics_));
    statistics_at_ = files_.last_change();
    return hash;
  }
  template <class Call>
  void set_time_of(const Call& call) {
    if (revision_ < Revision::kThird) return set_time(call.time_ns / 1'000'000);
    files_.set_time(call.unix_time_ms != 0 ? std::optional(call.unix_time_ms) : std::nullopt);
  }
  // The statement may have stored NULL, so this refuses the rest of the transaction too.
  void refuse_missed_time() {
    if (!files_.has_missed_time() || sqlite3_get_autocommit(db_) != 0) return;
    throw Refused(SQLITE_ERROR,
                  "'now' is unknown, because this service has no time of day. Give its type the "
                  "flag RAFTCS_SM_TIME_OF_DAY, and run 'raftcs service upgrade'");
  }
  void set_time_and_seed(const Command& command) {
    // Commands may share an index. They then arrive in order, with no snapshot between them.
    same_index_ = command.index == index_ ? same_index_ + 1 : 0;
    index_ = command.index;
    set_time_of(command);
    set_seed(command.index ^ mixed(static_cast<uint64_t>(command.time_ns) + same_index_));
  }
  void start(sqlite3_stmt* begin) {
    files_.forget_missed_time();
    control(begin);
    limit_growth();
    forget_changes();
  }
  void forget_changes() {
    begin_counts();
    zero_old_changes();
  }
  void begin_counts() {
    sqlite3_set_last_insert_rowid(db_, 0);
    changes_before_ = sqlite3_total_changes64(db_);
    changed_rows_ = 0;
  }
  template <class F>
  void within(sqlite3_stmt*& begin, sqlite3_stmt*& end, F& f) {
    const SqliteUtcScope utc;
    is_query_ = &end == &rollback_;
    follow();
    try {
      start(begin);
      f();
      refuse_missed_time();
      const int64_t total = sqlite3_total_changes64(db_);
      if (is_query_) note_rollback();
      control(end);
      commit_changes_ = sqlite3_total_changes64(db_) - total;
    } catch (...) {
      has_ended_ = sqlite3_get_autocommit(db_) != 0;
      has_last_row_ = false;
      must_renew_ = true;
      if (sqlite3_get_autocommit(db_) == 0) control(rollback_);
      renew();
      throw;
    }
    renew();
  }
  // Limits a transaction's growth to growth_mib_. SQLite can limit only the whole file, so this
  // raises that limit in steps that depend only on the file.
  void limit_growth() {
    constexpr uint32_t kStep = 65'536;
    const uint64_t steps = files_.pages() / kStep + 1 + (growth_mib_ + 255) / 256;
    const auto most =
        static_cast<uint32_t>(std::min<uint64_t>(steps * kStep, files_.reachable_pages()));
    if (most == std::exchange(pages_max_, most)) return;
    // Cached pages have stale bytes where the file has zeros. Without cleaning they would be
    // written.
    if (!files_.cleans_pages()) sqlite3_db_release_memory(db_);
    controls_ = true;
    exec("pragma max_page_count=" + std::to_string(most));
    controls_ = false;
  }
  void set(const char* name, int64_t value) {
    if (sqlite3_stricmp(name, "last_insert_rowid") == 0)
      return sqlite3_set_last_insert_rowid(db_, value);
    has_settings_ = true;
    if (sqlite3_stricmp(name, "foreign_keys") == 0)
      sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_FKEY, value != 0 ? 1 : 0, nullptr);
  }
  // The caller may have cached statements for a schema change that is about to be undone.
  void note_rollback() {
    if (sqlite3_txn_state(db_, "main") == SQLITE_TXN_WRITE) must_renew_ = true;
  }
  void renew() {
    if (std::exchange(has_settings_, false)) defaults();
    const bool must = std::exchange(must_renew_, false);
    const bool is_altered = std::exchange(altered_before_, alterations_) != alterations_;
    // With IF NOT EXISTS the schema may be the same.
    if (has_replaced_like_ || (is_altered && (must || files_.schema_version() != schema_)))
      reopen();
  }
  void control(sqlite3_stmt* statement) {
    controls_ = true;  // SQLite may prepare it again
    sqlite3_step(statement);
    const int done = sqlite3_reset(statement);
    controls_ = false;
    check(done);
  }

  // The authorizer. It denies whatever would be lost in a restart, or differ between members.
  static int may(void* self, int action, const char* first, const char* second, const char* schema,
                 const char*) {
    Sqlite& db = *static_cast<Sqlite*>(self);
    if (db.controls_) return SQLITE_OK;
    // Each TEMP object inserts a row into the temp schema table. SQLite itself only updates it.
    const bool is_temp = action == SQLITE_INSERT && sqlite3_stricmp(schema, "temp") == 0;
    if (is_temp && !db.passes_as_before_) action = SQLITE_CREATE_TEMP_TABLE;
    switch (action) {
      case SQLITE_RECURSIVE:
        db.is_recursive_ = true;
        return SQLITE_OK;
      case SQLITE_TRANSACTION:
        return db.deny(
            "a command is a transaction already: BEGIN, COMMIT and ROLLBACK are not for it");
      case SQLITE_ATTACH:
      case SQLITE_DETACH:
        return db.deny("ATTACH and DETACH are not supported: the members have this database alone");
      case SQLITE_CREATE_TEMP_INDEX:
      case SQLITE_CREATE_TEMP_TABLE:
      case SQLITE_CREATE_TEMP_TRIGGER:
      case SQLITE_CREATE_TEMP_VIEW:
        return db.deny("TEMP is not supported: it would be gone after the command");
      case SQLITE_FUNCTION:
        if (sqlite3_stricmp(second, "fts3_tokenizer") == 0 && !db.passes_as_before_)
          return db.deny("fts3_tokenizer() is not supported: it deals in addresses of one process");
        return sqlite3_stricmp(second, "load_extension") == 0
                   ? db.deny("extensions are not supported")
                   : SQLITE_OK;
      case SQLITE_PRAGMA:
        return db.may_set(first, second);
      case SQLITE_INSERT:
      case SQLITE_UPDATE:
      case SQLITE_DELETE:  // also for CREATE, DROP and ALTER: they change sqlite_master
        if (sqlite3_strnicmp(first, "sqlite_", 7) == 0 && sqlite3_stricmp(first, "sqlite_sequence"))
          db.alters(sqlite3_strnicmp(first, "sqlite_stat", 11) == 0);
        return SQLITE_OK;
      case SQLITE_SAVEPOINT:  // ROLLBACK TO can undo schema changes
        if (db.alterations_ != db.altered_before_) db.alters(true);
        return SQLITE_OK;
      case SQLITE_ANALYZE:
        db.alters(true);
        return SQLITE_OK;
      case SQLITE_READ:
        return sqlite3_stricmp(first, "sqlite_stmt") == 0 ||
                       sqlite3_stricmp(first, "pragma_data_version") == 0
                   ? db.deny(std::string(first) + " shows what this member alone has done")
                   : SQLITE_OK;
      default:
        return SQLITE_OK;
    }
  }
  void alters(bool always) {
    ++alterations_;
    must_renew_ = must_renew_ || always;
  }
  static int64_t truth(const char* value) {  // as SQLite reads it, or a number
    for (const char* yes : {"on", "yes", "true"})
      if (sqlite3_stricmp(value, yes) == 0) return 1;
    return std::strtoll(value, nullptr, 10);
  }
  int deny(const std::string& why) {
    denied_ = why;
    return SQLITE_DENY;
  }
  // SQLite applies a setting while it parses the statement, even one that it then refuses.
  int note_setting(const char* name, const char* value) {
    setting_ = name;
    setting_value_ = value;
    if (is_corrected() && is_compiling_) return SQLITE_IGNORE;
    if (setting_name() == "last_insert_rowid") return SQLITE_OK;
    if (is_corrected() || is_query_) has_settings_ = true;
    if (is_corrected() && setting_name() == "case_sensitive_like") has_replaced_like_ = true;
    return SQLITE_OK;
  }
  int may_set(const char* name, const char* value) {
    // SQLite ends this one with the transaction, but keeps what it has compiled for it. Restoring
    // the defaults makes it compile all statements again.
    if (value != nullptr && sqlite3_stricmp(name, "defer_foreign_keys") == 0 &&
        (is_corrected() || is_query_))
      return note_setting("defer_foreign_keys", value);
    for (const char* harmless :
         {"user_version", "application_id", "table_info", "table_xinfo", "table_list", "index_list",
          "index_info", "index_xinfo", "foreign_key_list", "foreign_key_check", "integrity_check",
          "quick_check", "defer_foreign_keys"})
      if (sqlite3_stricmp(name, harmless) == 0) return SQLITE_OK;
    asks_data_version_ = sqlite3_stricmp(name, "data_version") == 0;
    if (asks_data_version_) return SQLITE_OK;
    for (const char* setting :
         {"foreign_keys", "recursive_triggers", "legacy_alter_table", "ignore_check_constraints",
          "case_sensitive_like", "last_insert_rowid"})
      if (sqlite3_stricmp(name, setting) == 0)
        return value == nullptr ? SQLITE_OK : note_setting(setting, value);
    for (const char* shown :
         {"auto_vacuum", "collation_list", "compile_options", "database_list", "encoding",
          "freelist_count", "function_list", "journal_mode", "page_count", "page_size",
          "read_uncommitted", "schema_version", "secure_delete", "synchronous", "temp_store"})
      if (value == nullptr && sqlite3_stricmp(name, shown) == 0) return SQLITE_OK;
    if (is_compiling_ && ignores_pragma_ && ignores_pragma_(name, value)) return SQLITE_IGNORE;
    return deny("PRAGMA " + std::string(name) +
                (value != nullptr ? " cannot be set" : " is not supported") +
                ": it belongs to a connection or to the files, which the service has");
  }

  // Replaces SQLite's functions, whose generator is per process and whose counts are per
  // connection.
  void add_functions() {
    const auto add = [this](const char* name, int count,
                            void (*f)(sqlite3_context*, int, sqlite3_value**)) {
      check(sqlite3_create_function(db_, name, count, SQLITE_UTF8 | SQLITE_INNOCUOUS, this, f,
                                    nullptr, nullptr));
    };
    add("random", 0, [](sqlite3_context* call, int, sqlite3_value**) {
      const auto n = static_cast<int64_t>(of(call).draw());
      sqlite3_result_int64(call, n < 0 ? -(n & INT64_MAX) : n);  // so that abs() cannot overflow
    });
    add("randomblob", 1, [](sqlite3_context* call, int, sqlite3_value** of_size) {
      const int64_t size = std::max<int64_t>(1, sqlite3_value_int64(*of_size));
      if (size > sqlite3_limit(of(call).db_, SQLITE_LIMIT_LENGTH, -1))
        return sqlite3_result_error_toobig(call);
      auto* bytes = static_cast<uint8_t*>(sqlite3_malloc64(static_cast<uint64_t>(size)));
      if (bytes == nullptr) return sqlite3_result_error_nomem(call);
      uint64_t drawn = 0;
      for (int64_t i = 0; i < size; ++i, drawn >>= 8) {
        if (i % 8 == 0) drawn = of(call).draw();
        bytes[i] = static_cast<uint8_t>(drawn);
      }
      sqlite3_result_blob64(call, bytes, static_cast<uint64_t>(size), sqlite3_free);
    });
    add("total_changes", 0, [](sqlite3_context* call, int, sqlite3_value**) {
      const Sqlite& db = of(call);
      sqlite3_result_int64(call, sqlite3_total_changes64(db.db_) - db.changes_before_);
    });
    // A statement on this table resets changes() to 0. SQLite has no function for that.
    check(sqlite3_create_module(db_, "raftcs_none", empty_table(), nullptr));
  }
  static uint64_t mixed(uint64_t n) {  // splitmix64
    n = (n ^ (n >> 30)) * 0xbf58476d1ce4e5b9;
    n = (n ^ (n >> 27)) * 0x94d049bb133111eb;
    return n ^ (n >> 31);
  }
  SqliteFiles files_;
  const std::string name_;
  const int cache_kib_;
  const std::function<void(Sqlite&)> opened_;
  Revision revision_;
  std::function<uint64_t()> generator_;
  std::function<void(const char*, int64_t, bool)> row_watcher_;
  std::function<bool(const char*, const char*)> ignores_pragma_;
  sqlite3* db_ = nullptr;
  uint64_t connections_ = 0, alterations_ = 0, altered_before_ = 0;
  sqlite3_stmt *begin_write_ = nullptr, *begin_read_ = nullptr, *commit_ = nullptr,
               *rollback_ = nullptr, *no_changes_ = nullptr, *read_statistics_ = nullptr;
  sqlite3_int64 changes_before_ = 0;
  int64_t commit_changes_ = 0;
  uint32_t pages_max_ = 0;
  uint64_t growth_mib_ = 512;
  int64_t changed_rows_ = 0, rows_max_ = INT64_MAX;
  uint64_t random_ = 0, index_ = 0, same_index_ = 0;
  std::string denied_;             // why the authorizer denied the last statement
  const char* setting_ = nullptr;  // the setting in the last statement, if any
  std::string setting_value_;
  bool is_compiling_ = false, is_query_ = false;
  bool has_replaced_like_ = false;  // only a new connection restores the built-in LIKE
  bool has_settings_ = false;       // some setting differs from its default
  bool asks_data_version_ = false, is_recursive_ = false;
  bool passes_as_before_ = false;
  bool controls_ = false;       // this class is running one of its own statements
  uint32_t schema_ = 0;         // the version of the schema that SQLite has cached
  uint64_t statistics_ = 0;     // the hash of the statistics that SQLite has cached
  uint32_t statistics_at_ = 0;  // the change counter when they were last checked
  bool has_ended_ = false;
  bool must_renew_ = false;    // reopen the connection if the schema was altered
  bool has_last_row_ = false;  // a row has the id 2^63-1, so the next id would be random
};

}  // namespace raftcs_sm
