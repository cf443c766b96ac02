// sql.hpp: the types behind the database and statement handles of raftcs_sql.h.
//
// Threads: one at a time uses a database and its statements.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "capi/handle.hpp"
#include "capi/lock_claim.hpp"
#include "capi/sql_follow.hpp"
#include "raftcs_sql.h"
#include "sql/connection.hpp"

struct raftcs_sql : raftcs::capi::Handle<0x657361626c7173> {  // "sqlbase"
  raftcs_sql();
  // Exchanges messages until the statements complete, and records any error.
  raftcs::sql::Turn run(const raftcs::Bytes& statements);
  raftcs::sql::Turn more(uint64_t result);
  // Records an error and returns its primary code, as sqlite3 does. Only a conflict stays extended.
  int fail(int32_t code, std::string text, int32_t outcome = RAFTCS_OUTCOME_NOT_APPLIED);

  int connect(raftcs::capi::OwnConfig config, raftcs_queue_t* queue,
              raftcs::capi::OwnClient* out_client);
  int fail_with(raftcs_status_t status, raftcs_error_t* error);  // destroys `error`

  raftcs::capi::OwnClient own_client;
  raftcs_client_t* client = nullptr;
  raftcs::capi::LockClaim claim;
  std::string service;
  std::string name;  // idempotency key of the next command outside a transaction, or empty
  std::optional<raftcs::sql::Protocol> protocol;
  int64_t timeout_ms = 0;
  bool is_stale = false;
  int statements = 0;  // statements not yet finalized

  int32_t code = RAFTCS_SQL_OK;
  int32_t outcome = RAFTCS_OUTCOME_NONE;
  std::string text = "not an error";
  uint64_t changed_by = 0;  // the result that `changes` comes from
  int64_t changes = 0;
  uint64_t id_by = 0;

 private:
  raftcs::sql::Turn talk(raftcs::sql::Turn turn);
  raftcs::sql::Answer send(const raftcs::sql::Turn& turn);
  void read_commit(raftcs::sql::Turn& turn);

  raftcs::sql::Connection connection_;
};

namespace raftcs::capi {

// Converts an exception to a SQLite error code, because the functions of sqlite3.h never throw.
template <class F>
int sql_guard(raftcs_sql_t& db, F&& body) noexcept {
  try {
    return body();
  } catch (...) {
    return db.fail(RAFTCS_SQL_NOMEM, "out of memory");
  }
}

}  // namespace raftcs::capi

struct raftcs_sql_stmt : raftcs::capi::Handle<0x746d7473716c> {  // "lqstmt"
  explicit raftcs_sql_stmt(raftcs_sql_t& database) : db(database) { ++db.statements; }
  ~raftcs_sql_stmt() { --db.statements; }

  int step();
  void reset();
  int copy_change_to(raftcs_sql_change_t* out_change) const;

  struct Column {
    std::string name, declared;
    bool is_declared = false;
  };
  struct Value {
    int type = RAFTCS_SQL_NULL;
    int64_t integer = 0;
    double real = 0;
    std::string_view bytes{};
    std::string text{};  // the string form returned to the application
    bool has_text = false;
  };

  raftcs_sql_t& db;
  std::string sql;
  raftcs::sql::Kind kind = raftcs::sql::Kind::kCommand;
  std::vector<std::string> parameters;  // their names
  std::vector<std::string> values;      // packed
  std::vector<Column> columns;
  std::vector<Value> row;
  std::unique_ptr<raftcs::capi::SqlFollow> follow;  // set for a change feed, which has no SQL

 private:
  int read(const raftcs::sql::Turn& turn);
  void read_row();
  int step_follow();
  void read_change();

  raftcs::Bytes data_;
  std::optional<raftcs::wire::MsgpackIn> in_;  // at the next row of data_
  uint32_t left_ = 0;                          // unread rows in data_
  uint64_t seen_ = 0;                          // rows returned so far
  uint64_t result_ = 0;
  bool has_more_ = false;
  bool is_running_ = false;
  raftcs_sql_change_t change_ = {};
  std::string table_;  // owns change_.table
};
