/* raftcs_sql.h: an SQL database on a cluster, for programs that know sqlite3.h.
 *
 * The database is a service of the type org.raftcs.sql; it is SQLite. The functions have the names,
 * arguments and results of sqlite3.h, with raftcs_sql_ for sqlite3_:
 *
 *     raftcs_sql_t *db;
 *     raftcs_sql_stmt_t *stmt;
 *     raftcs_sql_open("127.0.0.1:7001", "shop", &db);
 *     raftcs_sql_prepare(db, "select item, n from stock where n < ?", -1, &stmt, NULL);
 *     raftcs_sql_bind_int64(stmt, 1, 10);
 *     while (raftcs_sql_step(stmt) == RAFTCS_SQL_ROW)
 *         printf("%s %lld\n", raftcs_sql_column_text(stmt, 0),
 *                (long long)raftcs_sql_column_int64(stmt, 1));
 *     raftcs_sql_finalize(stmt);
 *     raftcs_sql_close(db);
 *
 * Differences from a local SQLite file:
 *
 * - A negative code is a raftcs_status_t: the cluster call failed, or its outcome is unknown.
 *   raftcs_sql_outcome says whether it may have taken effect. Other errors have no effect.
 * - prepare sends nothing, so the first step reports errors in the SQL text. column_count and
 *   column_name are available after that.
 * - BEGIN takes no lock. COMMIT returns RAFTCS_SQL_CONFLICT if another client has changed data that
 *   the program read. The transaction is then rolled back. raftcs_sql_transaction retries a
 *   function until its COMMIT has no conflict.
 * - BEGIN IMMEDIATE and large transactions take the write lock. Other writers wait for it, up to
 *   raftcs_sql_busy_timeout.
 *
 * [serial]: one thread at a time uses a database and its statements; a process can have many.
 */
#ifndef RAFTCS_SQL_H
#define RAFTCS_SQL_H

#include "raftcs.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct raftcs_sql raftcs_sql_t;
typedef struct raftcs_sql_stmt raftcs_sql_stmt_t;

/* The commonly used result codes of SQLite. Any other may occur too, and
 * raftcs_sql_extended_errcode returns extended codes. */
enum raftcs_sql_code {
  RAFTCS_SQL_OK = 0,
  RAFTCS_SQL_ERROR = 1,
  RAFTCS_SQL_ABORT = 4,
  RAFTCS_SQL_BUSY = 5,
  RAFTCS_SQL_NOMEM = 7,
  RAFTCS_SQL_INTERRUPT = 9, /* the command exceeded a work limit */
  RAFTCS_SQL_TOOBIG = 18,
  RAFTCS_SQL_CONSTRAINT = 19,
  RAFTCS_SQL_MISMATCH = 20,
  RAFTCS_SQL_MISUSE = 21,
  RAFTCS_SQL_RANGE = 25,
  RAFTCS_SQL_ROW = 100,
  RAFTCS_SQL_DONE = 101,
  RAFTCS_SQL_CONFLICT = 517 /* SQLITE_BUSY_SNAPSHOT */
};

enum raftcs_sql_type {
  RAFTCS_SQL_INTEGER = 1,
  RAFTCS_SQL_FLOAT = 2,
  RAFTCS_SQL_TEXT = 3,
  RAFTCS_SQL_BLOB = 4,
  RAFTCS_SQL_NULL = 5
};

/* ---- databases ------------------------------------------------------------------- */

/* `endpoints`: server addresses, separated by commas; NULL: the variable RAFTCS_ENDPOINTS.
 * `service` may be NULL for "sql". The first statement connects. On failure *out_db is still set,
 * for errmsg and close, unless memory ran out: then it is NULL. */
RAFTCS_API int raftcs_sql_open(const char* endpoints, const char* service, raftcs_sql_t** out_db);
/* Uses the caller's client, which must outlive the database. */
RAFTCS_API int raftcs_sql_open_client(raftcs_client_t* client, const char* service,
                                      raftcs_sql_t** out_db);
/* Discards an open transaction. BUSY: a statement is not finalized yet. */
RAFTCS_API int raftcs_sql_close(raftcs_sql_t* db);

/* These describe the last call that failed. */
RAFTCS_API int raftcs_sql_errcode(raftcs_sql_t* db);
RAFTCS_API int raftcs_sql_extended_errcode(raftcs_sql_t* db);
RAFTCS_API const char* raftcs_sql_errmsg(raftcs_sql_t* db);
/* Returns a raftcs_outcome. UNKNOWN: the failed call may have taken effect, at most once. Check
 * that before you repeat it. */
RAFTCS_API int raftcs_sql_outcome(raftcs_sql_t* db);

/* Runs all statements in `sql`. `row` is called for each row, and aborts by returning nonzero.
 * Outside BEGIN and COMMIT, each statement commits separately. Free *errmsg with
 * raftcs_sql_free. */
RAFTCS_API int raftcs_sql_exec(raftcs_sql_t* db, const char* sql,
                               int (*row)(void* arg, int count, char** values, char** names),
                               void* arg, char** errmsg);
RAFTCS_API void raftcs_sql_free(void* memory);
/* Runs all statements in `sql` atomically, in one message. Their rows are discarded. */
RAFTCS_API int raftcs_sql_batch(raftcs_sql_t* db, const char* sql);

/* Runs `function` between BEGIN and COMMIT, again after each RAFTCS_SQL_CONFLICT, at most 30 times.
 * If it returns nonzero, the transaction is rolled back and that value is returned, unless there
 * was a conflict. */
RAFTCS_API int raftcs_sql_transaction(raftcs_sql_t* db,
                                      int (*function)(raftcs_sql_t* db, void* arg), void* arg);

/* Sets the idempotency key, such as "order-4711-pay", of the next statement or batch that writes
 * outside a transaction; see raftcs_call_options_t. A repetition by any client returns the first
 * result, even if that was an error. */
RAFTCS_API int raftcs_sql_name(raftcs_sql_t* db, const char* name);

RAFTCS_API int raftcs_sql_changes(raftcs_sql_t* db);
RAFTCS_API int64_t raftcs_sql_last_insert_rowid(raftcs_sql_t* db);
/* 0 between BEGIN and COMMIT. */
RAFTCS_API int raftcs_sql_get_autocommit(raftcs_sql_t* db);
/* How long a statement waits for the write lock; the default is 5,000. */
RAFTCS_API int raftcs_sql_busy_timeout(raftcs_sql_t* db, int ms);
/* How long each message may take; 0: the client's setting, -1: no limit. */
RAFTCS_API int raftcs_sql_timeout(raftcs_sql_t* db, int64_t ms);
/* 1: any member may answer reads outside a transaction, so their results may be stale. */
RAFTCS_API int raftcs_sql_stale(raftcs_sql_t* db, int on);

/* ---- statements ------------------------------------------------------------------- */

/* Prepares the first statement in `sql`, which has `bytes` bytes (-1: up to its NUL). *out_tail
 * points to the rest. */
RAFTCS_API int raftcs_sql_prepare(raftcs_sql_t* db, const char* sql, int bytes,
                                  raftcs_sql_stmt_t** out_stmt, const char** out_tail);
RAFTCS_API int raftcs_sql_finalize(raftcs_sql_stmt_t* stmt);
/* Advances to the next row. Returns ROW, or DONE after the last row. */
RAFTCS_API int raftcs_sql_step(raftcs_sql_stmt_t* stmt);
/* Call it before running the statement again. Values stay bound. */
RAFTCS_API int raftcs_sql_reset(raftcs_sql_stmt_t* stmt);

typedef void (*raftcs_sql_destructor_t)(void*);
#define RAFTCS_SQL_STATIC ((raftcs_sql_destructor_t)0)
#define RAFTCS_SQL_TRANSIENT ((raftcs_sql_destructor_t) - 1)

/* `i` starts at 1. Strings and blobs are copied, and a `destructor` is called at once. */
RAFTCS_API int raftcs_sql_bind_null(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API int raftcs_sql_bind_int(raftcs_sql_stmt_t* stmt, int i, int value);
RAFTCS_API int raftcs_sql_bind_int64(raftcs_sql_stmt_t* stmt, int i, int64_t value);
RAFTCS_API int raftcs_sql_bind_double(raftcs_sql_stmt_t* stmt, int i, double value);
RAFTCS_API int raftcs_sql_bind_text(raftcs_sql_stmt_t* stmt, int i, const char* text, int bytes,
                                    raftcs_sql_destructor_t destructor);
RAFTCS_API int raftcs_sql_bind_blob(raftcs_sql_stmt_t* stmt, int i, const void* data, int bytes,
                                    raftcs_sql_destructor_t destructor);
RAFTCS_API int raftcs_sql_clear_bindings(raftcs_sql_stmt_t* stmt);
RAFTCS_API int raftcs_sql_bind_parameter_count(raftcs_sql_stmt_t* stmt);
/* The name includes its prefix, as in ":name". Returns 0 if there is no such parameter. */
RAFTCS_API int raftcs_sql_bind_parameter_index(raftcs_sql_stmt_t* stmt, const char* name);

/* `i` starts at 0. Returned pointers are valid until the next step, reset or finalize. */
RAFTCS_API int raftcs_sql_column_count(raftcs_sql_stmt_t* stmt);
RAFTCS_API const char* raftcs_sql_column_name(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API const char* raftcs_sql_column_decltype(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API int raftcs_sql_column_type(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API int raftcs_sql_column_int(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API int64_t raftcs_sql_column_int64(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API double raftcs_sql_column_double(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API const unsigned char* raftcs_sql_column_text(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API const void* raftcs_sql_column_blob(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API int raftcs_sql_column_bytes(raftcs_sql_stmt_t* stmt, int i);

/* ---- changes as they happen ------------------------------------------------------- */

enum raftcs_sql_change_kind {
  RAFTCS_SQL_CHANGE_NONE = 0,
  RAFTCS_SQL_CHANGE_INSERT = 1,
  RAFTCS_SQL_CHANGE_UPDATE = 2,
  RAFTCS_SQL_CHANGE_DELETE = 3,
  RAFTCS_SQL_CHANGE_LOST = 4 /* some changes were missed: read the tables again now */
};

typedef struct raftcs_sql_change_s {
  uint32_t struct_size;
  int32_t kind;      /* raftcs_sql_change_kind */
  const char* table; /* valid as long as a column of the row */
  int64_t version;   /* of this change; pass it as `since` to resume after it */
  int64_t last;      /* of the last change of the same transaction */
} raftcs_sql_change_t;

/* Opens a change feed, which delivers each change once and in order. Each step returns ROW with the
 * new row (the key of a deleted row), or BUSY if no change came within busy_timeout. `tables` ends
 * with a NULL; NULL alone: all tables. `since`: the version after which to start; -1: now. The feed
 * has its own client, so other statements can run concurrently. finalize ends it. */
RAFTCS_API int raftcs_sql_follow(raftcs_sql_t* db, const char* const* tables, int64_t since,
                                 raftcs_sql_stmt_t** out_stmt);
/* Describes the change that the feed's last step returned. */
RAFTCS_API int raftcs_sql_change(raftcs_sql_stmt_t* stmt, raftcs_sql_change_t* out_change);

/* ---- for bindings: the same without a way to send ------------------------------------
 * This object decides what to send, and the binding sends it with its own I/O. It contains all the
 * logic that a binding could get wrong: transactions, their retries, and connection settings.
 *
 *     raftcs_sql_protocol_run(protocol, statements, len, &turn);
 *     while (turn.next != RAFTCS_SQL_NEXT_DONE) {
 *         wait turn.wait_ms; submit or query turn.data; wait for its event
 *         raftcs_sql_protocol_answer(protocol, ... the event ..., &turn);
 *     }
 *
 * If the program stops waiting for an event, answer with CANCELLED and the outcome that
 * raftcs_client_cancel led to. Any further message is cleanup for the sake of other clients, such
 * as releasing a lock, so the program's timeout does not apply to it. [serial] */

typedef struct raftcs_sql_protocol raftcs_sql_protocol_t;

typedef struct raftcs_sql_protocol_options {
  uint32_t struct_size;
  uint32_t flags;       /* 0 */
  int64_t lock_wait_ms; /* how long BEGIN IMMEDIATE waits for the lock; 0: 5,000 */
  int64_t lock_hold_ms; /* after this time others may take the lock; 0: 10,000 */
  /* NULL, or an object whose settings (such as PRAGMA foreign_keys) are copied. */
  const struct raftcs_sql_protocol* like;
} raftcs_sql_protocol_options_t;

enum raftcs_sql_next {
  RAFTCS_SQL_NEXT_DONE = 0,
  RAFTCS_SQL_NEXT_COMMAND = 1, /* raftcs_client_submit */
  RAFTCS_SQL_NEXT_QUERY = 2    /* raftcs_client_query */
};

typedef struct raftcs_sql_turn {
  uint32_t struct_size;
  int32_t next; /* raftcs_sql_next */
  /* The message to send. At the end: `count` consecutive results, in the format of
   * plugins/sql/README.md. Valid until the next call with this object. */
  const void* data;
  size_t data_len;
  int32_t wait_ms; /* before the message is sent */
  /* At the end: */
  int32_t code;       /* RAFTCS_SQL_OK, an extended code of SQLite, or a raftcs_status_t */
  int32_t outcome;    /* raftcs_outcome */
  uint32_t statement; /* the index of the refused statement, from 0 */
  const char* text;   /* the error message if `code` is not OK, otherwise "" */
  uint64_t result;    /* the number of the first result; the others follow */
  uint32_t count;
  int32_t in_transaction; /* 1: between BEGIN and COMMIT. Then no message may be stale */
  /* Not NULL: this command may have an idempotency key. Pass these as `same` and `same_len` of
   * raftcs_call_options_t. */
  const void* same;
  size_t same_len;
  int64_t script_changes; /* rows that a script has changed, if it ran in MODE_PARTIAL */
  /* Of the connection, as sqlite3_total_changes64 and sqlite3_last_insert_rowid. */
  int64_t total_changes;
  int64_t last_id;
  /* From the result with this number on, a last_id of 0 in `data` means the row 0 rather than no
   * row. 0: there is no such result. */
  uint64_t first_with_id;
} raftcs_sql_turn_t;

/* What the program has read. In a transaction, only that can cause a conflict. */
enum raftcs_sql_saw {
  RAFTCS_SQL_SAW_END = 1,     /* that there are no more rows */
  RAFTCS_SQL_SAW_LAST_ID = 2, /* last_insert_rowid */
  RAFTCS_SQL_SAW_CHANGES = 4, /* how many rows have changed */
  RAFTCS_SQL_SAW_ENOUGH = 8,  /* it will not ask for more of a large result */
  /* Just before COMMIT or RELEASE: the program may read this value afterwards. That causes no
   * conflict. The result of the commit has the transaction's total as its changes, and a row
   * [result, changes, last_id] for each such result that has changed; nil is an unknown value. */
  RAFTCS_SQL_SAW_CHANGES_LATER = 16,
  RAFTCS_SQL_SAW_LAST_ID_LATER = 32,
  RAFTCS_SQL_SAW_BATCH = 64 /* CHANGES and _LATER apply to `rows` consecutive results */
};

/* How statements run inside a transaction. */
enum raftcs_sql_mode {
  RAFTCS_SQL_MODE_ATOMIC = 0,  /* if one is refused, those before it in the call are undone */
  RAFTCS_SQL_MODE_PARTIAL = 1, /* those before it remain */
  /* Nothing is sent, and the turn has only the number of the first result. The results precede
   * those of the next statement that is sent; they are lost if its turn has both a code and a
   * `result`. An error of a deferred statement fails the transaction. */
  RAFTCS_SQL_MODE_DEFERRED = 2,
  /* For the BEGIN, COMMIT and ROLLBACK of a driver that begins transactions by itself. Without a
   * transaction, COMMIT and ROLLBACK do nothing. But after a failed COMMIT, another one sends the
   * transaction again or fails: it never succeeds without those changes. Within a transaction,
   * BEGIN IMMEDIATE takes the write lock for the rest of it. */
  RAFTCS_SQL_MODE_IMPLICIT = 3,
  /* As ATOMIC, but outside a transaction a large result may begin with a part of one row. The next
   * part can conflict, so fetch it as soon as the program may want more than that row. */
  RAFTCS_SQL_MODE_PEEK = 4
};

/* `options` may be NULL. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_create(const raftcs_sql_protocol_options_t* options,
                                                      raftcs_sql_protocol_t** out_protocol);
RAFTCS_API void raftcs_sql_protocol_destroy(raftcs_sql_protocol_t* protocol);
/* `statements`: MessagePack [[sql, parameters], ...]. Outside a transaction several take effect
 * together, or none. BEGIN, COMMIT, ROLLBACK and savepoints go by themselves, but a text may have
 * BEGIN and COMMIT around all the rest. A nil `sql` repeats the previous one.
 *
 * `statements` may also be one MessagePack string: a script with any statements and no idempotency
 * key. It may take several commands, and an error does not undo those that have committed. It has
 * one result: that of the last statement. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_run(raftcs_sql_protocol_t* protocol,
                                                   const void* statements, size_t len,
                                                   raftcs_sql_turn_t* out_turn);
/* The same with a raftcs_sql_mode. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_run_with(raftcs_sql_protocol_t* protocol,
                                                        const void* statements, size_t len,
                                                        int32_t mode, raftcs_sql_turn_t* out_turn);
/* Fetches the next part of a result that has five elements. The part has the same result number. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_more(raftcs_sql_protocol_t* protocol,
                                                    uint64_t result, raftcs_sql_turn_t* out_turn);
/* Reports the message's event. If the send call failed, pass its status and NOT_APPLIED. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_answer(raftcs_sql_protocol_t* protocol,
                                                      raftcs_status_t status, int32_t outcome,
                                                      int32_t app_code, const void* data,
                                                      size_t len, const char* text,
                                                      raftcs_sql_turn_t* out_turn);
/* Reports that the program has read the first `rows` rows of a result, with raftcs_sql_saw
 * flags. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_saw(raftcs_sql_protocol_t* protocol, uint64_t result,
                                                   uint64_t rows, uint32_t flags);

/* The change feed for bindings, also without I/O. A follower (subscriber) needs its own client. The
 * service notifies that client's session when there are changes to read.
 *
 *     raftcs_sql_follower_next(follower, &step);
 *     switch (step.next) {
 *       CHANGES: step.data has them; then next
 *       COMMAND, QUERY: wait step.wait_ms; send step.data; raftcs_sql_follower_answer; then next
 *       NEWS: wait at most step.wait_ms for a server-started request, and acknowledge it. If one
 *             came: raftcs_sql_follower_heard; then next
 *       FAILED: step.code and step.text say why; next asks again
 *     }
 *
 * When the session is lost, call raftcs_sql_follower_lost, reopen the client, and call next. After
 * a transient status such as TIMED_OUT, just call next. [serial] */

typedef struct raftcs_sql_follower raftcs_sql_follower_t;

enum raftcs_sql_follower_next {
  RAFTCS_SQL_FOLLOWER_COMMAND = 1, /* as in raftcs_sql_next */
  RAFTCS_SQL_FOLLOWER_QUERY = 2,
  RAFTCS_SQL_FOLLOWER_NEWS = 3,
  RAFTCS_SQL_FOLLOWER_CHANGES = 4,
  RAFTCS_SQL_FOLLOWER_FAILED = 5
};

typedef struct raftcs_sql_follower_step {
  uint32_t struct_size;
  int32_t next; /* raftcs_sql_follower_next */
  /* The message; or MessagePack [[kind, table, version, last, [names], [values]], ...] with kind as
   * in raftcs_sql_change_kind. Valid until the next call with this object. */
  const void* data;
  size_t data_len;
  int64_t wait_ms;
  int64_t version;   /* the feed's position at the end of `data`; -1: not known yet */
  int32_t has_begun; /* 1: from now on no change is missed. It is first set in the step after an
                      * answer: call raftcs_sql_follower_next again before you rely on it */
  int32_t code;      /* as in raftcs_sql_turn_t */
  int32_t outcome;
  int32_t reserved;
  const char* text;
} raftcs_sql_follower_step_t;

/* `tables`: MessagePack [name, ...]; an empty array: all. `since`: as for raftcs_sql_follow.
 * `service` is used only in error messages. */
RAFTCS_API raftcs_status_t raftcs_sql_follower_create(const char* service, const void* tables,
                                                      size_t len, int64_t since,
                                                      raftcs_sql_follower_t** out_follower);
RAFTCS_API void raftcs_sql_follower_destroy(raftcs_sql_follower_t* follower);
RAFTCS_API raftcs_status_t raftcs_sql_follower_next(raftcs_sql_follower_t* follower,
                                                    raftcs_sql_follower_step_t* out_step);
/* Reports the message's event, as raftcs_sql_protocol_answer does. */
RAFTCS_API raftcs_status_t raftcs_sql_follower_answer(raftcs_sql_follower_t* follower,
                                                      raftcs_status_t status, int32_t outcome,
                                                      int32_t app_code, const void* data,
                                                      size_t len, const char* text);
RAFTCS_API raftcs_status_t raftcs_sql_follower_heard(raftcs_sql_follower_t* follower);
RAFTCS_API raftcs_status_t raftcs_sql_follower_lost(raftcs_sql_follower_t* follower);

/* The kind of a statement. */
enum raftcs_sql_kind {
  RAFTCS_SQL_KIND_COMMAND = 0,
  RAFTCS_SQL_KIND_QUERY = 1,   /* it only reads */
  RAFTCS_SQL_KIND_SETTING = 2, /* a PRAGMA that belongs to a connection */
  RAFTCS_SQL_KIND_BEGIN = 3,
  RAFTCS_SQL_KIND_BEGIN_LOCKED = 4,
  RAFTCS_SQL_KIND_COMMIT = 5,
  RAFTCS_SQL_KIND_ROLLBACK = 6,
  RAFTCS_SQL_KIND_SAVEPOINT = 7,
  RAFTCS_SQL_KIND_RELEASE = 8,
  RAFTCS_SQL_KIND_ROLLBACK_TO = 9
};

typedef struct raftcs_sql_text {
  uint32_t struct_size;
  int32_t kind;     /* raftcs_sql_kind */
  const char* text; /* without blanks and comments around it, and without its semicolon */
  size_t text_len;  /* 0: there is no further statement */
  const char* name; /* of a setting or a savepoint, as it is written, without quotes */
  size_t name_len;
  size_t behind;       /* the offset at which the next statement begins */
  int32_t is_complete; /* 1: a semicolon ends it */
  int32_t reserved;
} raftcs_sql_text_t;

/* Finds the first statement in `sql`, by the rules of sqlite3_complete. */
RAFTCS_API raftcs_status_t raftcs_sql_first_statement(const char* sql, size_t len,
                                                      raftcs_sql_text_t* out_text);

#ifdef __cplusplus
}
#endif
#endif
