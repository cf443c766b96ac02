// sql.cpp: databases of raftcs_sql.h: opening, sending, and the non-statement calls of sqlite3.h.
#include "capi/sql.hpp"

#include <chrono>
#include <cstdlib>
#include <thread>

#include "capi/guard.hpp"
#include "capi/sql_protocol.hpp"
#include "sys/random.hpp"
#include "wire/command_name.hpp"

namespace raftcs::capi {
namespace {

constexpr int kAttempts = 30;        // for a transaction that conflicts
constexpr int64_t kPauseUs = 2'000;  // maximum backoff after the first conflict
constexpr int64_t kPauseMaxUs = 500'000;

void pause_us(int64_t us) { std::this_thread::sleep_for(std::chrono::microseconds(us)); }

char* copy_text(const std::string& text) {
  char* copy = static_cast<char*>(std::malloc(text.size() + 1));
  if (copy) std::memcpy(copy, text.c_str(), text.size() + 1);
  return copy;
}

// Like sql_guard(), for use before a database exists that could store the error.
template <class F>
int open_guard(F&& body) noexcept {
  try {
    return body();
  } catch (...) {
    return RAFTCS_SQL_NOMEM;
  }
}

int open(raftcs_sql_t& db, const char* endpoints) {
  raftcs_config_t* config = nullptr;
  raftcs_error_t* error = nullptr;
  raftcs_status_t status = raftcs_config_create(&config);
  OwnConfig own_config(config);
  if (!endpoints) endpoints = std::getenv("RAFTCS_ENDPOINTS");
  if (status == RAFTCS_OK && endpoints)
    status = raftcs_config_set(config, "client.endpoints", endpoints, &error);
  if (status != RAFTCS_OK) return db.fail_with(status, error);
  const int code = db.connect(std::move(own_config), nullptr, &db.own_client);
  db.client = db.own_client.get();
  return code;
}

int exec(raftcs_sql_t& db, const char* sql, int (*row)(void*, int, char**, char**), void* arg) {
  for (const char* rest = sql; rest && *rest;) {
    raftcs_sql_stmt_t* stmt = nullptr;
    if (const int code = raftcs_sql_prepare(&db, rest, -1, &stmt, &rest)) return code;
    if (!stmt) break;
    int code = raftcs_sql_step(stmt);
    while (code == RAFTCS_SQL_ROW) {
      const int count = raftcs_sql_column_count(stmt);
      std::vector<char*> values, names;
      for (int i = 0; i < count; ++i) {
        values.push_back(
            const_cast<char*>(reinterpret_cast<const char*>(raftcs_sql_column_text(stmt, i))));
        names.push_back(const_cast<char*>(raftcs_sql_column_name(stmt, i)));
      }
      const bool stops = row && row(arg, count, values.data(), names.data()) != 0;
      code = stops ? db.fail(RAFTCS_SQL_ABORT, "query aborted") : raftcs_sql_step(stmt);
    }
    raftcs_sql_finalize(stmt);
    if (code != RAFTCS_SQL_DONE) return code;
  }
  return RAFTCS_SQL_OK;
}

}  // namespace
}  // namespace raftcs::capi

using namespace raftcs;

raftcs_sql::raftcs_sql() : connection_(protocol.emplace(claim.name(), capi::sql_waits({}))) {}

int raftcs_sql::fail(int32_t why, std::string sentence, int32_t effect) {
  code = why;
  outcome = effect;
  text = std::move(sentence);
  return why < 0 || why == RAFTCS_SQL_CONFLICT ? why : why & 0xff;
}

int raftcs_sql::connect(capi::OwnConfig config, raftcs_queue_t* queue,
                        capi::OwnClient* out_client) {
  raftcs_error_t* error = nullptr;
  raftcs_client_t* made = nullptr;
  // A SQL session holds no state that the application would miss, so renew it when it expires.
  // Only a change feed, which has a queue, must report a restore.
  raftcs_status_t status =
      raftcs_config_set(config.get(), "client.expiry", queue ? "renew" : "renew_any", &error);
  if (status == RAFTCS_OK) status = raftcs_client_create(config.get(), queue, 0, &made, &error);
  out_client->reset(made);
  if (status == RAFTCS_OK) status = raftcs_client_open(made);
  return status == RAFTCS_OK ? RAFTCS_SQL_OK : fail_with(status, error);
}

int raftcs_sql::fail_with(raftcs_status_t status, raftcs_error_t* error) {
  const int result = fail(status, error ? raftcs_error_text(error) : raftcs_status_text(status));
  raftcs_error_destroy(error);
  return result;
}

sql::Answer raftcs_sql::send(const sql::Turn& turn) {
  const bool is_command = turn.next == RAFTCS_SQL_NEXT_COMMAND;
  raftcs_call_options_t options = {};
  options.struct_size = sizeof options;
  options.timeout_ms = timeout_ms;
  if (!is_command && is_stale && !protocol->in_transaction()) options.consistency = RAFTCS_STALE;
  if (!turn.same.empty() && !name.empty()) {
    if (name.size() > raftcs::wire::kCommandNameBytesMax)
      return {RAFTCS_ERR_INVALID_ARGUMENT,
              RAFTCS_OUTCOME_NOT_APPLIED,
              0,
              {},
              "an idempotency key has 1 to 128 bytes; replace a longer one with its hash in hex"};
    options.name = name.c_str();
    options.same = turn.same.data();
    options.same_len = turn.same.size();
  }
  raftcs_event_t* event = nullptr;
  const raftcs_status_t status =
      (is_command ? raftcs_client_submit_wait : raftcs_client_query_wait)(
          client, service.c_str(), turn.data.data(), turn.data.size(), &options, &event);
  // INTERNAL may come after the command was accepted.
  if (status != RAFTCS_OK)
    return {status,
            is_command && status == RAFTCS_ERR_INTERNAL ? RAFTCS_OUTCOME_UNKNOWN
                                                        : RAFTCS_OUTCOME_NOT_APPLIED,
            0,
            {},
            raftcs_status_text(status)};
  const std::shared_ptr<raftcs_event_t> owner(event, raftcs_event_destroy);
  raftcs_event_info_t info = {};
  info.struct_size = sizeof info;
  if (const auto bad = raftcs_event_info(event, &info))
    return {bad, RAFTCS_OUTCOME_UNKNOWN, 0, {}, raftcs_status_text(bad)};
  return {info.status, info.outcome, info.app_code, Bytes(owner, info.data, info.data_len),
          info.text};
}

sql::Turn raftcs_sql::talk(sql::Turn turn) {
  bool has_used_name = false;  // the command is sent again if the database is locked
  while (turn.next != RAFTCS_SQL_NEXT_DONE) {
    if (turn.wait_ms > 0) capi::pause_us(int64_t{1000} * turn.wait_ms);
    const sql::Answer answer = send(turn);
    has_used_name = has_used_name || !turn.same.empty();
    turn = connection_.answer(answer, capi::sql_moment());
  }
  if (has_used_name) name.clear();
  if (!protocol->in_transaction()) claim.settle();
  if (turn.code != RAFTCS_SQL_OK) fail(turn.code, turn.text, turn.outcome);
  return turn;
}

sql::Turn raftcs_sql::run(const Bytes& packed) {
  const bool was_open = protocol->in_transaction();
  if (was_open) connection_.saw(changed_by, 0, RAFTCS_SQL_SAW_CHANGES_LATER);
  sql::Turn turn = talk(connection_.run(packed, capi::sql_moment()));
  if (was_open && !protocol->in_transaction() && turn.code == RAFTCS_SQL_OK) read_commit(turn);
  return turn;
}

// Takes the committed values from the result, whose rows are not for the program.
void raftcs_sql::read_commit(sql::Turn& turn) {
  wire::MsgpackIn in(turn.data);
  in.read_array("result");
  in.skip("columns");
  if (in.read_array("corrections") == 1) {
    in.read_array("correction");
    in.skip("result");
    if (!in.take_nil()) changes = in.read_int("changes", 0, INT64_MAX);
  }
  turn.data = sql::Message().array(4).array(0).array(0).number(0).number(0).take();
}

sql::Turn raftcs_sql::more(uint64_t result) { return talk(protocol->more(result)); }

int raftcs_sql_open(const char* endpoints, const char* service, raftcs_sql_t** out_db) {
  return capi::open_guard([&] {
    if (!out_db) return int{RAFTCS_SQL_MISUSE};
    *out_db = nullptr;
    auto db = std::make_unique<raftcs_sql>();
    db->service = service ? service : "sql";
    *out_db = db.release();
    return capi::open(**out_db, endpoints);
  });
}

int raftcs_sql_open_client(raftcs_client_t* client, const char* service, raftcs_sql_t** out_db) {
  return capi::open_guard([&] {
    if (!client || !out_db) return int{RAFTCS_SQL_MISUSE};
    *out_db = nullptr;
    auto db = std::make_unique<raftcs_sql>();
    db->client = client;
    db->service = service ? service : "sql";
    *out_db = db.release();
    return int{RAFTCS_SQL_OK};
  });
}

int raftcs_sql_close(raftcs_sql_t* db) {
  if (!db) return RAFTCS_SQL_OK;
  if (!capi::is_handle(db)) return RAFTCS_SQL_MISUSE;
  if (db->statements > 0) return db->fail(RAFTCS_SQL_BUSY, "a statement is not finalized yet");
  // It may hold the write lock.
  if (db->protocol->in_transaction()) raftcs_sql_exec(db, "ROLLBACK", nullptr, nullptr, nullptr);
  capi::guard_void([&] { delete db; });
  return RAFTCS_SQL_OK;
}

int raftcs_sql_errcode(raftcs_sql_t* db) {
  const int code = raftcs_sql_extended_errcode(db);
  return code < 0 || code == RAFTCS_SQL_CONFLICT ? code : code & 0xff;
}

int raftcs_sql_extended_errcode(raftcs_sql_t* db) {
  return capi::is_handle(db) ? db->code : int{RAFTCS_SQL_NOMEM};
}

const char* raftcs_sql_errmsg(raftcs_sql_t* db) {
  return capi::is_handle(db) ? db->text.c_str() : "out of memory";
}

int raftcs_sql_outcome(raftcs_sql_t* db) {
  return capi::is_handle(db) ? db->outcome : int{RAFTCS_OUTCOME_NONE};
}

int raftcs_sql_exec(raftcs_sql_t* db, const char* sql, int (*row)(void*, int, char**, char**),
                    void* arg, char** errmsg) {
  if (errmsg) *errmsg = nullptr;
  if (!capi::is_handle(db)) return RAFTCS_SQL_MISUSE;
  const int code = capi::sql_guard(*db, [&] { return capi::exec(*db, sql, row, arg); });
  if (code != RAFTCS_SQL_OK && errmsg) *errmsg = capi::copy_text(db->text);
  return code;
}

int raftcs_sql_batch(raftcs_sql_t* db, const char* sql) {
  if (!capi::is_handle(db) || !sql) return RAFTCS_SQL_MISUSE;
  return capi::sql_guard(*db, [&]() -> int {
    const sql::Turn turn = db->run(sql::Message().array(1).array(2).text(sql).array(0).take());
    return turn.code == RAFTCS_SQL_OK ? int{RAFTCS_SQL_OK} : raftcs_sql_errcode(db);
  });
}

void raftcs_sql_free(void* memory) { std::free(memory); }

int raftcs_sql_transaction(raftcs_sql_t* db, int (*function)(raftcs_sql_t*, void*), void* arg) {
  if (!capi::is_handle(db) || !function) return RAFTCS_SQL_MISUSE;
  for (int attempt = 0;; ++attempt) {
    if (const int code = raftcs_sql_exec(db, "BEGIN", nullptr, nullptr, nullptr)) return code;
    // An earlier conflict must not cause this attempt to be retried.
    db->fail(RAFTCS_SQL_OK, "not an error", RAFTCS_OUTCOME_NONE);
    int code = function(db, arg);
    if (raftcs_sql_get_autocommit(db)) return code;  // the function ended the transaction itself
    const bool has_failed = code != 0;
    if (has_failed) {
      const int32_t why = db->code;
      const int32_t effect = db->outcome;
      std::string text = std::move(db->text);
      raftcs_sql_exec(db, "ROLLBACK", nullptr, nullptr, nullptr);
      db->fail(why, std::move(text), effect);
    } else {
      code = raftcs_sql_exec(db, "COMMIT", nullptr, nullptr, nullptr);
    }
    const bool is_conflict = code != 0 && db->code == RAFTCS_SQL_CONFLICT;
    if (!is_conflict || attempt + 1 == capi::kAttempts) return code;
    const int64_t longest = std::min(capi::kPauseUs << std::min(attempt, 10), capi::kPauseMaxUs);
    capi::pause_us(
        static_cast<int64_t>(sys::os_random().next_u64() % static_cast<uint64_t>(longest)));
  }
}

int raftcs_sql_name(raftcs_sql_t* db, const char* name) {
  if (!capi::is_handle(db) || !name) return RAFTCS_SQL_MISUSE;
  return capi::sql_guard(*db, [&]() -> int {
    db->name = name;
    return RAFTCS_SQL_OK;
  });
}

int raftcs_sql_changes(raftcs_sql_t* db) {
  if (!capi::is_handle(db)) return 0;
  db->protocol->saw(db->changed_by, 0, RAFTCS_SQL_SAW_CHANGES);
  return static_cast<int>(db->changes);
}

int64_t raftcs_sql_last_insert_rowid(raftcs_sql_t* db) {
  if (!capi::is_handle(db)) return 0;
  db->protocol->saw(db->id_by, 0, RAFTCS_SQL_SAW_LAST_ID);
  return db->protocol->last_id();
}

int raftcs_sql_get_autocommit(raftcs_sql_t* db) {
  return capi::is_handle(db) && db->protocol->in_transaction() ? 0 : 1;
}

int raftcs_sql_busy_timeout(raftcs_sql_t* db, int ms) {
  if (!capi::is_handle(db)) return RAFTCS_SQL_MISUSE;
  db->protocol->set_waits({std::max(ms, 0), capi::sql_waits({}).with_lock_ms});
  return RAFTCS_SQL_OK;
}

int raftcs_sql_timeout(raftcs_sql_t* db, int64_t ms) {
  if (!capi::is_handle(db) || ms < -1) return RAFTCS_SQL_MISUSE;
  db->timeout_ms = ms;
  return RAFTCS_SQL_OK;
}

int raftcs_sql_stale(raftcs_sql_t* db, int on) {
  if (!capi::is_handle(db)) return RAFTCS_SQL_MISUSE;
  db->is_stale = on != 0;
  return RAFTCS_SQL_OK;
}
